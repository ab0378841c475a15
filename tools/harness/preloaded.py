"""Importing this module loads the node, the commands and the engines' planners. See `fork_server.py`."""

import gc
import importlib

import tools.harness.fork_server  # noqa: F401
from mesh.cli.app import COMMANDS

_ENGINES = ("builtin", "blender", "blender.plan", "command", "movie", "jpeg2000", "sleep", "rounding")

for _module in (
    *(module for module, _, _ in COMMANDS.values()),
    *(f"mesh.engines.{name}" for name in _ENGINES),
):
    importlib.import_module(_module)
gc.freeze()  # otherwise each child's garbage collector would touch, and so copy, most shared pages
