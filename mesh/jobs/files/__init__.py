"""Decides which files a job includes, and brings them to the node.

outside        files from outside the scene's project, which need the user's consent
restrictions   stricter rules for jobs that the node submits for somebody other than its owner
extra          `--with`: files that the user adds
lookup         finds a path that a renderer has reported on this machine
versions       notices files that change between the scan and the upload
sending        sends a small scene file by file, and has the node read a large one from the disk itself
"""
