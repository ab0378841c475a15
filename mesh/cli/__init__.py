"""The command line. Imports nothing until it is called, so that `mesh --help` answers at once."""

from __future__ import annotations


def main() -> None:
    """The `mesh` command: runs it and exits."""
    import atexit
    import gc
    import sys

    # Garbage collection during imports and at exit would take a sixth of a short command's time.
    gc.set_threshold(10_000)
    try:
        from mesh.cli.app import run
    except KeyboardInterrupt:  # during the imports, which take a moment on a cold disk
        sys.stderr.write("\nmesh: Interrupted before anything was done.\n")
        raise SystemExit(130) from None
    # OpenImageIO prints pages about leaks if its objects are not collected.
    atexit.register(lambda: None if "OpenImageIO" in sys.modules else gc.freeze())
    run()
