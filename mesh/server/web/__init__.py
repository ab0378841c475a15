"""Serves the web page and the control API to browsers. These modules are imported only when a port is opened.

listener             accepts connections
gate                 authenticates each request
exchange             response headers, and limits on request bodies
rate_limit, static   token buckets; the files of `mesh/web`
"""
