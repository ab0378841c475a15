"""What runs inside a Blender: the standard library and `bpy` of Blender 3.4 to 5.3, and nothing else of ours.

`start.py` is given to Blender; it answers requests with the functions of one module here (see `rpc.py`).
"""
