"""The child processes in which engines run. Start at `starter.py`.

starter, child   the fork server, and a renderer's main loop
scene            opens a job's scene
sample_worker    renders ranges of samples
replay           traces one sample again
"""
