"""The control API as both of its sides see it: its types, their JSON form, and a client.

**Folders.** Each may import only from the lines below it (`tests/test_layers.py` checks this):

    client                            one method for each route
    older_nodes                       problems from what nodes of 0.5.0 and earlier report
    legacy | plain_options            what release b57ee70 sent | options and terms as plain JSON values
    bodies                            requests and responses, one module for each resource
    terms, choosing, convert          scheduling terms; filters for jobs; dataclasses to JSON and back
    errors, live_errors, sockets      refusals; the control socket
    limits                            the largest resolution
"""
