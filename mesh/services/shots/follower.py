"""Keeps the comparisons of shots true while somebody is looking at them (docs/design/films.md).

Asking about a shot costs one `stat` for each of its files. It is compared again only if one of those, or one of its jobs, has
changed. A visitor can change neither, so asking more often causes no more comparisons.
"""

from __future__ import annotations

import math
from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache, partial

import trio

from mesh.config.paths import Paths
from mesh.jobs.shots.films import FilmAddress, FilmMember, FilmMembers
from mesh.lazy.dataclasses import dataclass
from mesh.model.shots import ShotState, ShotStatus
from mesh.node.errors import ServiceDown
from mesh.node.monitoring.service_tasks import ServiceTasks
from mesh.services.shots.children import CheckFailed, ask_child, retry_seconds
from mesh.services.shots.cut_shots import read_cut_shots, write_cut_shots
from mesh.services.shots.errands import Errand
from mesh.services.shots.followed import FollowedShot
from mesh.services.shots.index import ShotEntry, ShotIndex
from mesh.services.shots.readers import ShotLinks, reached

_MIN_REST_SECONDS, _MAX_REST_SECONDS = 0.5, 30.0
"""Without the maximum, a drive that has hung for an hour would be left alone for hours."""
_LOOK_REST_FACTOR = 4
DRIVE_SECONDS = 10.0
"""If a look at the files is overdue by this much, their drive counts as hung."""
_MAX_LOOKS = 8


@dataclass(slots=True)
class KeptComparison:
    result: FollowedShot | None
    """None if nothing is left of the shot but its records."""
    stamp: Hashable
    """That of its `ShotEntry` before the comparison."""
    retry_at: float
    trusted_until: float
    """After that, the files must be looked at again before the result may be shown."""
    saves: set[str] | None = None
    """Its film's `submitted_saves`, if the job file had changed. Submitting that touches no record of a shot that it has lost."""


def follow_in_child(paths: Paths, names: Sequence[str]) -> tuple[FollowedShot, ...]:
    """It blocks. Raises CheckFailed."""
    shots: tuple[FollowedShot, ...] = ask_child(
        paths, "mesh.services.shots.following_worker", names, tuple[FollowedShot, ...]
    )
    return shots


class ShotFollower:
    def __init__(self, paths: Paths, index: ShotIndex, tasks: ServiceTasks) -> None:
        self._paths, self._index, self._tasks = paths, index, tasks
        self._comparisons: dict[str, KeptComparison] = {}
        self._latest: dict[str, KeptComparison] = {}
        """Unlike those, they stay until the next comparison has ended, so that a row does not flicker meanwhile."""
        self._members: dict[str, FilmMembers] = {}
        """By the path of the job file."""
        self._looks: dict[str, Errand] = {}
        self._to_look_at: dict[str, set[str]] = defaultdict(set)
        self._looking_since: dict[str, float] = {}
        """These three are by film, so that a drive that hangs holds up no other project."""
        self._threads = trio.CapacityLimiter(_MAX_LOOKS)
        self._comparing = Errand(tasks, self._compare, _rest)
        self._to_compare: set[str] = set()
        self._cut = read_cut_shots(paths)

    def comparison(self, entry: ShotEntry) -> KeptComparison | None:
        """The last one, if it is still known to be true."""
        found = self._of_same_records(entry)
        return found if found and trio.current_time() < found.trusted_until else None

    def is_settled(self, entry: ShotEntry) -> bool:
        """Whether it has a comparison, and that is not about to be tried again."""
        return self.comparison(entry) is not None and not self._is_due(entry.status.shot)

    def has_followed_files(self, entry: ShotEntry) -> bool:
        """Whether it has a comparison, and that has neither failed nor missed a drive."""
        found = self.comparison(entry)
        return found is not None and found.result is not None and bool(found.result.files)

    def is_gone(self, entry: ShotEntry) -> bool:
        found = self._of_same_records(entry)
        return found is not None and found.result is None

    def has_left_film(self, entry: ShotEntry) -> bool:
        """Whether it was cut from its job file. Its records still name that, because nothing submits the shot again."""
        found = self._latest.get(entry.status.shot)
        result = found.result if found and found.stamp == entry.stamp else None
        return result is not None and bool(entry.status.film) and not result.status.film

    def was_cut(self, entry: ShotEntry) -> bool:
        """Whether it had left its film before the node started, and has not been compared since. It may have returned."""
        return entry.status.shot not in self._latest and self._cut.get(entry.status.shot) == entry.film_digest

    def members_of(self, film: FilmAddress) -> Sequence[FilmMember]:
        """The shots of its job file, as the last comparison of one of them has found them."""
        found = self._members.get(film.path)
        return found.shots if found else ()

    def has_read_job_file(self, film: FilmAddress) -> bool:
        """Whether any comparison has done so since the node started."""
        return film.path in self._members

    def has_lost_job_file(self, film: FilmAddress) -> bool:
        found = self._members.get(film.path)
        return found is not None and found.is_gone

    def had_outdated_jobs(self, entry: ShotEntry) -> bool:
        """Whether it was last found stale in spite of the jobs that it has now, as after a reverted change."""
        found, jobs = self._latest.get(entry.status.shot), set(entry.status.jobs)
        last = found.result.status if found and found.result else None
        return last is not None and last.state is ShotState.STALE and bool(jobs) and jobs <= set(last.jobs)

    def with_awaited(self, shots: Sequence[str]) -> list[str]:
        """Add the shots that these were last found to wait for."""
        results = {shot: found.result for shot, found in self._comparisons.items() if found.result}
        awaited = reached(shots, {shot: set(result.waits_for) for shot, result in results.items()})
        return [*shots, *sorted(awaited.difference(shots))]

    def drive_hangs(self, film: str) -> bool:
        return trio.current_time() > self._looking_since.get(film, math.inf) + DRIVE_SECONDS

    def look(self, film: str, shots: Iterable[str]) -> trio.Event:
        """Discard the comparisons whose files have changed, and have those shots compared. The event is set before that."""
        if film not in self._looks:
            self._looks[film] = Errand(self._tasks, partial(self._look, film), _rest_after_look)
        self._to_look_at[film].update(shots)
        return self._looks[film].ask()

    def _of_same_records(self, entry: ShotEntry) -> KeptComparison | None:
        found = self._comparisons.get(entry.status.shot)
        saves = self._index.submitted_saves.get(entry.film.id)
        return found if found and found.stamp == entry.stamp and found.saves in (None, saves) else None

    async def _look(self, film: str) -> None:
        entries, began = self._index.entries, trio.current_time()
        links = ShotLinks(entries)
        asked = links.with_sources(self._to_look_at.pop(film, ()))
        shots = [entries[shot] for shot in asked if shot in entries and entries[shot].stamp is not None]
        known = {entry.status.shot: found for entry in shots if (found := self._of_same_records(entry))}
        unknown = [entry.status.shot for entry in shots if entry.status.shot not in known]
        before, self._looking_since[film] = dict(self._comparisons), began
        try:
            changed = await trio.to_thread.run_sync(
                _with_changed_files, known, abandon_on_cancel=True, limiter=self._threads
            )
        finally:
            del self._looking_since[film]
        now = trio.current_time()
        for found in known.values():
            found.trusted_until = now + _rest_after_look(now - began) + (now - began) + DRIVE_SECONDS
        # A comparison that has ended during the look is newer than what the look has found.
        void = {shot for shot in (*changed, *unknown) if self._comparisons.get(shot) is before.get(shot)}
        for shot in links.with_readers(void):
            self._comparisons.pop(shot, None)
        if due := set(filter(self._is_due, asked)):
            self._to_compare |= due
            with suppress(ServiceDown):  # the service is ending
                self._comparing.ask()

    def _is_due(self, shot: str) -> bool:
        entry = self._index.entries.get(shot)
        if entry is None or entry.stamp is None:
            return False
        found = self._of_same_records(entry)
        return found is None or trio.current_time() >= found.retry_at

    async def _compare(self) -> None:
        entries, began = self._index.entries, trio.current_time()
        saves = self._index.submitted_saves
        due, self._to_compare = list(filter(self._is_due, self._to_compare)), set()
        shots = [entries[shot] for shot in ShotLinks(entries).with_sources(due)]
        if not shots:
            return
        try:
            compare = partial(follow_in_child, self._paths, sorted({entry.status.name for entry in shots}))
            # The child ends with the node.
            results = await trio.to_thread.run_sync(compare, abandon_on_cancel=True)
        except CheckFailed as error:
            results = tuple(_failed(entry, error) for entry in shots)
        now, by_shot = trio.current_time(), {result.status.shot: result for result in results}
        self._comparisons = {shot: found for shot, found in self._comparisons.items() if shot in entries}
        self._latest = {shot: found for shot, found in self._latest.items() if shot in entries}
        files = {entry.film.path for entry in entries.values()}
        self._members = {file: found for file, found in self._members.items() if file in files}
        self._members |= {result.members.file: result.members for result in results if result.members}
        for entry in shots:
            result = by_shot.get(entry.status.shot)
            if result is not None and result.files is None:
                self._comparisons.pop(entry.status.shot, None)
            else:
                # A shot has no files to follow if its drive is absent, or if the comparison has failed.
                is_refused = result is not None and bool(result.files) and not result.status.checked_ms
                retry_at = now + retry_seconds(now - began, is_refused=is_refused)
                is_final = result is not None and _is_final(result.status, entry.status)
                self._comparisons[entry.status.shot] = self._latest[entry.status.shot] = KeptComparison(
                    result,
                    entry.stamp,
                    math.inf if is_final else retry_at,
                    now + DRIVE_SECONDS,
                    saves.get(entry.film.id) if result and result.has_changed_film else None,
                )
        await self._remember_cuts()

    async def _remember_cuts(self) -> None:
        entries = self._index.entries.items()
        cut = {
            shot: entry.film_digest
            for shot, entry in entries
            if self.has_left_film(entry) or self.was_cut(entry)
        }
        if cut != self._cut:
            self._cut = cut
            await trio.to_thread.run_sync(write_cut_shots, self._paths, cut)


def _is_final(compared: ShotStatus, recorded: ShotStatus) -> bool:
    """The child may have seen a job in a stage that has passed before the index could see it. No stamp changes then."""
    return compared.checked_ms > 0 and bool(compared.jobs) == bool(recorded.jobs)


def _rest(seconds: float) -> float:
    return min(_MAX_REST_SECONDS, max(_MIN_REST_SECONDS, seconds))


def _rest_after_look(seconds: float) -> float:
    return _rest(_LOOK_REST_FACTOR * seconds)


def _with_changed_files(comparisons: Mapping[str, KeptComparison]) -> Collection[str]:
    from mesh.jobs.planning.compared_files import fingerprint_at

    now_at = cache(fingerprint_at)  # many shots share their libraries
    files = {shot: found.result.files or {} for shot, found in comparisons.items() if found.result}
    return [shot for shot in files if any(now_at(path) != before for path, before in files[shot].items())]


def _failed(entry: ShotEntry, error: CheckFailed) -> FollowedShot:
    status = replace(entry.status, details=(str(error),))
    if status.state is ShotState.UNCHECKED:
        status = replace(status, reason="the comparison has failed")
    return FollowedShot(status, {}, {})
