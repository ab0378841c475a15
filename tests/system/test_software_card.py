"""Real nodes render with Cycles' GPU code, on cards in software: the engines, sched and addon packages (docs/design/cards.md)."""

import json
import shutil
from dataclasses import dataclass
from pathlib import Path

import pytest

from mesh.api.bodies.live import LiveChange
from mesh.engines.blender.cards import PIECE_SIDE_VARIABLE
from tests.security.people import does, is_over, job_once, types
from tests.support.real_nodes import PATIENCE, wait_for
from tests.system_layer.test_local_renders import lock
from tools.differential.compare import differences
from tools.harness.fork_server import run_mesh
from tools.harness.live import LiveWatcher, open_session
from tools.harness.netns_mesh import wait_until
from tools.harness.processes import NodeProcess, running_mesh
from tools.harness.software_card import CardMemory, NoSoftwareCard, SoftwareCard, prepare
from tools.harness.system_blender import configure_blender, wait_for_blender

HERE = Path(__file__).parent
NAMES = ("ada", "bob")
ONE_SCENE, TOO_SMALL = 1100, 100
"""Megabytes. Each scene takes about 740, nearly all of it for Cycles' path states."""
RENDERS_LOCALLY = """
bpy.ops.preferences.addon_install(filepath=sys.argv[-1])
bpy.ops.preferences.addon_enable(module="render_mesh")
scene = bpy.context.scene
scene.render.engine, scene.render.resolution_percentage = "CYCLES", 1
scene.cycles.device, scene.cycles.samples, scene.cycles.use_denoising = "GPU", 1, False
bpy.ops.render.render()
"""


@dataclass
class Farm:
    card: SoftwareCard
    folder: Path
    ada: NodeProcess
    memory: CardMemory
    """That of ada's card. The other has no limit."""

    def submit(self, name, *words):
        """Return the job's id."""
        printed = does(self.ada, "submit", f"{self.folder / name}.blend", "--detach", "--json", *words)
        return json.loads(printed)["job"]

    def finished(self, job):
        """Each step has the whole patience, because the card is slow."""
        status = job_once(self.ada, job)
        while not is_over(status):
            status = job_once(
                self.ada, job, lambda now, was=status: is_over(now) or now.buckets_done > was.buckets_done
            )
        assert status.state == "done", status.failures
        return status

    def differences(self, job, name):
        does(self.ada, "collect", job, "-o", str(self.folder / job / f"{name}.####"))
        return list(differences(self.folder / name, self.folder / job, on_card=True))


def path_without_blender(folder):
    """Each node has its own variables, and would probe Debian's Blender again."""
    folder.mkdir()
    for program in filter(None, map(shutil.which, ("bwrap", "true"))):
        (folder / Path(program).name).symlink_to(program)
    return str(folder)


@pytest.fixture(scope="module")
def running(tmp_path_factory):
    try:
        card = prepare()
    except NoSoftwareCard as error:
        pytest.skip(str(error))
    folder = tmp_path_factory.mktemp("cards")
    card.run((HERE / "card_scenes.py").read_text(), folder)
    memory = CardMemory(folder / "memory" / "ada")
    memory.resize(ONE_SCENE)
    for name in NAMES:
        configure_blender(folder / name, card.blender)
    common = {PIECE_SIDE_VARIABLE: "20", "PATH": path_without_blender(folder / "bin")}
    variables = {"ada": card.variables(memory) | common, "bob": card.variables() | common}
    with running_mesh(folder, NAMES, environments=variables) as nodes:
        wait_for_blender(nodes["ada"], idle="bob")  # they probe one after the other
        wait_for_blender(nodes["ada"])
        yield Farm(card, folder, nodes["ada"], memory)


@pytest.fixture
def farm(running):
    running.memory.resize(ONE_SCENE)
    return running


def test_the_views_name_the_cards_and_show_what_the_running_node_offers(farm):
    with farm.ada.connect() as client:
        (name,) = wait_for(client, lambda status: all(node.cards for node in status.nodes)).nodes[1].cards
    shell = {
        key: value
        for key, value in farm.ada.environment.items()
        if key not in farm.card.variables(farm.memory)
    }

    listed = run_mesh(shell, "engines", "--json", timeout=PATIENCE)

    assert name in does(farm.ada, "nodes", "bob")
    assert {row["node"] for row in json.loads(listed.stdout) if "oneapi" in row["offers"]} == {
        "this machine",
        "bob",
    }
    assert "other driver variables" in listed.stderr


def test_two_shots_that_each_fill_the_card_equal_blender_alone_and_then_leave_it(farm):
    jobs = [farm.submit(name, "--on", "ada") for name in ("shot", "other")]

    for job in jobs:
        status = farm.finished(job)
        assert not (status.failures or status.warnings)
        assert farm.differences(job, "shot") == []
    assert "Cycles renders on oneapi" in does(farm.ada, "logs", jobs[0], "1")
    assert list(farm.ada.home.glob("engines/gpu-cache/*/sycl"))
    wait_until(lambda: not farm.memory.used_megabytes(), PATIENCE, 0.2, farm.ada.log)


def test_a_spot_check_on_the_card_passes_although_its_last_bits_differ(farm):
    first = farm.finished(farm.submit("shot", "--reuse", "--name", "v1", "--on", "ada"))
    second = farm.finished(farm.submit("shot", "--reuse", "--name", "v2", "--on", "ada"))

    assert (first.frames_reused, second.frames_reused) == (0, 2), second.reuse_summary
    assert farm.differences(second.job, "shot") == []


def test_a_card_that_is_too_small_leaves_the_job_until_it_is_retried(farm):
    farm.memory.resize(TOO_SMALL)
    job = farm.submit("other", "--frames", "1", "--on", "ada", "--no-persistent-data")

    status = job_once(farm.ada, job, lambda status: "too small" in status.waiting)

    assert "ada has a graphics card that is too small for it" in status.machines.text
    assert "out of GPU memory" in status.failures[0]
    farm.memory.resize(ONE_SCENE)
    retry = next(fix.arguments for fix in status.machines.fixes if fix.action == "retry")
    assert "is tried again on the machines that had given it up" in does(farm.ada, *retry)
    farm.finished(job)


def test_a_local_render_gets_the_card_and_the_machine_returns_even_after_a_crash(farm, tmp_path, monkeypatch):
    does(farm.ada, "addon", "-o", str(tmp_path / "addon.zip"))
    farm.finished(farm.submit("shot", "--frames", "1", "--on", "ada"))
    assert farm.memory.used_megabytes() > ONE_SCENE / 2
    monkeypatch.setenv("BLENDER_USER_RESOURCES", str(tmp_path))
    monkeypatch.setenv("MESH_HOME", str(farm.ada.home))

    script = (HERE / "addon_local_render.py").read_text()
    printed = farm.card.run(script, tmp_path / "addon.zip", memory=farm.memory)

    local, free, busy = "rendering for its user", "free to render", "busy until its user frees it"
    holds = (local, free, local, local, busy, busy, local)
    assert json.dumps([f"This machine is {hold}." for hold in holds]) in printed
    wait_until(lambda: not any((farm.ada.home / "local-renders").iterdir()), PATIENCE, 0.2, farm.ada.log)
    with farm.ada.connect() as client:
        wait_for(client, lambda status: not status.nodes[0].hold)


def test_the_device_test_gets_the_card_that_a_still_holds(farm):
    farm.finished(farm.submit("other", "--frames", "1", "--on", "ada"))
    assert farm.memory.used_megabytes() > ONE_SCENE / 2

    report = json.loads(types(farm.ada, "engines", "test", "--build", "4.5", "--json").stdout)

    assert [device["ok"] for device in report["devices"] if device["device"].startswith("oneapi")] == [True]
    with farm.ada.connect() as client:
        wait_for(client, lambda status: not any(node.hold for node in status.nodes))


def test_a_local_render_takes_the_card_from_a_piece_that_is_being_rendered(farm, tmp_path, monkeypatch):
    does(farm.ada, "addon", "-o", str(tmp_path / "addon.zip"))
    job = farm.submit("endless", "--frames", "1", "--resolution", "48x32", "--paused")
    does(farm.ada, "exclude", job, "bob")
    does(farm.ada, "resume", job)
    wait_until(lambda: farm.memory.used_megabytes() > ONE_SCENE / 2, PATIENCE, 0.2, farm.ada.log)
    monkeypatch.setenv("BLENDER_USER_RESOURCES", str(tmp_path))
    monkeypatch.setenv("MESH_HOME", str(farm.ada.home))

    farm.card.run(RENDERS_LOCALLY, tmp_path / "addon.zip", memory=farm.memory)

    wait_until(lambda: farm.memory.used_megabytes() > ONE_SCENE / 2, PATIENCE, 0.2, farm.ada.log)
    status = job_once(farm.ada, job)
    does(farm.ada, "cancel", job)
    assert (status.buckets_done, status.buckets_total, status.failures) == (0, 7, ())


def test_a_live_view_has_left_the_card_when_a_local_render_may_begin(farm):
    with farm.ada.connect() as client:
        session = open_session(farm.ada, farm.folder / "other.blend", "--on", "ada")
        watcher = LiveWatcher(client, session, PATIENCE)
        start = watcher.until(lambda: watcher.status.start).start
        watcher.change(LiveChange(start.view))
        watcher.until_done()
        assert farm.memory.used_megabytes()

        (folder := farm.ada.home / "local-renders").mkdir(exist_ok=True)
        with (folder / "artist").open("wb", 0) as marker:
            lock(marker)
            marker.write(b"1")
            client.give_way()

            assert not farm.memory.used_megabytes()
        client.close_live(session)
        assert client.give_way().message == "This machine is free to render."


def test_two_cards_share_a_still_with_blenders_default_sampling_and_denoising(farm):
    job = farm.submit("still")

    status = farm.finished(job)

    assert (status.buckets_total, status.failures, status.warnings) == (7, (), ())
    with farm.ada.connect() as client:
        assert not all(entry.finished for entry in client.results(job, 0).entries)
    assert farm.differences(job, "still") == []


def test_a_card_that_is_too_small_leaves_its_pieces_to_the_other(farm):
    farm.memory.resize(TOO_SMALL)
    job = farm.submit("other", "--frames", "1", "--resolution", "48x32", "--paused")
    does(farm.ada, "exclude", job, "bob")
    does(farm.ada, "resume", job)
    job_once(farm.ada, job, lambda status: "too small" in status.waiting)

    does(farm.ada, "include", job, "bob")

    status = farm.finished(job)
    assert status.buckets_total == 7
    assert [share.name for share in status.shares if share.buckets] == ["bob"]


def test_with_any_device_a_machine_uses_its_card_and_its_processor_only_if_that_is_too_small(farm):
    farm.memory.resize(TOO_SMALL)
    jobs = [farm.submit("other", "--device", "any", "--on", name, "--no-persistent-data") for name in NAMES]

    for job, device in zip(jobs, ("cpu", "oneapi"), strict=True):
        status = farm.finished(job)
        assert not status.failures
        assert f"Cycles renders on {device}" in does(farm.ada, "logs", job, "2")
        assert ("too small" in str(status.warnings)) == (device == "cpu")


def test_any_device_is_refused_for_settings_that_differ_between_devices(farm):
    done = types(farm.ada, "submit", str(farm.folder / "guided.blend"), "--device", "any", "--detach")

    assert done.returncode and "path guiding" in done.stderr and "time limit" in done.stderr
