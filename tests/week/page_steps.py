"""What a supervisor does in the Film view, in a film's week."""

from __future__ import annotations

import re
from collections.abc import Iterator
from functools import partial

from tests.support.web_requests import WebUser
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import PLATES, edit, require, run, submit, update
from tests.week.model import DESK
from tests.week.shot_listing import STALE, UP_TO_DATE, listed_shots
from tests.week.steps import Step, step

PAGE_STEPS: dict[str, Step] = {}
page_step = partial(step, steps=PAGE_STEPS)


def _film_view(film: Film, user: WebUser) -> list[dict]:
    """The rows of the film that the week's job file has left, once they are compared. Raises Violation."""
    own = listed_shots(film, film.folder / ".some.toml")
    rows = user.get(f"/v1/films/{own[0]['film_id']}?wait=600").json["shots"]
    require(_views_agree([row["status"] for row in rows], own), str(rows))
    return rows


def _views_agree(shown: list[dict], listed: list[dict]) -> Iterator[str]:
    def cells(rows: list[dict]) -> list[tuple]:
        return [(row["name"], row["frames"], row["version"], row["state"], row["reason"]) for row in rows]

    if cells(shown) != cells(listed):
        yield f"the page has {cells(shown)}, but `mesh shots` of the job file has {cells(listed)}"


@page_step(4, change=(*PLATES, "comp", "chair", "tree", "a lost frame"), at_once=(True, False))
def update_on_the_page(film: Film, change: str = "chair", at_once: bool = True) -> None:
    """The page is open while something changes. Its Update must do what the command would, for all stale shots or row by row."""
    update(film)
    user = WebUser.of(film.client(DESK), "artist")
    _film_view(film, user)
    if change != "a lost frame":
        edit(film, change)
    elif (lost := film.shots["yard"].path(1)) in film.files().keys() - film.foreign:
        film.delete(lost)
    before, rows = film.files(), _film_view(film, user)
    stale = [row["status"] for row in rows if row["status"]["state"] == STALE]
    outcomes = {}
    for shots in [stale] * bool(stale) if at_once else [[shot] for shot in stale]:
        request = {"shots": [shot["shot"] for shot in shots]}
        answer = user.post(f"/v1/films/{shots[0]['film_id']}/update?wait=600", request).json
        outcomes |= {outcome["shot"]: outcome for outcome in answer["shots"]}
    settle(film)

    files = film.files()
    _film_view(film, user)
    require((f"{path} was deleted" for path in before.keys() - files.keys()), str(outcomes))
    touched = {
        path for shot in stale for path in (*film.shots[shot["name"]].files, film.shots[shot["name"]].movie)
    }
    changed = (path for path in before if path.endswith((".png", ".mp4")) and files[path] != before[path])
    require((f"{path} was replaced" for path in changed if path not in touched), str(outcomes))
    _, output = submit(film, film.shots, "--update", "--json")
    require(["the command had something left to do"] * (film.files() != files), f"{outcomes}\n{output}")


def _film_is_whole(film: Film, user: WebUser) -> Iterator[str]:
    """Whoever has a shot's records, the page lists it, and claims no more than the command."""
    listed = listed_shots(film, film.folder / ".some.toml")
    path = f"/v1/films/{listed[0]['film_id']}"
    shown = [row["status"] for row in user.get(f"{path}?wait=600").json["shots"]]
    if [row["name"] for row in shown] != [row["name"] for row in listed]:
        yield f"the page has {[row['name'] for row in shown]}, which are not the shots of the job file"
        return
    for row, own in zip(shown, listed, strict=True):
        if row["state"] == UP_TO_DATE and own["state"] != UP_TO_DATE:
            yield f"{row['name']} has a check mark, but is {own['state']}"
    is_complete = "_incomplete.zip" not in str(user.get(f"{path}/frames.zip").headers)
    if is_complete and not all(row["versions"] for row in shown):
        yield "the zip lacks a shot, but is not marked as incomplete"


@page_step(2, name=PLATES, is_edited=(True, False))
def share_with_a_trailer(film: Film, name: str = "yard", is_edited: bool = True) -> None:
    """Another job file submits one of the film's shots, and the film's next update takes it back."""
    update(film)
    user = WebUser.of(film.client(DESK), "viewer")
    run(film, DESK, "submit", film.save(".trailer.toml", film.job_file([film.shots[name]])), "--update")
    settle(film)
    if is_edited:
        edit(film, name)
    require(_film_is_whole(film, user), "")
    update(film)
    require(_film_is_whole(film, user), "")


@page_step(1)
def delete_a_new_shot(film: Film) -> None:
    """The job file gains a shot, whose job is deleted before its first frame."""
    update(film)
    client, file = film.client(DESK), film.folder / ".some.toml"
    entry = film.job_file([film.shots["hall"]]).replace('name = "hall"', 'name = "extra"')
    entry = re.sub(r"(?m)^(movie|imf|fps) = .*\n", "", entry).replace("out/hall/hall", "extra/extra")
    film.save(file.name, file.read_text() + entry)
    run(film, DESK, "submit", file, "--update", "--deliver", "--paused")
    for job in client.jobs():
        if job.name == "extra":
            run(film, DESK, "cancel", job.job)
            run(film, DESK, "delete", job.job)
    require(_film_is_whole(film, WebUser.of(client, "viewer")), "")
    update(film)


def submit_alone(film: Film, name: str, **changes: object) -> tuple[int, str]:
    """Update a shot without its job file. A key that is changed to None is left out."""
    keys = {key: value for key, value in (film.keys(film.shots[name]) | changes).items() if value}
    for key in keys.keys() & {"file", "output", "movie", "imf"}:
        keys[key] = film.folder / str(keys[key])
    scene = keys.pop("file")
    return run(film, DESK, "submit", scene, *(f"--{key}={value}" for key, value in keys.items()), "--update")


@page_step(2, name=PLATES, is_test=(True, False))
def update_alone_and_on_the_page(film: Film, name: str = "yard", is_test: bool = False) -> None:
    """Somebody updates one shot, or its first frame, without its movie and its package. The job file still states the film."""
    update(film)
    user = WebUser.of(film.client(DESK), "artist")
    edit(film, name)
    frames = {"frames": "1"} if is_test else {}
    submit_alone(film, name, movie=None, imf=None, fps=None, **frames)
    settle(film)
    stale = [row["status"] for row in _film_view(film, user) if row["status"]["state"] == STALE]
    if stale:
        request = {"shots": [shot["shot"] for shot in stale]}
        user.post(f"/v1/films/{stale[0]['film_id']}/update?wait=600", request)
        settle(film)
    files, rows = film.files(), _film_view(film, user)
    _, output = submit(film, film.shots, "--update", "--json")
    require(["the command had something left to do"] * (film.files() != files), f"{rows}\n{output}")
