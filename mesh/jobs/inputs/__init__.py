"""Sources of a job other than a scene file: job files, archives, and checkouts from version control."""
