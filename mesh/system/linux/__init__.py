"""The Linux implementation of `mesh/system/interface.py`: one module for each area.

`sandbox.py` builds on `landlock.py`, `launcher.py`, `seccomp.py`, `namespaces.py`, `refusals.py`,
`bubblewrap.py` and `system_paths.py`.
"""
