"""Thumbnails, display images and flags of frames. docs/design/previews.md explains the design.

Rules without I/O:

    flags        which frames look wrong
    sheet        the state of every frame of a job, as a stream of changes
    progress     the frames and buckets that are being rendered
    makers       which nodes can make an image without pulling a frame over a slow link
    cache        a bounded cache of bytes

The parts that a node runs. Start at `service`:

    service      creates the other parts, and answers the requests of other nodes
    images       gets an image of a frame from a cache, from another node or from the decoder
    decoder      runs one sandboxed process for each image
    playback     finds a job's frame rate and view transform
    peers        sends requests to other nodes
    log_source   gets the running and whole logs of frames from their nodes
    background   makes the thumbnails of new frames
"""
