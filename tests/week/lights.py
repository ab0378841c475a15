"""Two scenes with the same file name and one output folder, as a lighting department has them, and a model of their shots."""

from __future__ import annotations

import shutil
from collections.abc import Sequence
from itertools import count
from pathlib import Path

from tests.week.studio import Studio, content_of

_MOVES = count()


class Lights:
    def __init__(self, studio: Studio) -> None:
        self._studio, self._project = studio, "lighting"
        self._scenes = {shot: f"{shot}/light.txt" for shot in ("sh010", "sh020")}
        self._versions = {"sh010": 100, "sh020": 180}
        self._names: dict[str, str] = {}
        """Each shot keeps the name of its first submission."""
        self._saved_as: set[str] = set()
        self.moved: set[str] = set()
        """The names of the shots that were not updated since the project has moved."""
        self.expected: dict[str, int] = {}
        """The version in each frame's file."""
        self.output.mkdir(parents=True)
        for shot in self._scenes:
            self.edit(shot)

    @property
    def output(self) -> Path:
        return self._studio.folder / self._project / "renders"

    def files(self) -> dict[str, object]:
        return {file.name: content_of(file.read_bytes()) for file in self.output.glob("*.png")}

    def current_shots(self) -> set[str]:
        """The names of the shots whose frame shows their present scene."""
        versions = {name: self._versions[shot] for shot, name in self._names.items()}
        return {name for name, version in versions.items() if self.expected[f"{name}.0001.png"] == version}

    def edit(self, shot: str) -> None:
        self._versions[shot] += 1
        self._studio.save(f"{self._project}/{self._scenes[shot]}", str(self._versions[shot]))

    def save_as(self, shot: str) -> None:
        if shot in self._names:
            self._scenes[shot] = f"{shot}/light_v{self._versions[shot]}.txt"
            self._saved_as.add(shot)
        self.edit(shot)

    def move_project(self) -> None:
        old, self._project = self.output.parent, f"lighting{next(_MOVES)}"
        shutil.move(old, self.output.parent)
        self.note_move()

    def note_move(self) -> None:
        self.moved = set(self._names.values())

    def request(self, shots: Sequence[str]) -> tuple[list[object], bool]:
        """Return the words that update these shots, and whether that is allowed. After Save As, a shot needs its name."""
        if self._saved_as.intersection(shots):
            shots = shots[:1]
        words: list[object] = [self.output.parent / self._scenes[shot] for shot in shots]
        for shot in shots:
            name = self._names.get(shot) or (f"{shot}-light" if shots[1:] else "light")
            if shot not in self._names and name in self._names.values():
                return words, False
            self._names[shot] = name
            self.expected[f"{name}.0001.png"] = self._versions[shot]
            if shot in self._saved_as:
                words.append(f"--name={name}")
        self.moved -= {self._names[shot] for shot in shots}
        return words, True
