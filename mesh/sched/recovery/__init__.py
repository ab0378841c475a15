"""How a scheduler starts from its records: after a stop, after an internal error, in another mesh, and after an upgrade."""
