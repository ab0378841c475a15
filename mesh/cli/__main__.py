"""`python -m mesh.cli` runs the `mesh` command when it is not on the PATH."""

from mesh.cli import main

main()
