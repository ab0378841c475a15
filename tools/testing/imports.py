"""Which source files each Python file uses. Paths are relative to the top of the repository."""

from __future__ import annotations

import ast
import tomllib
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path, PurePosixPath


class ImportGraph:
    """Besides imports, it follows strings that name a module, a neighbouring script or a group of entry points.

    That is how commands, services and engines are loaded, and how tests start real processes.
    """

    def __init__(self, root: Path, deleted: Iterable[str] = ()) -> None:
        self._root = root
        self.files = sorted(
            file.relative_to(root).as_posix()
            for folder in ("mesh", "tests", "tools")
            for file in (root / folder).rglob("*.py")
        )
        self._modules = {_module_name(file): file for file in (*deleted, *self.files)}
        self._uses: dict[str, set[str]] = {file: set() for file in deleted}
        # Every module imports this one, but it loads the client only on demand.
        self._uses["mesh/__init__.py"] = set()
        project = tomllib.loads((root / "pyproject.toml").read_text("utf-8")).get("project", {})
        self._entry_points: dict[str, dict[str, str]] = project.get("entry-points", {})

    def distances(self, start: str, follow: Callable[[str], bool] = lambda _file: True) -> dict[str, int]:
        """The number of imports that lead from `start` to each file. Only imports in files that pass `follow` count."""
        distances = {start: 0}
        queue = [start]
        for file in queue:  # the list grows
            for used in self._used_by(file):
                if used not in distances:
                    distances[used] = distances[file] + 1
                    if follow(used):
                        queue.append(used)
        return distances

    def _used_by(self, file: str) -> set[str]:
        if file not in self._uses:
            self._uses[file] = {self._modules[name] for name in self._names_in(file) if name in self._modules}
        return self._uses[file]

    def _names_in(self, file: str) -> Iterator[str]:
        """Yield everything in a file that may be a module's name."""
        package = PurePosixPath(file).parent.parts
        yield _module_name(file).rpartition(".")[0]  # Python imports a module's package first
        try:
            tree = ast.parse((self._root / file).read_bytes())
        except SyntaxError:
            return  # the tests that reach this file will report it
        for node in ast.walk(tree):
            match node:
                case ast.Import(names=names):
                    yield from (alias.name for alias in names)
                case ast.ImportFrom(module=module, names=names, level=level):
                    parents = package[: len(package) - level + 1] if level else ()
                    base = ".".join((*parents, module) if module else parents)
                    yield base
                    yield from (f"{base}.{alias.name}" for alias in names)
                case ast.Constant(value=str(text)) if text in self._entry_points:
                    yield from (target.partition(":")[0] for target in self._entry_points[text].values())
                case ast.Constant(value=str(text)) if text.endswith(".py"):
                    yield _module_name("/".join((*package, text)))
                case ast.Constant(value=str(text)):
                    yield text.partition(":")[0]
                    yield f"{text}.__main__"


def _module_name(file: str) -> str:
    return file.removesuffix(".py").removesuffix("/__init__").replace("/", ".")
