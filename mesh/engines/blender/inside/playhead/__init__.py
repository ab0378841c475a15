"""Decides whether the frames of a scene can depend on where the playhead was saved (docs/design/playhead.md).

kinds        names each animated property, driver variable, modifier and so on by its kind
uses         lists all of these that a scene reaches
reach        finds the data that Blender evaluates before a camera cut, or only for a reader
afresh       reads afresh.txt, the kinds that `tools/differential/playheads` has shown to be safe
cycles       asks Blender for dependency cycles, also for `../carried_state.py`
dependence   the verdict, and what the playhead has left in the file
"""
