"""Scenes that are programs, submitted to a real node whose owner has a renderer that runs them."""

from __future__ import annotations

import json
import signal
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.config.consent import consent
from mesh.config.load import load_config
from mesh.engines.command import Options
from mesh.engines.options import pack
from mesh.engines.payloads import finished
from mesh.identity.identity import key_file
from mesh.model.status import JobState
from mesh.model.traits import Picture
from mesh.system.linux.sandbox import confinement
from mesh.wire.jobs import Edit, EditName
from tests.security.attacker import invited, keys_of, offer, says
from tests.security.people import address_of, is_over, job_once, submit
from tests.support.members import rights_of
from tools.harness.processes import NodeProcess, running_mesh

pytestmark = pytest.mark.skipif(not confinement().whole, reason="renderers are not confined on this system")

PYTHON = f'[engines.command.python]\nrun = ["{sys.executable}", "{{scene}}", "{{output}}"]\noutput = ".txt"\n'
PARTS = {
    "picture": Picture(16, 16, files=("*.txt",)),
    "engine": "command",
    "build": "python",
    "options": pack(Options("python")),
}
TRYING = """
import os, socket, sys
with open(sys.argv[1], "w") as frame:
    for attempt in {!r}:
        try:
            eval(attempt)
            print(attempt, file=frame)
        except OSError:
            pass
"""


@pytest.fixture(scope="module")
def ada(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    home = tmp_path_factory.mktemp("scenes") / "ada"
    home.mkdir()
    (home / "mesh.toml").write_text(f"[jobs]\nattempts = 1\n{PYTHON}")
    with running_mesh(home.parent, ("ada",)) as nodes:
        yield nodes["ada"]


def rendered(node: NodeProcess, scene: str) -> str:
    """The frame, or why there is none."""
    job = submit(node, scene.encode(), PARTS)
    status = job_once(node, job, is_over)
    if status.state is JobState.FAILED:
        return f"failed: {status.failures}"
    with node.connect() as client:
        payload = b"".join(client.get_blob(client.results(job, 0).entries[0].pixels, job))
    return payload.partition(b"*.txt")[2].decode()


def succeeding(node: NodeProcess, *attempts: str) -> list[str]:
    """Those that a scene succeeds in. Outside of a renderer it does in all."""
    own = "open(sys.argv[1])"
    scene, frame = TRYING.format([own, *attempts]), node.home.parent / "frame"
    subprocess.run([sys.executable, "-c", scene, frame], check=True)
    assert frame.read_text().splitlines() == [own, *attempts]
    first, *others = rendered(node, scene).splitlines()
    assert first == own
    return others


def test_a_scene_reaches_nothing_of_its_node(ada: NodeProcess) -> None:
    assert not succeeding(
        ada,
        f"open('{key_file(ada.paths.identity)}')",
        f"os.listdir('{ada.home}')",
        f"socket.socket(socket.AF_UNIX).connect('{ada.paths.control}/socket')",
        f"socket.socket().connect({address_of(ada)})",
        f"open('/proc/{ada.process.pid}/environ')",
    )


def test_a_scene_reaches_nothing_of_another_job(ada: NodeProcess) -> None:
    scene, work = rendered(
        ada, "import os, sys; open(sys.argv[1], 'w').write(f'{__file__}\\n{os.getcwd()}')"
    ).splitlines()
    assert not succeeding(
        ada, f"open('{scene}')", f"os.listdir('{Path(work).parent}')", f"os.listdir('{ada.paths.spool}')"
    )


def test_a_scene_has_no_file_opened_for_it(ada: NodeProcess) -> None:
    key = key_file(ada.paths.identity)
    linking = "import os, sys; os.symlink({}, sys.argv[1])"
    assert rendered(ada, linking.format("__file__")) == linking.format("__file__")
    assert rendered(ada, linking.format(repr(str(key)))).startswith("failed")
    # nor by a job that names it as its scene, which no honest node would have submitted
    eve = invited(ada, "eve")
    with ada.connect() as client:
        job = offer(eve, replace(client.plan(client.jobs()[0].job).manifest, entry=str(key)), paused=False)
    keepers = Edit(EditName.KEEPERS, b"", 1, eve.node_id, nodes=(keys_of(ada).node_id,))
    says(eve, ada, replace(job, edits=(rights_of(eve).sign_edit(job.job, keepers),)))
    assert "was not submitted with the scene" in job_once(ada, job.job.hex(), is_over).failures[0]


def test_a_scene_reads_libraries_and_writes_none(ada: NodeProcess) -> None:
    reading, writing = (f"open('{finished.__file__}', '{mode}')" for mode in ("r", "r+"))
    assert succeeding(ada, reading, writing) == [reading]


def test_a_scene_ends_its_renderer_and_not_the_node(ada: NodeProcess) -> None:
    assert rendered(ada, "import os; os.kill(0, 9)").startswith("failed")
    assert not succeeding(ada, f"os.kill({ada.process.pid}, {signal.SIGCONT.value})")


@pytest.mark.parametrize("allowed", [False, True])
def test_without_landlock_scenes_run_only_where_the_owner_allows_it(tmp_path: Path, allowed: bool) -> None:
    (tmp_path / "ada").mkdir()
    (tmp_path / "ada" / "mesh.toml").write_text(f"unconfined = {json.dumps(allowed)}\n{PYTHON}")
    with running_mesh(tmp_path, ("ada",), program="tests.security.without_landlock") as nodes:
        job = submit(nodes["ada"], b"import sys; open(sys.argv[1], 'w')", PARTS)
        status = job_once(nodes["ada"], job, lambda one: is_over(one) or "command" in one.waiting)
        assert status.state is (JobState.DONE if allowed else JobState.WAITING)
        assert ("`unconfined = true`" in nodes["ada"].log()) != allowed


def test_the_owners_answer_applies_at_once_and_is_kept(tmp_path: Path) -> None:
    (tmp_path / "ada").mkdir()
    (tmp_path / "ada" / "mesh.toml").write_text(PYTHON)
    with running_mesh(tmp_path, ("ada",), program="tests.security.without_landlock") as nodes:
        ada = nodes["ada"]
        job = submit(ada, b"import sys; open(sys.argv[1], 'w')", PARTS)
        job_once(ada, job, lambda one: "command" in one.waiting)
        with ada.connect() as client:
            assert (client.consent().needed, client.consent().answer) == (True, None)
            assert client.set_consent(allow=True).answer
            assert job_once(ada, job, is_over).state is JobState.DONE
            assert client.set_consent(allow=False).answer is False
            later = submit(ada, b"import sys; open(sys.argv[1], 'x')", PARTS)
            assert job_once(ada, later, lambda one: "command" in one.waiting).state is JobState.WAITING
    assert consent(ada.paths, load_config()) is False


def test_folders_of_any_depth_that_a_scene_leaves_are_removed(ada: NodeProcess) -> None:
    digs = "import os\nfor _ in range(1500): os.mkdir('deep'); os.chdir('deep')\nos.kill(0, 9)"

    assert "SIGKILL" in rendered(ada, digs)
    assert next(ada.paths.spool.rglob("deep"), None) is None
