"""The viewer's role. The viewer makes all decisions of a session, so no two nodes have to agree on anything.

session      the scene, view and deltas, the picture that is shown, and the status
loans        which machines are borrowed, and what each of them was sent
previews     the first coarse picture of each epoch
refinement   the finer pictures of one epoch: hands out its samples, and merges them
denoising    has a worker denoise the merged sums
"""
