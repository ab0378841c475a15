"""The versions of Blender that render pieces of frames. Whoever plans a job reads this too, so it does without `bpy`."""

CUTS_SINCE = (4, 2)
"""Those before do not say how many samples they have rendered."""
CUTS_BEFORE = (5, 1)
"""The first that pieces were not tried with."""
