"""Tests of `mesh/system`. The tests in `tests/system` are those that need Debian packages or root."""
