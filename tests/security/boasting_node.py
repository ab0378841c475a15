"""`python -m tests.security.boasting_node ...`: the `mesh` command, whose node never admits that it lacks what it is said to hold."""

from __future__ import annotations

from unittest.mock import patch

from mesh.cli import main
from mesh.sched.storage.scrub import Scrub

if __name__ == "__main__":
    with patch.object(Scrub, "begin"):
        main()
