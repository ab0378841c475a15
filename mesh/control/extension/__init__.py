"""Builds the Blender extension on demand, so that the web page can offer it beside an invite.

bodies.py   the state of a build
service.py  runs each build in a child process
routes.py   the endpoints
client.py   the client's methods
"""
