"""Derives a shot's history from its records. It reads no file and no clock (docs/design/shots.md)."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Collection, Hashable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from typing import NamedTuple

from mesh.jobs.results.outputs import name_key
from mesh.jobs.results.shot_facts import VersionTag
from mesh.jobs.results.version_rule import version_keys
from mesh.jobs.shots.facts import VERSION_ID_LENGTH, FrameClaim, ShotAddress, ShotRecords, Take, WrittenFile
from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import UNDER_WAY, DeliveryState
from mesh.model.shots import FilmPlace
from mesh.model.status import JobState, JobStatus


@dataclass(frozen=True, slots=True, eq=False)
class Version:
    """One state of the scene and the options. A request is a version of its own until it is planned."""

    tag: VersionTag | None
    """None for a request, and if only releases up to 0.5.0 have submitted it."""
    takes: tuple[Take, ...]
    """In the history's order."""
    held: Mapping[int, WrittenFile]
    """The frames whose files it has written last, in any version folder."""
    coming: Mapping[int, Take]
    """The frames that it is going to write, each with the job or request that does so."""
    is_numbered: bool = True
    """False if it has brought its number from another shot, and this shot has that number already."""

    @property
    def id(self) -> str:
        """Every version has one, also if it has no number."""
        return self.tag.id if self.tag else self.takes[0].id[:VERSION_ID_LENGTH]

    @property
    def number(self) -> int | None:
        return self.tag.number if self.tag and self.is_numbered else None

    @property
    def is_request(self) -> bool:
        return self.takes[0].is_request


class FrameOrigin(NamedTuple):
    """Where one frame of a version can be had."""

    file: WrittenFile | None
    """Check the file against its receipt before you use it."""
    jobs: tuple[Take, ...]
    """The jobs on the farm that include the frame, the newest first. They may not have rendered it."""


@dataclass(frozen=True, slots=True, eq=False)
class ShotHistory:
    address: ShotAddress
    takes: tuple[Take, ...]
    """All jobs and requests in the one order, the oldest first."""
    standing: tuple[Take, ...]
    """Those of `takes` that still count. The others hold no file, and were cancelled or replaced, or have left the farm."""
    versions: tuple[Version, ...]
    """In the order of their last takes. The last one may have been cancelled, so use `current`."""
    frames: tuple[int, ...]
    """The frames that were last asked for."""
    has_stated_frames: bool
    """Whether a scene or a job file has stated them. Otherwise they are all the frames that were ever typed."""
    parts: tuple[tuple[str, JobStatus], ...]
    """As in `ShotRecords`, the oldest first."""
    _records: ShotRecords
    _version_of: Mapping[str, Version]
    _holders: Mapping[int, Version]
    _writers: Mapping[int, Version]

    @property
    def name(self) -> str:
        return self.address.name

    @property
    def is_kept(self) -> bool:
        """Whether this machine has anything to show: a file that it has written, or a job or request on the farm."""
        return bool(self.standing) or any(take.status and not take.is_repeated for take in self.takes)

    @property
    def has_files(self) -> bool:
        """Whether any of its versions holds a file or is going to write one."""
        return any(version.held or version.coming for version in self.versions)

    @property
    def newest(self) -> Take | None:
        """The job or request that the shot's name stands for. If none is standing, it is the last that the farm has."""
        listed = [take for take in self.takes if take.status]
        return _last(self.standing or listed)

    @property
    def newest_job(self) -> Take | None:
        """Like `newest`, without the requests. Its folder is the shot's."""
        return _newest_job(self.takes, self.standing)

    @property
    def current(self) -> Version | None:
        """The version of `newest_job`. The shot's files are meant to be of this version."""
        job = self.newest_job
        return self._version_of[job.id] if job else None

    @property
    def film(self) -> FilmPlace | None:
        """Submitting the scene by itself does not take the shot out of its film, even if that replaces all its frames."""
        takes = (*reversed(self.standing), *reversed(self.takes))
        places = (take.request.film for take in takes if take.request)
        return next(filter(None, places), None)

    @property
    def has_several_entries(self) -> bool:
        """Whether its job file states it in parts, each with its own frames and perhaps its own options."""
        entries = _entries(self.standing)
        # One job serves several entries if the shot was split after it was rendered.
        is_shared = any(
            set(take.asked_frames) < set(take.stated_frames) for take in entries if _is_whole(take)
        )
        return len(entries) > 1 or is_shared

    @property
    def next_number(self) -> int:
        return 1 + max((version.number or 0 for version in self.versions), default=0)

    def in_folder(self, folder: str) -> ShotHistory:
        """The shot as it is in one of its version folders, although a newer job may have written into another."""
        newest = self.newest_job
        has_jobs = any(take.folder == folder and not take.is_request for take in self.standing)
        return history_of(self._records, folder) if has_jobs and newest and newest.folder != folder else self

    def with_newest(self, jobs: Collection[str]) -> ShotHistory:
        """The shot as it will be once an update has chosen these jobs."""
        return history_of(self._records, last_jobs=jobs)

    def with_frames(self, frames: tuple[int, ...]) -> ShotHistory:
        """The shot with the frames that a comparison has found in its scene, although nobody has submitted those yet."""
        return self if frames in ((), self.frames) else replace(self, frames=frames, has_stated_frames=True)

    def with_restored(self, jobs: Mapping[int, str]) -> ShotHistory:
        """The shot in which these frames have the files of earlier jobs again. No receipt records that, so a comparison finds it."""
        held = {version: dict(version.held) for version in self.versions}
        holders = dict(self._holders)
        for frame, job in jobs.items():
            last, earlier = self.holder(frame), self.version_of(job)
            if last and earlier and frame in held[last]:
                held[earlier][frame] = (
                    held[last].pop(frame)._replace(job=job, unix_ms=0, replaced="", epoch=0)
                )
                holders[frame] = earlier
        new = {version: replace(version, held=held[version]) for version in self.versions}
        return replace(
            self,
            versions=tuple(new.values()),
            _version_of={job: new[version] for job, version in self._version_of.items()},
            _holders={frame: new[version] for frame, version in holders.items()},
            _writers={frame: new[version] for frame, version in self._writers.items()},
        )

    def version_of(self, job: str) -> Version | None:
        """None if the job or request is not of this shot."""
        return self._version_of.get(job)

    def holder(self, frame: int) -> Version | None:
        """The version whose file the frame has in the shot's folder, according to the receipts."""
        return self._holders.get(frame)

    def writer(self, frame: int) -> Version | None:
        """The version that is going to write the frame last."""
        return self._writers.get(frame)

    def lacking(self) -> tuple[int, ...]:
        """The frames that the current version does not hold."""
        current = self.current
        return tuple(frame for frame in self.frames if current is None or self.holder(frame) is not current)

    def newer(self, job: str) -> Take | None:
        """The next standing job on the farm. A job that was abandoned last is followed by the newest, which is older."""
        listed = [take for take in self.takes if take.status and not take.is_request]
        standing = self._standing_among(listed) or listed[-1:]
        if not standing or standing[-1].id == job or job not in self._version_of:
            return None
        return next(filter(set(standing).__contains__, self._after(job)), standing[-1])

    def replacement(self, job: str) -> Take | None:
        """The newest job on the farm, if it comes after this job or request. An earlier one has only the old frames."""
        later = [take for take in self._after(job) if take.status and not take.is_request]
        return _last(self._standing_among(later))

    def _standing_among(self, takes: Iterable[Take]) -> list[Take]:
        """A script may submit a job for each frame, and delivery asks about every one. So this must not search a tuple."""
        return list(filter(set(self.standing).__contains__, takes))

    def _after(self, job: str) -> Sequence[Take]:
        return next((self.takes[at + 1 :] for at, take in enumerate(self.takes) if take.id == job), ())

    def source(self, version: Version, frame: int) -> FrameOrigin:
        jobs = (take for take in reversed(version.takes) if not take.is_request and frame in take.frames)
        return FrameOrigin(version.held.get(frame), tuple(jobs))


class _NameOwners:
    """Which job owns the name of each frame, according to the claims."""

    def __init__(self, claims: Iterable[tuple[str, FrameClaim]]) -> None:
        self._newest_first: dict[str, list[FrameClaim]] = defaultdict(list)
        for folder, claim in sorted(claims, key=lambda found: -found[1].number):
            self._newest_first[folder].append(claim)

    def has_claimed(self, take: Take) -> bool:
        return any(claim.job == take.id for claim in self._newest_first[take.folder])

    def owned_frames(self, take: Take) -> Iterator[int]:
        claims = self._newest_first[take.folder]
        for frame in take.frames:
            if next((claim.job for claim in claims if frame in claim.frames), "") == take.id:
                yield frame


def history_of(records: ShotRecords, last_folder: str = "", last_jobs: Collection[str] = ()) -> ShotHistory:
    """The jobs in `last_folder`, or the `last_jobs`, count as newer than the others."""
    takes = _in_order(records)
    if last_folder:
        takes = tuple(sorted(takes, key=lambda take: take.is_request or take.folder == last_folder))
    if last_jobs:
        takes = tuple(sorted(takes, key=lambda take: take.is_request or take.id in last_jobs))
    files = _files_by_frame(records, takes)
    holding = {file.job for file in records.files}
    owners = _NameOwners(records.claims)
    standing = tuple(take for take in takes if take.id in holding or _is_wanted(take, owners))
    newest_job = _newest_job(takes, standing)
    folder = newest_job.folder if newest_job else ""
    writers = _writers(standing, owners, files)
    versions = _versions(takes, standing, files, writers)
    version_of = {take.id: version for version in versions for take in version.takes}
    frames, has_stated_frames = _frames(standing or takes[-1:], records.files)
    return ShotHistory(
        records.address,
        takes,
        standing,
        versions,
        frames,
        has_stated_frames,
        tuple(
            sorted(
                records.parts, key=lambda part: (records.clock.order_of(part[1].submitted_ms), part[1].job)
            )
        ),
        records,
        version_of,
        {frame: version_of[file.job] for frame, file in files[folder].items() if file.job in version_of},
        {frame: version_of[take.id] for take in standing for frame in writers[take.id]},
    )


def _last(takes: Sequence[Take]) -> Take | None:
    return takes[-1] if takes else None


def _newest_job(takes: Sequence[Take], standing: Sequence[Take]) -> Take | None:
    jobs = [take for take in standing if not take.is_request]
    return _last(jobs or [take for take in takes if take.status and not take.is_request])


def _is_wanted(take: Take, owners: _NameOwners) -> bool:
    """A failed job or request stands, because the user still wants its frames."""
    status = take.status
    if status is None or take.is_repeated:
        return False
    # A delivery counts as replaced when it has lost one name, but its command or a retry still writes the other frames.
    if status.delivery is DeliveryState.REPLACED and (
        status.state is JobState.DONE or next(owners.owned_frames(take), None) is None
    ):
        return False
    # A job of 0.3.0 has written its files without receipts.
    has_unrecorded_files = status.frames_delivered > 0 and not status.lost_files
    return status.state is not JobState.CANCELLED or has_unrecorded_files


# --- the order --------------------------------------------------------------------------------------------


def _in_order(records: ShotRecords) -> tuple[Take, ...]:
    """The claims in a folder decide, because they need no clock. Times place the takes that have none, and join the folders."""
    order_of = records.clock.order_of
    times = {take.id: order_of(take.submitted_ms) for take in records.takes}
    submitted, folders = dict(times), {take.id: take.folder for take in records.takes}
    for file in records.files:
        is_own = folders.get(file.job) == file.folder  # otherwise it is a copy
        has_taken_back = (
            is_own and file.replaced in submitted and submitted[file.replaced] > submitted[file.job]
        )
        if has_taken_back:  # its claim says so too, but claims are removed sooner than receipts
            times[file.job] = max(times[file.job], order_of(file.unix_ms))
    takes = sorted(records.takes, key=lambda take: (times[take.id], take.id))

    ranks: dict[tuple[str, str], tuple[int, int]] = {}
    for folder, claim in records.claims:
        rank = (claim.rank, claim.number)
        ranks[folder, claim.job] = max(ranks.get((folder, claim.job), rank), rank)
    for folder in {folder for folder, _ in ranks}:
        places = [at for at, take in enumerate(takes) if take.folder == folder and (folder, take.id) in ranks]
        ranked = sorted((takes[at] for at in places), key=lambda take: ranks[take.folder, take.id])
        for at, take in zip(places, ranked, strict=True):
            takes[at] = take
    return _with_choices(takes, records)


def _with_choices(takes: Sequence[Take], records: ShotRecords) -> tuple[Take, ...]:
    """A job that an update has chosen comes after the jobs that it has passed, unless they have replaced its files since."""
    choices = {take.id: take.request.choice for take in takes if take.request and take.request.choice}
    returned = {
        file.job
        for file in records.files
        if file.replaced in choices and records.clock.is_later(file.unix_ms, choices[file.replaced].unix_ms)
    }
    ordered = list(takes)
    for take in reversed(takes):  # the jobs of one choice keep their order
        if take.id in choices:
            passed = set(choices[take.id].passed_jobs) - returned
            last = max(at for at, other in enumerate(ordered) if other is take or other.id in passed)
            ordered.remove(take)
            ordered.insert(last, take)
    return tuple(ordered)


# --- versions ---------------------------------------------------------------------------------------------


def _versions(
    takes: Sequence[Take],
    standing: Sequence[Take],
    files: Mapping[str, Mapping[int, WrittenFile]],
    writers: Mapping[str, Sequence[int]],
) -> tuple[Version, ...]:
    held_by: dict[str, dict[int, WrittenFile]] = defaultdict(dict)
    for folder in sorted(files):
        for frame, file in files[folder].items():
            held_by[file.job][frame] = file
    versions = [
        Version(
            next((take.recipe.version for take in group if take.recipe and take.recipe.version), None),
            tuple(group),
            {frame: file for take in group for frame, file in held_by[take.id].items()},
            {frame: take for take in group for frame in writers.get(take.id, ())},
        )
        for group in _grouped(takes)
    ]
    versions = list(_without_repeated_numbers(versions, set(standing)))
    # A cancelled job of an old version must not make that version the last.
    places = {take.id: (take in standing, at) for at, take in enumerate(takes)}
    return tuple(sorted(versions, key=lambda version: max(places[take.id] for take in version.takes)[1]))


def _without_repeated_numbers(versions: Sequence[Version], standing: set[Take]) -> Iterator[Version]:
    """A number stays with the version that was planned for this shot, or else with the first that has brought it."""
    brought = {version for version in versions if any(take.is_redirected for take in version.takes)}
    used = {version.number for version in versions if version not in brought}
    for version in versions:
        if version in brought and not standing.isdisjoint(version.takes):
            yield replace(version, is_numbered=version.number not in used)
            used.add(version.number)
        else:  # if it no longer counts, a row leaves it out in favour of the other
            yield version


def _grouped(takes: Sequence[Take]) -> Iterable[list[Take]]:
    """A take without a recipe is a version of its own."""
    keys = version_keys({take.id: take.recipe for take in takes if take.recipe})
    groups: dict[Hashable, list[Take]] = defaultdict(list)
    for take in takes:
        groups[keys.get(take.id, take.id)].append(take)
    return groups.values()


# --- frames -----------------------------------------------------------------------------------------------


def _frames(takes: Sequence[Take], files: Iterable[WrittenFile]) -> tuple[tuple[int, ...], bool]:
    """A request for some frames adds them to the shot. Only one that states all frames can remove any."""
    frames = {frame for take in _entries(takes) for frame in take.stated_frames}
    unrecorded: set[str] = set()
    has_stated = False
    for take in reversed(takes):
        frames.update(take.asked_frames)
        if take.request is None:
            unrecorded.add(take.id)
        elif stated := take.stated_frames:
            frames.update(stated)
            has_stated = True
            break
    frames.update(file.frame for file in files if file.job in unrecorded)
    return tuple(sorted(frames)), has_stated


def _entries(takes: Sequence[Take]) -> list[Take]:
    """If a job file has stated the frames last, the newest take of each entry that it has for the shot."""
    stated = [(take, take.request.film) for take in takes if take.request and take.stated_frames]
    last = stated[-1][1] if stated else None
    entries = {film.index: take for take, film in stated if film and last and film.is_in_same_file(last)}
    return list(entries.values())


def _is_whole(take: Take) -> bool:
    return take.request is not None and take.request.is_whole


def _files_by_frame(records: ShotRecords, takes: Sequence[Take]) -> dict[str, dict[int, WrittenFile]]:
    """For each folder, the file that decides who holds each frame.

    That is its oldest, because a new PNG beside an old EXR is no new frame. Formats that are no longer written do not count.
    """
    written_as = {take.id: tuple(map(name_key, take.endings)) for take in takes}
    endings = {take.folder: written_as[take.id] for take in takes if take.endings}
    found: dict[str, dict[int, WrittenFile]] = defaultdict(dict)

    def precedence(file: WrittenFile) -> tuple[bool, tuple[float, int], str]:
        today = endings.get(file.folder, ("",))
        # A view's `_L.png` is a former format too, although it ends in today's `.png`.
        own = max(filter(file.name.endswith, written_as.get(file.job, ())), key=len, default="")
        is_former_format = own not in today if own else not file.name.endswith(today)
        return is_former_format, records.clock.order_of(file.unix_ms), file.name

    for file in records.files:
        other = found[file.folder].get(file.frame)
        if other is None or precedence(file) < precedence(other):
            found[file.folder][file.frame] = file
    return found


def _writers(
    standing: Sequence[Take], owners: _NameOwners, files: Mapping[str, Mapping[int, WrittenFile]]
) -> dict[str, list[int]]:
    """The frames that each take is going to write."""
    writers: dict[str, list[int]] = defaultdict(list)
    for take in standing:
        if take.status is None or not take.is_under_way:
            continue
        written = files.get(take.folder, {})
        has_claimed = owners.has_claimed(take)
        if not (has_claimed or take.is_request or take.status.delivery in UNDER_WAY):
            continue  # its frames stay on the farm
        for frame in owners.owned_frames(take) if has_claimed else take.frames:
            if not (frame in written and written[frame].job == take.id):
                writers[take.id].append(frame)
    return writers
