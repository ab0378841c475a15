"""The checker process, `python -m mesh.engines.builtin.checker`, which checks one scene before any of it is
sent.

It reads the files with the same code as the renderers, so errors that would stop a renderer are found at
submission. It runs as a child process, so the submitter loads no image library and cannot be crashed by a
damaged file.
"""

from __future__ import annotations

from functools import partial
from pathlib import Path

from mesh.engines.builtin.settings import Options
from mesh.engines.options import unpack
from mesh.engines.protocol import Checked, CheckScene, OpenRefused, TooLargeHere, answer_all
from mesh.errors import MeshError
from mesh.scenes import check_scene
from mesh.scenes.folder import NotOfScene
from mesh.scenes.panorama import read_panorama
from mesh.system import resources
from mesh.wire.base import Message


def answer(request: CheckScene) -> Message:
    files = {name: Path(local) for name, local in request.files}
    settings = unpack(Options, request.options, "builtin")
    try:
        findings = check_scene(
            files[request.entry],
            partial(_locate, files),
            scene=settings.scene,
            clip=settings.clip,
            variant=settings.variant,
            times=[(number - 1) / settings.fps for number in request.frames],
        )
        if settings.environment in files:
            read_panorama(files[settings.environment], settings.environment)
    except MeshError as error:
        return OpenRefused(str(error))
    except MemoryError:
        return TooLargeHere()
    return Checked(findings)


def _locate(files: dict[str, Path], name: str) -> Path:
    if name not in files:
        raise NotOfScene(name=name)
    return files[name]


def main() -> None:
    resources.limit_memory(resources.machine_memory())
    resources.die_first()
    answer_all(answer)


if __name__ == "__main__":
    main()
