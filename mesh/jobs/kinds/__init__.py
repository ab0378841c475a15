"""The kinds of job besides a render: bakes, movies and packages."""
