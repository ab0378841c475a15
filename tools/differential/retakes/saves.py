"""Asks the engine whether `--update` would keep the frames of an edited shot. If so, Blender alone must render the same ones."""

from __future__ import annotations

import shutil
import tempfile
from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager
from functools import partial
from pathlib import Path
from random import Random

from mesh.config.volumes import Volume
from mesh.engines.blender.comparing.comparer import BlendComparer
from mesh.engines.blender.comparing.resaving import Resaved
from mesh.engines.blender.comparing.summarizing import open_summary
from mesh.engines.blender.comparing.summary import encode
from mesh.engines.blender.program import Program
from mesh.engines.blender.snapshot import in_place_of
from mesh.engines.comparing import CannotCompare, SavedFile
from mesh.system.staging import temporary_scope
from tools.differential.blenders import Blender, BlenderFailed
from tools.differential.choices import libraries
from tools.differential.compare import pixels_in
from tools.differential.farm import volume_at
from tools.differential.recipes import CHOICES, Slot
from tools.differential.retakes.trials import ask_artist, create_shot, shot_of
from tools.differential.shot import FILE, VOLUME

_LOOKING = ("look_around", "selection")
KINDS = (
    *("look_around", *_LOOKING, "longer_range", "keyframe", "any_key", "any_relation"),
    *["in_library"] * 3,
    *["any_property"] * 10,
)
"""The edits of one seed. Each starts from the shot's first version, and half of them are followed by a look around."""
KEPT = "edits after which the frames are kept"
STALE = "edits after which stale frames are kept"
LOOKS = "edits that only look around"
LOOKS_KEPT = f"{LOOKS}, after which the frames are kept"


class OneProcessComparer(BlendComparer):
    """Reads the files in this process and keeps its Blender, because starting processes would take most of the time."""

    def __init__(self, program: Path, work: Path, volumes: Sequence[Volume] = ()) -> None:
        super().__init__({}, volumes)
        self._start, self._work = partial(Program, str(program), "normalize", work, threads=1), work
        self._blender: Program | None = None

    def close(self) -> None:
        if self._blender is not None:
            self._blender.close()

    def summarize(self, file: Path) -> bytes:
        with open_summary(file, self._work) as summary:
            return encode(summary)

    @contextmanager
    def resaver(
        self,
        build: str,  # noqa: ARG002 - there is one Blender
        files: Sequence[SavedFile],
        scene: str,
        frame: int,
    ) -> Iterator[Callable[[SavedFile], Resaved]]:
        def resave(version: SavedFile) -> Resaved:
            if self._blender is None or self._blender.is_closed:
                self._blender = self._start()
            version.copy_to(given := self._work / "given.blend")
            opened, copy = in_place_of(Path(files[0].path), given), self._work / "copy.blend"
            dependence = self._blender.ask(
                "save_at",
                file=str(opened),
                mapped=self.mapped,
                libraries=[file.path for file in files[1:]],
                scene=scene,
                frame=frame,
                copy=str(copy),
            )
            return Resaved(copy, dependence["cause"])

        with temporary_scope():
            yield resave

    def version_in(self, project: Path) -> list[SavedFile]:
        paths = sorted(project.rglob("*.blend"), key=lambda path: (path != project / FILE, path))
        return [
            SavedFile(
                path.relative_to(project).as_posix(), str(path), self.summarize(path), partial(_copy, path)
            )
            for path in paths
        ]


def _copy(source: Path, target: Path) -> None:
    shutil.copyfile(source, target)


class SaveBench:
    def __init__(self, blender: Blender, folder: Path) -> None:
        self.blender, self._folder = blender, folder
        self._work = Path(tempfile.mkdtemp(prefix="comparer-", dir=folder))
        self._volume = self._work / VOLUME
        self.comparer = OneProcessComparer(blender.program, self._work, [volume_at(self._volume)])
        self.counts: Counter[str] = Counter()
        self.faults: list[str] = []
        self.notes: list[str] = []

    def close(self) -> None:
        self.comparer.close()
        shutil.rmtree(self._work, ignore_errors=True)

    def reasons(self, old: Sequence[SavedFile], project: Path) -> Sequence[str]:
        """Why `--update` would render the shot in this folder again."""
        try:
            return self.comparer.compare(
                old, self.comparer.version_in(project), {}, self.blender.version
            ).reasons
        except CannotCompare as error:
            return [str(error)]

    def try_shot(self, names: Sequence[str], kinds: Sequence[str], seed: int) -> None:
        """The shot's folder is kept if it shows a fault. Raises BadRecipe and BlenderFailed."""
        folder, faults = Path(tempfile.mkdtemp(prefix=f"save-{seed}-", dir=self._folder)), len(self.faults)
        create_shot(self.blender, names, first := folder / "0" / "project")
        old, expected = self._first_version(names, first), self._pixels(first)
        for number, kind in enumerate(kinds, 1):
            project = Path(shutil.copytree(first, folder / str(number) / "project"))
            try:
                label = f"seed {seed}, edit {number}, {self._edit(project, kind, 100 * seed + number)}"
                reasons = self.reasons(old, self._as_submitted(names, project))
                is_stale = not reasons and self._differs(project, first, expected)
            except BlenderFailed:
                self.counts["edits that Blender alone cannot render"] += 1
                continue
            self.counts.update({"edits": 1, KEPT: int(not reasons), STALE: int(is_stale)})
            self.faults += [f"{STALE}: {label}"] if is_stale else []
            if kind in _LOOKING:
                self.counts.update({LOOKS: 1, LOOKS_KEPT: int(not reasons)})
                self.notes += [f"{label}: {reasons[0]}"] if reasons else []
        if len(self.faults) == faults:
            shutil.rmtree(folder)

    def _as_submitted(self, names: Sequence[str], project: Path) -> Path:
        """With a spelling, all versions are compared in one place, because their libraries' paths may name it."""
        if libraries.SPELLINGS.keys().isdisjoint(names):
            return project
        shutil.rmtree(self._volume, ignore_errors=True)
        copy = Path(shutil.copytree(project, self._volume / "project"))
        self.blender.call(f"{libraries.__name__}:respell", {}, names=names, folder=str(copy))
        return copy

    def _first_version(self, names: Sequence[str], project: Path) -> list[SavedFile]:
        submitted = self._as_submitted(names, project)
        stored = Path(shutil.copytree(submitted, project.with_name("stored")))
        return [
            file._replace(copy_to=partial(_copy, stored / file.name))
            for file in self.comparer.version_in(submitted)
        ]

    def _edit(self, project: Path, kind: str, seed: int) -> str:
        if kind in libraries.EDITS:
            return f"{kind} ({self.blender.call(f'{libraries.__name__}:edit', {}, kind=kind, folder=str(project))['done']})"
        edit = partial(ask_artist, self.blender, "edit", folder=str(project), seed=seed)
        done = f"{kind} ({edit(kind=kind)['done']})"
        if kind not in _LOOKING and Random(seed).random() < 0.5:
            done += f", then a look around {edit(kind='look_around')['done']}"
        return done

    def _differs(self, project: Path, first: Path, expected: bytes) -> bool:
        """Blender does not always repeat itself, so a difference counts only if it remains when both versions are rendered again."""
        if (found := self._pixels(project)) == expected:
            return False
        again = [
            self._pixels(Path(shutil.copytree(source, project.parent / name / "project")))
            for source, name in ((first, "first again"), (project, "again"))
        ]
        if again != [expected, found]:
            self.counts["edits of shots that Blender alone renders differently each time"] += 1
        return {expected, again[0]}.isdisjoint({found, again[1]})

    def _pixels(self, project: Path) -> bytes:
        ask_artist(self.blender, "reference", folder=str(project), output=str(project.with_name("reference")))
        return pixels_in(project.with_name("reference"))

    def try_file(self, file: Path, seed: int) -> Sequence[str]:
        """Return the reasons after a look around in a copy of a file. Raises BlenderFailed."""
        with tempfile.TemporaryDirectory(dir=self._folder) as folder:
            first, second = Path(folder, "first"), Path(folder, "second")
            for project in (first, second):
                project.mkdir()
                shutil.copyfile(file, project / FILE)
            ask_artist(self.blender, "look_at", file=str(second / FILE), seed=seed)
            return self.reasons(self.comparer.version_in(first), second)


def try_seeds(bench: SaveBench, seeds: range) -> bool:
    for seed in seeds:
        names, known = shot_of(seed, bench.blender.abilities), len(bench.faults)
        kinds: Sequence[str] = KINDS
        if any(route.name in names and "droppable" in route.traits for route in CHOICES[Slot.ROUTE]):
            names, kinds = (
                [*names, Random(seed).choice(list(libraries.SPELLINGS))],
                (*KINDS, *libraries.EDITS),
            )
        try:
            bench.try_shot(names, kinds, seed)
        except BlenderFailed:
            bench.counts["shots that Blender alone cannot render"] += 1
        print(f"{seed}: {' '.join(names)}", *bench.faults[known:], *bench.notes, sep="\n  ", flush=True)
        bench.notes.clear()
    print(*(f"{count:6} {name}" for name, count in sorted(bench.counts.items())), sep="\n")
    return not bench.faults and bench.counts[LOOKS_KEPT] > 0


def try_files(bench: SaveBench, files: Sequence[Path]) -> bool:
    current = 0
    for seed, file in enumerate(files):
        try:
            reasons = bench.try_file(file, seed)
        except BlenderFailed as error:
            reasons = [f"Blender alone fails: {error}"]
        current += not reasons
        print(f"{file.name}: {'; '.join(reasons) or 'up to date'}", flush=True)
    print(f"{current} of {len(files)} files stay current.")
    return current >= 0.9 * len(files)
