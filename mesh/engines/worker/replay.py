"""The replay process, `python -m mesh.engines.worker.replay`. It answers one request for a sample's path, and
exits.

It is a child of the caller, so that neither the command nor the node loads the compiled renderer.
"""

from __future__ import annotations

from pathlib import Path

from mesh.engines.protocol import OpenRefused, Replay, answer_all
from mesh.engines.sandbox.launch import confine_to
from mesh.engines.support.memory import SceneTooLarge
from mesh.engines.worker.scene import scene_of
from mesh.errors import MeshError
from mesh.system import resources
from mesh.wire.base import Message


def answer(request: Replay) -> Message:
    try:
        engine, scene = scene_of(request.job, Path.cwd(), lambda: None)
        return engine.retrace(scene, request.frame, request.x, request.y, request.sample)
    except MeshError as error:
        return OpenRefused(str(error))
    except MemoryError:
        return OpenRefused(str(SceneTooLarge.found(request.job.manifest.entry)))


def _answer_confined(request: Replay) -> Message:
    confine_to(request.job)
    return answer(request)


def main() -> None:
    resources.limit_memory(resources.machine_memory())
    resources.die_first()
    answer_all(_answer_confined)


if __name__ == "__main__":
    main()
