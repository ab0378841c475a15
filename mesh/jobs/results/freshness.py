"""Derives from receipts and recipes whether files are current. Nothing here is ever marked (docs/design/receipts.md)."""

from __future__ import annotations

import os
from collections import defaultdict
from collections.abc import Callable, Container, Iterable, Iterator
from contextlib import suppress
from dataclasses import field
from itertools import chain
from pathlib import Path

from mesh.engines.file_map import is_generated
from mesh.jobs.results.outputs import OutputPattern, name_key
from mesh.jobs.results.receipts import FileReceipt, is_below, real_file
from mesh.jobs.results.recipes import Input, JobRecipe, Records, are_of_same_shot
from mesh.jobs.results.version_rule import are_one_version, earlier_fault, has_same_option
from mesh.lazy.dataclasses import dataclass
from mesh.model.changes import NamedChange
from mesh.model.problems.problem import Topic
from mesh.model.status import JobStatus
from mesh.system.real_paths import real_path


@dataclass(slots=True)
class Trace:
    """What the records say about the files that a job has read. Jobs are named by their IDs in hex."""

    replaced_by: str = ""
    """A job that has replaced one of those files."""
    outdated_source: str = ""
    """A job that has written one of them, and has itself read a file that was replaced."""
    sources: dict[str, str] = field(default_factory=dict)
    """All jobs that it was made from, each with the direct source that leads there."""
    folders: set[str] = field(default_factory=set)
    """The `name_key` of the output folders in which a write can change this."""


def trace(records: Records, job: str, exists: Callable[[str], bool]) -> Trace:
    """Follow a job's inputs through the jobs that wrote them, including deleted ones. This touches no output disk but shared volumes."""
    found, waiting = Trace(), [job]
    for reader in waiting:
        recipe = records.recipe(reader)
        for source, has_replaced in _sources(records, recipe, found.folders, exists) if recipe else ():
            if has_replaced and reader == job:
                found.replaced_by = source
            elif has_replaced:
                found.outdated_source = found.sources[reader]
            elif source not in found.sources:
                found.sources[source] = found.sources.get(reader, source)
                waiting += [source] if source != job else []
    return found


def _sources(
    records: Records, recipe: JobRecipe, folders: set[str], exists: Callable[[str], bool]
) -> Iterator[tuple[str, bool]]:
    """Yield each job that has written an input, and whether it has changed that file since it was read."""
    shot = records.recipe(recipe.shot)
    for start in {*(os.path.dirname(one.path) for one in recipe.inputs), shot.folder if shot else ""}:
        folder = start
        while folder and name_key(folder) not in folders:
            folders.add(name_key(folder))
            folder = os.path.dirname(folder)
    for read in recipe.inputs:
        if receipt := records.receipts.newest(read.path):
            yield receipt.job, receipt.unix_ms != read.receipt_ms and receipt.digest != read.digest
    if shot is not None and not exists(recipe.shot):  # otherwise the graph of jobs knows
        yield recipe.shot, False
        for newest, *older in records.receipts.histories(shot.folder) if shot.folder else ():
            shown = next((one for one in older if one.job == recipe.shot), newest)
            if (
                newest.job != recipe.shot
                and newest.digest != shown.digest
                and records.clock.is_later(newest.unix_ms, recipe.unix_ms)
            ):
                yield newest.job, True


def why_other_version(records: Records, old: JobRecipe, today: JobRecipe, look: str) -> str:
    """The first reason why a request is not of the version of `old`, or an empty string. Any other bytes count as a change."""
    if old.request and old.request.look != look:
        return "the view or the format changed"
    with suppress(OSError):
        return next(differences(records, old, today), "") or earlier_fault(old, today)
    return "its files could not be compared"


def differences(records: Records, old: JobRecipe, new: JobRecipe) -> Iterator[str]:
    """Yield the reasons why two recipes may give other results. Each names a file or an option."""
    named: set[str] = set()
    for reason in _all_differences(records, old, new):
        if reason not in named:
            # A file that was found late is named without its folder.
            named |= {reason, reason.rpartition("/")[2]}
            yield reason


def _all_differences(records: Records, old: JobRecipe, new: JobRecipe) -> Iterator[str]:
    files = _other_files(records, old, new)
    yield from chain([first], files) if (first := next(files, "")) else _other_order(records, old, new)
    yield from changed_inputs(records, late_inputs(old, new))
    for option in dict.fromkeys((*new.options, *old.options)):  # last, because a scene sets some of them
        if not has_same_option(old, new, option):
            yield NamedChange.of(option) if " " in option else NamedChange(f"--{option} changed", option)


def _other_files(records: Records, old: JobRecipe, new: JobRecipe) -> Iterator[str]:
    pairs = list(_paired(old, new))
    matched = {then for then, _ in pairs}
    unused = _UnusedFiles(
        then
        for then in old.inputs
        if then not in matched and then.name and then.exists and not is_generated(then.name)
    )
    for then, now in pairs:
        if not now.name or (then is None and is_generated(now.name)):  # only an archive has those as inputs
            continue
        if then is None and now.exists and (source := unused.take_same(records, now)):
            yield _moved(source.name, now.name)
        elif then is None and _is_scene(now, new) and old.inputs and unused.take(old.inputs[0]):
            yield NamedChange(f"the scene is now {now.name} instead of {old.inputs[0].name}", "file name")
        elif then is None or not _has_same_content(records, then, now, new):
            if now.exists and then and then.exists:
                yield NamedChange.of(now.name)
            elif now.exists or (then and then.exists):
                yield NamedChange.of(now.name, "was added" if now.exists else "is missing")
    yield from (NamedChange.of(then.name, "is no longer used") for then in unused.files)


def _paired(old: JobRecipe, new: JobRecipe) -> Iterator[tuple[Input | None, Input]]:
    """Yield each of today's inputs with the earlier one that has its name or its path."""
    # A moved project has other paths. Names change if a file outside the scene's folder is added.
    by_name: dict[str, dict[str, Input]] = defaultdict(dict)
    for one in old.inputs:
        by_name[one.name][one.path] = one
    by_path, unmatched = {one.path: one for one in old.inputs}, set(old.inputs)
    for now in new.inputs:
        named = by_name[now.name] if now.name else {}  # files that are not uploaded may share a name
        moved = (one for one in named.values() if one in unmatched)
        then = named.get(now.path) or next(moved, None) or by_path.get(now.path)
        if then is not None:
            unmatched.discard(then)
        yield then, now


class _UnusedFiles:
    """The inputs that only the earlier recipe has. Each of them can explain one new input."""

    def __init__(self, files: Iterable[Input]) -> None:
        self.files = dict.fromkeys(files)
        self._sizes = {file.size for file in self.files}
        self._by_digest: dict[str, list[Input]] = defaultdict(list)
        for file in self.files:
            if file.digest:
                self._by_digest[file.digest].append(file)

    def take(self, file: Input) -> bool:
        is_unused = file in self.files
        self.files.pop(file, None)
        return is_unused

    def take_same(self, records: Records, now: Input) -> Input | None:
        """Return one with the same content. A new file of another size is not read."""
        if now.size not in self._sizes:
            return None
        return next(filter(self.take, self._by_digest.get(records.with_digests([now])[0].digest, ())), None)


def _moved(then: str, now: str) -> NamedChange:
    """It counts as a change all the same (docs/design/comparing.md#moved-files)."""
    verb = "renamed" if os.path.dirname(then) == os.path.dirname(now) else "moved"
    return NamedChange(f"{then} was {verb} to {now}", f"path of {os.path.basename(then)}")


def _is_scene(file: Input, recipe: JobRecipe) -> bool:
    return file.exists and bool(recipe.scene_paths) and not recipe.shot and file is recipe.inputs[0]


def _has_same_content(records: Records, then: Input, now: Input, new: JobRecipe) -> bool:
    """An archive has the files as the farm has stored them."""
    return records.is_same(then, now) or (
        bool(new.scan.get("archive")) and records.is_decompressed(then, now)
    )


def _other_order(records: Records, old: JobRecipe, new: JobRecipe) -> Iterator[str]:
    """A shot's first input is its scene. Those of a movie or a package are in the order of their tracks."""
    for then, now in zip(old.inputs, new.inputs if old.shot else new.inputs[:1], strict=False):
        if now.name and now.exists and not _has_same_content(records, then, now, new):
            yield f"{now.name} has moved to another track" if old.shot else f"the scene is now {now.name}"


def late_inputs(old: JobRecipe, new: JobRecipe) -> list[Input]:
    """The files that `old` found only while rendering. A copy of its project may read those, or its own copies of them."""
    late = [one for one in old.inputs if not one.name]
    if old.shot or not (late and new.inputs):
        return late
    then, now = (Path(recipe.inputs[0].path).parent for recipe in (old, new))
    return list(dict.fromkeys((*late, *(in_copied_project(file, then, now) for file in late))))


def in_copied_project(file: Input, then: Path, now: Path) -> Input:
    """The file's place in a copy of its project, if the copy has the folder `then` at `now`. A file outside stays."""
    while then.name and then.name == now.name:
        then, now = then.parent, now.parent
    path = Path(file.link or file.path)
    if then == now or not path.is_relative_to(then):
        return file
    copy = str(now / path.relative_to(then))
    return file._replace(path=real_path(copy), link=copy)


def changed_inputs(records: Records, inputs: Iterable[Input]) -> Iterator[str]:
    """Yield a reason for each input that is different on the disk now."""
    for then in inputs:
        if not records.is_unchanged(then):
            change = (
                "was added" if not then.exists else "changed" if os.path.exists(then.path) else "is missing"
            )
            yield NamedChange.of(then.name or os.path.basename(then.path), change)


def frame_files(pattern: OutputPattern, frames: Iterable[int]) -> Iterator[tuple[int, str]]:
    """Yield the real path of each known file of these frames."""
    patterns = [(real_path(part.folder), part) for part in pattern.with_others()]
    for frame in frames:
        for folder, part in patterns:
            name = part.file_name(frame)
            for ending in part.endings:
                yield frame, os.path.join(folder, name + ending)


def versions_among(records: Records, files: Iterable[tuple[int, str]]) -> list[tuple[FileReceipt, set[int]]]:
    """Group frames by the version of the shot that has written their files. The version that was written last comes first."""
    by_job: dict[str, tuple[FileReceipt, set[int]]] = {}
    for frame, path in files:
        if receipt := records.receipts.newest(real_file(path)):
            by_job.setdefault(receipt.job, (receipt, set()))[1].add(frame)
    versions: list[tuple[FileReceipt, set[int]]] = []
    for receipt, frames in sorted(by_job.values(), key=lambda one: -one[0].unix_ms):
        same = (one for one in versions if are_one_version(records, receipt.job, one[0].job))
        if (found := next(same, None)) is None:
            versions.append((receipt, frames))
        else:
            found[1].update(frames)
    return versions


def orphaned_files(records: Records, job: str, folder: str, frames: Container[int]) -> list[str]:
    """The names of the files that only other versions of a job's shot have for its written `frames`."""
    recipe = records.recipe(job)
    written = records.written_by(folder, recipe.name) if recipe else {}
    writers = {receipt.job for receipt in written.values()}
    versions = {
        other
        for other in writers
        if not (are_one_version(records, other, job) or _are_namesakes(records, other, job))
    }
    return [
        name
        for name, receipt in written.items()
        if receipt.job in versions and receipt.frame in frames
        if is_below(name) and os.path.exists(os.path.join(folder, name))
    ]


def is_of_neighbour(records: Records, path: str, job: str, pattern: OutputPattern) -> bool:
    """Whether a file belongs to a namesake that writes frames with other names into the job's folder.

    The planner refuses such a clash if it knows the file's name, but a script may choose that while rendering.
    """
    receipt = records.receipts.own(path)
    if receipt is None or not _are_namesakes(records, receipt.job, job):
        return False
    histories = (records.receipts.own_history(real_file(file)) for file in pattern.files(receipt.frame))
    return not any(earlier.job == receipt.job for history in histories for earlier in history)


def _are_namesakes(records: Records, job: str, other: str) -> bool:
    first, second = records.recipe(job), records.recipe(other)
    return first is not None and second is not None and not are_of_same_shot(second, first)


def why_outdated(job: JobStatus) -> str:
    """The cause without the advice. A node up to 0.5.0 reports the two only as one message."""
    causes = (problem.sentence for problem in job.problems if problem.topic == Topic.OUTDATED)
    return job.outdated and next(causes, job.outdated)
