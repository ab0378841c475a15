"""The steps of a film's week after which no single job describes a shot. Most also check `mesh shots` half-way."""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from dataclasses import replace
from functools import partial
from io import BytesIO
from pathlib import Path
from zipfile import ZipFile

from mesh.model.status import ENDED, JobStatus
from tests.support.web_requests import WebUser
from tests.week.film import Film, Shot
from tests.week.film_rules import settle
from tests.week.film_shot_rules import check_film_shots
from tests.week.film_steps import PLATES, edit, require, run, submit, update
from tests.week.model import DESK, Stamp
from tests.week.shot_listing import STALE, UP_TO_DATE, frames_of, listed_shots
from tests.week.steps import Step, step
from tests.week.studio import content_of
from tests.week.waiting import until

SHOT_STEPS: dict[str, Step] = {}
shot_step = partial(step, steps=SHOT_STEPS)
_ADDED = Shot("inn", "tree")


def _own_shots(film: Film) -> list[str]:
    """The plates of which this machine has written every file, and whose files nobody has touched."""
    own = film.files().keys() - film.foreign - film.retouched.keys()
    return [name for name in PLATES if own.issuperset(film.shots[name].files)]


def _is_at_rest(film: Film) -> bool:
    return all(job.state in ENDED for job in film.farm.clients[DESK].jobs())


def _delete(film: Film, jobs: Sequence[JobStatus]) -> None:
    if jobs:
        film.client(DESK).delete_jobs(*(job.job for job in jobs))


@shot_step(1, name=lambda film: [_ADDED.name] * (_ADDED.name not in film.shots))
def add_shot(film: Film, name: str = _ADDED.name) -> None:
    """A shot that was just added to the job file is listed before it is submitted, also without naming that file."""
    update(film)
    film.add_shot(_ADDED)
    film.save(".some.toml", film.job_file(film.shots.values()))
    states = [row["state"] for row in listed_shots(film) if row["name"] == name]
    require([f"the new shot is listed as {states}"] * (states != [STALE]), "")


@shot_step(2, shot=_own_shots, frame=(1, 2), edited=(True, False))
def update_one_frame(film: Film, shot: str, frame: int, edited: bool) -> None:
    """That does not shorten the shot. After an edit, its folder mixes two versions."""
    update(film, only=shot)
    own = film.shots[shot]
    frame = min(frame, own.length)
    if edited:
        edit(film, shot)
    before = film.files()
    code, output = run(film, DESK, "submit", film.folder / ".some.toml", "--update", f"--frames={frame}")
    require(["it has failed"] * code, output)
    after = film.files()
    written = {path for path in own.files if after[path] != before[path]}
    expected = {path for path, its in own.files.items() if edited and its == frame}
    require([f"it has written {written}"] * (written != expected), output)


@shot_step(2, shot=_own_shots, frames=((1,), (2,), (1, 3)))
def lose_frames(film: Film, shot: str, frames: Sequence[int]) -> None:
    """The shot keeps its length and its version when they are rendered again."""
    update(film, only=shot)
    version = check_film_shots(film)[shot]["version"]
    for path, frame in film.shots[shot].files.items():
        if frame in frames:
            film.delete(path)
    update(film, only=shot)
    found = check_film_shots(film)[shot]["version"]
    require([f"version {version} has become version {found}"] * (found != version), "")


def _collectable(film: Film) -> list[str]:
    return [name for name in film.asked if film.shots[name].path(1) in film.rendered]


@shot_step(4, shot=_collectable)
def collect_shot(film: Film, shot: str) -> None:
    """A name means the whole shot, whichever jobs have made its frames. The copy never mixes versions."""
    asked, files, folder = film.asked[shot], film.files(), film.folder / f"copy{film.model.take}"
    code, output = run(film, DESK, "collect", shot, "-o", folder / "frame.####.png")
    stamps = [content_of(file.read_bytes()) for file in sorted(folder.glob("frame.*.png"))]
    versions = {(stamp.version, stamp.plate_version, stamp.plate_take) for stamp in stamps}
    require([f"it has mixed {stamps}"] * (len(versions) > 1), output)
    if film.foreign & asked.files.keys():  # the name may mean the colleague's job
        return
    is_whole = [stamp.frame for stamp in stamps] == list(asked.frames)
    require([f"it has exited with 0, but has written {stamps}"] * (not code and not is_whole), output)
    rows = (row for row in listed_shots(film) if row["destination"].startswith(f"{film.folder}/out/{shot}/"))
    if any(row["state"] == UP_TO_DATE for row in rows) and not film.retouched.keys() & asked.files.keys():
        is_clean = all(film.is_clean(asked, stamp.frame, stamp, files) for stamp in stamps)
        require([f"the shot is up to date, but it has written {stamps}"] * bool(code or not is_clean), output)
    require(["it has changed the shot's own files"] * (film.files() != files), output)


def readers_agree(film: Film, shot: str, compared: tuple[Stamp, ...]) -> list[str]:
    """After an update has found a shot up to date, each reader gives the frames that it has compared, and no others."""
    place, folder = f"{film.folder}/out/{shot}/", film.folder / ".read"
    (row,) = (row for row in listed_shots(film) if row["destination"].startswith(place))
    run(film, DESK, "collect", shot, "-o", folder)
    run(film, DESK, "encode", shot, "-o", folder / "cut.mp4", "--fps", 24)
    found = {
        "the copy": tuple(content_of(file.read_bytes()) for file in sorted(folder.glob(f"{shot}.*"))),
        "the movie": next((content_of(file.read_bytes()) for file in folder.glob("*.mp4")), ()),
        "the zip": (),
    }
    shutil.rmtree(folder, ignore_errors=True)
    answer = WebUser.of(film.client(DESK), "viewer").get(f"/v1/shots/{row['shot']}/frames.zip")
    if answer.status == 200:
        with ZipFile(BytesIO(answer.body)) as archive:
            found["the zip"] = tuple(content_of(archive.read(name)) for name in archive.namelist())
    wrong = [
        f"{reader} has {stamps}, not {compared}" for reader, stamps in found.items() if stamps != compared
    ]
    is_lacking = row["lacking"] or frames_of(row["frames"]) != {stamp.frame for stamp in compared}
    return [*wrong, f"its row is {row}"] if is_lacking else wrong


def page_agrees(film: Film, file: Path, shot: str) -> list[str]:
    """The Film view has the row of `mesh shots`, and so shows the same version. The job file has only this shot."""
    (own,) = listed_shots(film, file)
    rows = WebUser.of(film.client(DESK), "viewer").get(f"/v1/films/{own['film_id']}?wait=600").json["shots"]
    shown = [
        (row["status"]["state"], row["status"]["version"]) for row in rows if row["status"]["name"] == shot
    ]
    return [f"the page has {rows}, but `mesh shots` has {own}"] * (shown != [(own["state"], own["version"])])


def draft_file(film: Film, shot: str) -> str:
    """A job file that renders the shot into its own folder, but with another file extension."""
    text = film.job_file([replace(film.shots[shot], movie="", package="")])
    return text.replace('"paint"', '"paint-draft"').replace("####.png", "####.jpg")


def _can_be_drafted(film: Film) -> list[str]:
    """Without a namesake, which is left by a move or submitted by a colleague, a name means this shot."""
    is_alone = not (film.foreign or film.folder.name.endswith("-moved"))
    return [name for name in _own_shots(film) if name != "van" and is_alone and _is_at_rest(film)]


@shot_step(2, shot=_can_be_drafted, flag=("--update", "--overwrite", "--frames=1"), removed=(False, True))
def draft_in_other_format(film: Film, shot: str, flag: str = "--update", removed: bool = False) -> None:
    """A draft writes other file names into the shot's folder. The next update has no frame to render, but takes the shot back."""
    update(film, only=shot)
    own, files = film.shots[shot], film.files()
    edit(film, shot)
    code, output = run(film, DESK, "submit", film.save(".draft.toml", draft_file(film, shot)), flag)
    require(["the draft has failed"] * code, output)
    edit(film, shot, -1)
    drafts = sorted(film.folder.glob(f"out/{shot}/*.jpg"))
    for path in drafts * removed:
        path.unlink()
    code, output = submit(film, [shot], "--update")
    compared = tuple(files[own.path(frame)] for frame in own.frames)
    require(["the update has failed"] * code + readers_agree(film, shot, compared), output)
    require(() if film.drive else page_agrees(film, film.folder / ".some.toml", shot), output)
    for path in drafts:  # the model has one format
        path.unlink(missing_ok=True)


@shot_step(1)
def expire_jobs(film: Film) -> None:
    """A shot outlives its jobs."""
    before = check_film_shots(film)
    done = {job.job for job in settle(film) if job.verdict == "current" and not job.is_request}
    film.farm.expire_jobs()
    require(["no job has expired"] * bool(done and done <= {job.job for job in settle(film)}), "")
    for name, row in check_film_shots(film).items():
        was, now = ((one["state"], one["frames"], one["version"]) for one in (before[name], row))
        require([f"{name} was {was}, and is {now}"] * (was[0] == UP_TO_DATE and was != now), "")


def _can_be_moved(film: Film) -> list[str]:
    """The frames of a drive stay where they are, and a colleague's records do not follow a project."""
    can_move = not (film.drive or film.foreign or film.retouched) and _is_at_rest(film)
    return ["", "hall", "yard"] * can_move


@shot_step(2, paused=_can_be_moved)
def move_project(film: Film, paused: str = "") -> None:
    """No current frame is rendered again, and no job writes to the old place. The shot `paused` has a paused change."""
    if paused:
        edit(film, paused)
        submit(film, [paused], "--update", "--deliver", "--paused")
        film.farm.pass_night()  # the node creates the job's folder on a volume just after the submission
    old = film.folder
    film.move()
    check_film_shots(film)
    update(film)
    film.is_just_moved = False
    require([f"{old} was created again"] * old.exists(), "")
    # Other steps find jobs by the name of their shot.
    _delete(film, [job for job in settle(film) if job.destination.startswith(f"{old}/")])


def _can_be_restored(film: Film) -> list[str]:
    return _own_shots(film) if _is_at_rest(film) else []


@shot_step(1, shot=_can_be_restored, paused=(False, True))
def restore_data_folder(film: Film, shot: str, paused: bool = False) -> None:
    """The backup knows neither the last version of a shot nor its files. It may have a paused version before that one."""
    if paused:
        edit(film, shot)
        submit(film, [shot], "--overwrite", "--deliver", "--paused")
    backup, known, before = film.back_up(DESK), film.client(DESK).jobs(), film.files()
    edit(film, shot)
    submit(film, [shot], "--update")
    settle(film)
    newer = film.files()
    film.forgotten |= {path for path in newer if newer[path] != before.get(path)}
    film.restore_backup(DESK, backup)
    film.version_numbers.clear()
    film.asked.pop(shot, None)
    for by in (0, -1, 1):  # also with the scene that the backup takes for rendered
        edit(film, shot, by)
        check_film_shots(film)
    require(["the restored node has written files"] * (film.files() != newer), "")

    # The manual's advice is to delete such files.
    finished = {job.job for job in known if job.state in ENDED}
    _delete(film, [job for job in film.client(DESK).jobs() if job.job not in finished])
    for path in sorted(film.forgotten):
        film.delete(path)
    film.forgotten.clear()
    update(film)


def _can_be_mixed(film: Film) -> list[str]:
    return [name for name in _can_be_restored(film) if film.shots[name].length > 1]


@shot_step(1, shot=_can_be_mixed, frames=("2", "1-2"))
def restore_after_a_trial(film: Film, shot: str, frames: str = "2") -> None:
    """After the backup, the artist tries a change on some frames and takes it back. Those frames are no retouches."""
    update(film, only=shot)
    backup, before, own = film.back_up(DESK), film.files(), film.shots[shot]
    known = {job.job for job in settle(film)}
    edit(film, shot)
    file = film.save(".trial.toml", film.job_file([replace(own, movie="", package="")]))
    run(film, DESK, "submit", file, "--update", f"--frames={frames}")
    trial, mixed = {job.job for job in settle(film)} - known, film.files()
    film.forgotten |= {path for path in mixed if mixed[path] != before.get(path)}
    edit(film, shot, -1)
    film.restore_backup(DESK, backup)
    film.version_numbers.clear()
    film.asked.pop(shot, None)
    until(film, lambda: trial <= {job.job for job in film.client(DESK).jobs()})
    settle(film)

    code, output = submit(film, [shot], "--update")
    require([f"it has exited with {code}"] * (code != 1), output)
    require(["it has written files"] * (film.files() != mixed), output)
    check_film_shots(film)

    # A later edit may repeat the trial. The rules would then tell two renders of one scene apart.
    _delete(film, [job for job in film.client(DESK).jobs() if job.job in trial])
    for path in sorted(film.forgotten):
        film.delete(path)
    film.forgotten.clear()
    update(film, only=shot)
