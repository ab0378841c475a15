"""Real nodes of two sites, whose link is not to be used at this hour."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path

import pytest

from mesh.engines import sleep
from mesh.errors import MeshError
from mesh.model.traits import Picture
from tests.security.people import does, is_over, job_once, submit
from tests.support.real_nodes import wait_for
from tools.harness.jobs import engine_parts
from tools.harness.processes import running_mesh


def test_a_job_says_that_it_waits_for_the_hours_of_a_link(tmp_path: Path) -> None:
    hour = datetime.now().hour
    hours = f"{(hour + 3) % 24:02}:00-{(hour + 4) % 24:02}:00"
    (tmp_path / "bob").mkdir()
    (tmp_path / "bob" / "mesh.toml").write_text(f'[[site.links]]\nurl = "127.0.0.1:9"\nhours = "{hours}"\n')
    with running_mesh(
        tmp_path, ("ada", "bob"), {"ada": ("--site", "paris"), "bob": ("--site", "berlin")}
    ) as nodes:
        naps = engine_parts(sleep.Sleep(), Picture(16, 16, 16), sleep.Options(1))
        job = submit(nodes["ada"], b"scene", naps, site="berlin")

        status = job_once(nodes["ada"], job, lambda status: "hour" in status.waiting)

        assert (
            status.waiting
            == "the link to berlin is outside its transfer hours; see when they begin with: mesh sites (on a machine at berlin)"
        )
        assert hours in does(nodes["bob"], "sites")

        # and so does one that is to leave that site
        job = submit(nodes["bob"], b"another scene", naps, site="paris")
        status = job_once(nodes["bob"], job, lambda status: "hour" in status.waiting)
        assert (
            status.waiting
            == "this site's link is outside its transfer hours; see when they begin with: mesh sites"
        )

        # and who asks there for what lies elsewhere
        job = submit(nodes["ada"], b"a third scene", naps, site="paris")
        job_once(nodes["ada"], job, is_over)
        job_once(nodes["bob"], job)
        with nodes["bob"].connect() as client:
            wait_for(client, lambda _: bool(client.results(job, 0).entries))
            with pytest.raises(MeshError, match="the link is outside its transfer hours"):
                list(client.get_blob(client.results(job, 0).entries[0].pixels, job, 0.01))
