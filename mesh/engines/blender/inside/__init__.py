"""The code that runs inside Blender 3.4 to 5.3. It may import the standard library and `bpy`, but no other
part of `mesh`.

Blender runs `start.py`, which answers requests with the functions of one module of this package (see
`rpc.py`).
"""
