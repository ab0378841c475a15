"""The jobs of `mesh bake` (docs/design/bakes.md).

submitting   submits them
results      fetches their caches, and has the engine attach them to a copy of the scene
"""
