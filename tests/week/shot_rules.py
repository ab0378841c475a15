"""What `mesh shots` must report in a studio's week, whose requests are no updates."""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import takewhile

from tests.week.model import DESK, DETACH, PLATE, Job, Model, Request, Stamp, path_of
from tests.week.routes import keys_of
from tests.week.shot_listing import (
    STALE,
    UNCHECKED,
    UP_TO_DATE,
    agrees_with_dry_run,
    dry_run,
    frames_of,
    listed_shots,
    nothing_has_changed,
    numbers_differ,
    numbers_stay,
    records,
)
from tests.week.studio import Studio, Violation, name_of

Address = tuple[str, str]
"""A shot's name, and the pattern of its frames without a version folder."""


def check_shots(studio: Studio) -> None:
    """Call this when the farm is idle. Raises Violation."""
    before = records(studio)
    rows = [row for row in listed_shots(studio) if row["destination"].startswith(f"{studio.folder}/")]
    violations = [*nothing_has_changed(before, records(studio)), *numbers_stay(studio, rows)]
    shots, listed = _shots(studio.model), set()
    for row in rows:
        pattern = row["destination"].removeprefix(f"{studio.folder}/") + ".png"
        listed.add(address := (row["name"], _without_version(pattern)))
        if jobs := shots.get(address):
            violations += numbers_differ(row) if _were_planned_here(jobs) else ()
            violations += _state_is_true(studio, row, pattern, jobs)
            violations += _jobs_write_here(studio, row, address, jobs)
            violations += _activity_is_true(studio.model, row, jobs)
            violations += _frames_were_asked_for(studio, row, address, jobs)
            violations += _agrees_with_update(studio, row, jobs)
    for address, jobs in shots.items():
        is_gone = jobs[-1].deleted or _was_removed_without_files(studio, address, jobs)
        if address not in listed and _is_plain(jobs) and not is_gone:
            violations.append(f"the shot of {jobs[-1]} is not listed")
    if violations:
        raise Violation("\n".join((*violations, *map(json.dumps, rows))))


def _without_version(pattern: str) -> str:
    return "/".join(part for part in pattern.split("/") if not part.startswith("v0"))


def _address(request: Request) -> Address:
    return name_of(request), _without_version(request.pattern)


def _shots(model: Model) -> dict[Address, list[Job]]:
    """The artist's render jobs of each shot, the oldest first. A job that was given another destination is in both shots."""
    shots: dict[Address, list[Job]] = defaultdict(list)
    for job in model.jobs:
        if job.output and not job.shot and DESK in (job.machine, job.output.machine):
            for pattern in {_without_version(job.request.pattern), _without_version(job.output.pattern)}:
                shots[name_of(job.request), pattern].append(job)
    return shots


def _were_planned_here(jobs: Sequence[Job]) -> bool:
    """Whether the artist has submitted each job, and with a destination."""
    return all(job.machine == DESK and job.request.mode != DETACH for job in jobs)


def _is_plain(jobs: Sequence[Job]) -> bool:
    """Whether the artist has submitted each job with the destination that it still has."""
    return _were_planned_here(jobs) and all(job.output.pattern == job.request.pattern for job in jobs)


def _was_removed_without_files(studio: Studio, address: Address, jobs: Sequence[Job]) -> bool:
    """Whether its job file no longer has it, and none of its jobs has a file or is going to write one."""
    in_files = {_address(entry) for entries in studio.job_files.values() for entry in entries}
    model = studio.model
    has_files = any(model.owned(job, job.output.written) or model.is_under_way(job) for job in jobs)
    return any(job.states_whole_shot for job in jobs) and address not in in_files and not has_files


def _is_clean(model: Model, job: Job, frame: int, content: Stamp | None) -> bool:
    """Whether a render of the present files could give this content."""
    request, plate = job.request, Stamp(0, 0, 0)
    if request.scene == "comp":
        plate = model.files.get(f"{request.shot}/{PLATE}", plate)
    version = model.scenes[request.shot, request.scene]
    return content is not None and content == Stamp(version, frame, content.take, plate.version, plate.take)


def _requests(studio: Studio, row: dict, jobs: Sequence[Job]) -> list[Request]:
    """Those of the shot's jobs, and its entries in its job file as that is now, because a changed file is followed."""
    entries = (entry for entry in studio.job_files.get(row["film"], ()) if name_of(entry) == row["name"])
    return [*(job.request for job in jobs), *entries]


def _state_is_true(studio: Studio, row: dict, pattern: str, jobs: Sequence[Job]) -> Iterator[str]:
    """The other rules have shown that the model's files are those on the disk."""
    model = studio.model
    files = {frame: model.files.get(path_of(pattern, frame)) for frame in frames_of(row["frames"])}
    is_clean = all(_is_clean(model, jobs[-1], frame, content) for frame, content in files.items())
    if row["state"] == UP_TO_DATE and not (is_clean and files):
        yield f"{pattern} is up to date, but holds {files}"
    # A movie, an extra file or a change of the job that it comes after can also make a shot stale. So can a frame
    # timeout, because it selects another template.
    requests = _requests(studio, row, jobs)
    has_only_frames = not any(request.movie or request.scene != "bg" for request in requests)
    has_other_cause = len({bool(request.frame_timeout) for request in requests}) > 1 or any(
        job.may_be_stale for job in jobs
    )
    is_own = all(
        any(model.owner(path_of(pattern, frame)) is job and frame in job.output.written for job in jobs)
        for frame in files
    )
    if (
        row["state"] == STALE
        and is_clean
        and has_only_frames
        and not has_other_cause
        and is_own
        and _is_plain(jobs)
    ):
        yield f"{pattern} is stale ({row['reason']}), but holds {files}"


def _jobs_write_here(studio: Studio, row: dict, address: Address, jobs: Sequence[Job]) -> Iterator[str]:
    """A job that is delivered to another shot's folder has left this shot."""
    listed = {job for version in row["versions"] for job in version["jobs"]}
    for job in jobs:
        is_elsewhere = job.output.is_delivered and _without_version(job.output.pattern) != address[1]
        is_void = job.cancelled and not job.has_written  # it has given back its names in both folders
        if is_elsewhere and not is_void and studio.ids.get(job) in listed:
            yield f"{row['destination']} lists {job}, which writes {job.output.pattern}"


def _activity_is_true(model: Model, row: dict, jobs: Sequence[Job]) -> Iterator[str]:
    """Each of these states needs a job that is in it."""
    live = [one for job in jobs for one in job.newest.with_movie() if not one.deleted]
    is_unfinished = any(not job.ended or model.is_under_way(job) for job in live)
    causes = {
        "paused": any(not job.ended and (job.paused or job.is_scouted) for job in live),
        "failed": any(job.failed for job in live),
        "rendering": is_unfinished,
        "waiting": is_unfinished,
    }
    if not causes.get(row["state"], True):
        yield f"{row['name']} is {row['state']} ({row['reason']}), but none of {live} is"


def _frames_were_asked_for(studio: Studio, row: dict, address: Address, jobs: Sequence[Job]) -> Iterator[str]:
    """A job file states all frames of a shot, and typed frames are added to them. A changed job file is followed."""
    jobs = sorted(jobs, key=_last_claim)
    frames, last = frames_of(row["frames"]), jobs[-1]
    in_file = (one for one in studio.job_files.get(row["film"], ()) if _address(one) == address)
    if not _is_plain(jobs) or any(frames == set(request.frames) for request in in_file):
        return
    alike = (
        job for job in studio.model.jobs if name_of(job.request) == row["name"]
    )  # a copy brings its frames
    if not frames <= {
        frame for job in (alike if studio.model.shots[1:] else jobs) for frame in job.request.frames
    }:
        yield f"{row['name']} has the frames {row['frames']}, which were not all requested"
    # Another machine may have taken the names before this one has learned that they were written.
    owners = {studio.model.owner(last.output.path(frame)) for frame in last.frames}
    has_no_receipts = not last.has_written or all(job and job.machine != DESK for job in owners)
    is_replaced = last not in owners and (last.failed or has_no_receipts)
    if last.deleted or last.cancelled or is_replaced or any(job.successor for job in jobs):
        return
    asked = set(last.request.frames)
    for job in takewhile(lambda job: not job.states_whole_shot, reversed(jobs)):
        asked |= studio.model.owned(job, job.output.written)
    if not (frames == asked if last.states_whole_shot else frames >= asked):
        yield f"{row['name']} has the frames {row['frames']}, but the requests up to {last} have asked for {asked}"


def _has_left_watched_file(studio: Studio, row: dict, jobs: Sequence[Job]) -> bool:
    """Whether the shot is from a watched job file, and none of its jobs serves that file as it is now."""
    watched = (
        shot for shot in studio.model.job_files if row["film"] == str(studio.folder / shot / "job.toml")
    )
    file = studio.model.job_files.get(next(watched, ""))
    if file is None:
        return False
    if file.is_refused or file.job not in jobs or file.job.newest.cancelled or file.job.newest.deleted:
        return True
    last = max(jobs, key=_last_claim)  # the job of an earlier save can take its files back
    return last.number < file.job.number or last.successor is not None


def _has_no_recipe(row: dict, jobs: Sequence[Job]) -> bool:
    """Whether only requests were made and cancelled, or a restored data folder does not know the job that holds the files."""
    is_lost = any(version["held"] and not version["jobs"] for version in row["versions"])
    return all(job.cancelled and not job.version for job in jobs) or (is_lost and row["version"] is None)


def _plate_is_contested(model: Model, shot: str) -> bool:
    """If two shots have the plate's name, an update of them all cancels the job that a comp alone would wait for."""
    writers = (job for job in model.live if job.output and job.output.path(1) == f"{shot}/{PLATE}")
    return len({name_of(job.request) for job in writers}) > 1


def _last_claim(job: Job) -> int:
    return job.last_claims.get(job.output.pattern, 0)


def _agrees_with_update(studio: Studio, row: dict, jobs: Sequence[Job]) -> Iterator[str]:
    """Each shot needs a command of its own, so only one whose row has changed is planned again."""
    summary = row["state"], row["reason"], row["frames"], row["version"]
    is_known, studio.compared_rows[row["shot"]] = studio.compared_rows.get(row["shot"]) == summary, summary
    options = {
        (request.movie, request.frame_timeout, bool(request.version_folder))
        for request in _requests(studio, row, jobs)
    }
    if is_known or len(options) > 1 or not _is_plain(jobs):  # the model does not know whose options count
        return
    may_wait = jobs[-1].request.scene == "comp" or jobs[-1].after  # for a shot that is not planned here
    if may_wait and (row["state"] == STALE or _plate_is_contested(studio.model, jobs[-1].request.shot)):
        return
    if row["state"] == UNCHECKED and (_has_left_watched_file(studio, row, jobs) or _has_no_recipe(row, jobs)):
        return
    request = replace(
        jobs[-1].request,
        frames=tuple(sorted(frames_of(row["frames"]))),
        existing="",
        mode="",
        after=None,
        waits_for_files=False,
    )
    table = "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys_of(studio, request).items())
    plans = dry_run(studio, studio.save(f"{request.shot}/.dry-run.toml", table))
    yield from agrees_with_dry_run(row, plans.get(row["name"]))
