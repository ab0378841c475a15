"""Assembles a node with its services and its server, and runs them.

main           the node as a program, from start to stop
service_list   the services, in the order in which they start
supervisor     runs one service, and restarts it after a failure
node_service   creates the services, and gives the server access to them
"""
