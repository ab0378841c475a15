"""Serves the control API: HTTP, JSON and WebSockets, on the control socket and on the web page's ports.

**Folders.** Each may import only from the lines below it (`tests/test_layers.py` checks this):

    web                               the web page's ports: connections, logins and the page's files
    control_socket                    the control socket, and the optional loopback port
    app, guard, answers               the ASGI application, its token check, and the form of refusals
    openapi                           the OpenAPI document
    routes                            the endpoints, one module for each resource
    checks                            whether a visitor may call a route
    route, handlers, legacy_answers   how an endpoint is described; the handlers for jobs and members
    service                           what the routes need of a node
    feed                              the WebSocket that sends a snapshot of the farm, and then its changes
"""
