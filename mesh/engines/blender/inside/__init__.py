"""The code that runs inside Blender 3.4 to 5.3. It may import the standard library and Blender's own
modules, but nothing from the rest of `mesh`.

Blender runs `start.py`, which answers requests with the functions of one module of this package (see
`rpc.py`).
"""
