"""The Linux implementation of `mesh/system/interface.py`: one module for each area.

`sandbox.py` builds on `seccomp.py`, `bubblewrap.py` and `system_paths.py`.
"""
