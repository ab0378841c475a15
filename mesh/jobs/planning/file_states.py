"""Compares the files in a destination with today's recipe of their shot, movie or package."""

from __future__ import annotations

import os
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from enum import Enum, auto
from functools import cached_property
from itertools import islice, takewhile
from pathlib import Path
from typing import NamedTuple

from mesh.engines.payloads.complete import is_complete
from mesh.jobs.results.freshness import differences, frame_files, late_inputs, trace, why_outdated
from mesh.jobs.results.outputs import OutputPattern, name_key
from mesh.jobs.results.receipts import FileReceipt, is_below, real_file
from mesh.jobs.results.recipes import JobRecipe, Records
from mesh.jobs.results.resaves import Resave
from mesh.jobs.results.shots import is_same_scene
from mesh.jobs.results.version_rule import earlier_fault
from mesh.jobs.results.versions import with_versions
from mesh.jobs.shots.facts import frames_in
from mesh.model.changes import subjects_of
from mesh.model.delivery import UNDER_WAY
from mesh.model.litter import is_litter
from mesh.model.status import ENDED, JobStatus
from mesh.model.words import listed
from mesh.system.real_paths import real_path

_MAX_REASONS = 3


class State(Enum):
    CURRENT = auto()
    RETOUCHED = auto()
    """It was current, and somebody has changed it."""
    MISSING = auto()
    STALE = auto()
    PROTECTED = auto()
    """It may be stale, but is not an unchanged file of the same shot."""


class Protection(Enum):
    """Why an update may not replace a file."""

    UNKNOWN = auto()
    """No record says where it comes from."""
    UNRECORDED = auto()
    """This machine has written a file of this name, but has no receipt for this content."""
    OTHER_MACHINE = auto()
    OTHER_SHOT = auto()
    CLAIMED = auto()
    """An unfinished job of another shot is going to write it."""


class FileState(NamedTuple):
    frame: int
    path: str
    state: State
    reason: str = ""
    """Why it is stale, for the user."""
    receipt: FileReceipt | None = None
    foreign: FileReceipt | None = None
    """Set if another machine has written the file."""
    protection: Protection | None = None
    other_job: str = ""
    """The name of the other shot's job that has written or claimed it, if that is known."""

    def protected(self, protection: Protection, other_job: str = "") -> FileState:
        return self._replace(state=State.PROTECTED, reason="", protection=protection, other_job=other_job)


class Comparison:
    """Judges files and jobs against one recipe. For a movie or a package, `shot` judges its frames."""

    def __init__(
        self,
        records: Records,
        jobs: Mapping[str, JobStatus],
        today: JobRecipe,
        look: str = "",
        shot: Comparison | None = None,
        retouched: Sequence[str] = (),
        compare_scene: Callable[[str, JobRecipe, JobRecipe], Resave | None] | None = None,
        without_mere_saves: Callable[[str, JobRecipe, JobRecipe], JobRecipe] | None = None,
    ) -> None:
        """`look` is as in `FileReceipt`. A movie is current only if it was made from the `retouched` files.

        `compare_scene` is `Resaves.compare`. Without it, any other bytes are a change. `without_mere_saves` is from `Resaves` too.
        """
        self._retouched, self._compare_scene = retouched, compare_scene
        self._without_mere_saves = without_mere_saves
        self._resaves: dict[str, Resave] = {}
        self._writers: set[str] = set()
        """The jobs that have written the files that were judged."""
        self._records, self._jobs, self.today, self._look, self._shot = records, jobs, today, look, shot
        self._changes: dict[str, tuple[str, ...]] = {}
        self._reasons: dict[str, str] = {}

    def has_its_name(self, job: str) -> bool:
        """An update may have renamed a job's shot, so its recipe decides."""
        known = self._records.recipe(job) or self._jobs.get(job)
        return known is not None and known.name == self.today.name

    def why_stale(self, job: str) -> str:
        """Why a job's results are not those of today's recipe. Empty if they are."""
        if job not in self._reasons:
            self._reasons[job] = self._compare(job)
        return self._reasons[job]

    def changes_behind(self, reason: str) -> tuple[str, ...]:
        """What has changed, according to an answer of `why_stale`."""
        return self._changes.get(reason, ())

    def _compare(self, job: str) -> str:
        recipe, status = self._records.recipe(job), self._jobs.get(job)
        if recipe is None or not recipe.options:
            return "there is no record of the files that it was made from"
        if found := self._differences(job, recipe):
            reason = listed([*found[:_MAX_REASONS], *["more"] * len(found[_MAX_REASONS:])])
            self._changes[reason] = subjects_of(found)
            return reason
        if fault := earlier_fault(recipe, self.today):
            return fault
        if self._shot is not None and self._shot.why_stale(recipe.shot):
            return f"it shows an earlier version of {self._shot.today.name}"
        if self._retouched and (
            unseen := set(self._retouched).difference(file.path for file in recipe.inputs)
        ):
            return f"{os.path.basename(min(unseen))} was retouched"
        return why_outdated(status) if status and not status.outdated_source else ""

    def _differences(self, job: str, recipe: JobRecipe) -> Sequence[str]:
        found: list[str] = []
        is_todays = recipe.options is self.today.options and recipe.inputs is self.today.inputs
        if not is_todays:  # it is if the scan was skipped and no file was saved
            found += islice(differences(self._records, recipe, self.today), _MAX_REASONS + 1)
        if self._compare_scene is None:
            return found or [f"{name} changed" for name in recipe.resaved[: _MAX_REASONS + 1]]
        if found and self._is_in_use(job) and (resave := self._compare_scene(job, recipe, self.today)):
            self._resaves[job] = resave
            return resave.changes.reasons
        if found and self._without_mere_saves and self._is_in_use(job):
            # This only shortens the reasons. It never makes a job current.
            others = differences(self._records, self._without_mere_saves(job, recipe, self.today), self.today)
            return list(islice(others, _MAX_REASONS + 1)) or found
        return found

    def _is_in_use(self, job: str) -> bool:
        """Whether a job has files here or is going to write some. Comparing all older scenes too would take long."""
        status = self._jobs.get(job)
        if status and (status.state not in ENDED or status.delivery in UNDER_WAY):
            return True
        return job in self._writers

    def resaved_files(self, job: str) -> tuple[str, ...]:
        """The scene files that have been saved again since a job read them, if the job is current."""
        recipe = self._records.recipe(job)
        if recipe is None or self.why_stale(job):
            return ()
        return tuple(
            dict.fromkeys((*recipe.resaved, *(self._resaves[job].files if job in self._resaves else ())))
        )

    def is_other_request(self, job: str) -> bool:
        """Whether a movie or a package differs in more than the content of its frames."""
        old = self._records.recipe(job) or JobRecipe("")
        named = tuple(file for file in old.inputs if file.name)
        return any(differences(self._records, replace(old, inputs=named), self.today))

    def outdated_source(self, job: str) -> str:
        """The name of an outdated job whose files this one has read."""
        if status := self._jobs.get(job):
            return status.outdated_source
        source = self._records.recipe(trace(self._records, job, self._jobs.__contains__).outdated_source)
        return source.name if source else ""

    def _note_writer(self, job: str) -> None:
        if job not in self._writers:
            self._writers.add(job)
            self._reasons.pop(job, None)  # it may not have been in use before

    def state(self, frame: int, path: str) -> FileState:
        records = self._records
        own = records.receipts.own(path)
        if own is not None:
            self._note_writer(own.job)
        is_held = own is not None and records.digest(path, own) == own.digest
        if not is_held and (not is_complete(Path(path)) or _is_empty_folder(path)):
            return FileState(frame, path, State.MISSING, (own and self.why_stale(own.job)) or "", own)
        newest = own if is_held else records.receipts.newest(path)
        if own is None or newest is None or newest.digest != own.digest:
            file = FileState(frame, path, State.PROTECTED)
            if newest is None:
                return file.protected(Protection.UNKNOWN)
            if records.receipts.names_this_node(
                newest
            ):  # only a shared volume remembers it, as after a restore
                return file.protected(Protection.UNRECORDED)
            return file._replace(foreign=newest).protected(Protection.OTHER_MACHINE)
        why = self.why_stale(own.job) or self._why_other_picture(frame, path, own)
        if not is_held and (earlier := records.restored(path)):
            own, is_held, why = (
                earlier,
                True,
                why or f"{os.path.basename(path)} was restored from an earlier version",
            )
        if not why and (is_held or self._is_retouch(frame, path, own)):
            return FileState(frame, path, State.CURRENT if is_held else State.RETOUCHED, "", own)
        file = FileState(frame, path, State.PROTECTED, receipt=own)
        if not is_held:
            return file.protected(Protection.UNRECORDED)
        if (recipe := records.recipe(own.job)) is None:
            return file.protected(Protection.UNKNOWN)
        if recipe.name != self.today.name:
            return file.protected(Protection.OTHER_SHOT, recipe.name)
        if self._shot is not None and records.shot_name(recipe) != self._shot.today.name:
            return file.protected(Protection.OTHER_SHOT)
        return FileState(frame, path, State.STALE, why, own)

    def _why_other_picture(self, frame: int, path: str, own: FileReceipt) -> str:
        """A name does not tell the frame: a still may have no number, and the output path can change."""
        if own.look != self._look:
            return "the view or the format changed"
        if self._shot is None and own.frame != frame:
            return f"{os.path.basename(path)} shows frame {own.frame}"
        return ""

    def _is_retouch(self, frame: int, path: str, own: FileReceipt) -> bool:
        """Whether the change to a current file counts as the user's work. A package that was changed is damaged."""
        return not (
            os.path.isdir(path)
            or self._has_missed_rerender(path, own)
            or self._may_be_overwritten(frame, own)
        )

    def _may_be_overwritten(self, frame: int, own: FileReceipt) -> bool:
        """Whether a later job may have written another version of the file, without leaving a receipt here."""
        return any(
            self._may_write_other_version(job)
            for job, frames in self._unplaced_jobs
            if self._shot is not None or frame in frames
            if self._records.clock.is_later(job.submitted_ms, own.unix_ms)
        )

    def _may_write_other_version(self, job: JobStatus) -> bool:
        if self._records.recipe(job.job) is None:
            return True  # it may still get one, so `why_stale` must not remember an answer
        return bool(job.frames_delivered and self.why_stale(job.job))

    @cached_property
    def _unplaced_jobs(self) -> list[tuple[JobStatus, set[int]]]:
        """This machine's jobs of this name that have no destination, with their frames.

        A restored data folder may have lost it, and also the report of their writes. Another machine's job does not count,
        because it is usually a shot of another project. On a shared volume, its receipts show what it has written.
        """
        return [
            (job, set(frames_in(job.frames)))
            for job in self._jobs.values()
            if job.name == self.today.name and job.frames_done
            if not (job.submitted_elsewhere or job.destination or job.is_change_preview)
        ]

    def _has_missed_rerender(self, path: str, own: FileReceipt) -> bool:
        kept = takewhile(lambda receipt: not receipt.digest, self._records.receipts.own_history(path))
        return any(receipt.epoch > own.epoch and not self.why_stale(receipt.job) for receipt in kept)

    def frame_states(
        self, pattern: OutputPattern, frames: Iterable[int]
    ) -> tuple[list[FileState], list[FileState]]:
        """Return the files of these frames, and the other files that the shot has written here.

        A renderer may write files that the plan does not name. They count if a job with today's recipe has them. Of the
        other files, the protected ones may be in the way of a frame that is going to be rendered.
        """
        wanted = set(frames)
        states = [self.state(frame, path) for frame, path in frame_files(pattern, sorted(wanted))]
        known, others = {name_key(file.path) for file in states}, list[FileState]()
        needed = {file.frame for file in states if file.state in (State.MISSING, State.STALE)}
        for path, receipt in self._written(real_path(pattern.folder), known):
            if receipt.frame not in wanted and receipt.job not in self._writers and os.path.exists(path):
                self._note_writer(receipt.job)  # a save without a change does not outdate the other frames
            frame, why = receipt.frame, self.why_stale(receipt.job)
            is_todays = frame in wanted and not why
            found = self.state(frame, path) if is_todays or frame in needed else None
            if found is not None and (is_todays or found.state is State.PROTECTED):
                (states if is_todays else others).append(found)
            elif os.path.exists(path) and (
                not receipt.digest or self._records.receipts.newest(path) == receipt
            ):
                others.append(FileState(frame, path, State.STALE, why, receipt))
        return states, others

    def in_others_version(self, pattern: OutputPattern, frames: Sequence[int]) -> list[FileState]:
        """The first and the last frame in the newest other version folder that has one, unless this machine has written there."""
        ends = sorted({*frames[:1], *frames[-1:]})
        for folder in with_versions(pattern.folder)[1:-1]:
            files = frame_files(replace(pattern, folder=folder), ends)
            if present := [(frame, path) for frame, path in files if os.path.exists(path)]:
                if any(self._records.receipts.own(path) for _, path in present):
                    return []
                states = (self.state(frame, path) for frame, path in present)
                return [file for file in states if file.state is State.PROTECTED]
        return []

    def _written(self, folder: str, known: set[str]) -> Iterator[tuple[str, FileReceipt]]:
        start = name_key(os.path.join(folder, ""))
        names = {path.removeprefix(start) for path in known}
        for name, receipt in self._records.written_by(folder, self.today.name, names).items():
            if is_below(name) and name_key(path := real_file(os.path.join(folder, name))) not in known:
                yield path, receipt

    def refresh(self, states: Sequence[FileState]) -> None:
        """A scan has found these files current. Record it, so that the next update needs none, and knows a new name."""
        for job in (job for job, reason in self._reasons.items() if not reason):
            self._records.confirm(job, self.today)
        frames = {file.frame for file in states}
        for job in {file.receipt.job for file in states if file.receipt and file.state is State.CURRENT}:
            # The node may have added inputs during the scan.
            if old := self._records.recipe(job, reread=True):
                is_renamed = old.name != self.today.name
                files = self._records.written_by(old.folder, old.name).values() if is_renamed else ()
                if any(file.job == job and file.frame not in frames for file in files):
                    continue  # a request for some of a shot's frames does not take over the others
                inputs = (*self._records.with_digests(self.today.inputs), *late_inputs(old, self.today))
                new = replace(self.today, inputs=inputs)
                if is_renamed and old.scene_paths and not is_same_scene(new.identity, old.identity):
                    continue  # a new shot often starts as a copy of another
                if is_renamed or not old.scene_paths:
                    old = replace(old, scene_paths=self.today.scene_paths, copied_from="")
                resaved = self.resaved_files(job)
                # `Resave` compares the frame range with that of the rendered version, and not with this scan's.
                scan = self.today.scan | {"has_other_frames": not self._has_same_frames(job, old)}
                if old.options != self.today.options:  # they agree only through what this save implies
                    scan["has_other_options"] = True
                self._records.save(
                    job, replace(old, name=self.today.name, inputs=inputs, scan=scan, resaved=resaved)
                )

    def _has_same_frames(self, job: str, recipe: JobRecipe) -> bool:
        if job in self._resaves:
            return self._resaves[job].changes.has_same_frames
        return not recipe.scan.get("has_other_frames")


def _is_empty_folder(path: str) -> bool:
    return os.path.isdir(path) and all(map(is_litter, os.listdir(path)))
