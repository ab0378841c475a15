"""Deliberately planted bugs, each of which the tests must catch: `python -m tools.mutants.run`."""
