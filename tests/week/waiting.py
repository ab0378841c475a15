"""Makes a shot wait, by each route and for each reason, and stops its node at a chosen step."""

from __future__ import annotations

import json
import secrets
import time
from collections.abc import Callable
from itertools import islice

import pytest

from mesh.api.errors import from_node
from mesh.jobs.files import sending
from mesh.jobs.planning import planner, submitting
from mesh.jobs.spec.json_specs import spec_from_json
from mesh.model.kinds import Kind
from mesh.model.status import JobStatus
from mesh.services.requests.attempt import RequestAttempt
from tests.week.film import Film
from tests.week.film_steps import run
from tests.week.model import DESK

SHOT = "yard"
"""It has a movie, so its submission has several parts."""
ROUTES = {
    "files": ("command", "job file", "python", "watched folder"),
    "files of an update": ("command", "job file", "python", "watched folder"),
    "a job": ("command", "job file", "python", "watched folder"),
    "a shot": ("command", "job file", "python", "watched folder", "add-on"),
    "disk space": ("command", "job file", "python", "watched folder"),
    "an earlier press": ("add-on",),
}
"""The routes by which a request can come to wait for each reason."""
STEPS = {
    "planning": (planner.Planner, "place"),
    "uploading": (submitting, "submit"),
    "before the movie": (submitting, "attach_movie"),
    "before the result": (RequestAttempt, "_after_success"),
}


class Gate:
    """Holds up the calls of a function until it is opened."""

    def __init__(self, patch: pytest.MonkeyPatch, owner: object, name: str, shot: str) -> None:
        self.is_open, self.is_reached = False, False
        original = getattr(owner, name)

        def held(*arguments, **options):
            subjects = (
                argument.request if isinstance(argument, RequestAttempt) else argument
                for argument in arguments
            )
            if any(getattr(subject, "name", "") == shot for subject in subjects):
                self.is_reached = True
                while not self.is_open:
                    time.sleep(0.5)
            return original(*arguments, **options)

        patch.setattr(owner, name, held)

    def open(self) -> None:
        self.is_open = True


def until(film: Film, is_so: Callable[[], object]) -> None:
    for _ in islice(film.farm.moments(), 10):
        if (film.folder / "job.toml").exists():
            film.scan()
        if is_so():
            return
    pytest.fail(str([(job.name, job.state, job.waiting, job.failures) for job in film.client(DESK).jobs()]))


def succeed(film: Film, *words: object) -> str:
    code, output = run(film, DESK, *words)
    assert code == 0, output
    return output


def rows(film: Film, name: str = SHOT) -> list[JobStatus]:
    return [job for job in film.client(DESK).jobs() if job.name == name and job.kind is not Kind.SEGMENTS]


def send(film: Film, route: str, shot: str = SHOT, **more: object) -> None:
    keys = film.keys(film.shots[shot]) | {key.replace("_", "-"): value for key, value in more.items()}
    keys |= {key: str(film.folder / keys[key]) for key in ("file", "output", "movie") if key in keys}
    keys["deliver"] = True
    table = "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items())
    flags = [
        f"--{key}" if value is True else f"--{key}={value}" for key, value in keys.items() if key != "file"
    ]
    if route == "command":
        succeed(film, "submit", keys["file"], *flags)
    elif route == "job file":
        succeed(film, "submit", film.save(".job.toml", table))
    elif route == "watched folder":
        film.save("job.toml", table)
    elif route == "python":
        film.client(DESK).submit_spec(spec_from_json(keys))
    else:
        press(film, str(more.get("name", shot)), [keys["file"], *flags])


def press(film: Film, name: str, arguments: list[str], request_id: str = "") -> None:
    folder = film.client(DESK).paths.inbox / (request_id or secrets.token_hex(32))
    folder.mkdir(parents=True)
    request = {"name": name, "arguments": arguments, "unix_ns": time.time_ns(), "folder": str(film.folder)}
    (folder / "request.json").write_text(json.dumps(request | {"environment": {}}))
    film.client(DESK).inbox_outcome(folder.name)


def make_wait(
    film: Film, patch: pytest.MonkeyPatch, route: str, reason: str
) -> tuple[str, Callable[[], object]]:
    """Return the provisional ID of a request whose row names its reason, and a function that removes the reason."""
    if reason.startswith("files"):
        (film.folder / f"{SHOT}.txt").unlink()
        send(film, route, wait_for_files=True, **{"update": True} if "update" in reason else {})
        blocker, named, release = "files", f"{SHOT}.txt", lambda: film.save_source(SHOT)
    elif reason in ("a job", "a shot"):
        send(film, "python", "hall", paused=True, frames="1")
        send(film, route, after="hall", **{"update" if reason == "a shot" else "wait_for_files": True})
        blocker, named, release = "jobs", "hall", lambda: succeed(film, "resume", "hall")
    elif reason == "disk space":
        blocker, named, release = "disk-space", "more room", _fill_disk(patch)
        send(film, route, wait_for_files=True, update=True)
    else:
        blocker, named, release = "earlier-request", "hall", Gate(patch, RequestAttempt, "run", "hall").open
        send(film, route, "hall", frames="1")
        send(film, route)
    until(film, lambda: [(row.blocker, named in row.waiting) for row in rows(film)] == [(blocker, True)])
    return rows(film)[0].job, release


def _fill_disk(patch: pytest.MonkeyPatch) -> Callable[[], None]:
    is_full, original = [True], sending._have_read

    def have_read(*arguments):
        if is_full:
            raise from_node("The scene needs more room.", "NoRoomToStore", 1)
        return original(*arguments)

    patch.setattr(sending, "_have_read", have_read)
    return is_full.clear
