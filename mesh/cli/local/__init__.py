"""The commands that set up, run and check this machine."""
