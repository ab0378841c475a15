"""What a release stored beyond plain jobs (`tools/releases/studio.py`) opens in this release, and unfinished work continues."""

import json

import pytest

from mesh.api.convert import to_json
from tests.security.people import does
from tests.support.real_nodes import is_done, wait_for
from tests.support.web_requests import WebUser
from tests.system.recorded_studios import reopened
from tests.system.test_blender import same
from tools.releases.comparison import broken_promises
from tools.releases.farm import digests
from tools.releases.folders import recorded_farms
from tools.releases.studio import FOLDER


@pytest.fixture(scope="module", params=recorded_farms("login"))
def farm(request, blender, tmp_path_factory):
    with reopened(request.param, tmp_path_factory.mktemp(request.param), blender) as farm:
        yield farm


@pytest.fixture
def client(farm):
    with farm.nodes["founder"].connect() as client:
        yield client


@pytest.fixture
def mesh(farm):
    return lambda line: does(farm.nodes["founder"], *line.split())


def test_the_history_keeps_every_job_with_its_times(farm, client):
    def times(job):
        return {**job, "machines": {one["node"]: one for one in job["machines"]}}

    then, now = (
        {job["job"]: times(job) for job in one["jobs"]}
        for one in (farm.facts["history"], to_json(client.history()))
    )

    assert len(then) > 5
    assert list(broken_promises(then, now)) == []


def test_every_shot_is_listed_with_all_its_frames(farm, client):
    renders = (job for job in farm.facts["jobs"] if "#" in job.get("destination", ""))
    wanted = {(job["name"], job["frames"]) for job in renders if job["delivery"] != "none"}

    listed = [(shot.name, shot.frames) for shot in client.shots().shots]

    assert len(wanted) >= 5
    assert {shot: listed.count(shot) for shot in wanted} == dict.fromkeys(wanted, 1)


def test_orders_still_hold(client):
    machines = {one.name: one for one in client.machines()}

    assert set(machines["member1"].tags) == {"gpu", "fast"}
    assert [name for name, one in machines.items() if one.drained] == ["member2"]


def test_a_browser_is_still_logged_in(farm, client):
    assert [one.id for one in client.web_links()] == [one["id"] for one in farm.facts["links"]]
    browser = WebUser.of(client, shared=False)

    assert browser.with_headers(farm.facts["login"]).get("/v1/jobs").kind == "ok"
    assert browser.with_headers({}).get("/v1/jobs").status == 401


def test_a_deleted_job_stays_deleted(mesh):
    with pytest.raises(AssertionError, match="was deleted"):
        mesh("show deleted")


def test_a_delivery_continues_and_leaves_its_first_frames_alone(client, mesh):
    before = {file: file.stat().st_mtime_ns for file in (FOLDER / "delivering").iterdir()}

    mesh("edit delivering --frames 1-4")

    wait_for(client, lambda _: client.job("delivering").status.frames_delivered == 4)
    assert len(list((FOLDER / "delivering").iterdir())) == 2 * len(before) == 8
    assert {file: file.stat().st_mtime_ns for file in before} == before


def test_a_job_that_waits_for_a_file_gets_it(farm, client, mesh):
    wait_for(client, lambda _: json.loads(mesh("files tracked --json")) == farm.facts["missing"])

    assert "continues with" in mesh(f"files tracked --upload {FOLDER}/.track --allow-outside")

    plan = client.plan("tracked")
    (added,) = (file for file in plan.all_files if file.path.endswith(".track"))
    assert b"".join(client.get_blob(added.blob, "tracked")) == b"1,2,3"


def test_a_movie_has_the_same_bytes(client):
    assert b"".join(client.movie("finished")) == (FOLDER / "review.mp4").read_bytes()


def test_a_baked_job_keeps_its_frames_and_its_caches(farm, client, mesh, tmp_path):
    mesh(f"collect cloth -o {tmp_path}")

    assert digests(tmp_path) == farm.facts["written"]["cloth"]
    bake = client.plan("cloth").manifest.inputs.job.hex()
    caches = [b"".join(client.get_blob(one.pixels, bake)) for one in client.results(bake, 0).entries]
    assert sum(b".bphys" in cache for cache in caches) >= 3


def test_a_progressive_still_keeps_its_picture_and_can_be_continued(farm, client, mesh, tmp_path):
    mesh(f"collect still -o {tmp_path}/then")
    assert digests(tmp_path / "then") == farm.facts["written"]["still"]

    mesh("continue still")

    wait_for(client, is_done(client.job("still").status.job))
    mesh(f"collect still -o {tmp_path}/now")
    assert not same(tmp_path / "then/still.0001.exr", tmp_path / "now/still.0001.exr")


def test_a_watched_file_is_not_submitted_again(farm, client):
    inbox = FOLDER / "inbox"
    (inbox / "zulu.toml").write_text(
        (inbox / "watched.toml").read_text().replace("frames/", "new/") + 'name = "zulu"\n'
    )

    wait_for(client, lambda _: (inbox / "new/watched.0001.png").exists())

    status = json.loads((inbox / "watched.toml.status.json").read_text())
    recorded = [job["job"] for job in farm.facts["jobs"] if job["name"] == "watched"]
    assert (status["state"], [job["job"] for job in status["jobs"]]) == ("done", recorded)
    assert [job.job for job in client.jobs() if job.name == "watched"] == recorded


def test_an_archive_is_verified_and_renders_the_same_frames(farm, mesh, tmp_path):
    mesh(f"verify {FOLDER}/finished.zip")
    mesh(f"submit {FOLDER}/finished.zip -o {tmp_path}")

    assert digests(tmp_path) == farm.facts["files"]["finished"]
