"""Decides which job this node works on first, so that every job gets its fair share of the farm."""
