"""A short check of the program as users install it: `python -m tools.smoke`. It needs only the standard library.

installing.py   builds the wheel, and installs it with the newest libraries
journey.py      uses that installation through its commands
scene.py        writes the scene for the built-in renderer
"""
