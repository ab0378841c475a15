"""Runs the programs that the benchmarks compare with. Most need the `bench` extra."""
