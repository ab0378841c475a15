"""Scripts that record what each release stores and offers, for the tests in `tests/releases`."""
