"""What the Linux and macOS implementations of `mesh/system/interface.py` share."""
