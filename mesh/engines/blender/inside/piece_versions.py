"""The Blender versions that can render a frame in pieces. Job planning imports this, so it avoids `bpy`."""

CUTS_SINCE = (4, 2)
"""Earlier versions do not report how many samples they have rendered."""
CUTS_BEFORE = (5, 4)
"""The first version that has not been tested with pieces."""
SUMS_SINCE = (4, 4)
"""The first version in which Cycles can render a subset of a frame's samples."""
