"""The fork server for one engine's renderers: `python -m mesh.engines.worker.starter ENGINE`.

Loading an engine takes up to a second, so the starter does it once. Forking a renderer then takes
milliseconds, and all renderers share the loaded code. The starter never sees a job or a scene, so no job's
data can leak to another. On a system that cannot fork, the node runs this module once for each renderer.
"""

from __future__ import annotations

import gc
import os
import sys
import traceback
from collections.abc import Callable
from pathlib import Path
from typing import NoReturn

from mesh.engines.protocol import Begun, Ended, frame
from mesh.engines.registry import engine
from mesh.engines.sandbox.launch import CACHE, at_home
from mesh.engines.worker.child import render
from mesh.errors import MeshError
from mesh.system import forking

_THREADS_OF_NUMPY = "OPENBLAS_NUM_THREADS"


def main() -> None:
    trouble = _load(sys.argv[1])
    serve(lambda: _run_renderer(trouble))


def serve(run: Callable[[], None]) -> None:
    """Call `run` in a new process whenever the node asks for one, or in this one if the system cannot fork."""
    if forking is None:
        _run_directly(run)
    gc.collect()
    gc.freeze()  # otherwise each renderer's garbage collector would touch, and so copy, most shared pages
    forking.serve(
        run=run,
        started=lambda pid: frame(Begun(pid)),
        ended=lambda pid, status: frame(Ended(pid, status)),
    )


def _run_directly(run: Callable[[], None]) -> NoReturn:
    # On Windows, a library that inspects standard input as it loads would wait for the thread that reads requests.
    sys.stdin = os.fdopen(os.dup(0), encoding="utf-8")
    os.dup2(os.open(os.devnull, os.O_RDONLY), 0)
    run()
    sys.stderr.flush()
    os._exit(1)


def _load(name: str) -> str:
    """Load the engine. Returns a description of the failure, or an empty string. A MeshError, such as that
    for a missing engine, is ignored here and reported when a scene is opened."""
    os.environ[_THREADS_OF_NUMPY] = "1"  # otherwise numpy starts threads when it is imported
    try:
        engine(name).load(Path(os.environ[CACHE]))
    except MeshError:
        return ""
    except Exception:  # noqa: BLE001 - whatever it is, renderers tell it as their last words
        return traceback.format_exc()
    finally:
        del os.environ[_THREADS_OF_NUMPY]
    if forking is not None and forking.has_threads():
        return f"the engine {name} started threads while it was being loaded\n"
    return ""


def _run_renderer(trouble: str) -> None:
    """Render in the forked process, or report `trouble` if the engine failed to load."""
    os.environ.update(at_home(Path.cwd()))
    if not trouble:
        render()
    sys.stderr.write(trouble)


if __name__ == "__main__":
    main()
