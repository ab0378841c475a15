"""Fetches a job's results from the node, and writes them as files.

collection    follows a job, and writes each frame once all of it is there
outputs       `-o` patterns, and the files that exist already
versions      the next free version folder of an output
destination   what the node is given as the place for a job's frames
download      brings the payloads of one frame into files
outstanding   frames that are rendered but not on this machine yet
replaying     traces one sample of a frame again
"""
