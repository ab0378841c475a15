"""Generates tiny Blender scenes, and compares what the farm delivers with what Blender alone renders.

    recipes    choices, and which of them fit together
    seeds      the recipe of each seed, chosen so that all pairs of choices appear early
    choices/   one function for each choice
    shot       the scene that the choices build on                     (runs in Blender)
    baking     bakes simulations as an artist does                     (runs in Blender)
    inside     builds a recipe's project, its reference and its control (runs in Blender)
    on_card    moves a scene to the software card                      (runs in Blender)
    blenders   the Blenders, and their long-lived processes
    farm       two nodes of this checkout or of another installation
    compare    compares two folders of images and movies
    trials     the verdict on one recipe, and the reduction of a failure
    runs       judges many scenes, and resumes
    batches/   the same method for batches, with a scene that is built for each job
    live/      the same method for live views, with generated edits
    retakes/   the same method for reused frames, with generated edits
    playheads/ renders each kind of animation from two playheads, and lists those that are safe
    displays/  the movie of each display that Blender offers
    report     the log of results, pair coverage and shares

Nothing that runs in Blender imports `mesh`, and only `playheads` asks the product for names.
docs/design/differential.md explains the method.
"""

from tools.differential import choices

__all__ = ["choices"]  # importing them fills `recipes.CHOICES`
