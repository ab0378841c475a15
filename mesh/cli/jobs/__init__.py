"""The commands that list, show, change and collect jobs."""
