"""Benchmarks: `python -m tools.bench NAME` runs the module of that name.

`report.py` formats the results, `drivers/` runs our side in child processes, and `peers/` runs the programs that we compare with.
"""
