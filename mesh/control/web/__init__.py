"""Serves the web page and the control API to browsers. docs/design/web.md gives the reasons.

    bodies, routes, client   login links and sessions in the API
    service                  creates links, and opens a port when one is first needed
    host, errors             what the service needs of its node; its errors
    logins                   the stored links and sessions
    visitor, checks          who sent a request, and whether they may call its route

These are imported only when a port is opened:

    listener                 accepts connections
    certificates             the TLS certificate
    site                     the addresses under which a port is reached; the Host and Origin checks
    gate                     authenticates each request
    exchange                 response headers, and limits on request bodies
    rate_limit, static       token buckets; the files of `mesh/web`
"""
