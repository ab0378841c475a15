"""The parts of `install.py`, which downloads Blender.

task       what one installation is asked to do, and how its steps fail
pypi       installs the module `bpy` with pip
releases   finds and verifies an archive on blender.org or a mirror
download   reads from a server or folder, and resumes interrupted downloads
unpack     unpacks archives
storage    the lock, recovery after a crash, and the disk limit
"""
