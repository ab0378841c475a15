"""Keeps results and scenes on disk: replicates them, checks and evicts them, and has lost results rendered again."""
