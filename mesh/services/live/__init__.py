"""Runs live sessions for the control API (docs/live.md)."""
