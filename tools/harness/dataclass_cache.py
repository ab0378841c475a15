"""Keeps the bytecode of dataclass methods for the thousands of processes that the tests start.

`dataclasses` compiles each method from source in every process that uses it. The cache is
keyed by that source, so it cannot be stale. `python -m tools.harness.dataclass_cache` fills it, and adds a hook to the
environment. The hook acts only if MESH_TEST_BYTECODE is set, so benchmarks measure what users get.
"""

import dataclasses
import gc
import marshal
import os
import sys
from types import CodeType

VARIABLE = "MESH_TEST_BYTECODE"
_MODULE = "_mesh_dataclass_cache"
_FILE = os.path.join(sys.prefix, f"{_MODULE}.{sys.implementation.cache_tag}")
_IMPORTED = (
    "tools.harness.preloaded",
    "mesh.engines.worker.starter",
    "mesh.engines.output.writer",
    "mesh.engines.output.display",
    "mesh.engines.blender.session",
    "mesh.engines.builtin.checker",
)


def _use(cache: dict[str, bytes]) -> None:
    def run(code: str | CodeType, *namespaces: dict[str, object]) -> None:
        if isinstance(code, str):
            if code not in cache:
                cache[code] = marshal.dumps(compile(code, "<string>", "exec"))
            code = marshal.loads(cache[code])
        exec(code, *namespaces)

    vars(dataclasses)["exec"] = run


def load() -> None:
    gc.set_threshold(50_000)  # most of these processes do little more than import
    with open(_FILE, "rb") as file:
        _use(marshal.loads(file.read()))


def _install() -> None:
    import sysconfig
    from pathlib import Path

    cache: dict[str, bytes] = {}
    _use(cache)
    for module in _IMPORTED:
        __import__(module)
    hook = Path(sysconfig.get_path("purelib"), _MODULE)
    line = f"import os; {VARIABLE!r} in os.environ and __import__({_MODULE!r}).load()\n"
    for path, content in (
        (Path(_FILE), marshal.dumps(cache)),
        (hook.with_suffix(".py"), Path(__file__).read_bytes()),
        (hook.with_suffix(".pth"), line.encode()),
    ):
        unfinished = path.with_suffix(f".{os.getpid()}")  # another test run may be reading the file
        unfinished.write_bytes(content)
        unfinished.replace(path)


if __name__ == "__main__" and sys.prefix != sys.base_prefix:
    _install()
