"""Helpers for all commands: the connection to the node, output, completion and usage errors."""
