"""`--update` tells scenes with the same file name apart, and still follows a scene that has moved."""

from __future__ import annotations

import json
import secrets
import shutil
import sys
import time
import zlib
from contextlib import closing
from itertools import count

import pytest

from mesh.api.bodies.plans import UpdateAction
from mesh.engines.contract import SceneContents
from mesh.errors import MeshError
from mesh.jobs.inputs.checkouts import git
from mesh.jobs.inputs.checkouts.working_copies import Checkout, WorkingCopies
from mesh.jobs.planning import submitting
from mesh.jobs.results import recipes
from mesh.jobs.spec import options
from mesh.jobs.spec.json_specs import spec_from_json
from mesh.model.provenance import SourceRevision
from tests.support.real_nodes import PATIENCE
from tests.support.web_requests import zipped
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle, shot_reports
from tests.week.film_steps import run
from tests.week.model import DESK, RACK
from tests.week.painter import HEIGHT, WIDTH
from tests.week.passes_engine import WithPasses
from tests.week.routes import watched_status
from tests.week.studio import content_of
from tests.week.waiting import Gate, press, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")

FIRST, SECOND = "sh010/shot.txt", "sh020/shot.txt"
KEYS = {"engine": "command", "template": "paint", "resolution": f"{WIDTH}x{HEIGHT}", "frames": "1-2"}
_TAKES = count(1)


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("namesakes")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "local")) as studio:
        farm.set_conditions(next(_TAKES), ())  # no other test's folder has the same frames
        studio.save(FIRST, "1")
        studio.save(SECOND, "2")
        yield studio


def words(film, scene, *flags, **keys):
    keys = KEYS | keys | {"output": f"{film.folder}/{keys.get('output', 'renders/')}"}
    return [str(film.folder / scene), *(f"--{key}={value}" for key, value in keys.items()), *flags]


def render(film, scene, *flags, **keys):
    code, output = run(film, DESK, "submit", *words(film, scene, *flags, **keys))
    assert code == 0, output
    return output


def versions(film, folder="renders"):
    return [content_of(file.read_bytes()).version for file in sorted(film.folder.glob(f"{folder}/*.png"))]


def everything(film):
    files = {file: file.read_bytes() for kind in ("png", "mp4") for file in film.folder.rglob(f"*.{kind}")}
    return files, {(job.job, job.submitted_ms, job.state == "cancelled") for job in film.client(DESK).jobs()}


def names_both(message):
    return all(text in " ".join(message.split()) for text in (FIRST, SECOND, "another destination"))


def refusal(film, scene, *flags, **keys):
    before = everything(film)
    code, output = run(film, DESK, "submit", *words(film, scene, "--update", "--deliver", *flags, **keys))
    assert (code, names_both(output)) == (2, True), output
    assert everything(film) == before
    return " ".join(output.split())


def follows_an_edit(film, scene, *flags, **keys):
    film.save(scene, "9")
    render(film, scene, "--update", *flags, **keys)
    return set(versions(film)) == {9}


def defer(film, scene, *flags):
    """Return the shots of an update that waits for the paused job `plate`."""
    render(film, FIRST, "--deliver", "--paused", name="plate", output="plate/")
    return shot_reports(render(film, scene, "--update", "--deliver", "--json", "--after=plate", *flags))


def job_table(scene, **keys):
    keys = KEYS | {"file": scene, "update": True} | keys
    return "[[job]]\n" + "".join(f"{key} = {json.dumps(value)}\n" for key, value in keys.items())


# --- another shot -----------------------------------------------------------------------------------------


def test_both_ways_out_of_the_refusal_work(film):
    render(film, FIRST, "--update")
    message = refusal(film, SECOND)
    assert "with -o." in message and "with --name shot." in message

    render(film, SECOND, "--update", output="other/")
    assert (versions(film), versions(film, "other")) == ([1, 1], [2, 2])
    render(film, SECOND, "--update", name="shot")
    assert versions(film) == [2, 2]


@pytest.mark.parametrize(
    "state", ["finished", "named", "deleted", "rendering", "paused", "deferred", "lacking files"]
)
def test_a_namesake_is_refused_in_every_state_of_the_first_shot(film, state):
    film.farm.set_rendering(state != "rendering")
    flags = {
        "named": ["--name=shot"],
        "rendering": ["--update", "--deliver"],
        "paused": ["--deliver", "--paused"],
        "lacking files": ["--deliver", "--wait-for-files", f"--with={film.folder}/sh010/late.txt"],
    }
    if state == "deferred":
        defer(film, FIRST)
    else:
        render(film, FIRST, *flags.get(state, ()))
    if state == "deleted":
        film.farm.clear()

    for frames in ("1-2", "2-3", "5-6"):
        refusal(film, SECOND, frames=frames)
    refusal(film, SECOND, "--dry-run")
    refusal(film, SECOND, "--new-version")
    (film.folder / SECOND).unlink()
    refusal(film, SECOND, "--wait-for-files")


def test_a_copy_of_a_scene_is_another_shot(film):
    render(film, FIRST, "--update")
    film.save(SECOND, "1")
    refusal(film, SECOND)


def test_the_recipes_of_0_4_0_name_their_scene(film, monkeypatch):
    encode = recipes._encode

    def as_released(recipe):
        fields = json.loads(zlib.decompress(encode(recipe)))
        del fields["scene_paths"], fields["copied_from"]
        return zlib.compress(json.dumps(fields).encode())

    with monkeypatch.context() as released:
        released.setattr(recipes, "_encode", as_released)
        render(film, FIRST, "--update")
    refusal(film, SECOND)
    assert follows_an_edit(film, FIRST)


def test_version_folders_are_one_destination(film):
    render(film, FIRST, "--update", "--new-version")
    refusal(film, SECOND, "--new-version")
    refusal(film, SECOND, output="renders/v007/")
    render(film, SECOND, "--update", "--new-version", name="shot")
    film.save(SECOND, "3")
    render(film, SECOND, "--update", "--new-version")
    assert versions(film, "renders/v*") == [1, 1, 2, 2, 3, 3]


@pytest.mark.parametrize("flags", [(), ("--deliver", "--paused")])
def test_a_movie_is_a_destination_too(film, flags):
    movie = {"movie": film.folder / "shot.mp4", "fps": 24}
    render(film, FIRST, "--update", *flags, output="sh010/renders/", **movie)
    assert "with --movie." in refusal(film, SECOND, output="sh020/renders/", **movie)


def test_namesakes_in_one_job_file_are_refused(film):
    file = film.save("two.toml", job_table(FIRST) + job_table(SECOND, frames="5-6"))
    code, output = run(film, DESK, "submit", file)
    assert (code, names_both(output), film.client(DESK).jobs()) == (2, True, ())


def test_a_job_file_is_told_the_keys_for_its_one_job(film):
    def submit(**keys):
        code, output = run(film, DESK, "submit", film.save("one.toml", job_table(SECOND, **keys)))
        return code, " ".join(output.split())

    render(film, FIRST, "--update")
    assert 'key output. If they are the same shot, add name = "shot" to this job.' in submit()[1]
    assert (submit(output="other/")[0], versions(film)) == (0, [1, 1])
    assert (submit(name="shot")[0], versions(film)) == (0, [2, 2])


def test_a_refused_request_takes_no_shot_over(film):
    render(film, FIRST, "--update")
    film.save(SECOND, "1")
    file = film.save("two.toml", job_table(SECOND, name="shot") + job_table("missing.txt"))
    assert run(film, DESK, "submit", file)[0] == 2
    assert follows_an_edit(film, FIRST)


@pytest.mark.parametrize("flags", [(), ("--deliver", "--paused")])
@pytest.mark.parametrize("content", ["1", "2"])
def test_frames_under_other_names_give_no_right_to_those_of_a_namesake(film, flags, content):
    render(film, FIRST, "--update", *flags)
    film.save(SECOND, content)
    for _ in range(2):
        assert "leaves" not in render(film, SECOND, "--update", output="renders/b.####.png")
    refusal(film, SECOND)


def test_newer_frames_give_no_right_to_cancel_a_waiting_request(film):
    defer(film, FIRST)
    render(film, SECOND)
    refusal(film, SECOND)


def test_the_job_of_a_scene_whose_frames_were_overwritten_is_not_cancelled(film):
    render(film, FIRST, "--deliver", "--paused")
    render(film, SECOND, "--overwrite")
    assert follows_an_edit(film, SECOND)
    assert "paused" in [job.state for job in film.client(DESK).jobs()]


def test_a_copy_of_a_scene_does_not_rename_its_shot(film):
    output = "renders/frame.####.png"
    render(film, FIRST, "--update", output=output, name="sh010")
    for content in ("1", "7"):
        film.save(SECOND, content)
        code, printed = run(film, DESK, "submit", *words(film, SECOND, "--update", output=output))
    assert code != 0 and "sh010" in printed
    assert versions(film) == [1, 1]


def test_a_trial_of_one_frame_gives_no_right_to_the_movie(film):
    movie = {"movie": film.folder / "shot.mp4", "fps": 24}
    render(film, FIRST, "--update", **movie)
    render(film, SECOND, "--overwrite", frames="1")
    assert "with --movie." in refusal(film, SECOND, frames="1", **movie)


def test_a_hard_link_in_another_folder_is_another_shot(film):
    render(film, FIRST, "--update")
    (film.folder / SECOND).unlink()
    (film.folder / SECOND).hardlink_to(film.folder / FIRST)
    refusal(film, SECOND)


@pytest.fixture
def cameras(monkeypatch):
    scene = SceneContents("Scene", is_default=True, cameras=("near", "far"))
    monkeypatch.setattr(WithPasses, "outline", lambda *_: (scene,))
    monkeypatch.setattr(WithPasses, "batch_options", lambda *_: {})
    return "--cameras=all"


@pytest.fixture
def update_scenes(film, monkeypatch):
    """It changes the file, gives it these scenes, updates all, and returns the names of their shots."""

    def options_from(renderer, given):
        return original(renderer, {key: value for key, value in given.items() if key != "scene"})

    def update(scenes, output):
        outline = [SceneContents(name, is_default=name == scenes[0], needs_camera=False) for name in scenes]
        monkeypatch.setattr(WithPasses, "outline", lambda *_: outline)
        film.save(FIRST, str(len(scenes)))
        return set(shot_reports(render(film, FIRST, "--update", "--scenes=all", "--json", output=output)))

    original = options.options_from
    monkeypatch.setattr(options, "options_from", options_from)
    monkeypatch.setattr(WithPasses, "batch_options", lambda *_: {})
    monkeypatch.setattr(WithPasses, "scene_option", "scene")
    return update


@pytest.mark.parametrize(
    ("before", "after", "output", "names"),
    [
        ("A", "AB", "{scene}/####.png", {"shot", "shot-B"}),
        ("AB", "A", "{scene}/####.png", {"shot-A"}),
        ("A", "AB", "renders/", {"shot-A", "shot-B"}),
    ],
)
def test_a_batch_keeps_the_name_of_the_same_files_if_scenes_come_or_go(
    update_scenes, before, after, output, names
):
    update_scenes(before, output)

    assert update_scenes(after, output) == names


def test_a_pressed_batch_keeps_no_note_about_what_its_shots_wait_for(film, cameras):
    render(film, FIRST, "--deliver", "--paused", name="plate", output="plate/")
    client, request = film.client(DESK), secrets.token_hex(32)

    press(film, "shot", words(film, FIRST, "--update", cameras, "--after=plate"), request)

    until(film, lambda: client.inbox_outcome(request).has_ended)
    assert "shot-near" in [job.name for job in client.jobs() if job.waiting]
    assert not client.inbox_outcome(request).notes


def test_the_names_of_a_batch_come_from_its_file(film, cameras):
    render(film, FIRST, "--update", cameras)
    assert "with --name shot." in refusal(film, SECOND, cameras)
    render(film, SECOND, "--update", cameras, name="shot")
    assert follows_an_edit(film, SECOND, cameras)


@pytest.mark.parametrize(
    ("flags", "action"),
    [
        ((), UpdateAction.FAILED),
        (("--wait-for-files",), UpdateAction.FAILED),
        (("--name=shot",), UpdateAction.SUBMIT),
    ],
)
def test_a_waiting_request_remembers_whether_the_user_gave_its_name(film, cameras, flags, action):
    waiting = defer(film, FIRST, cameras, *flags)["shot-near"]["deferred"]
    render(film, SECOND, "--overwrite", cameras, frames="1")
    run(film, DESK, "resume", "plate")
    until(film, lambda: not film.client(DESK).update(waiting).deferred)
    assert film.client(DESK).update(waiting).action is action


# --- routes -----------------------------------------------------------------------------------------------


def by_python(film, scene):
    keys = {"file": str(film.folder / scene), "output": f"{film.folder}/renders/", "update": True}
    film.client(DESK).submit_spec(spec_from_json(KEYS | keys))


def by_upload(film, scene):
    archive = film.folder / "film.zip"
    archive.write_bytes(zipped({name: (film.folder / name).read_bytes() for name in (FIRST, SECOND)}))
    keys = {"file": scene, "output": f"{film.folder}/renders/", "update": True}
    client = film.client(DESK)
    client.submit_project_spec(client.upload_project(archive).id, KEYS | keys)


def by_watched_folder(film, scene):
    film.save("job.toml", job_table(scene))
    film.scan()
    if errors := watched_status(film, ".")["errors"]:
        raise MeshError(reason=errors)


def by_add_on(film, scene, *, is_saved=True):
    client = film.client(DESK)
    press = client.paths.inbox / secrets.token_hex(32)
    press.mkdir(parents=True)
    arguments = words(film, scene if is_saved else shutil.copy(film.folder / scene, press), "--update")
    request = {"name": "shot", "arguments": arguments, "unix_ns": time.time_ns(), "folder": str(film.folder)}
    before = {job.job for job in client.jobs()}
    (press / "request.json").write_text(json.dumps(request | {"environment": {}}))
    until(
        film, lambda: any(job.state in ("done", "failed") for job in client.jobs() if job.job not in before)
    )
    if failures := client.job(press.name).failures:
        raise MeshError(reason=failures)


@pytest.mark.parametrize("route", [by_python, by_upload, by_watched_folder, by_add_on])
def test_every_route_updates_its_own_shot_and_refuses_a_namesake(film, route):
    for version in ("1", "3"):
        film.save(FIRST, version)
        route(film, FIRST)
        settle(film)
    with pytest.raises(MeshError) as refused:
        route(film, SECOND)
    assert (names_both(str(refused.value)), versions(film)) == (True, [3, 3])


def test_a_file_that_was_never_saved_is_one_shot_in_every_press(film):
    for scene in (FIRST, SECOND):
        by_add_on(film, scene, is_saved=False)
        settle(film)
    assert versions(film) == [2, 2]


def test_an_upload_of_the_rendered_scene_leaves_the_shot_to_its_file(film):
    render(film, FIRST, "--update")
    by_upload(film, FIRST)
    assert follows_an_edit(film, FIRST)


def test_an_archive_counts_by_its_own_path(film):
    def update_from(archive, scene):
        render(film, scene, "--overwrite", output="source/")
        (film.folder / archive).unlink(missing_ok=True)
        assert run(film, DESK, "archive", settle(film)[0].job, film.folder / archive)[0] == 0
        flags = ("--update", "--template=paint", f"--output={film.folder}/renders/")
        return run(film, DESK, "submit", film.folder / archive, *flags)[1]

    update_from("a.zip", FIRST)
    assert "b.zip is another scene" in update_from("b.zip", SECOND)
    update_from("a.zip", SECOND)
    assert versions(film) == [2, 2]


def test_a_checkout_counts_by_its_path_in_the_repository(film, monkeypatch):
    def check_out(_copies, repository, revision):
        root = film.folder / revision
        for folder in ("sh010", "sh020"):
            shutil.copytree(film.folder / folder, root / folder)
        return Checkout(root, SourceRevision("git", repository.url, revision))

    def update_from(revision, scene):
        flags = words(film, scene, "--update", git=film.folder, rev=revision)[1:]
        return run(film, DESK, "submit", scene, *flags)[1]

    monkeypatch.setattr(WorkingCopies, "check_out", check_out)
    monkeypatch.setattr(git, "find_copy", lambda *_: None)
    update_from("first", FIRST)
    film.save(FIRST, "3")
    update_from("second", FIRST)
    assert names_both(update_from("third", SECOND))
    assert versions(film) == [3, 3]


def test_a_snapshot_counts_by_its_file(film, monkeypatch):
    monkeypatch.setattr(WithPasses, "takes_snapshots", True)
    render(film, FIRST, "--update", snapshot=film.save("copy.txt", "1"))
    refusal(film, SECOND, snapshot=film.folder / "copy.txt")
    assert follows_an_edit(film, FIRST)


# --- the same shot ----------------------------------------------------------------------------------------


def test_namesakes_can_share_a_folder_under_other_file_names(film):
    render(film, FIRST, "--update", output="renders/a.####.png")
    render(film, SECOND, "--update", output="renders/b.####.png")
    render(film, FIRST, "--update", film.folder / SECOND)
    assert versions(film) == [1, 1, 2, 2] * 2


def test_a_destination_is_free_once_its_files_are_deleted(film):
    render(film, FIRST, "--update")
    shutil.rmtree(film.folder / "renders")
    assert follows_an_edit(film, SECOND)


@pytest.mark.parametrize(
    ("content", "flags"),
    [
        ("2", "--overwrite"),
        ("2", "--overwrite --deliver --paused"),
        ("2", "--update --name=shot --frames=1"),
        ("2", "--update --name=shot --deliver --paused"),
        ("1", "--update --name=shot"),
    ],
)
def test_a_scene_that_has_taken_a_shot_over_needs_no_name(film, content, flags):
    movie = {"movie": film.folder / "shot.mp4", "fps": 24}
    render(film, FIRST, "--update", **movie)
    film.save(SECOND, content)
    render(film, SECOND, *flags.split())
    assert follows_an_edit(film, SECOND, **movie)
    refusal(film, FIRST)


@pytest.mark.parametrize(
    "flags", ["--overwrite --frames=1", "--update --name=shot --dry-run", "--detach --paused"]
)
def test_a_trial_does_not_take_a_shot_over(film, flags):
    render(film, FIRST, "--update")
    render(film, SECOND, *flags.split())
    refusal(film, SECOND)


@pytest.mark.parametrize("transfer", [shutil.copytree, shutil.move])
def test_a_moved_or_copied_project_keeps_its_shots(film, transfer):
    render(film, FIRST, "--update", movie=film.folder / "shot.mp4", fps=24)
    settle(film)
    original, film.folder = film.folder, film.folder.with_name(f"{film.folder.name}-new")
    transfer(original, film.folder)
    refusal(film, SECOND)
    assert follows_an_edit(film, FIRST, movie=film.folder / "shot.mp4", fps=24)


@pytest.mark.parametrize("state", ["finished", "rendering", "deferred"])
def test_a_moved_scene_keeps_its_shot(film, state):
    render(film, FIRST, "--update")
    film.save(FIRST, "3")
    film.farm.set_rendering(state == "finished")
    if state == "deferred":
        defer(film, FIRST)
    else:
        render(film, FIRST, "--update", *["--deliver"] * (state == "rendering"))
    (film.folder / FIRST).replace(film.folder / SECOND)
    render(film, SECOND, "--update", "--deliver")
    film.farm.set_rendering(True)
    assert follows_an_edit(film, SECOND)


def test_a_copy_of_a_template_does_not_take_the_shot_of_one_whose_folder_was_renamed(film):
    for scene, clip in ((FIRST, "1"), (SECOND, "2")):
        film.save(film.save(scene, "1 clip.txt").with_name("clip.txt"), clip)
    render(film, FIRST, "--update", "--with=clip.txt")
    settle(film)
    (film.folder / "sh010").rename(film.folder / "renamed")

    refusal(film, SECOND, "--with=clip.txt")
    assert "shot: up to date" in render(film, "renamed/shot.txt", "--update", "--with=clip.txt")


def test_a_link_counts_by_its_own_path_and_by_its_target(film):
    link = film.folder / "shot.txt"
    render(film, FIRST, "--update")
    for target in (FIRST, SECOND):
        link.unlink(missing_ok=True)
        link.symlink_to(target)
        render(film, link, "--update")
    assert follows_an_edit(film, SECOND)


@pytest.mark.parametrize("flags", [(), ("--deliver", "--paused"), ("--name=film",), ("--new-version",)])
def test_namesakes_that_were_submitted_together_keep_their_names_when_updated_alone(film, flags):
    render(film, FIRST, film.folder / SECOND, *flags)
    names = {job.name for job in film.client(DESK).jobs()}
    film.save(SECOND, "9")
    assert "shot.txt changed" in render(film, SECOND, "--update", *flags)
    assert {job.name for job in film.client(DESK).jobs()} == names


def test_a_shot_that_was_submitted_alone_keeps_its_name_beside_a_namesake(film):
    render(film, FIRST)
    assert "shot: up to date" in render(film, FIRST, film.folder / SECOND, "--update")
    assert versions(film) == [2, 2, 1, 1]


def test_of_two_namesakes_that_are_first_updated_at_once_one_is_refused(film, monkeypatch):
    gate = Gate(monkeypatch, submitting, "submit", "shot")
    commands = [film.start(DESK, "submit", *words(film, scene, "--update")) for scene in (FIRST, SECOND)]
    until(film, lambda: gate.is_reached)
    gate.open()
    assert sorted(command.process.wait(PATIENCE) for command in commands) == [0, 2]


def test_a_namesake_does_not_replace_extra_files_that_no_plan_knows(film):
    render(film, film.save("sh010/van.txt", "1"), "--update", output="renders/a.####.png")
    flags = words(film, film.save("sh020/van.txt", "2"), "--update", output="renders/b.####.png")
    assert run(film, DESK, "submit", *flags)[0] == 1
    assert versions(film) == [1, 1, 2, 2, 1, 1]


def test_a_project_whose_output_folder_is_a_link_can_be_moved_and_edited(film):
    (film.folder / "renders").mkdir()
    for project in ("sh010", "sh020"):
        (film.folder / project / "out").symlink_to(film.folder / "renders")
    render(film, FIRST, "--update", output="sh010/out/")
    refusal(film, SECOND, output="sh020/out/")
    (film.folder / "sh010").rename(film.folder / "moved")
    assert follows_an_edit(film, "moved/shot.txt", output="moved/out/")


def test_a_refusal_in_a_copied_project_names_the_scene_of_the_copy(film):
    render(film, FIRST, "--update")
    settle(film)
    film.folder = shutil.copytree(film.folder, film.folder.with_name(f"{film.folder.name}-copy"))
    assert str(film.folder / FIRST) in refusal(film, SECOND)


def test_an_archive_and_its_scene_are_one_shot_in_either_order(film):
    def update_from_archive(output):
        flags = ("--update", "--template=paint", f"--output={film.folder}/{output}/")
        return run(film, DESK, "submit", film.folder / "a.zip", *flags)[1]

    render(film, FIRST, "--update", output="source/")
    run(film, DESK, "archive", settle(film)[0].job, film.folder / "a.zip")
    assert "shot: up to date" in update_from_archive("source")

    update_from_archive("renders")
    assert "shot: up to date" in render(film, FIRST, "--update")
    assert follows_an_edit(film, FIRST)


@pytest.mark.parametrize("machine", [RACK, DESK])
def test_a_later_namesake_in_another_project_leaves_a_retouch_in_the_movie(film, machine):
    movie = {"movie": film.folder / "shot.mp4", "fps": 24}
    render(film, FIRST, "--update", **movie)
    film.retouch("renders/shot.0002.png")
    render(film, FIRST, "--update", **movie)
    before = everything(film)[0]

    assert run(film, machine, "submit", *words(film, SECOND, output="other/"))[0] == 0
    settle(film)

    assert "shot: up to date" in render(film, FIRST, "--update", **movie)
    assert before.items() <= everything(film)[0].items()
