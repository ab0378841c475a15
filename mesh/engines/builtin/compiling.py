"""Compiles the path tracer's kernel: `python -m mesh.engines.builtin.compiling`, beside a renderer that opens its scene.

Most of a first picture's time goes to that one kernel, which needs no scene. Its memory, too, goes with this
process. Ends when its standard input does, so that it does not outlive the renderer.
"""

from __future__ import annotations

import gc
import os
import threading

from mesh.system import pipes


def end_with_parent() -> None:
    """Exit as soon as standard input closes, which it does when the parent process ends."""

    def watch() -> None:
        pipes.discard_input()
        os._exit(0)

    threading.Thread(target=watch, daemon=True).start()


def main() -> None:
    end_with_parent()
    # This import takes a second, so it comes after the start of the thread that can end this process.
    from mesh.render.blank import compile_paths

    # Compiling creates millions of long-lived objects. Scanning them repeatedly would take a sixth of the
    # time.
    gc.set_threshold(100_000, 20, 20)
    compile_paths()
    # A normal exit would wait for the thread.
    os._exit(0)


if __name__ == "__main__":
    main()
