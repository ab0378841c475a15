"""Assembles a node with its services and its server, and runs them.

main           the node as a program, from start to stop
node_service   creates the services, and gives the server access to them
"""
