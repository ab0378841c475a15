"""Which job owns which file, and what each file must hold. The rules are those of docs/jobs.md and docs/delivery.md.

It imports nothing of the product and reads none of its records. Paths are relative to the week's folder.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable
from dataclasses import dataclass, field, replace
from typing import NamedTuple

DESK, RACK = "desk", "rack"
"""An artist's machine that does not render, and an admin's that does."""
REFUSE, OVERWRITE, SKIP = "", "overwrite", "skip-existing"
WAIT, DELIVER, DETACH = "wait", "deliver", "detach"
PLATE = "out/bg.0001.png"
"""The file of its shot that a comp reads."""


class Stamp(NamedTuple):
    """What a frame's pixels spell. A movie's content is a tuple of these."""

    version: int
    frame: int
    take: int
    plate_version: int = 0
    plate_take: int = 0


@dataclass(frozen=True)
class Request:
    shot: str
    scene: str = "bg"
    frames: tuple[int, ...] = (1, 2)
    folder: str = "out"
    existing: str = REFUSE
    mode: str = DELIVER
    movie: bool = False
    paused: bool = False
    after: Job | Request | None = None
    waits_for_files: bool = False
    machine: str = DESK
    version_folder: str = ""
    """The folder that --new-version is to choose."""
    scout: int = 0
    frame_timeout: int = 0
    """With a timeout, a broken frame hangs instead of failing by itself."""
    max_nodes: int = 0
    is_early: bool = False
    """Whether it has a start time that comes after the week."""

    @property
    def pattern(self) -> str:
        return "/".join(filter(None, (self.shot, self.folder, self.version_folder, f"{self.scene}.####.png")))

    @property
    def masks(self) -> str:
        """The pattern of its extra files, which all scenes that have any share."""
        return replace(self, scene="mask").pattern if self.scene.startswith("v") else ""

    @property
    def movie_file(self) -> str:
        return "/".join(filter(None, (self.shot, self.version_folder, "review.mp4")))


@dataclass(eq=False)
class Output:
    """A job's destination."""

    pattern: str
    machine: str
    existing: str = REFUSE
    is_delivered: bool = False
    """Whether the user asked for the node to write here."""
    due: set[int] = field(default_factory=set)
    """The frames that the node is to write, if the job owns their files."""
    written: set[int] = field(default_factory=set)
    replaceable: set[int] = field(default_factory=set)
    """The frames whose files may be replaced without --overwrite, because they are the job's own."""
    replaced: set[int] = field(default_factory=set)
    """The written frames whose files another job has replaced since."""
    had_command: bool = False

    def path(self, frame: int) -> str:
        return path_of(self.pattern, frame)


@dataclass(eq=False)
class Job:
    number: int
    request: Request
    frames: tuple[int, ...]
    machine: str
    """The submitter."""
    output: Output | None = None
    version: int = 0
    """The version of the scene. It is 0 while the job waits for its files."""
    plate: Stamp | None = None
    after: Job | None = None
    reads_after: bool = False
    """Whether the plate is meant to be a frame of `after`."""
    shot: Job | None = None
    """For a movie, the job whose frames it shows. A movie has the single frame 1."""
    movie: Job | None = None
    """The movie of the same request."""
    successor: Job | None = None
    paused: bool = False
    cancelled: bool = False
    deleted: bool = False
    limit: tuple[int, ...] = ()
    scout: int = 0
    max_nodes: int = 0
    is_early: bool = False
    rendered: dict[int, object] = field(default_factory=dict)
    failed: set[int] = field(default_factory=set)
    states_whole_shot: bool = False
    """Whether its frames come from a job file. Typed frames do not shorten a shot."""
    last_claims: dict[str, int] = field(default_factory=dict)
    """The last step in which it claimed names, by pattern. A job that takes its files back is its shot's newest again."""
    has_written: bool = False
    gave_back: dict[str, Job | None] = field(default_factory=dict)
    """The files that it has returned to their previous owners."""
    is_stale: bool = False
    """Whether it was made from other frames than its source has now."""
    was_changed: bool = False
    """Whether anything has happened to its frames or files that can outdate other jobs."""
    shows_replaced_job: bool = False
    """For a movie, whether another job had taken over its shot's files for good when the user asked for it."""
    has_lost_plate: bool = False
    """Whether any job has replaced the plate that it has read."""

    def __repr__(self) -> str:
        return f"job {self.number}"

    @property
    def newest(self) -> Job:
        return self.successor.newest if self.successor else self

    @property
    def done(self) -> bool:
        return len(self.rendered) == len(self.frames)

    @property
    def ended(self) -> bool:
        return self.deleted or self.cancelled or len(self.rendered) + len(self.failed) == len(self.frames)

    @property
    def scouts(self) -> set[int]:
        """One scout is the middle frame, and two are the first and the last."""
        if not 0 < self.scout < len(self.frames):
            return set()
        return {self.frames[len(self.frames) // 2]} if self.scout == 1 else {self.frames[0], self.frames[-1]}

    @property
    def is_scouted(self) -> bool:
        return bool(self.scouts) and self.scouts <= self.rendered.keys() | self.failed

    @property
    def awaits(self) -> Job | None:
        source = self.after and self.after.newest
        return source if source and not source.deleted and not source.done else None

    @property
    def is_stuck(self) -> bool:
        """Whether a job that it waits for has failed or is cancelled."""
        return bool(self.awaits and (self.awaits.ended or self.awaits.is_stuck))

    @property
    def may_be_stale(self) -> bool:
        sources = filter(None, (self.after, self.shot))
        return self.has_lost_plate or any(source.was_changed or source.may_be_stale for source in sources)

    @property
    def is_written(self) -> bool:
        return self.output is not None and len(self.output.written) == len(self.frames)

    def with_movie(self) -> list[Job]:
        return [self, self.movie] if self.movie and not self.movie.deleted else [self]


@dataclass(eq=False)
class Command:
    """A `mesh submit` that waits."""

    machine: str
    to_write: dict[Job, set[int]]
    """The jobs that it still follows, each with the frames that it has yet to write."""
    movies: list[Job]
    succeeds: bool = True
    finished: list[Job] = field(default_factory=list)
    """The jobs whose end it has reported."""

    @property
    def ended(self) -> bool:
        return not self.to_write and not self.movies


@dataclass
class JobFile:
    """A watched job file."""

    request: Request
    job: Job | None = None
    """The job of the last request that was accepted, unless all its frames were skipped."""
    is_refused: bool = False
    was_done: bool = False
    """Whether the job's frames were all written when it was last on the farm."""


def path_of(pattern: str, frame: int) -> str:
    return pattern.replace("####", f"{frame:04}")


class Model:
    def __init__(self) -> None:
        self.take = 0
        self.is_rendering = True
        self.broken: set[int] = set()
        self.shots: list[str] = []
        self.scenes: dict[tuple[str, str], int] = {}
        """The version of each scene of each shot. No two are the same."""
        self.jobs: list[Job] = []
        self.commands: list[Command] = []
        self.files: dict[str, object] = {}
        self.unknown_files: set[str] = set()
        """Those that were written after a backup that has been restored since. No earlier request may replace them."""
        self.job_files: dict[str, JobFile] = {}
        """By shot."""
        self.versions: Counter[str] = Counter()
        """The number of version folders of each shot."""
        self._claims: dict[str, list[Job]] = {}
        self._copied_claims: dict[str, Job] = {}
        self._ranks: dict[Job, int] = {}
        """The order of the requests. A resubmission is no new request, unless the names were given back."""
        self._mask_writers: dict[str, set[Job]] = {}

    @property
    def live(self) -> list[Job]:
        return [job for job in self.jobs if not job.deleted]

    def edit(self, shot: str, scene: str) -> int:
        self.scenes[shot, scene] = max(self.scenes.values(), default=0) + 1
        return self.scenes[shot, scene]

    # --- owners ---------------------------------------------------------------------------------------

    def owner(self, path: str) -> Job | None:
        return self._claims[path][-1] if self._claims.get(path) else None

    def owned(self, job: Job, frames: Iterable[int]) -> set[int]:
        return {frame for frame in frames if job.output and self.owner(job.output.path(frame)) is job}

    def is_under_way(self, job: Job) -> bool:
        """Whether a node is still going to write frames of the job."""
        due = self.owned(job, job.output.due) if job.output and not job.deleted else set()
        return bool(due) and (not job.ended or not due.isdisjoint(job.rendered))

    def held(self, job: Job) -> set[int]:
        """The rendered frames that wait for the user's decision, because a restored data folder does not know their files."""
        ready = self.owned(job, job.output.due & job.rendered.keys()) if job.output else ()
        return {frame for frame in ready if job.output.path(frame) in self.unknown_files}

    def allows(
        self, pattern: str, frames: Iterable[int], existing: str, job: Job | None = None
    ) -> bool | None:
        """Whether a request may take these files over. None means that the manual leaves it open."""
        verdict: bool | None = True
        for frame in frames if existing == REFUSE else ():
            path = path_of(pattern, frame)
            owner = self.owner(path)
            if path in self.files:
                return False
            if owner is not None and owner is not job and self.is_under_way(owner):
                if owner.output.pattern == pattern and frame in owner.output.due:
                    return False
                verdict = None
            elif owner is None and (copied := self._copied_claims.get(path)) and self.is_under_way(copied):
                verdict = None
        return verdict

    def copy_claims(self, shot: str, new: str) -> None:
        """A folder on a volume takes its claims along, and only a job's own machine can tell that they are copies."""
        owners = self._copied_claims | {path: jobs[-1] for path, jobs in self._claims.items() if jobs}
        self._copied_claims |= {
            new + path.removeprefix(shot): job for path, job in owners.items() if path.startswith(shot)
        }

    def _claim(self, job: Job, pattern: str, frames: Iterable[int]) -> None:
        for frame in frames:
            self._claims.setdefault(path_of(pattern, frame), []).append(job)
            job.last_claims[pattern] = self.take

    def _give_back(self, job: Job) -> None:
        """A job that has ended without writing anything owns no file."""
        if not job.has_written:
            self._ranks.pop(job, None)
        for path, claims in self._claims.items() if job.output and not job.has_written else ():
            if job in claims and path in map(job.output.path, job.frames):
                was_owner = claims[-1] is job
                claims[:] = [one for one in claims if one is not job]
                if was_owner:
                    job.gave_back[path] = self.owner(path)

    # --- submitting -----------------------------------------------------------------------------------

    def frames_for(self, request: Request) -> tuple[int, ...]:
        skips = request.existing == SKIP and request.mode != DETACH
        return tuple(
            frame for frame in request.frames if not (skips and path_of(request.pattern, frame) in self.files)
        )

    def accepts(self, request: Request) -> bool | None:
        verdicts = [request.mode == DETACH or self.allows(request.pattern, request.frames, request.existing)]
        if request.movie:
            verdicts.append(self.allows(request.movie_file, (1,), request.existing))
        if request.scene == "comp" and not request.waits_for_files:
            verdicts.append(f"{request.shot}/{PLATE}" in self.files)
            # Until its source is written, a comp may be refused. If it is not, the rule on outdated jobs judges it.
            verdicts.append(request.after.is_written or None)
        return False if False in verdicts else None if None in verdicts else True

    def submit(self, requests: Iterable[Request]) -> list[Job]:
        """Add the jobs of one accepted submission. Returns them without their movies."""
        jobs: dict[Request, Job] = {}
        for request in requests:
            if not (frames := self.frames_for(request)):
                continue
            after = jobs.get(request.after) if isinstance(request.after, Request) else request.after
            job = jobs[request] = self._add(
                request, frames, request.machine, after=after, paused=request.paused
            )
            job.scout, job.max_nodes, job.is_early = request.scout, request.max_nodes, request.is_early
            job.output = Output(request.pattern, request.machine, request.existing, request.mode == DELIVER)
            job.output.had_command = request.mode == WAIT
            if not request.waits_for_files:
                self._open(job)
            if request.movie:
                movie = job.movie = self._add(request, (1,), request.machine, shot=job, version=job.version)
                movie.output = Output(request.movie_file, request.machine, request.existing, True, {1})
                self._claim(movie, request.movie_file, (1,))
        if waiting := [job for job in jobs.values() if job.request.mode == WAIT]:
            movies = [job.movie for job in waiting if job.movie]
            self.commands.append(
                Command(waiting[0].machine, {job: set(job.frames) for job in waiting}, movies)
            )
        return list(jobs.values())

    def _add(self, request: Request, frames: tuple[int, ...], machine: str, **more: object) -> Job:
        self.jobs.append(Job(len(self.jobs), request, frames, machine, **more))
        self._ranks[self.jobs[-1]] = len(self.jobs)
        return self.jobs[-1]

    def _open(self, job: Job) -> None:
        """The job's files are read."""
        request = job.request
        job.version = self.scenes[request.shot, request.scene]
        if request.scene == "comp":
            plate = f"{request.shot}/{PLATE}"
            source = job.after.newest  # it keeps its claim if it is given another destination
            job.plate = self.files[plate]
            job.reads_after = self.owner(plate) is source and not (
                source.output and source.output.path(1) != plate
            )
        if request.mode != DETACH:
            self._claim(job, request.pattern, job.frames)
        if request.mode == DELIVER:
            job.output.due = set(job.frames)

    # --- operations -----------------------------------------------------------------------------------

    def cancel(self, job: Job) -> None:
        for one in job.with_movie():
            one.cancelled = one.cancelled or not one.done
            if one.cancelled and not one.rendered:
                self._give_back(one)

    def delete(self, job: Job) -> None:
        for one in job.with_movie():
            one.deleted = True
            self._give_back(one)

    def rerender(self, job: Job, frames: Iterable[int]) -> None:
        job.was_changed = True
        for frame in frames:
            job.rendered.pop(frame, None)
            job.failed.discard(frame)
            if job.output and frame in job.output.written:
                job.output.written.remove(frame)
                job.output.due.add(frame)
                job.output.replaceable.add(frame)
        for movie in self.live:
            if movie.shot is job and not movie.cancelled:
                self.rerender(movie, (1,))

    def encode(self, shot: Job, file: str, existing: str) -> Job:
        """A separate command makes a movie. Of the operations on its shot, only a rerender reaches it."""
        movie = self._add(shot.request, (1,), shot.machine, shot=shot, version=shot.version)
        movie.output = Output(file, shot.machine, existing, True, {1})
        owners = {self.owner(shot.output.path(frame)) for frame in shot.frames} if shot.output else set()
        movie.shows_replaced_job = any(owner.rendered for owner in owners - {shot, None})
        self._claim(movie, file, (1,))
        return movie

    def resubmit(self, old: Job, machine: str) -> Job:
        """The new job takes the old one's place, with its movie."""
        new, old.was_changed = self._successor(old, machine), True
        for movie in old.with_movie()[1:]:
            new.movie = self._successor(movie, machine)
            new.movie.shot, new.movie.is_stale = new, False
        for one in old.with_movie():
            if not one.ended:
                one.cancelled = True
                if not one.rendered:
                    self._give_back(one)
        return new

    def _successor(self, old: Job, machine: str) -> Job:
        kept = {
            name: getattr(old, name)
            for name in ("version", "plate", "after", "reads_after", "is_stale", "has_lost_plate")
        }
        new = old.successor = self._add(old.request, old.frames, machine, **kept)
        new.scout, new.max_nodes, new.is_early = old.scout, old.max_nodes, old.is_early
        self._ranks[new] = min(rank for job, rank in self._ranks.items() if job.newest is new)
        if (before := old.output) is None:
            return new
        is_delivered = before.is_delivered or before.had_command or bool(before.written)
        # On another machine, --overwrite no longer covers the files that other requests have taken since.
        is_narrowed = before.existing == OVERWRITE and machine != before.machine
        existing = REFUSE if is_narrowed else before.existing
        output = new.output = Output(before.pattern, before.machine, existing, is_delivered)
        output.due = set(old.frames) if is_delivered else set()
        output.replaceable = self.owned(old, before.written | before.replaceable)
        for frame in output.due:
            path = output.path(frame)
            owner = self.owner(path)
            if owner is not None and owner.newest is new:  # the user has let an earlier version take it back
                self._claim(new, output.pattern, (frame,))
                if owner.output.pattern == output.pattern:
                    output.replaceable |= {frame} & (owner.output.written | owner.output.replaceable)
            elif owner in (None, old.gave_back.get(path)):
                self._claim(new, output.pattern, (frame,))
            elif self._has_left(owner, output, frame):
                self._claim(new, output.pattern, (frame,))
                output.replaceable |= {frame} & owner.output.replaceable
                continue
            if is_narrowed and self.owner(path) is new:
                output.replaceable.add(frame)
        return new

    def _has_left(self, owner: Job, output: Output, frame: int) -> bool:
        """Whether a job took this file over and then ended without writing it. A resubmission may have it."""
        theirs = owner.output
        is_same = theirs is not None and (theirs.pattern, theirs.machine) == (output.pattern, output.machine)
        return is_same and frame in theirs.due and not owner.deleted and not self.is_under_way(owner)

    def copy(self, job: Job, pattern: str, frames: Collection[int], machine: str) -> None:
        """A client writes frames of a job that is done."""
        self._claim(job, pattern, frames)
        for frame in frames:
            self._replace(job, pattern, frame, {machine})

    def collect(self, job: Job, pattern: str, existing: str, machine: str) -> None:
        """A command writes all frames of a job that is done. That is a copy, unless the job has no better destination."""
        self.copy(job, pattern, job.frames, machine)
        old = job.output
        if old is None or old.pattern != pattern:
            if old is not None and (old.is_delivered or self.owned(job, old.due) or job.is_written):
                return
            job.output = Output(pattern, machine, existing)
        job.output.written, job.output.due, job.output.had_command = set(job.frames), set(), True
        job.has_written = True

    def deliver(self, job: Job, pattern: str, existing: str, machine: str) -> None:
        """The job gets a new destination, or takes back all files of the one that it has."""
        if job.output and job.output.pattern == pattern:
            written = self.owned(job, job.output.written)
            job.output = replace(job.output, existing=existing, is_delivered=True, written=written)
        else:
            job.output, job.has_written = Output(pattern, machine, existing, True), False
        job.output.due = set(job.frames) - job.output.written
        self._claim(job, pattern, job.output.due)

    def stop(self, machine: str) -> None:
        """The commands that wait on a node end with it. Nobody writes their other frames."""
        for command in self.commands:
            if command.machine == machine and not command.ended:
                command.to_write, command.movies, command.succeeds = {}, [], False

    # --- what the farm then does by itself --------------------------------------------------------------

    def run_until_idle(self) -> None:
        for _ in self.jobs:  # enough rounds for the longest chain of jobs
            for job in sorted(self.live, key=lambda job: not job.version):  # a request reads the last plate
                if not job.version and not job.cancelled and self._has_its_files(job):
                    self._open(job)
                self._render(job)
                for frame in self.owned(job, job.output.due & job.rendered.keys()) if job.output else ():
                    if self._write(job, frame):
                        job.output.due.remove(frame)
                self._write_by_commands(job)
        for command in self.commands:
            self._follow(command)
        for file in self.job_files.values():
            if file.job and not file.job.newest.deleted:
                file.was_done = file.job.newest.is_written
        for job in self.jobs:
            owners = {self.owner(job.output.path(frame)) for frame in job.frames} if job.output else set()
            job.was_changed |= any(
                one.rendered or one.has_written or one.was_changed for one in owners - {job, None}
            )
            if job.reads_after and job.after.newest.rendered.get(1, job.plate) != job.plate:
                job.is_stale = True
            if job.shot and job.rendered:
                current = job.shot.newest
                is_other = (
                    current.done and tuple(map(current.rendered.get, current.frames)) != job.rendered[1]
                )
                job.is_stale |= job.shot.is_stale or is_other

    def _has_its_files(self, job: Job) -> bool:
        is_written = not job.awaits and not self.is_under_way(job.after.newest)
        return is_written and f"{job.request.shot}/{PLATE}" in self.files

    def _render(self, job: Job) -> None:
        if job.shot and (job.shot.cancelled or job.shot.deleted) and not job.rendered:
            job.cancelled = True  # its frames will never exist
        if (
            not self.is_rendering
            or not job.version
            or job.paused
            or job.is_early
            or job.cancelled
            or job.awaits
        ):
            return
        if job.shot is not None:
            if job.shot.done and not job.rendered:
                job.rendered[1] = tuple(job.shot.rendered[frame] for frame in job.shot.frames)
            return
        plate = (job.plate.version, job.plate.take) if job.plate else ()
        for frame in (
            set(job.limit or job.frames).intersection(job.scouts or job.frames)
            - job.rendered.keys()
            - job.failed
        ):
            if frame in self.broken:
                job.failed.add(frame)
            else:
                job.rendered[frame] = Stamp(job.version, frame, self.take, *plate)

    def _write(self, job: Job, frame: int) -> bool:
        """Returns False if the frame is held, because a file has appeared that no flag covers."""
        output = job.output
        path = output.path(frame)
        lost = {one for one in self.owned(job, output.written) if output.path(one) in self.unknown_files}
        output.written -= lost
        output.due |= lost
        if path in self.unknown_files:
            return False
        if path not in self.files or output.existing == OVERWRITE or frame in output.replaceable:
            # Other machines hear of a delivery only from the job's submitter.
            self._replace(
                job,
                output.pattern,
                frame,
                {DESK, RACK} if job.machine == output.machine else {output.machine},
            )
        elif output.existing == REFUSE:
            return False
        output.written.add(frame)
        job.has_written = True
        if job.request.masks and not job.shot:
            self._write_mask(job, frame)
        return True

    def _write_mask(self, job: Job, frame: int) -> None:
        """The file is that of the latest request. All other jobs that have the frame count as replaced."""
        path = path_of(job.request.masks, frame)
        writers = self._mask_writers.setdefault(path, set())
        writers.add(job)
        latest = max(writers, key=lambda one: (self._ranks[one], one.number))
        if latest is job:
            self.files[path] = job.rendered[frame]
        for old in writers - {latest}:
            old.output.replaced.add(frame)
            old.was_changed = True

    def _replace(self, job: Job, pattern: str, frame: int, informed: set[str]) -> None:
        """Write a file. `informed` are the machines that get to know it."""
        path = path_of(pattern, frame)
        self.files[path] = job.rendered[frame]
        for old in self.jobs:  # receipts outlive their jobs, and need no `after`
            old.was_changed |= old.deleted and old.output is not None and old.output.pattern == pattern
            old.has_lost_plate |= (
                old.plate not in (None, self.files[path]) and path == f"{old.request.shot}/{PLATE}"
            )
        for old in self.live:
            output = old.output
            if output is None or output.pattern != pattern:
                continue
            if old is job:
                output.replaced.discard(frame)
            elif frame in output.written and output.machine in informed:
                if old.done and not output.replaced and not old.successor:
                    for movie in (job for job in self.live if not job.shows_replaced_job):
                        movie.is_stale |= movie.shot is old and output.machine in (
                            old.machine,
                            movie.machine,
                            RACK,
                        )
                output.replaced.add(frame)
                old.was_changed = True
                for comp in self.live if old.done and path.endswith(PLATE) else ():
                    comp.is_stale |= comp.reads_after and comp.after is old and comp.plate != self.files[path]

    def _write_by_commands(self, job: Job) -> None:
        for command in self.commands:
            for frame in command.to_write.get(job, set()) & job.rendered.keys():
                command.to_write[job].remove(frame)
                is_own = bool(self.owned(job, (frame,)))
                command.succeeds &= is_own and self._write(job, frame)
                if not is_own:  # the node writes it if the name is given back
                    job.output.due.add(frame)

    def _follow(self, command: Command) -> None:
        """A command follows a resubmitted job to its successor. It leaves the frames that a job has not rendered to the node."""
        for job, frames in list(command.to_write.items()):
            last = job if job.done else job.newest
            if job.ended or job.is_stuck:
                job.output.due |= frames
                frames.clear()
            if (last.ended and not self.is_under_way(last)) or last.is_stuck:
                del command.to_write[job]
                command.finished += [] if last.deleted else [last]
                command.succeeds &= last.is_written and not last.deleted
        for movie in [] if command.to_write else list(command.movies):
            last = movie if movie.done else movie.newest
            if not self.is_under_way(last) or not last.shot.done:
                command.movies.remove(movie)
                command.succeeds &= last.is_written and not last.deleted
                command.succeeds &= not (last.shot.output and last.shot.output.replaced)
