"""Archives: a job's scene, settings, logs and frames in one zip file. docs/design/formats.md specifies the format.

layout.py    the names in the zip, and the description of the job
writing.py   streams a job from the node into a new archive
reading.py   verifies an archive and extracts its scene; nothing in it is trusted
"""
