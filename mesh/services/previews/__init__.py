"""Shows and downloads a job's frames for the control API. `mesh/node/previews` does the work.

interface, service        what the routes need, and its implementation on a node
logs                      the logs of a frame's attempts
downloads                 a frame's files, and streamed zip archives
"""
