"""Render engines: the contract that they implement, and the sandboxed processes that they run in.

The node never loads a renderer. It asks a *starter*, which has loaded the engine, to fork a renderer process for each job,
and exchanges messages with that process over pipes.

**The public interface** for engine authors:

    contract, options                     what an engine is, and how its options become flags
    sampling                              optional: progressive stills and live views

**In the node.** Start at `hosts.py`:

    registry                              finds the installed engines by their entry points
    hosts, host, task, events             queue units for renderers, and report their results
    work                                  requests for sums of samples and for live views
    open_jobs, series                     which process has which scene open
    renderer, starter_client              the node's side of a renderer process and of its starter
    hang_detection, exit_status           whether a renderer is still working, and how it ended

**In child processes.** Start at `starter.py`:

    protocol, launch, sandbox_paths       the messages, the environment and the readable paths
    starter, child                        the fork server, and a renderer's main loop
    scene, pieces, programs, memory       opening a scene, post-processing, external programs, memory errors
    sample_worker, slices                 render ranges of samples in short slices, and end them on time
    finished                              packs the files that a renderer wrote into a payload
    writer, writer_client                 assembles and encodes frames for the command that collects them
    display, display_protocol             makes thumbnails and display images for the node
    replay, one_shot                      traces one sample again; runs a child for a single request

**Engines.** Each has a folder, which no other module imports (`tests/test_layers.py` checks this):

    blender                               .blend files; `inside/` runs in Blender's own Python
    builtin                               the built-in path tracer (`mesh/render`)
    command                               any program that a node's owner has configured
    sleep, rounding                       engines for tests
"""
