"""Follows jobs until they end, and reports their progress."""
