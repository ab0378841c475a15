"""Baking simulations on the farm, and rendering behind a bake (docs/design/bakes.md).

planning   turns what Blender found at submit into the options of bake jobs, or into the reason for playing instead
archive    the cache files of one frame, as a bake job's result
baker      the session of a bake job
follower   the session of a job that renders from those results
scene      attaches a finished bake to a copy of the artist's file

Their counterparts in Blender's Python are in `inside/`: `simulations`, `sim_links`, `sim_limits`, `baker`, `attach` and
`baked_copy`.
"""
