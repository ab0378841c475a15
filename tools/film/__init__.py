"""A film at production size on three machines with small disks: `make soak-film`. It needs root.

__main__    the passes, and the comparison with Blender alone
project     the film's files, and which of them reads which
scenes      runs in Blender: saves the scenes, and renders the reference
studio      the installations, disks and nodes of a user who is not root
"""
