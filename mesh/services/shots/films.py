"""Answers the film routes. A request only asks for work, and answers with what is known, so that a view is painted at once."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Sequence

import trio

from mesh.api.bodies.films import (
    FilmList,
    FilmShot,
    FilmStatus,
    FilmSummary,
    OlderSave,
    OlderSaves,
    ShotDetail,
)
from mesh.api.bodies.web import WebRole
from mesh.config.paths import Paths
from mesh.jobs.shots.facts import frames_in
from mesh.jobs.shots.films import FilmAddress
from mesh.jobs.shots.history import ShotHistory
from mesh.jobs.shots.status import other_submitters
from mesh.model.shots import ShotStatus
from mesh.model.status import JobStatus, MeshStatus
from mesh.node.journal.writer import unix_ms
from mesh.node.monitoring.service_tasks import ServiceTasks
from mesh.services.shots.errands import Errand
from mesh.services.shots.errors import UnknownFilm, UnknownShotId
from mesh.services.shots.film_rows import as_checked, as_unchecked, film_row, row_for_role
from mesh.services.shots.follower import ShotFollower
from mesh.services.shots.index import ShotEntry, ShotIndex
from mesh.services.shots.unrecorded import unrecorded_entries, unrecorded_members
from mesh.services.shots.updates import ShotUpdates

_GLANCE_SECONDS = 0.1
"""How long an answer waits for the records, and then for the files, unless the request says more."""
_MAX_SHOTS_IN_GLANCE = 50
"""The histories of more shots than this are not read within a glance."""
_FIRST_READ_SECONDS = 30.0
_OUTLINE_SECONDS = 2.0
"""A page stays on the film that it opens with, so an older list would be worse than a late one."""
_COMPARE_SECONDS, _FIRST_COMPARE_SECONDS = 10.0, 60.0
_MIN_REST_SECONDS, _MAX_REST_SECONDS, _REST_FACTOR = 0.1, 3.0, 9


class FilmService:
    """A `role` is that of the visitor, or None for the machine's own user. The coroutines raise ServiceDown."""

    def __init__(self, paths: Paths, status: Callable[[], MeshStatus], updates: ShotUpdates) -> None:
        self._status, self._updates = status, updates
        self._index = ShotIndex(paths, self._read_jobs)
        self._tasks = ServiceTasks("films")
        self.run = self._tasks.run
        self._follower = ShotFollower(paths, self._index, self._tasks)
        self._refreshing = Errand(self._tasks, self._index.refresh, _rest_after_refresh)
        self._outlining = Errand(self._tasks, self._index.outline, _rest_after_refresh)
        self._kept_by: tuple[str, ...] = ()
        self._submitters: dict[str, str] = {}
        """The names of other machines, by the names of the jobs that they have submitted."""

    async def films(self, seconds: float) -> FilmList:
        """It compares nothing. Every page asks as it opens, so without `seconds` it does not even list the jobs."""
        await self._wait_for(self._refreshing if seconds else self._outlining, seconds or _OUTLINE_SECONDS)
        if self._index.lacks_shots:
            await self._refresh(_FIRST_READ_SECONDS)
        films: dict[str, list[ShotEntry]] = defaultdict(list)
        for entry in self._shown(self._entries()):
            films[entry.status.film_id].append(entry)
        summaries = sorted(map(self._summary, films.values()), key=lambda film: -film.submitted_ms)
        return FilmList(tuple(summaries), self._kept_by)

    async def film(self, film: str, known: str, seconds: float, role: WebRole | None) -> FilmStatus:
        """Raises UnknownFilm."""
        entries = [] if seconds else await self._long_outline(film)
        entries = entries or await self._follow(lambda entry: entry.status.film_id == film, seconds)
        entries = self._shown(entries)
        rows = tuple(row for row in self._rows(entries, role) if row.status.film_id == film)
        if not rows:
            raise UnknownFilm(film=film[:64])
        summary = self._summary(entries)
        revision = f"{hash((summary, rows)) % 2**64:016x}"
        return FilmStatus(summary, revision, None if revision == known else rows)

    async def shot(self, shot: str, seconds: float, role: WebRole | None) -> ShotDetail:
        """Raises UnknownShotId."""
        entries = [
            entry
            for entry in self._in_films(self._entries())
            if entry.is_unrecorded and entry.status.shot == shot
        ]
        if not (entries := entries or await self._follow(lambda entry: entry.status.shot == shot, seconds)):
            raise UnknownShotId(shot=shot[:64])
        film = [entry for entry in self._in_films(self._entries()) if entry.film == entries[0].film]
        if self._follower.has_left_film(entries[0]):
            return ShotDetail(self._summary(film or entries), self._rows(entries, role)[0])
        order = ["", *(entry.status.shot for entry in film), ""]
        at = order.index(shot)
        return ShotDetail(self._summary(film), self._rows(entries, role)[0], order[at - 1], order[at + 1])

    async def checked(self, name: str, seconds: float) -> list[ShotStatus]:
        """The shots of a name, or all, whichever films they belong to."""
        entries = await self._follow(lambda entry: name in ("", entry.status.name), seconds)
        return [as_checked(row, unix_ms()) for row in self._rows(entries, None)]

    async def compare(self, shots: Collection[str]) -> None:
        """Give `as_compared` an answer for these shots, unless that takes too long."""
        await self._follow(lambda entry: entry.status.shot in shots, _COMPARE_SECONDS)

    async def compare_film(self, film: str) -> bool:
        """Like `compare`. Return whether it is known which shots the film has now.

        Only a comparison finds out which shots a job file has, so the first gets more time.
        """
        for seconds in (_COMPARE_SECONDS, _FIRST_COMPARE_SECONDS):
            entries = await self._follow(lambda entry: entry.status.film_id == film, seconds)
            if not (entries and entries[0].film.has_job_file):
                return True
            if self._follower.has_read_job_file(entries[0].film):
                return all(map(self._follower.has_followed_files, entries))
        return False

    def has_left_film(self, shot: str) -> bool:
        """It starts no comparison."""
        entry = self._index.entries.get(shot)
        return entry is not None and self._follower.has_left_film(entry)

    def as_compared(self, history: ShotHistory) -> ShotHistory:
        """The shot with the frames and the restored files that its row shows. It starts no comparison."""
        entry = self._index.entries.get(history.address.id)
        comparison = self._follower.comparison(entry) if entry else None
        result = comparison.result if comparison else None
        if result is None:
            return history
        history = history.with_frames(frames_in(result.status.frames))
        return history.with_restored(dict(result.restored)) if result.restored else history

    def is_gone(self, shot: ShotStatus) -> bool:
        """Whether the last comparison has found its project deleted. A shot that was submitted again has other versions."""
        entry = self._index.entries.get(shot.shot)
        return entry is not None and self._follower.is_gone(entry) and entry.status.versions == shot.versions

    async def older_saves(self, jobs: Collection[str], seconds: float, role: WebRole | None) -> OlderSaves:
        def asked_jobs(entry: ShotEntry) -> list[str]:
            return [job for version in entry.status.versions for job in version.jobs if job in jobs]

        entries = await self._follow(lambda entry: bool(asked_jobs(entry)), seconds)
        older, unchecked = list[OlderSave](), list[str]()
        for entry, row in zip(entries, self._rows(entries, role), strict=True):
            comparison = self._follower.comparison(entry)
            result = comparison.result if comparison else None
            reasons = result.older_saves if result else {}
            older += [OlderSave(job, reasons[job], row) for job in asked_jobs(entry) if job in reasons]
            unchecked += asked_jobs(entry) if result is None or result.has_changed_film else ()
        return OlderSaves(tuple(older), tuple(unchecked))

    async def shots_of(self, film: str, chosen: Sequence[str] = ()) -> list[ShotEntry]:
        """A film's shots in its order, or those of them that are `chosen`. Raises UnknownFilm and UnknownShotId."""
        await self._refresh(_FIRST_READ_SECONDS)
        entries = self._in_films(self._entries())
        own = {entry.status.shot: entry for entry in entries if entry.status.film_id == film}
        if not own:
            raise UnknownFilm(film=film[:64])
        if unknown := set(chosen).difference(own):
            raise UnknownShotId(shot=min(unknown)[:64])
        return [entry for shot, entry in own.items() if not chosen or shot in chosen]

    async def to_update(self, film: str, chosen: Sequence[str], *, is_preview: bool = False) -> list[str]:
        """The IDs of `shots_of`. A comp that waits for a stale plate brings that along, or its update would do nothing."""
        entries = await self.shots_of(film, chosen)
        if is_preview:  # a shot without records is refused, which would count for the whole preview
            entries = [entry for entry in entries if not entry.is_unrecorded] or entries
        return self._follower.with_awaited([entry.status.shot for entry in entries])

    async def _long_outline(self, film: str) -> list[ShotEntry]:
        """The entries of a long film that is known only from its recipes, or none. This has its histories read.

        Waiting for a glance would add nothing to them, and the answer would then compete with the reading.
        """
        if not self._index.is_listed.is_set():
            await self._wait_for(self._outlining, 0)
        entries = [entry for entry in self._entries() if entry.status.film_id == film]
        if len(entries) <= _MAX_SHOTS_IN_GLANCE or any(entry.stamp is not None for entry in entries):
            return []
        self._refreshing.ask()
        return entries

    async def _refresh(self, seconds: float) -> None:
        await self._wait_for(self._refreshing, seconds)

    async def _wait_for(self, errand: Errand, seconds: float) -> None:
        refreshed = errand.ask()
        with trio.move_on_after(_FIRST_READ_SECONDS):
            await self._index.is_listed.wait()
        with trio.move_on_after(max(seconds, _GLANCE_SECONDS)):
            await refreshed.wait()

    async def _follow(self, is_wanted: Callable[[ShotEntry], bool], seconds: float) -> list[ShotEntry]:
        """Have shots compared if they need it, and wait up to `seconds` until none does."""
        deadline = trio.current_time() + seconds
        while True:
            await self._refresh(deadline - trio.current_time())
            if not any(map(is_wanted, self._index.entries.values())):  # it may be newer than the entries
                await self._refresh(_FIRST_READ_SECONDS)
            with trio.move_on_at(max(deadline, trio.current_time() + _GLANCE_SECONDS)):
                for look in self._look_at(filter(is_wanted, self._index.entries.values())):
                    await look.wait()
            entries = list(filter(is_wanted, self._entries()))
            if trio.current_time() >= deadline or all(map(self._follower.is_settled, entries)):
                return entries

    def _look_at(self, entries: Iterable[ShotEntry]) -> list[trio.Event]:
        films: dict[str, list[str]] = defaultdict(list)
        for entry in entries:
            films[entry.status.film_id].append(entry.status.shot)
        return [self._follower.look(film, shots) for film, shots in films.items()]

    def _entries(self) -> Iterable[ShotEntry]:
        return (entry for entry in self._index.entries.values() if not self._follower.is_gone(entry))

    def _shown(self, entries: Iterable[ShotEntry]) -> list[ShotEntry]:
        """A zip or an update must not rely on a cut that no comparison has confirmed, but a list that is being checked may."""
        return [entry for entry in self._in_films(entries) if not self._follower.was_cut(entry)]

    def _in_films(self, entries: Iterable[ShotEntry]) -> list[ShotEntry]:
        """Leave out the shots that their films have lost, and add those that only their job files have."""
        films: dict[FilmAddress, list[ShotEntry]] = defaultdict(list)
        for entry in entries:
            films[entry.film].append(entry)
        found: list[ShotEntry] = []
        for film, recorded in films.items():
            rows = [entry for entry in recorded if not self._follower.has_left_film(entry)]
            if members := unrecorded_members(self._follower.members_of(film), rows):
                rows += unrecorded_entries(members, recorded, self._entries(), self._submitters)
            found += rows
        return sorted(found, key=lambda entry: entry.order)

    def _rows(self, entries: Sequence[ShotEntry], role: WebRole | None) -> list[FilmShot]:
        rows, now_ms = [], unix_ms()
        for entry in entries:
            comparison = self._follower.comparison(entry)
            # Its jobs' state would promise the right frames until the next comparison has ended.
            is_in_doubt = comparison is None and self._follower.had_outdated_jobs(entry)
            row = film_row(
                as_unchecked(entry) if is_in_doubt else entry,
                comparison.result if comparison else None,
                next(iter(self._updates.statuses([entry.status.shot])), None),
                self._index.jobs,
                drive_hangs=self._follower.drive_hangs(entry.status.film_id),
                now_ms=now_ms,
            )
            rows.append(row if role is None else row_for_role(row, entry, role))
        return rows

    def _summary(self, entries: Sequence[ShotEntry]) -> FilmSummary:
        film, newest_ms = entries[0].film, max(entry.submitted_ms for entry in entries)
        is_gone = self._follower.has_lost_job_file(film)
        return FilmSummary(film.id, film.name, film.has_job_file, len(entries), newest_ms, is_gone)

    def _read_jobs(self) -> Sequence[JobStatus]:
        status = self._status()
        self._kept_by = other_submitters(status)
        others = {node.node: node.name for node in status.nodes if not node.is_me}
        theirs = (job for job in status.jobs if job.submitter_node in others and not job.hidden)
        self._submitters = {job.name: others[job.submitter_node] for job in theirs}
        return [job for job in status.jobs if job.submitter_node in ("", status.me) or job.destination]


def _rest_after_refresh(seconds: float) -> float:
    """An open page then takes about a tenth of the node's time at most."""
    return min(_MAX_REST_SECONDS, max(_MIN_REST_SECONDS, _REST_FACTOR * seconds))
