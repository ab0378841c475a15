"""Runs units on this node's engine: chooses the next one, and handles its progress, result or failure."""
