"""The contents of a unit's result.

finished, complete   packs the files that a renderer wrote, and recognises files that were cut off
pieces               joins a frame that was rendered in pieces
inputs               the source frames that a job with inputs reads
"""
