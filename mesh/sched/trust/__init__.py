"""Detects incorrect results: other nodes render samples of them again, and a node that is caught is banned."""
