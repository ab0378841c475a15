"""Live sessions in the control API. See docs/live.md.

bodies, errors    requests, answers and the format of pictures; refusals
routes, client    the endpoints, and the methods of `Client` that call them
service           checks requests, passes them to the node's live machine, and waits for its pictures
"""
