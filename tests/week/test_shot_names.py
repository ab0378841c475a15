"""A name means the whole shot, whichever jobs have made its frames, and also after they have left the farm."""

from __future__ import annotations

import json
import shlex
import sys
from contextlib import closing
from dataclasses import replace
from io import BytesIO
from zipfile import ZipFile

import pytest

from mesh.errors import ExitCode, MeshError
from mesh.jobs.results.recipes import Records
from mesh.model.status import JobState
from mesh.system import paths
from tests.support.web_requests import WebUser
from tests.week.farm import virtual_farm
from tests.week.film import Film
from tests.week.film_rules import settle
from tests.week.film_steps import edit, run, submit
from tests.week.model import DESK
from tests.week.shot_listing import nothing_has_changed, records
from tests.week.shot_steps import draft_file, page_agrees, readers_agree
from tests.week.studio import content_of
from tests.week.waiting import rows, send, succeed, until

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the stand-ins for processes imitate Linux")


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with virtual_farm(tmp_path_factory.mktemp("names")) as running:
        yield running


@pytest.fixture
def film(farm):
    with closing(Film(farm, "local")) as studio:
        farm.set_conditions(0, ())
        yield studio


def update(film, length, *flags, shot="hall"):
    """Return the newest job."""
    film.set_length(shot, length)
    code, output = submit(film, [shot], "--update", *flags)
    assert code == 0, output
    return rows(film, shot)[0]


def lengthened(film):
    update(film, 2)
    update(film, 4)


def repaired(film):
    succeed(film, "delete", update(film, 4).job)
    film.delete("out/hall/hall.0002.png")
    update(film, 4)


def expired(film):
    succeed(film, "delete", update(film, 2).job, update(film, 4).job)


def mixed(film):
    """Only frame 2 has the scene's last change."""
    update(film, 4)
    edit(film, "hall")
    update(film, 4, "--frames", "2")


def delivered(film, shot="hall"):
    return frames_in(film.folder / "out" / shot, shot)


def frames_in(folder, shot="hall"):
    return tuple(content_of(file.read_bytes()) for file in sorted(folder.glob(f"{shot}.*.png")))


def encode(film, source, *flags):
    movie = film.folder / "cut.mp4"
    code, output = run(film, DESK, "encode", source, "-o", movie, "--fps", 24, "--overwrite", *flags)
    return code, output, content_of(movie.read_bytes()) if movie.exists() else None


def unzipped(answer):
    assert answer.status == 200, answer.body
    with ZipFile(BytesIO(answer.body)) as archive:
        return tuple(content_of(archive.read(name)) for name in archive.namelist())


def run_proposal(film, output):
    succeed(film, *shlex.split(output.partition(" it with: mesh ")[2].splitlines()[0]))


@pytest.mark.parametrize("history", [lengthened, repaired, expired])
def test_a_name_means_the_whole_shot(film, history):
    for recipe in film.client(DESK).paths.recipes.glob("*.recipe"):  # a route cannot choose among namesakes
        recipe.unlink()
    history(film)
    whole = delivered(film)
    assert len(whole) == 4

    assert json.loads(succeed(film, "show", "hall", "--json"))["shot"]["frames"] == "1-4"
    assert "1-4" in succeed(film, "show", "hall")
    succeed(film, "collect", "hall", "-o", film.folder / "copy")
    assert frames_in(film.folder / "copy") == whole
    assert run(film, DESK, "collect", "hall", "-o", film.folder / "copy")[0] == ExitCode.REFUSED
    succeed(film, "collect", "hall", "-o", film.folder / "copy", "--skip-existing")
    succeed(film, "collect", "hall", "-o", film.folder / "part", "--frames", "2-3")
    assert frames_in(film.folder / "part") == whole[1:3]
    files = film.client(DESK).collect("hall", film.folder / "script")
    assert tuple(content_of(file.read_bytes()) for file in files) == whole
    assert unzipped(WebUser.of(film.client(DESK), "viewer").get("/v1/jobs/hall/frames.zip")) == whole
    code, output, movie = encode(film, "hall")
    assert (code, movie) == (0, whole), output
    assert "4 frames" in succeed(film, "package", "hall", "--imf", film.folder / "imf", "--fps", 24)
    assert "up to date" in succeed(film, "shots", "hall")


def test_an_id_means_one_job(film):
    lengthened(film)
    job = rows(film, "hall")[0]
    succeed(film, "collect", job.short, "-o", film.folder / "copy")
    assert frames_in(film.folder / "copy") == encode(film, job.short)[2] == delivered(film)[2:]
    assert json.loads(succeed(film, "show", job.short, "--json"))["shot"] is None
    assert json.loads(succeed(film, "show", "hall", "--json"))["status"]["job"] == job.job


def test_a_frame_rate_is_assumed_only_for_a_movie_without_subtitles(film):
    update(film, 2)
    assert "24 is assumed" in succeed(film, "encode", "hall", "-o", film.folder / "silent.mp4")
    text = film.save("hall.srt", "1\n00:00:00,000 --> 00:00:00,050\nHello\n")
    code, output = run(film, DESK, "encode", "hall", "-o", film.folder / "timed.mp4", "--subtitles", text)
    assert (code, "Specify it with --fps" in output) == (ExitCode.USAGE, True), output


def test_lost_files_come_back_from_every_job_of_the_shot(film):
    lengthened(film)
    whole = delivered(film)
    film.delete("out/hall/hall.0001.png")
    film.delete("out/hall/hall.0004.png")
    assert encode(film, "hall")[::2] == (0, whole)
    assert "changed since" not in succeed(film, "show", "cut.mp4")
    succeed(film, "collect", "hall", "--deliver")
    until(film, lambda: delivered(film) == whole)


def test_the_page_reaches_a_shot_by_its_id(film):
    repaired(film)
    job, user = rows(film, "hall")[0].job, WebUser.of(film.client(DESK), "artist")
    shot = film.client(DESK).job(job).status.shot_row.shot
    assert unzipped(user.get(f"/v1/jobs/{job}/frames.zip")) == delivered(film)[1:2]
    assert unzipped(user.get(f"/v1/shots/{shot}/frames.zip")) == delivered(film)
    movie = user.post(f"/v1/shots/{shot}/movie", {"fps": "24"}).json["movie"]
    until(film, lambda: film.client(DESK).job(movie).status.state is JobState.DONE)
    assert content_of(b"".join(film.client(DESK).movie(movie))) == delivered(film)

    whole = delivered(film)
    film.retouch("out/hall/hall.0004.png")
    answer = user.get(f"/v1/shots/{shot}/frames.zip")
    assert unzipped(answer) == whole[:3]
    assert "hall_incomplete.zip" in answer.headers["content-disposition"]
    assert user.post(f"/v1/shots/{shot}/movie", {"fps": "24"}).kind == "ShotIncomplete"
    assert user.get("/v1/jobs/hall/frames.zip").kind == "ShotIncomplete"
    assert user.get(f"/v1/shots/{shot}/frames/4/picture").kind == "PictureLost"


def test_copies_keep_the_spelling_of_files_on_a_system_that_ignores_case(film, monkeypatch):
    monkeypatch.setattr(paths, "fold_case", str.lower)
    succeed(film, "delete", update(film, 1, shot="van").job)
    (film.folder / "out/van/mask.0001.png").rename(film.folder / "out/van/Mask.0001.png")
    succeed(film, "collect", "van", "-o", film.folder / "copy")
    assert sorted(file.name for file in film.folder.glob("copy/[!.]*")) == ["Mask.0001.png", "van.0001.png"]


def test_a_copy_never_replaces_a_file_that_the_shot_was_made_from(film):
    job = update(film, 2).job
    records, plate = Records(film.client(DESK).paths), film.save("plates/hall.0001.png", "original")
    recipe = records.recipe(job)
    records.save(job, replace(recipe, scan=recipe.scan | {"originals": [str(plate.resolve())]}))
    succeed(film, "delete", job)
    code, output = run(film, DESK, "collect", "hall", "-o", plate.parent, "--overwrite")
    assert (code != 0, plate.read_bytes()) == (True, b"original"), output


@pytest.mark.parametrize("trouble", ["is unplugged", "fails"])
def test_only_removed_files_shorten_a_shot_of_typed_frames(farm, trouble):
    with closing(Film(farm, "drive")) as film:
        typed = (
            "-o",
            film.keys(film.shots["hall"])["output"].replace("out/", f"{film.folder}/out/"),
            "--frames",
        )
        update(film, 4, *typed, "1-4")
        edit(film, "hall")
        update(film, 4, *typed, "1-2")
        with film.drive.troubled(trouble):
            code, output, movie = encode(film, "hall")
        assert (code, movie) == (1, None), output

        film.delete("out/hall/hall.0003.png")
        film.delete("out/hall/hall.0004.png")
        assert encode(film, "hall")[::2] == (0, delivered(film))


def test_frames_of_different_versions_are_never_joined(film):
    mixed(film)
    copy = film.folder / "copy"
    for code, output in (
        encode(film, "hall")[:2],
        run(film, DESK, "package", "hall", "--imf", film.folder / "imf", "--fps", 24),
        run(film, DESK, "collect", "hall", "-o", copy),
    ):
        assert (code, "only an older version has frames 1" in output) == (1, True), output
    assert frames_in(copy) == delivered(film)[1:2]
    assert not (film.folder / "cut.mp4").exists()
    with pytest.raises(MeshError, match="incomplete"):
        film.client(DESK).collect("hall", film.folder / "script")

    run_proposal(film, output)
    assert encode(film, "hall")[::2] == (0, delivered(film))


@pytest.mark.parametrize(
    ("damage", "gap"), [(Film.delete, "neither the farm"), (Film.retouch, "have changed")]
)
def test_a_movie_skips_no_frame(film, damage, gap):
    expired(film)
    damage(film, "out/hall/hall.0004.png")
    code, output, movie = encode(film, "hall")
    assert (code, gap in output, "frame 4" in output, movie) == (1, True, True, None), output


def test_a_newer_version_folder_counts_after_its_job_has_left(film):
    flags = ("--update", "--new-version")
    assert submit(film, ["hall"], *flags)[0] == 0
    edit(film, "hall")
    assert submit(film, ["hall"], *flags)[0] == 0
    succeed(film, "delete", rows(film, "hall")[0].job)
    assert encode(film, "hall")[::2] == (0, frames_in(film.folder / "out/hall/v002"))


def test_a_shot_of_several_jobs_is_not_encoded_in_the_background_before_it_is_finished(film):
    update(film, 2)
    update(film, 4, "--deliver", "--paused")
    code, output, _ = encode(film, "hall", "--detach")
    assert (code, "has not finished frames 3" in output) == (1, True), output
    succeed(film, "resume", "hall")
    code, output, movie = encode(film, "hall")
    settle(film)
    assert (code, movie) == (0, delivered(film)), output


# --- films ------------------------------------------------------------------------------------------------


def job_file(film):
    return film.save(".film.toml", film.job_file([film.shots["van"], film.shots["hall"]]))


def test_a_film_is_one_movie_of_its_shots_in_order(film):
    repaired(film)
    update(film, 2, shot="van")
    whole = delivered(film, "van") + delivered(film)
    code, output, movie = encode(film, job_file(film))
    assert (code, movie) == (0, whole), output
    assert encode(film, job_file(film), "--frames", "2-3")[::2] == (0, whole[1:3])

    edit(film, "hall")
    code, output, movie = encode(film, job_file(film))
    assert (code, "hall is stale" in output, "van is" in output, movie) == (1, True, False, whole), output
    run_proposal(film, output)
    assert encode(film, job_file(film))[::2] == (0, delivered(film, "van") + delivered(film))


def test_a_film_shows_retouches_and_a_name_reports_that_it_does_not(film):
    update(film, 2, shot="van")
    job, rendered = update(film, 2).job, delivered(film)
    film.retouch("out/hall/hall.0002.png")
    whole = delivered(film, "van") + delivered(film)

    code, output, movie = encode(film, "hall")
    assert (code, movie, "without the changes to frame 2" in output) == (0, rendered, True), output
    assert encode(film, job_file(film))[::2] == (0, whole)
    succeed(film, "delete", job)
    assert encode(film, job_file(film))[::2] == (0, whole)


def test_a_film_does_not_take_a_restored_file_for_a_retouch(film):
    update(film, 2, shot="van")
    update(film, 2)
    old = (frame := film.folder / "out/hall/hall.0002.png").read_bytes()
    edit(film, "hall")
    update(film, 2)
    whole = delivered(film, "van") + delivered(film)
    frame.write_bytes(old)
    assert encode(film, job_file(film))[::2] == (1, whole)


def draft(film, *flags):
    """It has another scene and other file names, in the shot's folder. The scene and the job file are then reverted."""
    edit(film, "hall")
    succeed(film, "submit", film.save("film.toml", draft_file(film, "hall")), *flags)
    film.save("film.toml", film.job_file([film.shots["hall"]]))
    if "--paused" not in flags:
        settle(film)
    edit(film, "hall", -1)


@pytest.mark.parametrize(
    "flags", [("--update",), ("--frames=3",), ("--deliver", "--paused"), ("--detach",)], ids=" ".join
)
def test_an_update_takes_the_shot_back_from_a_draft_with_other_file_names(film, flags):
    file = film.save("film.toml", film.job_file([film.shots["hall"]]))
    succeed(film, "submit", file, "--update")
    whole = delivered(film)
    draft(film, *flags)
    succeed(film, "submit", file, "--update")
    assert readers_agree(film, "hall", whole) + page_agrees(film, file, "hall") == []
    assert encode(film, file)[::2] == (0, whole)
    before = records(film)
    succeed(film, "submit", file, "--update")
    assert list(nothing_has_changed(before, records(film))) == []


def test_each_update_chooses_among_the_formats_of_a_shot_also_after_its_jobs_have_left(film):
    file = film.save("film.toml", film.job_file([film.shots["hall"]]))
    draft(film)
    drafted = tuple(content_of(frame.read_bytes()) for frame in sorted(film.folder.glob("out/hall/*.jpg")))
    succeed(film, "submit", file, "--update")
    final = delivered(film)
    succeed(film, "delete", *(job.job for job in settle(film) if job.name == "hall"))
    assert readers_agree(film, "hall", final) == []
    draft(film, "--update")
    assert readers_agree(film, "hall", drafted) == []
    (row,) = json.loads(succeed(film, "shots", file, "--json"))
    assert (row["state"], row["version"], row["lacking"]) == ("up-to-date", 2, "")
    assert encode(film, file)[::2] == (0, final)
    succeed(film, "submit", file, "--update", "--frames=1")
    assert readers_agree(film, "hall", final) == []


def test_a_test_of_a_job_file_is_not_refused_because_of_the_real_movie(film):
    file = film.save("film.toml", film.job_file([film.shots["yard"]]))
    succeed(film, "submit", file)
    before = film.files()
    output = succeed(film, "submit", file, "--frames", "1", "-o", film.folder / "test")
    assert ("yard.mp4 is left as it is" in output, film.files()) == (True, before), output


def test_a_test_of_a_job_file_makes_its_movie_beside_one_with_a_similar_name(film):
    file = film.save("film.toml", film.job_file([film.shots["yard"]]))
    film.save("yard-old.mp4", "another movie")
    output = succeed(film, "submit", file, "--frames", "1", "-o", film.folder / "test")
    assert (film.folder / "yard.mp4").exists(), output


def test_a_film_with_version_folders_is_not_mixed_up_with_a_later_test_outside_them(film):
    file = film.save("film.toml", film.job_file([film.shots["hall"]]) + "new_version = true\n")
    succeed(film, "submit", file, "--update")
    versioned, scene = frames_in(film.folder / "out/hall/v001", "hall"), film.folder / "hall.txt"
    original = scene.read_text()
    edit(film, "hall")
    update(film, 2)

    def row():
        (found,) = json.loads(succeed(film, "shots", file, "--json"))
        return found["state"], found["version"], found["destination"]

    assert row() == ("stale", 1, f"{film.folder}/out/hall/v001/hall.####")
    film.save("hall.txt", original)
    assert row() == ("up-to-date", 1, f"{film.folder}/out/hall/v001/hall.####")
    assert encode(film, file)[::2] == (0, versioned)


def test_a_shot_has_the_frame_rate_that_was_requested_with_it(film):
    update(film, 2, "--movie", film.folder / "review.mp4", "--fps", "12")
    for at, source in enumerate(("hall", film.folder / ".some.toml")):
        assert "assumed" not in succeed(film, "encode", source, "-o", film.folder / f"{at}.mp4")


def test_a_film_names_all_its_incomplete_shots(film):
    update(film, 2)
    film.set_length("hall", 3)
    code, output, movie = encode(film, job_file(film))
    assert (code, "van is incomplete" in output, "hall is incomplete" in output) == (1, True, True), output
    assert movie is None
    run_proposal(film, output)
    assert encode(film, job_file(film))[0] == 0


def test_the_entries_of_one_shot_state_its_frames_together(film):
    def states(*what):
        return [(row["frames"], row["state"]) for row in json.loads(succeed(film, "shots", *what, "--json"))]

    entry = film.job_file([film.shots["hall"]])
    file = film.save(".film.toml", entry + entry.replace('"1-2"', '"3-4"'))
    succeed(film, "submit", file, "--update")
    succeed(film, "submit", file, "--update")  # it records the requests again
    assert len(delivered(film)) == 4
    assert encode(film, "hall")[::2] == encode(film, file)[::2] == (0, delivered(film))

    film.delete("out/hall/hall.0001.png")
    assert ("1-4", "unchecked") in states("hall")
    assert states(file) == [("1-2", "stale"), ("3-4", "up-to-date")]
    film.save(".film.toml", f"{file.read_text()}# changed\n")
    assert set(states(file)) <= set(states("hall"))

    succeed(film, "submit", film.save(".film.toml", entry), "--update")
    assert encode(film, "hall")[::2] == (0, delivered(film)[:2])


def listed(film, *what):
    """The frames and the state of each of this film's shots."""
    found = json.loads(succeed(film, "shots", *what, "--json"))
    return [
        (row["frames"], row["state"]) for row in found if row["destination"].startswith(f"{film.folder}/")
    ]


def test_one_job_serves_every_entry_of_a_shot_that_was_split_later(film):
    update(film, 4)
    entry = film.job_file([film.shots["hall"]])
    file = film.save(".film.toml", entry.replace('"1-4"', '"1-2"') + entry.replace('"1-4"', '"3"'))

    output = succeed(film, "submit", file, "--update")

    assert ("hall.0004.png" in output, "hall.0003.png" in output, "hall.0001.png" in output) == (
        True,
        False,
        False,
    )
    assert listed(film, "hall") == [("1-3", "unchecked")]
    assert encode(film, "hall")[::2] == (0, delivered(film)[:3])


@pytest.mark.parametrize("first", [(), ("--frames", "1-4")])
def test_an_update_of_some_frames_does_not_propose_removing_the_others(film, first):
    update(film, 4, *first)
    assert submit(film, ["hall"], "--update", "--frames", "2") == (0, "hall: up to date\n")


def test_a_job_file_states_its_shot_although_only_one_frame_was_ever_requested(film):
    update(film, 4, "--frames", "2")
    assert listed(film, "hall") == [("1-4", "stale")]
    code, output, movie = encode(film, "hall")
    assert (code, movie) == (1, None), output
    run_proposal(film, output)
    assert listed(film, "hall") == [("1-4", "up-to-date")]


def test_a_test_in_another_folder_is_no_shot_of_the_film(film):
    update(film, 4, "--frames", "2", "-o", f"{film.folder}/test/")
    (row,) = (
        row
        for row in json.loads(succeed(film, "shots", "hall", "--json"))
        if str(film.folder) in row["destination"]
    )
    assert (row["frames"], row["film"]) == ("2", "")


def test_some_typed_frames_in_a_new_version_folder_do_not_shorten_the_shot(film):
    flags = ("--new-version", "-o", f"{film.folder}/out/hall/", "--frames")
    update(film, 4, *flags, "1-4")
    edit(film, "hall")
    update(film, 4, *flags, "2")

    assert listed(film, "hall") == [("1-4", "stale")]
    code, output, movie = encode(film, "hall")
    assert (code, "only an older version has frames 1" in output, movie) == (1, True, None), output


def test_a_shot_that_its_job_file_no_longer_has_leaves_the_film(film):
    def films():
        found = json.loads(succeed(film, "shots", "--json"))
        return {row["name"]: row["film"] for row in found if row["destination"].startswith(f"{film.folder}/")}

    file = job_file(film)
    succeed(film, "submit", file, "--update")
    edit(film, "hall")
    succeed(film, "submit", file, "--update")
    settle(film)

    renamed = film.job_file([film.shots["hall"]]).replace('name = "hall"', 'name = "opening"')
    succeed(film, "submit", film.save(".film.toml", renamed), "--update")

    assert films() == {"van": "", "opening": str(file)}


def test_shots_of_different_sizes_are_not_joined(film):
    text = job_file(film).read_text().replace("64x40", "32x20", 1)
    file = film.save(".film.toml", text)
    succeed(film, "submit", file, "--update")
    code, output, _ = encode(film, file)
    assert (code, "van and hall differ in their size" in output) == (2, True), output


# --- retry ------------------------------------------------------------------------------------------------


def test_retry_reaches_every_failed_job_of_the_newest_version(film):
    film.farm.set_conditions(0, [1, 2])
    for frames in ("1", "2"):
        assert submit(film, ["hall"], "--update", "--frames", frames)[0] == 1
    film.farm.set_conditions(0, ())
    succeed(film, "retry", "hall")
    until(film, lambda: len(delivered(film)) == 2)


def test_retry_leaves_the_older_job_of_a_shot_whose_update_has_failed(film):
    film.farm.set_conditions(0, [2])
    assert submit(film, ["yard"], "--update")[0] == 1
    (old,) = rows(film, "yard")
    film.farm.set_conditions(0, ())
    edit(film, "yard")
    send(film, "python", "hall", paused=True)
    send(film, "command", "yard", update=True, after="hall")
    (film.folder / "yard.txt").unlink()
    succeed(film, "resume", "hall")
    until(film, lambda: any(job.is_request and job.state is JobState.FAILED for job in rows(film, "yard")))

    _, output = run(film, DESK, "retry", "yard")

    assert film.client(DESK).job(old.job).status.frames_failed, output
    assert old.short not in output
