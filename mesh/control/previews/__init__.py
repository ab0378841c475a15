"""The endpoints that show and download a job's frames. `mesh/node/previews` does the work.

bodies, routes, client    the responses, the endpoints, and the client's methods
interface, service        what the endpoints need, and its implementation on a node
logs                      the logs of a frame's attempts
downloads                 a frame's files, and streamed zip archives
"""
