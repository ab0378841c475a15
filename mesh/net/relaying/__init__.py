"""Reaches nodes that may be behind NAT or a firewall.

dialer        tries the routes to a node: direct, dial-back or relayed
relay         forwards a connection between two other nodes
rendezvous    matches incoming streams to the calls that they belong to
"""
