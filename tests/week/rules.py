"""What must hold after every step. Each rule yields a message for each violation."""

from __future__ import annotations

import re
import time
from collections.abc import Iterator
from dataclasses import dataclass

from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.frames import format_frames
from mesh.model.ids import short
from mesh.model.kinds import Kind
from mesh.model.status import JobState, JobStatus
from mesh.model.verdict import Verdict
from mesh.ui.delivered import delivered_cell
from tests.support.real_nodes import PATIENCE
from tests.week.film_rules import views_agree
from tests.week.model import DESK, SKIP, Job, Model
from tests.week.problem_rules import views_show_the_problems
from tests.week.routes import watched_status
from tests.week.studio import Studio, Violation


@dataclass(frozen=True)
class Observation:
    """The views are read before the files, so a success that they report must be on the disk."""

    views: dict[str, dict[str, JobStatus]]
    """Each machine's jobs by ID."""
    job_files: dict[str, dict]
    exit_codes: dict[object, int | None]
    files: dict[str, object]


def _observe(studio: Studio) -> Observation:
    for job in studio.model.live:
        if job.request.waits_for_files:  # it starts under another ID
            studio.ids[job] = studio.farm.clients[job.machine].job(studio.ids[job]).status.job
    if studio.model.job_files:
        studio.scan()
    return Observation(
        {name: {job.job: job for job in client.jobs()} for name, client in studio.farm.clients.items()},
        {shot: watched_status(studio, shot) for shot in studio.model.job_files},
        {command: running.process.poll() for command, running in studio.commands.items()},
        studio.files(),
    )


def _statuses(studio: Studio, seen: Observation) -> Iterator[tuple[str, Job, JobStatus]]:
    for machine, view in seen.views.items():
        for job in studio.model.live:
            if status := view.get(studio.ids[job]):
                yield machine, job, status


def is_idle(studio: Studio, seen: Observation) -> Iterator[str]:
    """Both nodes know the model's jobs and no others, and all that can be rendered and written is."""
    model = studio.model
    for machine, view in seen.views.items():
        expected = {studio.ids[job]: job for job in model.live if job.version or job.machine == machine}
        yield from (f"{machine} does not know {job}" for id_, job in expected.items() if id_ not in view)
        for status in view.values():
            if status.job not in expected and status.kind is not Kind.SEGMENTS:
                yield f"{machine} has the unexpected job {status.name}"
    for machine, job, status in _statuses(studio, seen):
        shown = {
            "rendered": (status.frames_done, len(job.rendered)),
            "failed": (status.frames_failed, len(job.failed)),
            "cancelled": (status.state is JobState.CANCELLED, job.cancelled),
            "limit": (status.limit, format_frames(job.limit)),
            "started": (bool(status.submitter_node), bool(job.version)),
        }
        if not job.shot and not job.ended:
            is_replaced = status.verdict is Verdict.REPLACED  # nobody is asked to review such a job
            shown["paused"] = (status.state is JobState.PAUSED, job.paused or job.is_scouted)
            shown["scout frames"] = (status.scout, job.scout)
            shown["for review"] = (
                status.waiting.startswith("it is paused for review"),
                job.is_scouted and not is_replaced,
            )
            shown["machine limit"] = (status.max_nodes, job.max_nodes)
            shown["early"] = (status.start_ms > time.time() * 1000, job.is_early)
        if job.failed:
            shown["timed out"] = (
                "frame timeout" in "".join(status.failures),
                bool(job.request.frame_timeout),
            )
        if job.output and job.version and machine == job.output.machine:
            shown["destination"] = (status.destination, str(studio.folder / job.output.pattern))
            shown["written"] = (status.frames_delivered, len(job.output.written))
            if not _is_unaware(model, job):
                shown["under way"] = (status.delivery in UNDER_WAY, model.is_under_way(job))
            if model.unknown_files:
                shown["held"] = ("node was off" in status.delivery_waiting, bool(model.held(job)))
            shown["delivered"] = (status.delivery is DeliveryState.DELIVERED, job.is_written)
        for what, (found, wanted) in shown.items():
            if found != wanted:
                yield f"{machine} shows {job} with {what} = {found}, not {wanted} ({status.waiting or status.delivery_waiting})"


def _is_unaware(model: Model, job: Job) -> bool:
    """A node polls no share, so it may learn of another machine's takeover only when it has that frame to write."""
    output = job.output
    owners = (model.owner(output.path(frame)) for frame in output.due - job.rendered.keys())
    return not job.ended and any(
        one and one.output and one.output.machine != output.machine for one in owners
    )


def files_are_their_owners(studio: Studio, seen: Observation) -> Iterator[str]:
    """Each output file holds what its newest owner asked for, or a status says why not."""
    model = studio.model
    for path in sorted(seen.files.keys() | model.files.keys()):
        if seen.files.get(path) != model.files.get(path):
            yield f"{path} of {model.owner(path)} holds {seen.files.get(path)}, not {model.files.get(path)}"
    for machine, job, status in _statuses(studio, seen):
        if job.output and machine == job.output.machine and model.is_under_way(job):
            has_reason = status.waiting or status.delivery_waiting or status.state is JobState.PAUSED
            if not has_reason and not (job.shot and not job.shot.done):
                yield f"{machine} does not say why {job} is not written"


def outdated_jobs_are_marked(studio: Studio, seen: Observation) -> Iterator[str]:
    """Each movie and each dependent job was made from the current frames of its source, or is marked as outdated."""
    for machine, job, status in _statuses(studio, seen):
        is_replaced = job.successor and status.successor and "✓" not in delivered_cell(status)
        if job.is_stale and job.rendered and not (status.outdated or is_replaced):
            yield f"{machine} does not mark {job} as outdated"
        if status.outdated and not job.may_be_stale:
            yield f"{machine} marks {job} as outdated without a cause: {status.outdated}"


def replaced_files_are_marked(studio: Studio, seen: Observation) -> Iterator[str]:
    """A job loses its check mark when another job replaces its files, and not when that job only asks for them."""
    for machine, job, status in _statuses(studio, seen):
        if job.output and machine == job.output.machine:
            if job.output.replaced & job.output.written and "✓" in delivered_cell(status):
                yield f"{machine} shows a check mark for {job}, whose files were replaced"
            if status.overwritten and not job.was_changed:
                yield f"{machine} shows {job} as replaced without a cause"


def _is_untrue(studio: Studio, seen: Observation, job: Job) -> bool:
    """Whether a success would be false. The files of a job may since have been replaced by a later owner."""
    if not job.is_written:
        return True
    output = job.output
    own = studio.model.owned(job, job.frames) if output.existing != SKIP else ()
    return any(seen.files.get(output.path(frame)) != job.rendered[frame] for frame in own)


def successes_are_true(studio: Studio, seen: Observation, only: str = "") -> Iterator[str]:
    """No view reports success for a file that the farm left stale or never wrote. `only` selects one machine's views."""
    for machine, job, status in _statuses(studio, seen):
        is_first_hand = only in ("", machine) and (not only or not job.output or job.output.machine == only)
        if is_first_hand and "✓" in delivered_cell(status) and _is_untrue(studio, seen, job):
            yield f"{machine} shows a check mark for {job}"
    for shot, file in studio.model.job_files.items() if only in ("", DESK) else ():
        says_done = seen.job_files[shot]["state"] == "done"
        jobs = file.job.newest.with_movie() if file.job else []
        if any(job.deleted for job in jobs):
            is_false = not file.was_done
        else:
            is_false = any(_is_untrue(studio, seen, job) for job in jobs)
        if says_done and (file.is_refused or is_false):
            yield f"the status of {shot}/job.toml says done"
    for command, code in seen.exit_codes.items():
        if code == 0 and not (command.ended and command.succeeds):
            yield f"a command has exited with 0: {studio.commands[command].output()}"


def commands_follow_their_jobs(studio: Studio, seen: Observation) -> Iterator[str]:
    """A waiting command writes the frames of every job that finishes, says what it waits for, and ends when all its jobs have ended.

    The first rule checks its frames.
    """
    for command, code in seen.exit_codes.items():
        output = studio.commands[command].output()
        if command.ended == (code is None) or "Traceback" in output:
            yield f"a command {'is still waiting' if code is None else f'has exited with {code}'}: {output}"
        elif code and command.succeeds:
            yield f"a command has written everything, but has exited with {code}: {output}"
        for job in command.finished if command.to_write else ():
            if not re.search(rf"\({short(bytes.fromhex(studio.ids[job]))}\) [a-z ]+: \d+ frame", output):
                yield f"a command has not reported the end of {job}: {output}"
        for job in command.to_write:
            status = seen.views[command.machine].get(studio.ids[job.newest])
            reasons = (status.waiting, status.delivery_waiting) if status else ()
            is_queued = status is not None and status.is_queued
            if not is_queued and not any(_is_printed(reason, output) for reason in reasons):
                yield f"a command does not say why {job} waits {reasons}: {output}"


def _is_printed(reason: str, output: str) -> bool:
    """A status joins a problem's sentence and its fixes with semicolons, and a command prints a line for each."""
    return bool(reason) and all(_masked(part) in _masked(output) for part in reason.split("; "))


def _masked(text: str) -> str:
    return re.sub(r"\d[\d:]*", "#", text)


def all_views_give_the_same_verdict(studio: Studio, seen: Observation) -> Iterator[str]:
    """Only a job's submitter can publish how its delivery is going, so the jobs that another machine writes are left out."""
    others = {
        studio.ids[job] for job in studio.model.live if job.output and job.output.machine != job.machine
    }
    return views_agree(
        {
            name: {id_: job for id_, job in view.items() if id_ not in others}
            for name, view in seen.views.items()
        }
    )


RULES = (
    all_views_give_the_same_verdict,
    is_idle,
    files_are_their_owners,
    outdated_jobs_are_marked,
    replaced_files_are_marked,
    successes_are_true,
    commands_follow_their_jobs,
)


def check(studio: Studio) -> None:
    """Wait until the farm is idle and all rules hold. A false success fails at once, even if it would pass. Raises Violation."""
    deadline = time.monotonic() + PATIENCE
    for _ in studio.farm.moments():
        seen = _observe(studio)
        if false := list(successes_are_true(studio, seen, only=studio.actor)):
            raise Violation("\n".join(f"successes_are_true: {text}" for text in false))
        violations = [f"{rule.__name__}: {text}" for rule in RULES for text in rule(studio, seen)]
        violations = violations or list(views_show_the_problems(studio.farm.clients))
        if not violations:
            break
        if time.monotonic() > deadline:
            raise Violation("\n".join(violations))
    studio.commands = {command: running for command, running in studio.commands.items() if not command.ended}
