"""The comparison of one request's shots, as a panel asks for it."""

from __future__ import annotations

import json
import shutil
import sys
import time
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.api.bodies.shots import ShotQuestion
from mesh.api.client import ApiClient
from mesh.api.client.shots import compare_shots
from mesh.api.convert import from_json, to_json
from mesh.errors import NotMounted, OtherDrive
from mesh.jobs.kinds.movie.wish import NoEncoder
from mesh.jobs.planning import guarded, inspecting, movies, probing, shot_recipes, shot_requests, updating
from mesh.jobs.planning.shot_recipes import shot_recipe
from mesh.jobs.results import freshness
from mesh.model.delivery import DeliveryState
from mesh.services.shots import children, comparing_worker, comparisons
from mesh.system.real_paths import real_path
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_steps import edit
from tests.week.model import DESK
from tests.week.passes_engine import WithPasses
from tests.week.waiting import send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("comparisons")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "local")) as opened:
        yield opened
    shutil.rmtree(farm.clients[DESK].paths.recipes, ignore_errors=True)


@pytest.fixture(autouse=True)
def scans(monkeypatch):
    """The questions that the node has really compared. It does so in its own process."""
    asked = []

    def compare(paths, question):
        asked.append(question)
        sent = json.dumps(to_json(comparing_worker.compare_shots(paths, question)))
        return from_json(comparisons.ComparisonReport, json.loads(sent))

    monkeypatch.setattr(comparisons, "compare_in_child", compare)
    return asked


def arguments(film, name, *more):
    keys = film.keys(film.shots[name])
    keys |= {key: str(film.folder / keys[key]) for key in ("file", "output", "movie") if key in keys}
    flags = (
        f"--{key}" if value is True else f"--{key}={value}" for key, value in keys.items() if key != "file"
    )
    return keys["file"], *flags, *more


def answer(film, name="hall", *more):
    return compare_shots(film.client(DESK), ShotQuestion(arguments(film, name, *more), str(film.folder)))


def shot(film, name="hall", *more):
    (found,) = answer(film, name, *more).shots
    return found


def in_panel(film, name):
    """The add-on gives the saved file as its own snapshot."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(WithPasses, "takes_snapshots", True)
        return shot(film, name, "--snapshot", str(film.folder / f"{name}.txt"))


def render(film, name="hall"):
    succeed(film, "submit", *arguments(film, name), "--update")


def test_a_shot_that_was_never_rendered_has_all_its_work_due_and_gets_no_record(film):
    found = shot(film, "yard")

    assert (found.state, found.due.frames, found.due.parts, found.versions) == (
        "stale",
        "1-2",
        ("yard.mp4",),
        (),
    )
    assert not film.client(DESK).shots().shots and not (film.folder / "out/yard").exists()


def test_an_answer_is_repeated_without_a_scan_while_only_other_shots_change(film, scans):
    render(film)
    assert (shot(film).state, shot(film).due) == ("up-to-date", None)

    render(film, "van")
    edit(film, "van")

    assert (shot(film).state, len(scans)) == ("up-to-date", 1)


@pytest.mark.parametrize("source", ["hall", "chair"])
def test_a_changed_scene_or_library_is_named_at_once(film, source):
    render(film)
    assert shot(film).state == "up-to-date"

    edit(film, source)

    due = shot(film).due
    assert due.frames == "1-2" and [source in change for change in due.changes] == [True]
    assert due.reason == f"{due.changes[0]} changed"


@pytest.mark.parametrize(("path", "frames"), [("out/yard/yard.0002.png", "2"), ("yard.mp4", "")])
def test_a_deleted_result_is_due_at_once(film, path, frames):
    render(film, "yard")
    assert shot(film, "yard").state == "up-to-date"

    next(film.folder.glob(f"**/{path}")).unlink()

    found = shot(film, "yard")
    assert (found.state, found.due.frames, found.due.changes) == ("stale", frames, ())


def listed_row(film, name):
    (row,) = json.loads(succeed(film, "shots", name, "--json"))
    return row["state"], row["reason"]


@pytest.mark.parametrize(("name", "plate"), [("comp", "hall"), ("grade", "comp")])
def test_a_shot_is_stale_while_a_shot_that_it_reads_is(film, name, plate):
    for one in ("hall", "comp", "grade"):
        render(film, one)
    assert shot(film, name).state == "up-to-date"

    edit(film, "chair")

    found = in_panel(film, name)
    assert (found.state, found.reason) == ("stale", f"waits for {plate}") == listed_row(film, name)
    assert found.due is None and [plate in note for note in found.details] == [True]
    render(film)
    assert shot(film, "comp").due.frames == "1-2"
    for one in ("comp", "grade"):
        render(film, one)
    assert shot(film, name).state == "up-to-date"


def test_a_stale_plate_is_found_without_a_sandbox(film, monkeypatch):
    def refuse(*_arguments):
        raise guarded.ScanNeedsSandbox()

    for name in ("hall", "comp"):
        render(film, name)
    edit(film, "chair")
    monkeypatch.setattr(inspecting, "require_sandbox", refuse)

    assert in_panel(film, "comp").reason == "waits for hall"


def test_a_stale_plate_is_found_if_presses_have_rendered_all_shots(film):
    for name in ("hall", "comp", "grade"):
        send(film, "add-on", name, update=True)
        until(film, lambda name=name: [found.state for found in answer(film, name).shots] == ["up-to-date"])

    edit(film, "chair")

    assert in_panel(film, "grade").reason == "waits for comp" == listed_row(film, "grade")[1]


def test_a_comp_with_a_change_of_its_own_can_be_updated_while_its_plate_is_stale(film):
    for name in ("hall", "comp"):
        render(film, name)
    edit(film, "chair")
    edit(film, "comp")

    assert shot(film, "comp").due.frames == "1-2"


def test_a_comp_waits_only_until_the_job_of_its_plate_is_cancelled(film):
    for name in ("hall", "comp"):
        render(film, name)
    edit(film, "chair")
    send(film, "python", "hall", update=True, paused=True)
    found = in_panel(film, "comp")
    assert (found.reason, found.due is not None) == ("waits for hall", True)

    succeed(film, "cancel", "hall")

    until(film, lambda: in_panel(film, "comp").due is None)


def test_the_command_finds_a_stale_plate_in_another_film(film):
    succeed(film, "submit", film.save("plates.toml", film.job_file([film.shots["hall"]])), "--update")
    render(film, "comp")

    edit(film, "chair")

    assert listed_row(film, "comp") == ("stale", "waits for hall")


@pytest.mark.parametrize(("file", "may_continue"), [("van_v2.txt", True), ("copy/van.txt", False)])
def test_only_a_shot_that_a_press_may_continue_is_offered(film, file, may_continue):
    render(film, "van")
    shutil.copytree(film.folder / "lib", film.folder / "copy/lib")
    other = str(film.save(file, (film.folder / "van.txt").read_text() + " "))

    def ask(name):
        words = (other, *arguments(film, "van", f"--name={name}")[1:])
        return compare_shots(film.client(DESK), ShotQuestion(words, str(film.folder)))

    offers = [part.facts for parts in ask("new").parts for part in parts if part.proposal == "former-shot"]
    assert {"is_other_scene" not in facts for facts in offers} == {may_continue}
    continued = ask("van")
    assert (continued.shots[0].due is not None) == may_continue
    assert any(part.proposal == "other-scene" for parts in continued.parts for part in parts) != may_continue


def test_a_new_engine_on_the_farm_causes_a_new_comparison(film, scans, monkeypatch):
    answer(film)
    monkeypatch.setattr(comparisons, "_engines", lambda _status: ["movie"])
    answer(film)

    assert len(scans) == 2


def test_a_refusal_ends_as_soon_as_its_missing_file_appears(film):
    path = film.folder / "notes.csv"
    assert answer(film, "hall", "--with=notes.csv").obstacle

    path.write_text("1")

    assert not answer(film, "hall", "--with=notes.csv").obstacle


def test_other_options_are_another_question(film):
    render(film)

    assert (shot(film).state, shot(film, "hall", "--frames=1-3").due.frames) == ("up-to-date", "3")


def test_an_answer_is_void_if_a_file_changes_during_the_comparison(film, monkeypatch):
    render(film)
    settled = comparing_worker.settled_fingerprints

    def after_a_deletion(files, since_ns):
        (film.folder / "out/hall/hall.0001.png").unlink(missing_ok=True)
        return settled(files, since_ns)

    monkeypatch.setattr(comparing_worker, "settled_fingerprints", after_a_deletion)

    assert not answer(film).is_ready
    assert shot(film).due.frames == "1"


def test_the_end_of_a_job_causes_a_new_comparison(film):
    film.farm.set_rendering(False)
    succeed(film, "submit", *arguments(film, "hall"), "--update", "--deliver")
    found = shot(film)
    assert (found.due.is_continued, len(found.jobs), found.lacking) == (True, 1, "1-2")

    film.farm.set_rendering(True)

    until(film, lambda: [found.state for found in answer(film).shots] == ["up-to-date"])


def test_an_answer_is_void_if_it_has_seen_a_job_in_a_state_that_has_passed(film, monkeypatch):
    render(film)
    jobs = ApiClient.jobs

    def while_it_writes_again(client):
        return [replace(job, delivery=DeliveryState.PENDING) for job in jobs(client)]

    with monkeypatch.context() as patch:
        patch.setattr(ApiClient, "jobs", while_it_writes_again)
        assert not answer(film).is_ready

    assert shot(film).state == "up-to-date"


def test_a_refusal_has_its_parts_and_is_compared_again_after_a_save(film, scans):
    refused = answer(film, "hall", "--scene-output")

    assert (refused.obstacle, refused.shots) == ("an update would be refused", ())
    assert "--scene-output" in [part.option for parts in refused.parts for part in parts]
    assert (answer(film, "hall", "--scene-output"), len(scans)) == (refused, 1)
    edit(film, "hall")
    assert (answer(film, "hall", "--scene-output"), len(scans)) == (refused, 2)


@pytest.mark.parametrize(("error", "proposal"), [(NotMounted, "forget-drive"), (OtherDrive, "accept-drive")])
def test_an_error_about_a_drive_names_it_for_a_button(error, proposal):
    parts = error(folder="/usb/out", mount="/usb", command="mesh drives --forget /usb").marked_text.parts

    assert {part.facts["mount"] for part in parts if part.proposal == proposal} == {"/usb"}


def test_a_refusal_is_repeated_only_for_a_new_job_or_much_later(film, scans):
    def scans_after(seconds):
        time.sleep(seconds)  # on the virtual clock
        assert answer(film, "hall", "--scene-output").obstacle
        return len(scans)

    assert [scans_after(0), scans_after(2 * children.RETRY_SECONDS)] == [1, 1]
    render(film)
    assert [scans_after(0), scans_after(children.REFUSAL_SECONDS)] == [2, 3]


def test_a_shot_whose_movie_cannot_be_made_is_not_up_to_date(film, monkeypatch):
    def refuse(_job, file, _caller):
        raise NoEncoder(file)

    with monkeypatch.context() as without_encoder:
        without_encoder.setattr(movies, "_check_encoder", refuse)
        render(film, "yard")
        found = shot(film, "yard")

    assert (found.state, found.lacks_movie, found.due) == ("stale", True, None)
    assert "its movie is not made" in found.reason and "no PyAV" in found.details[0]
    render(film, "yard")
    assert "yard.mp4" in film.files() and shot(film, "yard").state == "up-to-date"


@pytest.mark.parametrize("disk", ["local", "shared"])
def test_a_stale_plate_is_found_after_all_jobs_were_deleted(farm, disk):
    with closing(Film(farm, disk)) as film:
        succeed(film, "submit", film.save("film.toml", film.job_file(film.shots.values())), "--update")
        for job in film.client(DESK).jobs():
            if not job.part_of and not job.unlisted:
                succeed(film, "delete", job.job)
        assert in_panel(film, "comp").state == "up-to-date"

        edit(film, "chair")

        assert in_panel(film, "comp").reason == "waits for hall" == listed_row(film, "comp")[1]
    shutil.rmtree(farm.clients[DESK].paths.recipes, ignore_errors=True)


@pytest.mark.parametrize("is_copy", [False, True])
def test_a_stale_plate_is_found_in_a_project_that_was_renamed_or_copied(film, is_copy):
    for name in ("hall", "comp", "grade"):
        render(film, name)
    original = film.folder
    film.move()
    if is_copy:
        shutil.copytree(film.folder, original, symlinks=True)
    assert in_panel(film, "grade").state == "up-to-date"

    edit(film, "chair")

    assert in_panel(film, "comp").reason == "waits for hall"
    assert in_panel(film, "grade").reason == "waits for comp"
    edit(film, "comp")
    render(film, "comp")  # now none of its own records leads to the old place
    assert in_panel(film, "comp").reason == "waits for hall"


def test_a_copy_of_a_project_does_not_wait_for_the_plate_of_the_original(film):
    for name in ("hall", "comp"):
        render(film, name)
    copy = shutil.copytree(film.folder, f"{film.folder}-copy", symlinks=True)
    edit(film, "chair")

    film.folder = Path(copy)

    assert in_panel(film, "comp").state == "up-to-date"


def test_a_comp_of_an_earlier_version_folder_does_not_wait_in_a_renamed_project(film):
    reads = "--with=out/hall/v001/hall.0001.png"
    for _ in ("v001", "v002"):
        edit(film, "chair")
        with pytest.MonkeyPatch.context() as patch:  # a press records no spec
            patch.setattr(shot_requests, "_can_be_repeated", lambda _job: False)
            succeed(film, "submit", *arguments(film, "hall"), "--update", "--new-version")
    succeed(film, "submit", *arguments(film, "van", reads), "--update")

    film.move()

    assert shot(film, "van", reads).state == "up-to-date"


def test_the_linked_files_of_a_moved_plate_are_not_touched_while_their_drive_hangs(film, monkeypatch):
    library = (film.folder / "lib").rename(f"{film.folder}-library")
    (film.folder / "lib").symlink_to(library)
    for name in ("hall", "comp"):
        render(film, name)
    film.move()
    resolved = []

    def wait_for(_drives, paths):
        if str(library) in map(str, paths):
            raise probing.DriveHangs(path=library)

    monkeypatch.setattr(probing.ProbedDrives, "wait_for", wait_for)
    monkeypatch.setattr(freshness, "real_path", lambda path: resolved.append(path) or real_path(path))

    assert in_panel(film, "comp").state == "up-to-date"
    assert str(film.folder / "lib/chair.txt") not in resolved


def cut_of_pressed_movie(film, movie):
    """Return the options of a shot that reads the movie, once both are rendered. A press records no spec."""
    film.shots["yard"] = replace(film.shots["yard"], movie=movie)
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(shot_requests, "_can_be_repeated", lambda _job: False)
        render(film, "yard")
    options = (f"--with={movie}",)
    succeed(film, "submit", *arguments(film, "van", *options), "--update")
    assert shot(film, "van", *options).state == "up-to-date"
    return options


def test_a_cut_is_stale_while_the_shot_of_its_movie_is(film):
    options = cut_of_pressed_movie(film, "yard.mp4")

    edit(film, "yard")

    found = shot(film, "van", *options)
    assert (found.state, found.reason) == ("stale", "waits for yard") == listed_row(film, "van")


@pytest.fixture
def own_movie(monkeypatch):
    """The command engine has no scenes that ask for a movie, so --movie is recorded as such a movie."""

    def as_the_scenes_own(job, records):
        recipe = shot_recipe(job, records)
        return replace(recipe, scan=recipe.scan | {"movies": [movie.output.name for movie in job.movies]})

    monkeypatch.setattr(updating, "shot_recipe", as_the_scenes_own)
    monkeypatch.setattr(shot_recipes, "_movie_options", lambda _spec: ())
    return "out/yard/yard.mp4"


def test_a_cut_finds_the_shot_of_its_movie_in_a_renamed_project(film, own_movie):
    options = cut_of_pressed_movie(film, own_movie)
    film.move()
    assert shot(film, "van", *options).state == "up-to-date"

    edit(film, "yard")

    assert shot(film, "van", *options).reason == "waits for yard"


def test_a_cut_is_stale_while_the_movie_of_a_scene_lacks_a_retouch(film, own_movie):
    options = cut_of_pressed_movie(film, own_movie)

    film.retouch("out/yard/yard.0002.png")

    assert shot(film, "van", *options).reason == "waits for yard" == listed_row(film, "van")[1]
    assert listed_row(film, "yard") == ("stale", "yard.mp4: yard.0002.png was retouched")
    cut_of_pressed_movie(film, own_movie)
    assert listed_row(film, "yard")[0] == "up-to-date"


def test_a_movie_with_unrecorded_options_does_not_stay_stale_after_a_retouch(film, own_movie, monkeypatch):
    def options(spec):
        return [("source-colorspace", "sRGB", False)] if spec.movie else []

    monkeypatch.setattr(shot_recipes, "_movie_options", options)
    cut_of_pressed_movie(film, own_movie)
    film.retouch("out/yard/yard.0002.png")

    cut_of_pressed_movie(film, own_movie)

    assert listed_row(film, "yard")[0] == "up-to-date"
