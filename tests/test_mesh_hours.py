"""Real nodes of two sites, whose link is not to be used at this hour."""

from __future__ import annotations

from datetime import datetime
from pathlib import Path

from mesh.engines import sleep
from mesh.model.traits import Picture
from tests.security.people import does, job_once, submit
from tools.jobs import engine_parts
from tools.processes import running_mesh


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
            status.waiting == "no scene may travel to berlin at this hour; `mesh sites` there says from when"
        )
        assert hours in does(nodes["bob"], "sites")
