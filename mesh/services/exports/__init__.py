"""Makes archives, packages and baked scenes for download (docs/design/web.md), and writes the packages of shots to folders.

service         runs a worker for each download, and keeps its file until it expires
packages        the packages of shots: submits each, and writes it for its deliverer (docs/design/packages.md)
shot_frames     the zip, the movie and the pictures of a whole shot
launch          starts the worker process
worker          that process: it runs the code of `mesh archive`, `mesh package` or `mesh bake` against the node's API
package_tasks   the worker's tasks for the package of a shot
messages        what the node and the worker send each other
errors          the messages for users
"""
