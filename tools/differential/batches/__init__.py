"""Submits generated batches, and compares each job with a scene that was built for that job alone.

recipes   the choices, and which of them fit together
designs   plain descriptions of scenes, and the scenes of each recipe
requests  the options of each recipe, and the scenes and cameras that they name
promises  the jobs, notes and refusals that the manual promises
building  turns designs into files, and renders the references (runs in Blender)
wiring    builds a compositor                                  (runs in Blender)
seeds     the recipe of each seed, and the reduction of a failure
trials    the verdict on one batch
command   `python -m tools.differential batches`
"""
