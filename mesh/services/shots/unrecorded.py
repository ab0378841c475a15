"""Gives a row to each shot of a job file that no record puts into that film. It reads no file."""

from __future__ import annotations

import os
from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Mapping, Sequence

from mesh.jobs.shots.facts import ShotAddress
from mesh.jobs.shots.films import FilmMember
from mesh.model.shots import ShotState, ShotStatus
from mesh.services.shots.index import ShotEntry

_NO_RECORD = "this machine has no record of rendering it"
_SHARED = "the page shows a shot only with the job file that has submitted it last"
_WATCHED = "If the watcher of its folder does not start it, save the job file again"


def unrecorded_members(members: Sequence[FilmMember], rows: Sequence[ShotEntry]) -> list[FilmMember]:
    """Those that are none of their film's `rows`. A shot with several entries is listed once."""
    by_name = _by_name(rows)
    names_of_entry: dict[int, set[str]] = defaultdict(set)
    for row in rows:
        names_of_entry[row.order[1]].add(row.status.name)
    counts = Counter(member.index for member in members)
    # `-o` may have replaced the folder. A row names only one of its shot's entries, but stands for all of them.
    named = {(member.name, member.place) for member in members if member.name in names_of_entry[member.index]}

    def has_row(member: FilmMember) -> bool:
        if (member.name, member.place) in named:
            return True
        # The engine may have chosen other names, so an entry with enough rows lacks none.
        if not member.is_in_batch and len(names_of_entry[member.index]) >= counts[member.index]:
            return True
        return any(member.is_at(row.status.name, row.order[3]) for row in by_name[member.name])

    lacking: dict[tuple[str, str], FilmMember] = {}
    for member in members:
        if not has_row(member):
            lacking.setdefault((member.name, member.place), member)
    return list(lacking.values())


def unrecorded_entries(
    members: Sequence[FilmMember],
    siblings: Sequence[ShotEntry],
    recorded: Iterable[ShotEntry],
    submitters: Mapping[str, str],
) -> Iterator[ShotEntry]:
    """`siblings` are their film's shots, and `recorded` all of this machine. `submitters` names another machine for a job's name."""
    film, by_name = siblings[0].film, _by_name(recorded)
    is_watched = any(entry.is_watched for entry in siblings)
    command = "" if is_watched else next(filter(None, (entry.command for entry in siblings)), "")
    for member in members:
        others = (entry for entry in by_name[member.name] if entry.film != film)
        holder = next((entry for entry in others if member.is_at(entry.status.name, entry.order[3])), None)
        state, reason, obstacle = ShotState.UNCHECKED, "an update would be refused", _NO_RECORD
        if holder and holder.film.has_job_file:
            reason, obstacle = f"{holder.film.name} has submitted it last", _SHARED
        elif holder:
            reason, obstacle = "it was submitted alone", f"{_NO_RECORD} with {film.name}"
        elif machine := submitters.get(member.name):
            reason = f"{machine} has submitted a shot of this name, so check it there"
        elif not member.is_refused:
            state, reason = ShotState.STALE, "not rendered yet"
        shot = ShotAddress(member.name, f"{film.path}\0{member.place}").id
        status = ShotStatus(shot, member.name, member.frames, state, reason, film_id=film.id, film=film.path)
        yield ShotEntry(
            status,
            film,
            (film.path, member.index, member.name, member.place),
            0,
            obstacle=f"{obstacle}. {_WATCHED}" if is_watched else obstacle,
            command=command,
            is_watched=is_watched,
            is_unrecorded=True,
        )


def _by_name(entries: Iterable[ShotEntry]) -> defaultdict[str, list[ShotEntry]]:
    """A movie job is also found without its extension."""
    found = defaultdict[str, list[ShotEntry]](list)
    for entry in entries:
        for name in {entry.status.name, os.path.splitext(entry.status.name)[0]}:
            found[name].append(entry)
    return found
