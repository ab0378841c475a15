"""Makes archives, packages and baked scenes as zip files for download (docs/design/web.md).

service    starts a child process for each export, watches it, and keeps its file until it expires
worker     that process: it runs the code of `mesh archive`, `mesh package` or `mesh bake` against the node's API
messages   what the two send each other
errors     the messages for users
"""
