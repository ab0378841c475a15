"""Finishes, continues and shows progressive stills (docs/progressive.md)."""
