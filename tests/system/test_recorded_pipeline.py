"""What a release stored in `tools/releases/pipeline.py` passes the same checks in this release as in that one.

Its jobs get the right verdicts, and `--update` recognises their files. The tests share one farm, so those that change it come last.
"""

import json
from contextlib import contextmanager

import pytest

from tests.security.people import does, types
from tests.system.recorded_studios import reopened, start
from tools.releases import film, requests, shots
from tools.releases.farm import NODES, PICTURE, digests, wait
from tools.releases.folders import checks_of, recorded_farms, unpack
from tools.releases.pipeline_checks import CHECKS, OpenedFarm
from tools.releases.studio import FOLDER, NAME

VERDICTS = {
    **dict.fromkeys(("plate", "hold", "pooled", "shot", "shot.mkv", "review.mp4", "shot_imf"), "current"),
    "comp": "outdated",
    "finished-by-member": "rendered",
    "tonight": "paused",
    "cancelled": "cancelled",
}


@pytest.fixture(scope="module", params=recorded_farms("pipeline"))
def release(request):
    return request.param


@pytest.fixture(scope="module")
def upgraded(release, blender, tmp_path_factory):
    with reopened(release, tmp_path_factory.mktemp(release), blender) as upgraded:
        yield upgraded


@pytest.fixture(scope="module")
def farm(upgraded):
    @contextmanager
    def worker(code):
        node = start(upgraded, "worker", through="founder", code=code)
        yield
        node.end()

    return OpenedFarm(upgraded.facts, lambda name, *words: does(upgraded.nodes[name], *words), worker)


@pytest.fixture
def update(upgraded):
    def run(name, scene, *flags):
        words = (f"{FOLDER}/{scene}", "--name", name, "-o", f"{FOLDER}/{name}", *flags)
        return types(upgraded.nodes[NODES[0]], "submit", *words, "--update")

    return run


def times(folder):
    return {file: file.stat().st_mtime_ns for file in folder.rglob("*") if file.is_file()}


def job_ids(farm):
    return {job["job"] for job in farm.ask("jobs")}


@pytest.mark.parametrize("node", NODES[:2])
def test_jobs_have_the_right_verdicts_on_every_machine(farm, node):
    def verdicts():
        return {job["name"]: job["verdict"] for job in farm.ask("jobs", node) if job["name"] in VERDICTS}

    wait("the deliveries", lambda: "writing" not in verdicts().values())

    assert verdicts() == VERDICTS


def test_a_package_is_not_written_again(farm, release, tmp_path):
    unpack(release, tmp_path)

    farm.wait_for_delivery("shot_imf")

    assert digests(FOLDER / "shot_imf") == digests(tmp_path / NAME / "shot_imf") != {}
    assert (FOLDER / "published.txt").read_text() == (tmp_path / NAME / "published.txt").read_text()


def test_a_film_is_listed_whole_and_none_of_its_finished_shots_is_rendered_again(farm):
    if "film" not in farm.facts:
        pytest.skip("this release had no --update")
    jobs, files = job_ids(farm), times(FOLDER / "film")

    listed = {shot["name"]: shot for shot in farm.ask("shots")}

    # Its add-on was removed. From 0.6.0 on, the request is recorded, which shows that an update would be refused.
    tinted = listed.pop("tinted")
    assert tinted["state"] == ("unchecked" if "shots" in farm.facts else "stale")
    assert "tint.py" in "".join((tinted["reason"], *tinted["details"]))
    # These were stale when they were recorded: a plate was rerendered, and an output folder deleted.
    stale = {name for name, shot in listed.items() if shot["state"] == "stale"}
    assert stale == {"comp", "elsewhere"} & listed.keys()
    for name in (
        "evicted",
        "expired",
    ):  # the job of the second is deleted, and one of its frames is retouched
        assert (listed[name]["frames"], listed[name]["state"]) == ("1-2", "up-to-date"), listed[name]
        assert farm.run(f"submit {FOLDER}/film/{name}.toml") == f"{name}: up to date\n"
    night = [(shot["name"], shot["frames"]) for shot in farm.ask(f"shots {FOLDER}/film/night.toml")]
    assert night == [(name, "1-2") for name in ("first", "second", "ungraded", "graded")]
    assert (job_ids(farm), times(FOLDER / "film")) == (jobs, files)


@pytest.mark.parametrize(
    ("name", "words"),
    [("hold", ("hold.blend",)), ("retake", ("triangle.gltf", *PICTURE))],
    ids=["blender", "gltf"],
)
def test_an_update_leaves_the_files_of_an_unchanged_scene(farm, update, name, words):
    jobs, files = job_ids(farm), times(FOLDER / name)

    done = update(name, *words)

    assert (done.returncode, done.stdout) == (0, f"{name}: up to date\n"), done.stderr
    assert (job_ids(farm), times(FOLDER / name)) == (jobs, files)


@pytest.mark.parametrize("name", ["hold", "retake"])
def test_the_archive_of_a_shot_renders_none_of_its_frames_again(farm, update, name):
    farm.run(f"archive {name} {FOLDER}/{name}.zip")

    done = update(name, f"{name}.zip", "--dry-run", "--json")

    assert [shot["frames"] for shot in json.loads(done.stdout)["shots"]] == [""], done.stdout + done.stderr


@pytest.mark.parametrize(
    "check", CHECKS + film.CHECKS + requests.CHECKS + shots.CHECKS, ids=lambda check: check.__name__
)
def test_the_farm_continues(farm, release, check):
    if check not in checks_of(release):
        pytest.skip("this release stored no such data")
    check(farm)


def test_an_update_cannot_tell_what_a_deleted_job_without_receipts_wrote(farm, update):
    if "verdict" in farm.facts["jobs"][0]:
        pytest.skip("this release has receipts")
    farm.run("delete tinted")
    jobs, files = job_ids(farm), times(FOLDER / "tinted")

    done = update("tinted", "hold.blend", "--frames", "1")

    assert done.returncode == 1, done.stdout + done.stderr
    assert "no record of rendering" in done.stderr
    assert "--overwrite" in done.stderr
    assert (job_ids(farm), times(FOLDER / "tinted")) == (jobs, files)


def test_an_update_replaces_the_files_of_a_changed_scene(farm, update):
    scene, before = FOLDER / "triangle.gltf", digests(FOLDER / "pooled")
    content = json.loads(scene.read_text())
    content["nodes"][0]["rotation"] = [0, 0, 1, 0]
    scene.write_text(json.dumps(content))

    done = update("pooled", scene.name, *PICTURE)

    assert done.returncode == 0, done.stdout + done.stderr
    assert "pooled: triangle.gltf changed" in done.stdout
    after = digests(FOLDER / "pooled")
    assert {name for name in after if after[name] != before[name]} == before.keys()
    assert [job["verdict"] for job in farm.ask("jobs") if job["name"] == "pooled"] == ["current", "replaced"]
