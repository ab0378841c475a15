"""A scene larger than the machine is refused with a sentence, and may still be rendered by a larger one."""

from __future__ import annotations

import io
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import pytest

from mesh.config.paths import Paths
from mesh.engines.builtin import Builtin
from mesh.engines.contract import Scene
from mesh.engines.output.writer import answer
from mesh.engines.protocol import (
    Open,
    OpenRefused,
    Replay,
    Unframer,
    WriteFailed,
    WriteFrame,
)
from mesh.engines.sandbox.launch import CACHE
from mesh.engines.support.memory import SceneTooLarge
from mesh.engines.worker.child import RendererChild
from mesh.engines.worker.replay import answer as replay_answer
from mesh.errors import ExitCode
from mesh.model.traits import Picture
from mesh.system.linux.resources import group_limit, machine_memory
from tests.support.gltf_builder import triangle
from tools.harness.jobs import traced_job

PROGRAM = """
from mesh.system.linux.resources import limit_memory
limit_memory(1 << 30)
try:
    bytearray(2 << 30)
except MemoryError:
    print("refused")
"""


@pytest.fixture(autouse=True)
def renderer_process(tmp_path_factory: pytest.TempPathFactory, monkeypatch: pytest.MonkeyPatch) -> None:
    """Where a renderer works, and what it knows."""
    monkeypatch.chdir(tmp_path_factory.mktemp("work"))
    Path("hall.glb").touch()
    monkeypatch.setenv(CACHE, str(Paths.locate({}).kernels))


def job(folder: Path = Path()) -> Open:
    return Open(traced_job("hall.glb"), str(folder), "", (), 1)


def opens_with(monkeypatch: pytest.MonkeyPatch, opened: Callable[[Scene[Any]], object]) -> None:
    monkeypatch.setattr(Builtin, "open", lambda _engine, scene: opened(scene))


@pytest.mark.skipif(sys.platform != "linux", reason="other systems set no such limit")
def test_more_memory_than_the_limit_cannot_be_had() -> None:
    done = subprocess.run([sys.executable, "-c", PROGRAM], capture_output=True, text=True, check=True)
    assert done.stdout == "refused\n"


def test_a_scene_that_does_not_fit_is_refused_here_and_not_elsewhere(monkeypatch: pytest.MonkeyPatch) -> None:
    def too_large(scene: object) -> None:
        raise MemoryError

    opens_with(monkeypatch, too_large)
    child = RendererChild(job(), io.BytesIO(), answers := io.BytesIO())

    child.open()
    child.flush()

    *_, said = Unframer().feed(answers.getvalue())  # maybe that it compiles, before
    assert isinstance(said, OpenRefused)
    assert said.needs == machine_memory() + 1
    assert said.reason == str(SceneTooLarge.found("hall.glb"))
    assert said.reason.startswith("hall.glb needs more than ")


@pytest.mark.parametrize("need", [0, 1])
def test_a_scene_whose_need_is_foreseen_is_refused_before_it_is_read(
    need: int, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    gltf = triangle()
    gltf.json["accessors"][0] |= {"count": 60_000_000_000, "bufferView": 0}
    gltf.json["bufferViews"][0]["byteLength"] = 60_000_000_000 * need + 36
    (tmp_path / "hall.glb").write_bytes(gltf.glb())
    child = RendererChild(job(tmp_path), io.BytesIO(), answers := io.BytesIO())

    child.open()
    child.flush()

    *_, said = Unframer().feed(answers.getvalue())  # maybe that it compiles, before
    assert isinstance(said, OpenRefused)
    # what claims more than its bytes can hold is wrong everywhere
    assert bool(said.needs) == bool(need)
    assert said.reason.startswith("hall.glb needs at least 2000.0 GB of memory, but only ") == bool(need)


@pytest.mark.parametrize(
    ("line", "files", "limit"),
    [
        ("0::/farm/node", {"farm/node/memory.max": "max", "farm/memory.max": "8000"}, 8000),
        ("0::/farm/node", {"farm/node/memory.max": "4000", "farm/memory.max": "8000"}, 4000),
        ("0::/seen/from/outside", {"memory.max": "6000"}, 6000),
        ("4:cpu,memory:/box", {"memory/box/memory.limit_in_bytes": "5000"}, 5000),
        ("3:cpu:/box", {"memory/box/memory.limit_in_bytes": "5000"}, sys.maxsize),
        ("0::/", {}, sys.maxsize),
    ],
)
def test_a_container_has_the_memory_that_its_groups_allow(
    line: str, files: dict[str, str], limit: int, tmp_path: Path
) -> None:
    for name, text in files.items():
        path = tmp_path / "groups" / name
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(f"{text}\n")
    (tmp_path / "mine").write_text(f"{line}\n")
    assert group_limit(tmp_path / "groups", tmp_path / "mine") == limit


def test_where_no_group_can_be_seen_none_limits() -> None:
    assert group_limit(Path("/nowhere"), Path("/nowhere")) == sys.maxsize


def test_a_sample_of_a_scene_that_does_not_fit_is_not_traced_again(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def too_large(*request: object) -> None:
        raise MemoryError

    monkeypatch.setattr("mesh.engines.builtin.replay.replay", too_large)
    said = replay_answer(Replay(job(), 1, 0, 0, 0))
    assert said == OpenRefused(str(SceneTooLarge.found("hall.glb")))


def test_a_frame_that_does_not_fit_is_told_by_the_writer_which_goes_on(
    monkeypatch: pytest.MonkeyPatch,
) -> None:
    def too_large(payloads: object, scratch: object) -> None:
        raise MemoryError

    monkeypatch.setattr("mesh.render.output.assemble", too_large)
    said = answer(WriteFrame(3, Picture(8, 8), (), ("a.exr",)))
    assert isinstance(said, WriteFailed)
    assert said.reason.startswith("Frame 3 cannot be assembled in this machine's ")
    assert said.exit_code == ExitCode.REFUSED
