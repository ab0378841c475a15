"""What people do in a week. A step acts on the farm and makes the same change to the model. The rules are checked after it.

To add one, write a function with `@step`. Its arguments are plain values, so that a week can be printed and replayed.
"""

from __future__ import annotations

import re
import shlex
import shutil
import time
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace

from mesh.api.terms import JobChange
from mesh.model.frames import format_frames
from tests.support.real_nodes import wait_for
from tests.week import routes, rules
from tests.week.model import (
    DELIVER,
    DESK,
    DETACH,
    OVERWRITE,
    PLATE,
    RACK,
    REFUSE,
    SKIP,
    WAIT,
    Job,
    Model,
    Request,
    Stamp,
    path_of,
)
from tests.week.painter import png_of
from tests.week.studio import Studio

Choices = Sequence[object] | Callable[[Studio], Sequence[object]]
"""The values of an argument. A repeated value is more likely. A step is possible only if each argument has one."""


@dataclass(frozen=True)
class Step:
    function: Callable[..., None]
    weight: int
    arguments: dict[str, Choices]

    def choices(self, studio: Studio) -> dict[str, Sequence[object]]:
        return {name: one(studio) if callable(one) else one for name, one in self.arguments.items()}


STEPS: dict[str, Step] = {}


def step(
    weight: int, steps: dict[str, Step] = STEPS, **arguments: Choices
) -> Callable[[Callable[..., None]], Callable[..., None]]:
    """An argument named `job` is drawn and printed as the job's number, and the function gets the model's `Job`."""

    def register(function: Callable[..., None]) -> Callable[..., None]:
        steps[function.__name__] = Step(function, weight, arguments)
        return function

    return register


def jobs(wanted: Callable[[Job, Model], object], *, waiting_too: bool = False) -> Choices:
    """The numbers of the render jobs that a step can be applied to, newest first."""
    return lambda studio: [
        job.number
        for job in reversed(studio.model.live)
        if not job.shot and (job.version or waiting_too) and wanted(job, studio.model)
    ]


def shots(studio: Studio) -> Sequence[str]:
    return studio.model.shots


FRAMES = ((1, 2), (1, 2), (1, 2, 3), (2, 3), (1,))
FOLDERS = ("out", "out", "out", "final")
EXISTING = (OVERWRITE, OVERWRITE, OVERWRITE, REFUSE, REFUSE, SKIP)
MODES = (DELIVER, DELIVER, WAIT, WAIT, DETACH)
SOMETIMES = (False, False, True)
RARELY = (False, False, False, False, True)

# --- files ------------------------------------------------------------------------------------------------


@step(3, shot=shots, scene=("bg", "bg", "comp"))
def edit_scene(studio: Studio, shot: str = "010", scene: str = "bg") -> None:
    studio.save_scene(shot, scene)


@step(2, shot=lambda studio: studio.model.shots if len(studio.model.shots) < 3 else (), with_frames=SOMETIMES)
def copy_shot(studio: Studio, shot: str = "010", with_frames: bool = False) -> None:
    """Start a shot from a copy of another's folder. Its job file and that file's status are copied too."""
    model, new = studio.model, f"0{len(studio.model.shots) + 1}0"
    left_out = (
        ".mesh-?????????*[0-9a-f]",
        *(() if with_frames else ("out", "final", "test", "night*", "v0*", "*.mp4")),
    )
    shutil.copytree(studio.folder / shot, studio.folder / new, ignore=shutil.ignore_patterns(*left_out))
    model.shots.append(new)
    if with_frames and studio.disk != "local":
        model.copy_claims(shot, new)
    model.versions[new] = model.versions[shot] * with_frames
    for path, content in list(model.files.items()) if with_frames else ():
        if path.startswith(shot):
            model.files[new + path.removeprefix(shot)] = content
    for scene in ("bg", "comp"):
        studio.save_scene(new, scene)
    if shot in model.job_files:
        routes.by_watched_folder(studio, replace(model.job_files[shot].request, shot=new), is_copied=True)


# --- submitting -------------------------------------------------------------------------------------------

_ROUTES = (*["command", "python", "watched folder"] * 3, "job file", "job file", "add-on", "page")


@step(
    14,
    route=_ROUTES,
    shot=shots,
    frames=FRAMES,
    folder=FOLDERS,
    existing=EXISTING,
    mode=MODES,
    movie=RARELY,
    paused=SOMETIMES,
    edited=(True, True, False),
)
def submit(studio: Studio, route: str = "python", shot: str = "010", edited: bool = False, **fields) -> None:
    if edited:
        studio.save_scene(shot, "bg")
    request = Request(shot, **fields)
    routes.ROUTES[route](studio, replace(request, movie=request.movie and request.existing != SKIP))


@step(
    2,
    route=("command", "python", "job file"),
    shot=shots,
    mode=(WAIT, DELIVER),
    movie=RARELY,
    paused=SOMETIMES,
)
def submit_new_version(studio: Studio, route: str = "python", shot: str = "010", **fields) -> None:
    studio.model.versions[shot] += 1
    submit(studio, route, shot, True, version_folder=f"v{studio.model.versions[shot]:03}", **fields)


@step(2, shot=lambda studio: list(studio.model.job_files), existing=EXISTING[2:4], edited=(True, False))
def save_job_file_again(
    studio: Studio, shot: str = "010", existing: str = REFUSE, edited: bool = False
) -> None:
    if edited:
        studio.save_scene(shot, "bg")
    routes.by_watched_folder(studio, replace(studio.model.job_files[shot].request, existing=existing))


@step(
    2,
    shot=lambda studio: studio.model.shots if studio.disk != "local" else (),
    frames=FRAMES,
    existing=EXISTING,
    paused=SOMETIMES,
)
def submit_on_other_machine(studio: Studio, shot: str = "010", **fields) -> None:
    studio.save_scene(shot, "bg")
    routes.by_python(studio, Request(shot, machine=RACK, **fields))


@step(5, shot=shots, frames=FRAMES, movie=RARELY, paused=SOMETIMES)
def submit_with_masks(studio: Studio, shot: str = "010", **fields) -> None:
    """The scene is saved under a new name, so only its extra files replace those of other jobs."""
    scene = f"v{studio.model.take}"
    studio.save_scene(shot, scene)
    routes.by_python(studio, Request(shot, scene, existing=OVERWRITE, **fields))


def _shots_at_rest(studio: Studio) -> Sequence[str]:
    model = studio.model
    is_idle = model.is_rendering and not model.broken and all(job.ended for job in model.live)
    return model.shots if is_idle and studio.disk == "direct" else ()


@step(2, shot=_shots_at_rest)
def replace_overnight(studio: Studio, shot: str = "010") -> None:
    """While its submitter is off, a shot with a movie is rendered, and another machine replaces its frames."""
    model, rack = studio.model, studio.farm.clients[RACK]
    request = Request(shot, existing=OVERWRITE)
    routes.by_python(studio, replace(request, movie=True, paused=True))
    old, movie = model.jobs[-2:]
    rules.check(studio)

    def at_night() -> None:
        rack.act(studio.ids[old], "resume")
        wait_for(rack, lambda _: rack.job(studio.ids[movie]).status.frames_done)
        submit_on_other_machine(studio, shot, existing=OVERWRITE)
        wait_for(rack, lambda _: rack.job(studio.ids[model.jobs[-1]]).status.delivery == "delivered")

    studio.restart(DESK, kill=False, meanwhile=at_night)
    old.paused, movie.is_stale = False, True


@step(1, shot=shots, mode=(WAIT, DELIVER))
def try_one_frame(studio: Studio, shot: str = "010", mode: str = WAIT) -> None:
    routes.by_test_of_job_file(studio, Request(shot, existing=OVERWRITE, mode=mode, movie=True))


@step(2, shot=shots, frames=FRAMES, paused=SOMETIMES)
def submit_for_the_night(studio: Studio, shot: str = "010", **fields) -> None:
    """One command waits for a job, for a second that comes after it, and for an unrelated third."""
    first = Request(shot, existing=OVERWRITE, mode=WAIT, **fields)
    second = replace(first, folder="final", paused=False, after=first)
    routes.by_job_file(studio, first, second, Request(shot, "bg", (1,), "test", OVERWRITE, WAIT))


@step(
    5,
    route=("command", "python", "job file", "add-on", "page"),
    shot=shots,
    frames=FRAMES[1:],
    mode=MODES,
    movie=RARELY,
    paused=RARELY,
    scout=(0, 1, 2),
    frame_timeout=(0, 0, 3),
    max_nodes=(0, 0, 1),
    is_early=SOMETIMES,
)
def submit_with_controls(studio: Studio, route: str = "python", shot: str = "010", **fields) -> None:
    submit(studio, route, shot, True, existing=OVERWRITE, **fields)


def _writes_plate(job: Job, model: Model) -> bool:
    """No second comp is submitted while one waits for its files, because that one has no claim yet."""
    plate = f"{job.request.shot}/{PLATE}"
    is_source = model.owner(plate) is job and job.output and job.output.path(1) == plate and not job.successor
    return is_source and all(one.version or one.cancelled for one in model.live)


@step(4, job=jobs(_writes_plate), route=("python", "python", "command"), waits_for_files=SOMETIMES)
def submit_comp(studio: Studio, job: Job, route: str = "python", waits_for_files: bool = False) -> None:
    request = Request(
        job.request.shot, "comp", (1,), "out", OVERWRITE, after=job, waits_for_files=waits_for_files
    )
    routes.ROUTES[route](studio, request)


# --- the farm ---------------------------------------------------------------------------------------------


@step(3, frames=lambda studio: [()] if studio.model.broken else [(2,), (1,), (2, 3)])
def set_failing_frames(studio: Studio, frames: Sequence[int]) -> None:
    studio.model.broken = set(frames)


@step(1, drained=lambda studio: [True] * studio.model.is_rendering)
def drain(studio: Studio, drained: bool = True) -> None:
    studio.model.is_rendering = not drained
    studio.farm.set_rendering(not drained)


@step(6, drained=lambda studio: [False] * (not studio.model.is_rendering))
def resume_machine(studio: Studio, drained: bool = False) -> None:
    drain(studio, drained)


@step(1, machine=(DESK, DESK, RACK), kill=(False, True))
def restart(studio: Studio, machine: str = DESK, kill: bool = False) -> None:
    studio.restart(machine, kill=kill)


def _shots_that_render(studio: Studio) -> Sequence[str]:
    return studio.model.shots if studio.model.is_rendering and not studio.model.broken else ()


@step(
    3,
    shot=_shots_that_render,
    newer=((1, 2, 3), (2,), (1,), (2, 3)),
    has_begun=SOMETIMES,
    is_running=(False, True),
    kill=(False, True),
    boots=(1, 1, 2),
)
def restore_data_folder(
    studio: Studio,
    shot: str = "010",
    newer: Sequence[int] = (1, 2, 3),
    has_begun: bool = False,
    is_running: bool = False,
    kill: bool = False,
    boots: int = 1,
) -> None:
    """A backup has an unfinished --overwrite job. Some of its files are written again before the backup is restored."""
    model, backups = studio.model, []
    request = Request(shot, frames=(1, 2, 3), folder=f"night{model.take}", existing=OVERWRITE)
    _copy_in(studio, request, version=200)  # the job is meant to replace these
    routes.by_python(studio, replace(request, paused=not has_begun, scout=int(has_begun)))
    old = model.jobs[-1]
    model.run_until_idle()
    rules.check(studio)
    if is_running:
        backups.append(studio.back_up(DESK))
    else:
        studio.restart(DESK, kill=kill, meanwhile=lambda: backups.append(studio.back_up(DESK)))

    studio.save_scene(shot, "bg")
    request = replace(request, frames=tuple(newer))
    if studio.disk == "local":
        routes.render_and_forget(studio, request)
    else:  # a job would leave its claim on the volume, as in `replace_overnight`
        _copy_in(studio, request, version=model.scenes[shot, "bg"])
    model.unknown_files.update(path_of(request.pattern, frame) for frame in newer)

    for _ in range(boots):
        studio.restore_backup(DESK, *backups, kill=kill)
    resume(studio, old)


def _copy_in(studio: Studio, request: Request, version: int) -> None:
    """Frames from outside the farm, which keep their old modification times."""
    for frame in request.frames:
        path = path_of(request.pattern, frame)
        stamp = studio.model.files[path] = Stamp(version, frame, studio.model.take)
        studio.save(path, png_of(stamp))


@step(4, job=jobs(lambda job, model: model.held(job) and not job.successor))
def replace_held_frames(studio: Studio, job: Job) -> None:
    """Run the command that the job's status offers. It must not release the files of frames that are still to come."""
    output, held = job.output, studio.model.held(job)
    studio.farm.pass_night()  # a frame that was rendered again joins the hold at the delivery's next attempt
    reason = studio.client(output.machine).job(studio.ids[job]).status.delivery_waiting
    (command,) = re.findall(r"`mesh ([^`]* --overwrite)`", reason)
    routes.agree(True, routes.refusal_of(studio.start(output.machine, *shlex.split(command))))
    studio.model.unknown_files.difference_update(map(output.path, held))


# --- operations -------------------------------------------------------------------------------------------


def _act(studio: Studio, job: Job, action: str) -> None:
    studio.client(job.machine).act(studio.ids[job], action)


@step(1, job=jobs(lambda job, _: not job.ended and not job.paused))
def pause(studio: Studio, job: Job) -> None:
    _act(studio, job, "pause")
    job.paused = True


@step(6, job=jobs(lambda job, _: not job.ended and (job.paused or job.is_scouted)))
def resume(studio: Studio, job: Job) -> None:
    _act(studio, job, "resume")
    job.paused, job.scout = False, 0 if job.is_scouted else job.scout


@step(2, job=jobs(lambda job, _: not job.ended), scout=(0, 1, 2), max_nodes=(0, 1), is_early=SOMETIMES)
def edit_controls(
    studio: Studio, job: Job, scout: int = 0, max_nodes: int = 0, is_early: bool = False
) -> None:
    change = JobChange(scout=scout, max_nodes=max_nodes, start_at=routes.NEXT_MONTH * is_early)
    studio.client(job.machine).change(studio.ids[job], change)
    job.scout, job.max_nodes, job.is_early = scout, max_nodes, is_early


@step(6, job=jobs(lambda job, _: not job.ended and job.is_early))
def reach_start_time(studio: Studio, job: Job) -> None:
    soon = time.strftime("%H:%M:%S", time.localtime(time.time() + 2))
    studio.client(job.machine).change(studio.ids[job], JobChange(start_at=soon))
    job.is_early = False


@step(3, job=jobs(lambda job, _: not job.ended, waiting_too=True))
def cancel(studio: Studio, job: Job) -> None:
    _act(studio, job, "cancel")
    studio.model.cancel(job)


@step(6, job=jobs(lambda job, _: job.failed and not job.cancelled), mended=(True, True, False))
def retry(studio: Studio, job: Job, mended: bool = True) -> None:
    if mended:
        studio.model.broken = set()
        studio.farm.set_conditions(studio.model.take, ())
    _act(studio, job, "retry")
    job.failed.clear()


@step(2, job=jobs(lambda job, _: not job.ended and len(job.frames) > 1), priority=(1, 5))
def edit(studio: Studio, job: Job, priority: int = 1) -> None:
    """Limit the job to its first frame, or lift that limit, and move it to the front of its queue."""
    job.limit = () if job.limit else job.frames[:1]
    studio.client(job.machine).change(
        studio.ids[job], JobChange(priority, frames=format_frames(job.limit), first=True)
    )


@step(4, job=jobs(lambda job, _: not job.cancelled and (job.rendered or job.failed)), whole=SOMETIMES)
def rerender(studio: Studio, job: Job, whole: bool = False) -> None:
    frames = job.frames if whole else job.frames[:1]
    studio.client(job.machine).rerender(studio.ids[job], format_frames(frames))
    studio.model.rerender(job, frames)


@step(4, job=jobs(lambda job, _: not job.successor), by_admin=RARELY)
def resubmit(studio: Studio, job: Job, by_admin: bool = False) -> None:
    machine = RACK if by_admin else job.machine
    studio.client(machine).resubmit(studio.ids[job])
    studio.identify([studio.model.resubmit(job, machine)])


def _is_unneeded(job: Job, model: Model) -> bool:
    """The farm refuses to delete an unfinished job that another comes after."""
    return job.done or not any(one.after and one.after.newest is job.newest for one in model.live)


@step(2, job=jobs(_is_unneeded, waiting_too=True))
def delete(studio: Studio, job: Job) -> None:
    studio.client(job.machine).delete_jobs(studio.ids[job])
    studio.model.delete(job)


def _is_collectable(job: Job, model: Model) -> bool:
    if job.request.masks:  # the model has no copies of extra files
        return False
    is_followed = any(job in command.to_write for command in model.commands)
    return not is_followed and not job.cancelled and (not job.output or job.output.machine == job.machine)


def _pattern_in(job: Job, folder: str) -> str:
    return replace(job.request, folder=folder, version_folder="").pattern


def _collect(studio: Studio, job: Job, folder: str, existing: str, *more: str) -> str:
    """Returns the pattern, or nothing if the command has refused."""
    pattern = _pattern_in(job, folder)
    words = (studio.ids[job], "-o", studio.folder / pattern, *([f"--{existing}"] if existing else ()), *more)
    refusal = routes.refusal_of(studio.start(job.machine, "collect", *words))
    if existing == SKIP and "were written before a rerender" in refusal:
        refusal = ""  # the missing frames are written all the same
    return pattern if routes.agree(studio.model.allows(pattern, job.frames, existing, job), refusal) else ""


@step(
    2,
    job=jobs(lambda job, model: job.done and _is_collectable(job, model)),
    folder=("final", "out"),
    existing=EXISTING[1:4],
)
def collect(studio: Studio, job: Job, folder: str = "final", existing: str = OVERWRITE) -> None:
    if pattern := _collect(studio, job, folder, existing):
        studio.model.collect(job, pattern, existing, job.machine)


@step(2, job=jobs(_is_collectable), folder=("final", "out"))
def deliver(studio: Studio, job: Job, folder: str = "final") -> None:
    if pattern := _collect(studio, job, folder, OVERWRITE, "--deliver"):
        studio.model.deliver(job, pattern, OVERWRITE, job.machine)


def _has_other_destination(job: Job, model: Model) -> bool:
    is_delivered = job.done and job.output and job.output.is_delivered
    return is_delivered and _is_collectable(job, model) and job.output.pattern != _pattern_in(job, "final")


@step(1, job=jobs(_has_other_destination))
def collect_missing_frames(studio: Studio, job: Job) -> None:
    if pattern := _collect(studio, job, "final", SKIP):
        missing = [frame for frame in job.frames if path_of(pattern, frame) not in studio.model.files]
        studio.model.copy(job, pattern, missing, job.machine)


@step(1, job=jobs(lambda job, model: job.done and _is_collectable(job, model)), folder=("final", "out"))
def collect_by_script(studio: Studio, job: Job, folder: str = "out") -> None:
    """This never gives the job another destination."""
    pattern = _pattern_in(job, folder)
    studio.client(job.machine).collect(studio.ids[job], studio.folder / pattern, overwrite=True)
    if job.output and job.output.pattern == pattern:
        studio.model.collect(job, pattern, OVERWRITE, job.machine)
    else:
        studio.model.copy(job, pattern, job.frames, job.machine)


def _can_be_encoded(job: Job, model: Model) -> bool:
    """Only the machine that has the shot's folder writes into it."""
    return job.done and model.is_rendering and (not job.output or job.output.machine == job.machine)


@step(2, job=jobs(_can_be_encoded), name=("other.mp4", "other.mp4", "review.mp4"), existing=EXISTING[1:4])
def encode(studio: Studio, job: Job, name: str = "other.mp4", existing: str = OVERWRITE) -> None:
    file = f"{job.request.shot}/{name}"
    words = (studio.ids[job], "-o", studio.folder / file, "--fps", 24, *([f"--{existing}"] * bool(existing)))
    refusal = routes.refusal_of(studio.start(job.machine, "encode", *words))
    is_taken_over = job.output and studio.model.owned(job, job.output.written) != job.output.written
    if (job.successor or is_taken_over) and f"{name} is outdated" in refusal:
        refusal = ""  # it shows the old frames, and is written all the same
    if routes.agree(studio.model.allows(file, (1,), existing), refusal):
        known, found = studio.ids.values(), studio.client(job.machine).jobs()
        (studio.ids[studio.model.encode(job, file, existing)],) = (
            one.job for one in found if one.movie and one.job not in known
        )
