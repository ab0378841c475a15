"""Turns requests into jobs, and results into files. This code runs in the caller's process, and uses the control API.

**Folders.** Each may import only from the lines below it (`tests/test_layers.py` checks this):

    planning                          the planner, which turns a spec into a graph of jobs and submits it
    shots                             the history of a shot: its versions, and which of them holds each frame
    inputs                            job files, archives and checkouts
    spec                              `JobSpec`, the description of a request
    kinds                             bakes, movies and packages
    results                           fetches results, and writes them to their destinations
    submission                        inspects a scene, uploads its files and submits its job
    files                             which files a job may include, and how they reach the node
    progressive | behind_bake         checks a progressive still | whether the farm can render behind a bake
    controls                          which of its controls, such as the priority, a repeated request changes
"""
