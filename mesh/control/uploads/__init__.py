"""Brings the files of a scene into the node's store.

A small scene is sent file by file. The node reads a large one from the disk itself, which is several times faster.

    bodies, routes, client    the API through which a client asks the node to read files
    service                   the node's side of that API
    sending                   chooses between the two ways, and reports progress
"""
