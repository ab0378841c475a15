"""Helpers that engines share: running programs and child processes, time slices, job names, folders and memory errors."""
