"""Keeps a row for each of this machine's shots, as their records have them. It reads only the data folder, and only when asked.

Reading a shot's history visits the receipt of every frame. So only the shots whose jobs or recipes have changed are read again,
and a shot that has never been read is listed at once from its newest recipe.
"""

from __future__ import annotations

import os
from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping, Sequence
from typing import NamedTuple

import trio

from mesh.config.paths import Paths
from mesh.jobs.results.recipes import JobRecipe, Records
from mesh.jobs.shots.activity import stage_of
from mesh.jobs.shots.facts import ShotAddress
from mesh.jobs.shots.films import FilmAddress, film_address, film_of
from mesh.jobs.shots.history import ShotHistory
from mesh.jobs.shots.loading import RecipeNames, ShotLoader
from mesh.jobs.shots.repeating import is_watched, update_command, why_not_repeatable
from mesh.jobs.shots.status import film_order, status_of
from mesh.model.shots import ShotState, ShotStatus
from mesh.model.status import JobStatus


class ShotEntry(NamedTuple):
    status: ShotStatus
    film: FilmAddress
    order: tuple[str, int, str, str]
    submitted_ms: int
    stamp: Hashable = None
    """It changes whenever a comparison may have another answer for the same files. None until the history has been read."""
    obstacle: str = ""
    command: str = ""
    is_watched: bool = False
    """These three are as in `FilmShot`."""
    writes: frozenset[str] = frozenset()
    reads: frozenset[str] = frozenset()
    """The real paths of the folders of its results and of its inputs."""
    film_digest: str = ""
    """That of the save of its job file with which it was submitted."""
    is_unrecorded: bool = False
    """Whether its job file has it, although no record puts it into that film. The index has no such entries."""


class _Named(NamedTuple):
    """The shots of one name."""

    entries: Sequence[ShotEntry]
    mark: Hashable = None
    """It changes whenever their rows may."""
    needs_history: bool = False
    """Whether it has only recipes of releases up to 0.5.0, which do not say what shots they belong to."""
    recipes: frozenset[str] = frozenset()
    """The jobs whose recipes the entries were made from."""


class ShotIndex:
    def __init__(self, paths: Paths, jobs: Callable[[], Sequence[JobStatus]]) -> None:
        self._paths, self._farm_jobs = paths, jobs
        self._recipes, self._lock = RecipeNames(paths), trio.Lock()
        self._named: Mapping[str, _Named] = {}
        self.entries: Mapping[str, ShotEntry] = {}
        """By the shots' IDs, in the order of every list of shots."""
        self.submitted_saves: Mapping[str, set[str]] = {}
        """The `film_digest` of each film's entries, by its ID."""
        self.jobs: Mapping[str, JobStatus] = {}
        """The farm's jobs, as of the last `refresh`."""
        self.is_listed = trio.Event()
        """It is set once there are entries, even if they come only from the recipes."""

    @property
    def lacks_shots(self) -> bool:
        """Whether some shots will have an entry only after the next `refresh`."""
        return any(named.needs_history for named in self._named.values())

    async def outline(self) -> None:
        """Add what the new recipes say about the films. This needs no list of jobs."""
        async with self._lock:
            records = Records(self._paths)
            recorded = await self._read_recipes(records)
            unread = {name: set(jobs) - self._named[name].recipes for name, jobs in recorded.items()}
            if new := {name: jobs for name, jobs in unread.items() if jobs}:
                outlines = await trio.to_thread.run_sync(_outlines, new, records)
                joined = {name: _with_outline(self._named[name], outlines[name]) for name in new}
                self._publish({**self._named, **joined})

    async def refresh(self) -> None:
        async with self._lock:
            records = Records(self._paths)
            recorded, jobs = await self._read_recipes(records), self._farm_jobs()
            self._publish(await trio.to_thread.run_sync(self._read, records, recorded, jobs))
            self.jobs = {job.job: job for job in jobs}

    async def _read_recipes(self, records: Records) -> Mapping[str, Sequence[str]]:
        recorded = await trio.to_thread.run_sync(self._recipes.read, records)
        if new := {name: jobs for name, jobs in recorded.items() if name not in self._named}:
            outlines = await trio.to_thread.run_sync(_outlines, new, records)
            self._publish({**self._named, **outlines})
        self.is_listed.set()
        return recorded

    def _read(
        self, records: Records, recorded: Mapping[str, Sequence[str]], farm_jobs: Sequence[JobStatus]
    ) -> dict[str, _Named]:
        loader, found = ShotLoader(records, farm_jobs), {}
        jobs_by_name = loader.jobs_by_name()
        for name in {*recorded, *jobs_by_name}:
            recipes, jobs = recorded.get(name, ()), jobs_by_name.get(name, ())
            saves = frozenset((job, self._recipes.changed_ns(job)) for job in recipes)
            stamp = saves, frozenset((job.job, stage_of(job), job.delivery) for job in jobs)
            mark, known = (stamp, frozenset(map(_progress, jobs))), self._named.get(name)
            if known is None or known.mark != mark:
                entries = [_entry(shot, stamp) for shot in loader.with_recipes(name, recipes)]
                known = _Named(entries, mark, recipes=frozenset(recipes))
            found[name] = known
        return found

    def _publish(self, named: Mapping[str, _Named]) -> None:
        entries = (entry for shots in named.values() for entry in shots.entries)
        self._named = named
        self.entries = {entry.status.shot: entry for entry in sorted(entries, key=lambda entry: entry.order)}
        saves: dict[str, set[str]] = {}
        for entry in self.entries.values():
            saves.setdefault(entry.film.id, set()).add(entry.film_digest)
        self.submitted_saves = saves


def _progress(job: JobStatus) -> Hashable:
    """What a row shows of a job. The time left is not among it, because it changes for a whole queue at once."""
    texts = (job.waiting, job.delivery_waiting, job.failures, job.movie and job.movie.waiting)
    return job.job, job.frames_done, job.frames_delivered, job.destination, texts


def _entry(history: ShotHistory, stamp: Hashable) -> ShotEntry:
    recipe = history.newest_job.recipe if history.newest_job else None
    has_watcher = is_watched(history)
    return ShotEntry(
        status_of(history),
        film_address(history, history.film),
        film_order(history),
        max(take.submitted_ms for take in history.takes),
        stamp,
        obstacle="" if has_watcher else why_not_repeatable(history),
        command="" if has_watcher else update_command(history),
        is_watched=has_watcher,
        writes=frozenset(take.folder for take in history.takes if take.folder),
        reads=frozenset(os.path.dirname(file.path) for file in (recipe.inputs if recipe else ())),
        film_digest=history.film.digest if history.film else "",
    )


def _outlines(recorded: Mapping[str, Iterable[str]], records: Records) -> dict[str, _Named]:
    outlines = {}
    for name, jobs in recorded.items():
        recipes = list(filter(None, map(records.recipe, jobs)))
        is_older = all(recipe.request is None for recipe in recipes)
        outlines[name] = _Named(
            list(_outline(name, recipes)), needs_history=is_older, recipes=frozenset(jobs)
        )
    return outlines


def _with_outline(known: _Named, outline: _Named) -> _Named:
    """A known shot keeps its row, unless another job file has taken it over."""
    entries = {entry.status.shot: entry for entry in known.entries}
    for new in outline.entries:
        old = entries.get(new.status.shot, new)
        has_moved = new.film.has_job_file and new.film != old.film
        entries[new.status.shot] = new if has_moved else old._replace(submitted_ms=new.submitted_ms)
    return known._replace(entries=list(entries.values()), mark=None, recipes=known.recipes | outline.recipes)


def _outline(name: str, recipes: Iterable[JobRecipe]) -> Iterator[ShotEntry]:
    """The shots of one name, each as its newest recipe has it. The history may yet show that a shot was deleted or has moved."""
    seen: set[ShotAddress] = set()
    for recipe in sorted(recipes, key=lambda recipe: -recipe.unix_ms):
        if (request := recipe.request) is None or not request.has_place:
            continue
        address = ShotAddress.of(name, recipe.folder, request.stem)
        if address not in seen:
            seen.add(address)
            film, index = film_of(address, recipe, request.film), request.film.index if request.film else 0
            status = ShotStatus(address.id, name, request.frames, ShotState.UNCHECKED, film_id=film.id)
            yield ShotEntry(
                status,
                film,
                (film.path, index, name, address.place),
                recipe.unix_ms,
                film_digest=request.film.digest if request.film else "",
            )
