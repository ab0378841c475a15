"""Jobs that bake simulations (docs/design/bakes.md).

opening      on the node: finds or opens the bake that a render job reads, and passes that job's edits on to it
support      whether the farm's releases can render behind a bake
submitting   on the client: submits the jobs of `mesh bake`
results      on the client: fetches their caches, and has the engine attach them to a copy of the scene
"""
