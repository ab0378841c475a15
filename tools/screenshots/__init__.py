"""Take the manual's screenshots of a real mesh: `python -m tools.screenshots`.

This needs Debian's blender, xvfb and ffmpeg, and takes a few minutes.

__main__    starts three nodes and Blender, and saves the pictures in docs/images
inside      runs in Blender: builds a scene, renders it with the add-on, and captures the screen
"""
