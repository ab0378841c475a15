"""Long runs that look for rare failures. `make soak` runs all but `kill_runs`, which needs root.

full_load        real nodes with every core busy (`python -m tools.soak`)
seeds            one simulation for each of many seeds (`python -m tools.seeds`)
spoil, damage    real nodes with damaged data folders (`python -m tools.spoil`)
kill_runs        real nodes that are killed, stopped or cut off (`python -m tools.kill_runs`)
"""
