"""Progressive stills and live views with Cycles: the sessions of `mesh.engines.sampling`.

planning   turns an ordinary plan into one for a progressive still or a live view
passes     turns Cycles' passes into sums, and merged sums back into passes
still      the session of a progressive still; its half in Blender is `inside/samples.py`
bands      divides a live view's samples into bands that are short enough to interrupt
live       the session of a live view; its half in Blender is `inside/live.py`
"""
