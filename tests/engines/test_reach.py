"""What the renderer of one job reaches of others on its node, and what it can make the node do by the files it leaves."""

from __future__ import annotations

import json
import os
import subprocess
import sys
from collections.abc import Callable
from pathlib import Path

import psutil
import pytest
import trio

from mesh.engines.command import Command, Options
from mesh.engines.contract import Build
from mesh.engines.hosting.events import EngineDone
from mesh.engines.hosting.host import EngineHost
from mesh.engines.hosting.renderer import Renderer
from mesh.engines.hosting.starter_client import Starter
from mesh.engines.options import pack
from mesh.engines.sandbox.launch import CACHE
from mesh.model.ids import Digest
from mesh.model.manifest import Manifest
from mesh.model.traits import Picture, Traits
from mesh.model.units import Unit
from mesh.system.linux.sandbox import confinement
from mesh.wire.effects import Attempt
from tests.support.engine_lab import Listener, environment
from tests.support.real_nodes import PATIENCE

CURIOUS = """
import json, pathlib, sys
scene, output = map(pathlib.Path, sys.argv[1:])
got = []
for name in json.loads(scene.read_text()):
    path = pathlib.Path(name)
    try:
        list(path.iterdir()) if path.is_dir() else path.read_bytes()
        got.append(name)
    except OSError:
        pass
    try:
        (path / "mine" if path.is_dir() else path).write_bytes(b"mine")
        got.append(f"writes {name}")
    except OSError:
        pass
output.write_text(json.dumps(got))
"""


@pytest.mark.skipif(not confinement().whole, reason="renderers are not confined on this system")
def test_a_renderer_reaches_nothing_of_another_job(tmp_path: Path) -> None:
    program = tmp_path / "bin" / "curious.py"
    program.parent.mkdir()
    program.write_text(CURIOUS)
    table = {"run": [sys.executable, str(program), "{scene}", "{output}"], "output": ".json"}
    (build,) = Command().builds({"curious": table})

    async def main() -> None:
        listener = Listener()
        spool = tmp_path / "spool"
        host = EngineHost(spool, 1, listener, environment(tmp_path), {("command", build.name): build})

        async def rendered(number: int, wanted: list[Path]) -> list[str]:
            """What the program of a job gets of that."""
            scene = tmp_path / f"scene{number}"
            scene.mkdir()
            (scene / "scene").write_text(json.dumps(list(map(str, wanted))))
            host.render(Attempt(number), job_of(build, "curious", number), Unit(1, 0, 1), scene)
            done = await listener.outcome()
            assert isinstance(done, EngineDone), done
            assert isinstance(done.payload, bytes)
            found = json.loads(done.payload[done.payload.index(b"[") :])
            assert isinstance(found, list)
            return found

        async with trio.open_nursery() as nursery:
            nursery.start_soon(host.run)
            # given a job whose process stands by with its scene open
            assert await rendered(1, []) == []
            (theirs,) = spool.glob("renderer-*")
            # when another one's program looks for it, and for what all jobs share
            own = tmp_path / "scene2" / "scene"
            kernels = Path(environment(tmp_path)[CACHE])
            await trio.Path(kernels).mkdir(parents=True, exist_ok=True)
            wanted = [own, tmp_path / "scene1" / "scene", tmp_path / "scene1", spool, theirs, theirs / "work"]
            # then it gets its own scene, to read, and of the shared nothing to write to
            assert await rendered(2, [*wanted, kernels]) == [str(own), str(kernels)]
            nursery.cancel_scope.cancel()

    trio.run(main)


ASLEEP = f"600.{os.getpid()}"


def test_a_confined_program_that_is_given_up_ends_with_all_that_it_started(tmp_path: Path) -> None:
    wrapper = f"import subprocess; subprocess.run(['/bin/sleep', '{ASLEEP}'])"
    table = {"run": [sys.executable, "-c", wrapper], "output": ".txt"}
    (build,) = Command().builds({"wrapper": table})

    def asleep() -> list[psutil.Process]:
        return [one for one in psutil.process_iter(["cmdline"]) if ASLEEP in (one.info["cmdline"] or ())]

    async def main() -> None:
        listener = Listener()
        host = EngineHost(
            tmp_path / "spool", 1, listener, environment(tmp_path), {("command", build.name): build}
        )
        (tmp_path / "scene").touch()
        async with trio.open_nursery() as nursery:
            nursery.start_soon(host.run)
            host.render(Attempt(1), job_of(build, "wrapper"), Unit(1, 0, 1), tmp_path)
            with trio.fail_after(PATIENCE):
                await until(lambda: bool(asleep()))
                host.stop(Attempt(1), patience=3600.0)
                await until(lambda: not asleep())
            nursery.cancel_scope.cancel()

    trio.run(main)


async def until(it_is_so: Callable[[], bool]) -> None:
    while True:
        if it_is_so():
            return
        await trio.sleep(0.05)


def job_of(build: Build, template: str, number: int = 1) -> Manifest:
    return Manifest(
        name=f"job{number}",
        submitter="eve@here",
        submitted_ms=0,
        scene_root=Digest(bytes(32)),
        entry="scene",
        frames=(1,),
        picture=Picture(64, 48, files=("*.json",)),
        engine="command",
        build=build.name,
        options=pack(Options(template)),
        traits=Traits(),
    )


STARTER = Starter("sleep", Path(), {})
"""Nobody asks it for anything."""


def _a_link(path: Path, secret: Path) -> None:
    path.symlink_to(secret)


def _a_pipe(path: Path, _secret: Path) -> None:
    os.mkfifo(path)


def _a_folder(path: Path, _secret: Path) -> None:
    (path / "inside").mkdir(parents=True)


def _nothing(_path: Path, _secret: Path) -> None:
    pass


@pytest.mark.parametrize("leaves", [_a_link, _a_pipe, _a_folder, _nothing])
def test_what_a_renderer_leaves_for_the_node_is_a_file_or_nothing(
    leaves: Callable[[Path, Path], None], tmp_path: Path
) -> None:
    """A link would have the node publish, or write over, what the renderer may not touch itself."""
    folder, secret = tmp_path / "renderer", tmp_path / "secret"
    folder.mkdir()
    secret.write_bytes(b"a private key")
    renderer = Renderer(folder, STARTER)
    # as the pixels of a unit
    leaves(folder / "1.pixels", secret)
    assert renderer.take("1.pixels", tmp_path / "taken") is None
    assert not os.path.lexists(tmp_path / "taken")
    # where the samples of another node are to go
    leaves(folder / "samples", secret)
    (tmp_path / "samples").write_bytes(b"sums")
    given = renderer.give(tmp_path / "samples")
    assert given is None or (folder / given).read_bytes() == b"sums"
    # and where something is to be tidied away
    leaves(folder / "2.pixels", secret)
    renderer.clear_up(["2.pixels", "samples"])
    assert list(folder.iterdir()) == []
    assert secret.read_bytes() == b"a private key"


def test_a_file_that_it_leaves_is_taken(tmp_path: Path) -> None:
    (tmp_path / "renderer").mkdir()
    (tmp_path / "renderer" / "1.pixels").write_bytes(b"pixels")
    taken = Renderer(tmp_path / "renderer", STARTER).take("1.pixels", tmp_path / "taken")
    assert taken is not None
    assert taken.read_bytes() == b"pixels"


def test_a_program_that_ends_while_it_is_measured_does_not_end_the_node(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    with psutil.Popen(["cat"], stdin=subprocess.PIPE) as renders, psutil.Popen(["true"]) as ended:
        ended.wait()
        monkeypatch.setattr(psutil.Process, "children", lambda *_, **__: [ended])
        renderer = Renderer(tmp_path, STARTER)
        monkeypatch.setattr(renderer, "_process", renders)

        renderer.may_have(1 << 32)

        assert renderer.held() > 0
        assert renderer.processor_use().total < 1


def test_a_program_in_the_home_folder_does_not_open_that_to_scenes(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    program = tmp_path / "render.sh"
    program.touch(0o755)
    settings = {"mine": {"run": [str(program), "{scene}", "{output}"], "output": ".png"}}
    assert Command().builds(settings)[0].reads == (str(tmp_path), str(tmp_path / "render.sh"))
    monkeypatch.setenv("HOME", str(tmp_path))
    assert Command().builds(settings)[0].reads == (str(program),)
