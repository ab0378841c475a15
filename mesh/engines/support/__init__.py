"""Helpers that engines share: running programs and child processes, time slices, job names and memory errors."""
