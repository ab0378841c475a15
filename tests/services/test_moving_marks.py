"""Every route takes a shot whose files get another mark at each read, on the farm of the generated weeks."""

from __future__ import annotations

import json
import math
import os
import secrets
import sys
import time
from contextlib import closing
from unittest.mock import Mock

import pytest

from mesh.addon.render_mesh.inbox import Request
from mesh.model.status import JobState
from tests.support.moving_marks import MovingMarks, rewrite
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import submit
from tests.week.model import DESK
from tests.week.waiting import rows, send, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("marks")) as running:
        yield running


@pytest.fixture
def film(farm, monkeypatch):
    monkeypatch.setattr("mesh.blocks.marks.SETTLED_SECONDS", -math.inf)
    with closing(Film(farm, "local")) as one:
        farm.set_conditions(0, ())
        yield one


def reason(film):
    return submit(film, ["hall"], "--update", "--dry-run")[1].splitlines()[0].removeprefix("hall: ")


@pytest.mark.parametrize(
    ("route", "keys"),
    [("python", {}), ("python", {"wait_for_files": True}), ("watched folder", {}), ("add-on", {})],
)
@pytest.mark.parametrize("sent_files", [0, 32])
def test_an_untouched_shot_is_rendered_once(film, monkeypatch, route, keys, sent_files):
    monkeypatch.setattr("mesh.jobs.files.sending.MAX_SENT_FILES", sent_files)
    monkeypatch.setattr("mesh.jobs.results.recipes._READ_AT_ONCE", 0)
    chair = film.folder / "lib/chair.txt"
    MovingMarks(monkeypatch, film.folder / "hall.txt", chair)

    send(film, route, "hall", **keys)

    until(film, lambda: [job.state for job in rows(film, "hall")] == [JobState.DONE])
    settle(film)
    assert reason(film) == "up to date"
    rewrite(chair, b"7")
    assert reason(film) == "lib/chair.txt changed"


def test_an_update_compares_with_the_stored_bytes_until_the_node_has_hashed_them(film, monkeypatch):
    monkeypatch.setattr("mesh.jobs.results.recipes._READ_AT_ONCE", 0)
    monkeypatch.setattr("mesh.jobs.results.recipes.Records.add_digests", lambda *_: None)
    chair = film.folder / "lib/chair.txt"
    MovingMarks(monkeypatch, film.folder / "hall.txt", chair)
    assert submit(film, ["hall"], "--update")[0] == 0

    assert reason(film) == "up to date"
    rewrite(chair, b"7")
    assert reason(film) == "lib/chair.txt changed"


@pytest.mark.parametrize(
    ("change", "has_stamps", "is_refused"),
    [
        ("read", True, False),
        ("read", False, False),
        ("saved", False, True),
        ("older copy", True, True),
        ("appeared", True, True),
    ],
)
def test_only_a_new_size_or_time_stops_a_press(film, change, has_stamps, is_refused):
    client, chair = film.client(DESK), film.folder / "lib/chair.txt"
    request = Request(Mock(control=str(client.paths.inbox)), secrets.token_hex(32))
    if change == "appeared":
        chair.unlink()
    request.record_stamps([str(chair)] * has_stamps)
    pressed_ns = (film.folder / "van.txt").stat().st_ctime_ns - 10**9

    if change == "read":
        chair.chmod(0o640)
    else:
        film.save("lib/chair.txt", "2")
    if change == "saved":
        os.utime(chair, ns=(time.time_ns(),) * 2)
    keys = film.keys(film.shots["hall"])
    words = [str(film.folder / keys.pop("file")), *(f"--{key}={value}" for key, value in keys.items())]
    press = {"name": "hall", "arguments": words, "unix_ns": pressed_ns, "folder": str(film.folder)}
    (client.paths.inbox / request.id / "request.json").write_text(json.dumps(press | {"environment": {}}))
    until(film, lambda: any(job.state in (JobState.DONE, JobState.FAILED) for job in rows(film, "hall")))

    failures = " ".join(client.job(request.id).failures)
    assert failures.startswith("chair.txt changed before the upload") if is_refused else not failures, (
        failures
    )
