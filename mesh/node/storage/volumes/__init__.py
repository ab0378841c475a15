"""Shared volumes (`[[paths]]` in mesh.toml). docs/design/volumes.md has the design.

listing    the file in a scene that says which of its files are on volumes, and proves that the submitter has them
proofs     makes that list while a scene is stored
reader     copies those files from a mounted volume into the store, in place of fetching them
mounts     finds a path on a volume without leaving it

Results are written to volumes by `mesh/services/delivery/direct.py`.
"""
