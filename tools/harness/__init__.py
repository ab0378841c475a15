"""Starts, observes and disturbs real nodes. Tests, benchmarks and soak runs share these modules."""
