"""Finds the shots whose files other shots read, such as the plates of a comp."""

from __future__ import annotations

import os
import re
from collections import defaultdict
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache
from pathlib import Path

from mesh.errors import MeshError
from mesh.jobs.results.freshness import in_copied_project
from mesh.jobs.results.receipts import FileReceipt, contents_in
from mesh.jobs.results.recipes import Input, Records
from mesh.jobs.results.shots import recorded_paths
from mesh.jobs.results.versions import existing_versions
from mesh.jobs.shots.facts import ShotAddress, ShotRecords, Take, WrittenFile
from mesh.jobs.shots.history import ShotHistory, history_of
from mesh.jobs.shots.loading import ShotLoader


def sources_of(readers: Sequence[ShotHistory], loader: ShotLoader, records: Records) -> list[ShotHistory]:
    """The other shots of this machine whose files they read, directly or through each other."""
    named = cache(loader.named)
    inputs = [file for reader in readers for file in _inputs(reader)]
    return _followed(readers, inputs, lambda files: _writers(files, named, records))


def sources_in_project(
    readers: Sequence[ShotHistory],
    today: Iterable[Input],
    loader: ShotLoader,
    records: Records,
    wait_for_drives: Callable[[Iterable[str]], None],
) -> list[ShotHistory]:
    """Like `sources_of`, but it follows a project that was moved or copied. `today` are the readers' inputs as planned now.

    A shot has no records at the new place until it is updated there, so its history is then made up from the original's.
    `wait_for_drives` raises a MeshError if a drive hangs. A moved shot that needs such a drive is left out.
    """
    named = cache(loader.named)

    def writers(files: Sequence[Input]) -> Iterator[ShotHistory]:
        yield from _writers(files, named, records)
        for receipt, original, copy in _copied_files(files, records):
            if (take := _writing_take(receipt, loader, records)) is None:
                continue
            with suppress(MeshError):
                if shot := _moved_shot(take, receipt, original, copy, wait_for_drives):
                    yield shot

    return _followed(readers, [*today, *(file for reader in readers for file in _inputs(reader))], writers)


def recorded_inputs(shot: ShotHistory) -> Iterator[str]:
    """The real paths of the files that its current version has read."""
    return (file.path for file in _inputs(shot))


def _inputs(shot: ShotHistory) -> list[Input]:
    takes = shot.current.takes if shot.current else ()
    return [file for take in takes if take.recipe for file in take.recipe.inputs]


def _followed(
    readers: Sequence[ShotHistory],
    inputs: Sequence[Input],
    writers: Callable[[Sequence[Input]], Iterable[ShotHistory]],
) -> list[ShotHistory]:
    known, pending = {shot.address for shot in readers}, [inputs]
    found = []
    while pending:
        for shot in writers(pending.pop()):
            if shot.address not in known:
                known.add(shot.address)
                pending.append(_inputs(shot))
                found.append(shot)
    return found


def _writers(
    files: Iterable[Input], named: Callable[[str], list[ShotHistory]], records: Records
) -> Iterator[ShotHistory]:
    """Yield the shots that have written these files, as frames or as movies."""
    receipts = map(records.receipts.own, {file.path for file in files})
    for job in sorted({receipt.job for receipt in receipts if receipt}):
        if recipe := records.recipe(job):
            render, name = (recipe.shot, records.shot_name(recipe)) if recipe.shot else (job, recipe.name)
            yield from (shot for shot in named(name) if shot.version_of(render))


# --- projects that were moved or copied -------------------------------------------------------------------


def _copied_files(files: Iterable[Input], records: Records) -> list[tuple[FileReceipt, Path, Path]]:
    """Find the files that have no receipt, but whose content was written under the same name elsewhere.

    For each job, it returns one such receipt, the output folder of the original, and that of the copy. The newest write comes first.
    """
    samples = [file for file in records.with_digests(_samples(files, records)) if file.digest]
    found = {}
    for log in records.receipts.elsewhere({file.digest for file in samples}, "") if samples else ():
        for file in samples:
            for folder in Path(file.path).parents:  # a pass lies below its shot's folder
                name = Path(file.path).relative_to(folder).as_posix()
                receipt = contents_in(log, name).get(file.digest)
                if receipt and (recipe := records.recipe(receipt.job)):
                    found[receipt.job, folder] = (receipt, Path(recipe.folder), folder)
    return sorted(found.values(), key=lambda copy: -copy[0].unix_ms)


def _samples(files: Iterable[Input], records: Records) -> list[Input]:
    """The first and the last file of each sequence without receipts. One of the two may have been retouched."""
    sequences: dict[tuple[str, str], list[Input]] = defaultdict(list)
    for file in files:
        if file.exists and records.receipts.own(file.path) is None:
            folder, name = os.path.split(file.path)
            sequences[folder, re.sub(r"\d+(?=\D*\.\w+$)", "", name)].append(file)
    return list(dict.fromkeys(file for found in sequences.values() for file in (found[0], found[-1])))


def _writing_take(receipt: FileReceipt, loader: ShotLoader, records: Records) -> Take | None:
    """The take that has rendered a file, or the frames of a movie."""
    writer = records.recipe(receipt.job)
    job = writer.shot if writer and writer.shot else receipt.job
    shot = loader.of_job(job)
    return next((take for take in shot.takes if take.id == job), None) if shot else None


def _is_earlier_version(folder: str) -> bool:
    parent, name = os.path.split(folder)
    return name in existing_versions(parent + os.sep)[1:]


def _moved_shot(
    take: Take,
    receipt: FileReceipt,
    original: Path,
    copy: Path,
    wait_for_drives: Callable[[Iterable[str]], None],
) -> ShotHistory | None:
    """The shot of a take, as if it had been rendered in the copy. None if the copy lacks its scene or has a later version of it."""

    def moved(file: Input) -> Input:
        there = in_copied_project(file, original, copy)
        return there if there is file or not file.exists or os.path.exists(there.path) else file

    if take.recipe is None or not take.recipe.inputs:
        return None
    # The links of the copy lead to the same drives.
    wait_for_drives({os.path.dirname(file.path) for file in take.recipe.inputs if file.link})
    recipe, scene = take.recipe, moved(take.recipe.inputs[0])
    if scene.path == recipe.inputs[0].path:
        return None
    folder = in_copied_project(Input("", take.folder), original, copy).path
    if _is_earlier_version(folder):  # no update writes there again, so its readers would wait forever
        return None
    # The spec and the searched places name the original's files, so only the inputs are compared.
    recipe = replace(
        recipe,
        folder=folder,
        inputs=tuple(map(moved, recipe.inputs)),
        scene_paths=recorded_paths(scene.link or scene.path, scene.path),
        scan={key: value for key, value in recipe.scan.items() if key not in ("patterns", "surplus")},
        request=recipe.request and replace(recipe.request, spec=None, film=None),
    )
    takes = (replace(take, folder=folder, recipe=recipe, status=None),)
    held = WrittenFile(receipt.frame, folder, "", take.id, receipt.unix_ms)  # without a file, no take stands
    return history_of(ShotRecords(ShotAddress.of(recipe.name, folder, take.stem), takes, files=(held,)))
