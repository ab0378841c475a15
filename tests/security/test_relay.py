"""A real node that relays between two others listens, and changes what it passes on."""

from __future__ import annotations

import random
from pathlib import Path

from mesh.engines import sleep
from mesh.model.traits import Picture
from tests.security.people import is_over, job_once, submit
from tests.support.real_nodes import wait_for
from tools.harness.jobs import engine_parts
from tools.harness.processes import running_mesh


def test_a_relay_reads_nothing_and_what_it_changes_ends_the_connection(tmp_path: Path) -> None:
    scene = random.Random(1).randbytes(300_000)
    naps = engine_parts(sleep.Sleep(), Picture(16, 16, 16), sleep.Options(1))
    sites = {
        name: ("--site", site) for name, site in (("eve", "between"), ("ada", "studio"), ("bob", "studio"))
    }
    with running_mesh(tmp_path, tuple(sites), sites, program="tests.security.relayed_node") as nodes:
        eve, ada, bob = nodes.values()
        # when a scene goes from Ada to Bob that is not for the relay's site
        job = submit(ada, scene, naps, site="studio", on=("bob",))
        job_once(bob, job, is_over)
        # then it arrives as it was, and the connection that was tampered with has ended
        with bob.connect() as client:
            assert b"".join(client.get_blob(client.plan(job).files[0].blob, job)) == scene
            wait_for(client, lambda _: (eve.home / "hung-up").exists())
    # and all of it went through the relay, which knows no piece of it
    overheard = (eve.home / "overheard").read_bytes()
    assert len(overheard) > len(scene)
    assert not any(scene[at : at + 16] in overheard for at in range(0, len(scene), 1000))
