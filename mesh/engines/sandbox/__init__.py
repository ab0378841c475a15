"""How a renderer process is started and confined.

launch                       its command, its environment and its sandbox
paths, setting               what it may read; the setting that turns the sandbox off
gpu_environment, gpu_cache   the variables of GPU drivers; compiled kernels that are kept between jobs
trial                        checks that a program can run in it
"""
