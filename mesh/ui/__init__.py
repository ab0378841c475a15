"""Terminal views. Each is a pure function from a status snapshot to rich text."""
