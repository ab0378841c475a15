"""What happens to the drive that holds a film's frames. These steps are taken only in weeks that have such a drive."""

from __future__ import annotations

import shlex
import shutil
import time
from functools import partial

from tests.support.litter import scatter_litter
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import (
    FILM_STEPS,
    PLATES,
    SHOTS,
    edit,
    left_to_do,
    require,
    run,
    submit,
    update,
    update_lights,
)
from tests.week.model import DESK
from tests.week.steps import Step, step

DRIVE_STEPS: dict[str, Step] = dict(FILM_STEPS)
drive_step = partial(step, steps=DRIVE_STEPS)
_TROUBLES = ("is unplugged", "fails", "hangs")
_PAUSE = 20.0
"""Seconds in which the farm renders everything that it can."""


@drive_step(2)
def gather_litter(film: Film) -> None:
    scatter_litter(film.drive.mount)


@drive_step(2)
def move_marks(film: Film) -> None:
    """A share or a sync program gives untouched files new inode numbers and change times."""
    for file in (*film.folder.glob("*.txt"), *film.drive.mount.glob("*/[!.]*.png")):
        shutil.copy2(file, copy := file.with_name(".copy"))
        copy.replace(file)


@drive_step(3, shot=SHOTS)
def update_while_unplugged(film: Film, shot: str) -> None:
    edit(film, shot)
    with film.drive.troubled("is unplugged"):
        code, output = submit(film, film.shots, "--update", "--deliver")
        require(
            ["it does not wait"] * (code or f"hall: waits for the drive at {film.drive.mount}" not in output),
            output,
        )
        time.sleep(_PAUSE)
    settle(film)
    require(left_to_do(film), output)


@drive_step(1, shot=SHOTS)
def return_read_only(film: Film, shot: str) -> None:
    """The drive was pulled out, and needs a repair before it can be written to."""
    edit(film, shot)
    with film.drive.troubled("is read-only"):
        with film.drive.troubled("is unplugged"):
            _, output = submit(film, film.shots, "--update", "--deliver")
        time.sleep(3 * _PAUSE)
    settle(film)
    require(left_to_do(film), output)


@drive_step(1, shot=PLATES)
def move_for_good(film: Film, shot: str) -> None:
    """The drive's files are copied to the system's disk, under the same paths. Later, a new drive takes them over."""
    edit(film, shot)
    film.drive.is_mounted, before = False, film.files()
    _, output = submit(film, film.shots, "--update", "--deliver")
    time.sleep(_PAUSE)
    require(["it has written below the mount point"] * (film.files() != before), output)
    waiting = next(job.waiting for job in film.client(DESK).jobs() if job.name == shot)
    code, printed = run(film, DESK, *shlex.split(waiting.partition("run: mesh ")[2]))
    require([f"the advice of {waiting!r} fails"] * code, printed)
    settle(film)
    require(left_to_do(film), output)
    film.drive.is_mounted = True
    submit(film, ["van"], "--overwrite")


@drive_step(3, shot=PLATES, trouble=_TROUBLES)
def lose_drive_while_rendering(film: Film, shot: str, trouble: str) -> None:
    """Shots on the local disk are updated meanwhile."""
    edit(film, shot)
    film.farm.set_rendering(False)
    _, output = submit(film, film.shots, "--update", "--deliver")
    with film.drive.troubled(trouble):
        film.farm.set_rendering(True)
        update_lights(film, "sh010", "an edit")
        time.sleep(_PAUSE)
    settle(film)
    require(left_to_do(film), output)


@drive_step(2, shot=SHOTS)
def update_while_failing(film: Film, shot: str) -> None:
    before = film.files()
    with film.drive.troubled("fails"):
        code, output = submit(film, [shot], "--update")
    is_clear = str(film.drive.mount) in output and "Input/output error" in output and "bug" not in output
    require(["it does not name the path and the cause"] * (not (code and is_clear)), output)
    require(["it has changed files"] * (film.files() != before), output)


@drive_step(2)
def update_beside_viewer(film: Film) -> None:
    """Only the frame that is open waits."""
    film.set_length("yard", 3)
    update(film)
    first, last = (film.shots["yard"].path(frame) for frame in (1, 3))
    if {first, last} & (film.retouched.keys() | film.foreign):
        return
    edit(film, "yard")
    before = film.files()
    film.drive.open_files.add(film.folder / first)
    _, output = submit(film, ["yard"], "--update", "--deliver")
    time.sleep(_PAUSE)
    after = film.files()
    # The open frame may belong to an earlier job that the update has continued.
    reported = [job.delivery_waiting for job in film.client(DESK).jobs() if job.name == "yard"]
    film.drive.open_files.clear()
    require(["the last frame waits too"] * (after[last] == before[last]), output)
    require([f"it reports {reported}"] * (first not in " ".join(reported)), output)
    settle(film)
    require(left_to_do(film), output)
