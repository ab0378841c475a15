"""A planted bug: a small replacement in one file, and the tests that must fail because of it."""

from __future__ import annotations

from dataclasses import dataclass
from pathlib import Path


@dataclass(frozen=True, slots=True)
class Mutant:
    name: str
    module: str
    """The module's path below `mesh`, such as `sched/stealing/thief`."""
    old: str
    """Must occur exactly once in the file."""
    new: str
    tests: str
    """The pytest arguments for the smallest part of the suite that catches the bug."""

    @property
    def file(self) -> str:
        """The module's file, relative to the project's root."""
        return f"mesh/{self.module}.py"

    def apply(self, root: Path) -> None:
        """Plant the bug in the copy of the project at `root`. Raise ValueError unless `old` occurs exactly
        once."""
        path = root / self.file
        text = path.read_text()
        if text.count(self.old) != 1:
            raise ValueError(
                f"mutant {self.name}: {self.old!r} is {text.count(self.old)} times in {self.file}"
            )
        path.write_text(text.replace(self.old, self.new))
