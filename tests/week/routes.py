"""Submits requests by each route, and tells the model what the farm has accepted."""

from __future__ import annotations

import json
import subprocess
import time
from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from mesh.errors import MeshError
from mesh.model.frames import format_frames
from tests.support.real_nodes import PATIENCE, wait_for
from tests.support.web_requests import WebUser, zipped
from tests.week.model import DELIVER, DETACH, PLATE, REFUSE, WAIT, Job, JobFile, Request, Stamp, path_of
from tests.week.painter import HEIGHT, WIDTH
from tests.week.studio import RunningCommand, Studio, Violation, name_of

NEXT_MONTH = time.strftime("%Y-%m-%d 19:00", time.localtime(time.time() + 30 * 86_400))


def agree(expected: bool | None, refusal: str) -> bool:
    """Return whether the farm has accepted a request. Raises Violation if the model expects the opposite."""
    if "Traceback" in refusal or expected is bool(refusal):
        raise Violation(f"The request was refused: {refusal}" if refusal else "The request was not refused.")
    return not refusal


def refusal_of(command: RunningCommand, followed: int = 0) -> str:
    """Wait until a command has ended or follows that many jobs, and return its error if it has submitted none."""
    deadline = time.monotonic() + PATIENCE
    while command.process.poll() is None and not 0 < followed <= command.output().count("submitted as"):
        if time.monotonic() > deadline:
            raise Violation(f"The command does not end: {command.output()}")
        with suppress(subprocess.TimeoutExpired):
            command.process.wait(0.02)
    is_refused = command.process.poll() and not (followed and "submitted as" in command.output())
    return command.output() or "no message" if is_refused else ""


def keys_of(studio: Studio, request: Request) -> dict[str, object]:
    """The request as the keys of a job file, which are also the options of the command."""
    after, unversioned = request.after, replace(request, version_folder="")
    keys = {
        "file": str(studio.folder / request.shot / f"{request.scene}.txt"),
        "name": name_of(request),
        "engine": "command",
        "template": "paint-or-hang" if request.frame_timeout else "paint",
        "resolution": f"{WIDTH}x{HEIGHT}",
        "frames": format_frames(request.frames),
        "output": str(studio.folder / unversioned.pattern),
        "new-version": bool(request.version_folder),
        "with": request.scene == "comp" and PLATE,
        "after": after and (name_of(after) if isinstance(after, Request) else studio.ids[after]),
        "wait-for-files": request.waits_for_files,
        "movie": request.movie and str(studio.folder / unversioned.movie_file),
        "fps": request.movie and "24",
        "paused": request.paused,
        **{
            name.replace("_", "-"): getattr(request, name) for name in ("scout", "frame_timeout", "max_nodes")
        },
        "start-at": request.is_early and NEXT_MONTH,
        request.mode: request.mode != WAIT,
        request.existing: bool(request.existing),
    }
    return {key: value for key, value in keys.items() if value}


def _job_file(studio: Studio, requests: Sequence[Request]) -> str:
    """Its paths are relative, so that it can be copied with its shot."""
    lines = []
    for request in requests:
        lines += ["[[job]]"] * (len(requests) > 1)
        lines += (f"{key} = {json.dumps(value)}" for key, value in keys_of(studio, request).items())
    return "\n".join(lines).replace(f"{studio.folder / requests[0].shot}/", "")


def _record(studio: Studio, requests: Sequence[Request], refusal: str) -> list[Job]:
    verdicts = [studio.model.accepts(request) for request in requests]
    if not agree(False if False in verdicts else None if None in verdicts else True, refusal):
        return []
    jobs = studio.model.submit(requests)
    studio.identify(jobs)
    return jobs


def _by_words(studio: Studio, requests: Sequence[Request], *words: object) -> None:
    followed = sum(request.mode == WAIT and bool(studio.model.frames_for(request)) for request in requests)
    command = studio.start(requests[0].machine, "submit", *words)
    if _record(studio, requests, refusal_of(command, followed)) and followed:
        studio.commands[studio.model.commands[-1]] = command


def by_command(studio: Studio, request: Request, *more: str) -> None:
    keys = keys_of(studio, request)
    words = [keys.pop("file")]
    for key, value in keys.items():
        words += (f"--{key}",) if value is True else (f"--{key}", value)
    _by_words(studio, [request], *words, *more)


def by_add_on(studio: Studio, request: Request) -> None:
    """The add-on runs the command, and never waits."""
    by_command(studio, replace(request, mode=DELIVER), "--json", "--in-order")


def by_job_file(studio: Studio, *requests: Request) -> None:
    """The file is hidden from the watcher."""
    known = len(studio.model.jobs)
    _by_words(studio, requests, _save_hidden_job_file(studio, requests))
    for job in studio.model.jobs[known:]:
        job.states_whole_shot = True


def _save_hidden_job_file(studio: Studio, requests: Sequence[Request]) -> Path:
    file = studio.save(f"{requests[0].shot}/.job.toml", _job_file(studio, requests))
    studio.job_files[str(file)] = requests
    return file


def by_test_of_job_file(studio: Studio, request: Request) -> None:
    """Try the first frame of a job file in another folder. That makes no movie."""
    file = _save_hidden_job_file(studio, [request])
    test = replace(request, frames=request.frames[:1], folder="test", movie=False)
    words = ("--frames", test.frames[0], "-o", studio.folder / test.pattern, "--name", name_of(test))
    _by_words(studio, [test], file, *words)


def _spec(studio: Studio, request: Request) -> dict[str, object]:
    keys = {key.replace("-", "_"): value for key, value in keys_of(studio, request).items()}
    options = {"template": keys.pop("template"), "with": [keys.pop("with")] if "with" in keys else []}
    more = {"files": [keys.pop("file")], "after": [keys.pop("after")] if "after" in keys else []}
    return {**keys, **more, "options": options, "resolution": [WIDTH, HEIGHT]}


def by_python(studio: Studio, request: Request) -> None:
    request, refusal = replace(request, mode=DELIVER) if request.mode == WAIT else request, ""
    try:
        studio.client(request.machine).submit_spec(_spec(studio, request))
    except MeshError as error:
        refusal = str(error)
    _record(studio, [request], refusal)


def render_and_forget(studio: Studio, request: Request) -> None:
    """A job writes its frames and is deleted. The model gets only its files, as a data folder from before it would."""
    client, model = studio.client(request.machine), studio.model
    (job,) = client.submit_spec(_spec(studio, request)).jobs
    wait_for(client, lambda _: client.job(job.job).status.delivery == "delivered")
    client.delete_jobs(job.job)
    for other in studio.farm.clients.values():
        wait_for(other, lambda mesh: all(one.job != job.job for one in mesh.jobs))
    for frame in request.frames:
        version = model.scenes[request.shot, request.scene]
        model.files[path_of(request.pattern, frame)] = Stamp(version, frame, model.take)


def by_page(studio: Studio, request: Request) -> None:
    """The scene is uploaded, and its frames stay on the farm."""
    request = replace(request, folder="out", existing=REFUSE, mode=DETACH, movie=False)
    user = WebUser.of(studio.client(request.machine), "artist")
    archive = zipped({"bg.txt": (studio.folder / request.shot / "bg.txt").read_bytes()})
    project = f"/v1/projects/{user.post('/v1/projects?name=shot.zip', archive).json['id']}"
    spec = _spec(studio, request) | {"files": ["bg.txt"], "in_order": True}
    del spec["output"]
    answer = user.post(f"{project}/submissions", spec)
    user.post(f"{project}/discard")
    for job in _record(studio, [request], "" if answer.kind == "ok" else answer.json["error"]):
        job.output = None


def watched_status(studio: Studio, shot: str) -> dict:
    return json.loads((studio.folder / shot / "job.toml.status.json").read_text())


def by_watched_folder(studio: Studio, request: Request, *, is_copied: bool = False) -> None:
    """Saving a job file again submits nothing, unless its request or its scene has changed."""
    model, shot = studio.model, request.shot
    request = Request(shot, "bg", request.frames, request.folder, request.existing, DELIVER, request.movie)
    if not is_copied:
        studio.save(f"{shot}/job.toml", _job_file(studio, [request]))
    studio.client(request.machine)
    studio.scan()
    status = watched_status(studio, shot)
    refusal = " ".join(status["errors"])
    before = model.job_files.get(shot)
    last = before and before.job
    is_same = last and replace(last.request, existing=request.existing) == request
    if is_same and last.version == model.scenes[shot, "bg"] and (not last.newest.deleted or before.was_done):
        agree(True, refusal)
        if request.existing != before.request.existing and not (last.newest.ended or last.newest.is_scouted):
            last.newest.paused = False  # an edited file applies its own `paused`
        model.job_files[shot] = replace(before, request=request, is_refused=False)
        return
    jobs = _record(studio, [request], refusal)
    for job in jobs:
        job.states_whole_shot = True
    model.job_files[shot] = (
        replace(before or JobFile(request), request=request, is_refused=True)
        if refusal
        else JobFile(request, *jobs)
    )


ROUTES = {
    "command": by_command,
    "job file": by_job_file,
    "watched folder": by_watched_folder,
    "python": by_python,
    "add-on": by_add_on,
    "page": by_page,
}
