"""Sources of a job other than a scene file: archives, and checkouts from version control."""
