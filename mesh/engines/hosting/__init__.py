"""The node's side of renderer processes. Start at `hosts.py`.

hosts, host, task, events   queue units for renderers, and report their results
open_jobs, series           which process has which scene open
renderer, starter_client    one renderer process, and its starter
processor_use               whether a renderer computes
"""
