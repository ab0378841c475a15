"""Submits a job's movie from the node, and finds and reads the finished one."""
