"""`python -m tests.security.scaled_node ...`: the `mesh` command, with what takes minutes, thousands of jobs or many machines
scaled down.

Mesh keys change within a second, and a submitter has one megabyte. Rumours of what admins did reach nobody, as in a large mesh
they miss somebody at first.
"""

from __future__ import annotations

from functools import partial
from unittest.mock import patch

from mesh.cli import main
from mesh.gossip.keyring import KeyringConfig
from mesh.node.machines import factory, sched_config
from mesh.roster.roster import Roster
from mesh.sched.config import SchedConfig

if __name__ == "__main__":
    with (
        patch.object(factory, "KEYRING", KeyringConfig(use_after=0.3, forget_after=0.3, repeat_after=1.1)),
        patch.object(sched_config, "SchedConfig", partial(SchedConfig, submitter_bytes=1 << 20)),
        patch.object(Roster, "_forward", return_value=[]),
    ):
        main()
