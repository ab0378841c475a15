"""What `--update` has found out about one shot so far. The steps of `Updater.update` fill it in."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from pathlib import Path

from mesh.jobs.planning.file_states import Comparison, FileState, Protection, State
from mesh.jobs.planning.plan import Continued, PlannedJob
from mesh.jobs.results.receipts import real_file
from mesh.model.frames import format_frames, frames_in_words
from mesh.model.status import JobState, JobStatus
from mesh.model.traits import ending_of
from mesh.system.real_paths import real_path

NEEDED = (State.MISSING, State.STALE)


class ShotWork:
    def __init__(
        self,
        job: PlannedJob,
        shot: Comparison,
        states: list[FileState],
        leftovers: list[FileState],
        own: list[str],
    ) -> None:
        self.job, self.shot = job, shot
        self.states = states
        """The files of the requested frames."""
        self.leftovers = leftovers
        """The other files that the shot has written to the same folder."""
        self.own = own
        """The jobs at its destinations that are of the same shot."""
        self.identical: list[JobStatus] = []
        """The jobs at its destination that have today's recipe."""
        self.source: JobStatus | None = None
        """One of those that has all frames."""
        self.needed_parts: list[Path] = []
        """The movies and the package to submit."""
        self.parts: list[FileState] = []
        """Those that stay as they are."""
        self.continued: list[Continued] = []
        self.superseded: list[str] = []
        self.requests: list[JobStatus] = []
        self.replaces_part = False
        self.abandoned: set[int] = set()
        """The current frames whose names an ended version has claimed. The jobs that wrote them take them back."""
        self._due: set[int] = set()
        self.needed = {file.frame for file in states if file.state in NEEDED}
        self.blocked = {file.frame for file in states if file.state is State.PROTECTED} - self.needed
        """The frames of which no file may be written."""
        self.is_stale = any(file.reason for file in states if file.state in NEEDED)
        self.is_retouched = any(file.state is State.RETOUCHED for file in states)
        current = [file for file in states if file.state in (State.CURRENT, State.RETOUCHED)]
        self.holders = list(dict.fromkeys(file.receipt.job for file in current if file.receipt))
        """The jobs that have written the current files."""
        self.reasons = [file.reason for file in states if file.state in NEEDED and file.reason][:1]
        self._is_new = self.needed == set(job.scene.frames) and not any(file.receipt for file in states)
        is_versioned = self._is_new and job.scene.unversioned is not None
        self.others_version = shot.in_others_version(job.pattern, job.scene.frames) if is_versioned else []
        """If this version folder is empty, some of the shot's files in another, which this machine has no record of."""
        self._missing: dict[str, str] = {}
        """The frames that a reason names as missing, by that reason."""
        if self.needed and not self.reasons:
            verb = "is" if len(self.needed) == 1 else "are"
            missing = f"{frames_in_words(self.needed)} {verb} missing"
            self._missing[missing] = format_frames(self.needed)
            self.reasons = [self._why_new() if self._is_new else missing]

    def _why_new(self) -> str:
        if not self.others_version:
            return "not rendered yet"
        version = Path(self.others_version[0].path).parent.name
        return f"this machine cannot compare the frames in {version}, so it needs a version of its own"

    @property
    def missing_frames(self) -> str:
        """Empty unless their absence is the first reason."""
        return self._missing.get("".join(self.reasons[:1]), "")

    @property
    def outputs(self) -> list[Path]:
        """All its movies and its package."""
        return list(dict.fromkeys((*(movie.output for movie in self.job.movies), *self.job.parts)))

    @property
    def has_whole_job(self) -> bool:
        """Whether one job has or gets all frames."""
        return self.source is not None or self.needed == set(self.job.scene.frames)

    @property
    def encodes_files(self) -> bool:
        """See `ShotUpdate.encodes_files`."""
        movies = (movie.output for movie in self.job.movies if movie.output in self.needed_parts)
        return any(not self.has_whole_job or self.shown_retouches(movie) for movie in movies)

    @property
    def has_own_frames(self) -> bool:
        """Whether any of the requested frames has a file that this machine has written."""
        return any(file.receipt and file.state is not State.MISSING for file in self.states)

    @property
    def outdated_source(self) -> str:
        """The name of an outdated job that the current frames were made from. Rendering them again would not help."""
        return "" if self.is_stale else next(filter(None, map(self.shot.outdated_source, self.holders)), "")

    def take(self, job: JobStatus, frames: set[int], *, is_due: bool) -> None:
        self.continued.append(Continued(job, format_frames(frames), is_due))
        self.needed -= frames
        self._due |= frames if is_due else set()
        is_rendered = not self.needed and all(entry.job.state is JobState.DONE for entry in self.continued)
        if is_rendered and self._is_new and not self.is_stale:
            self.reasons = ["rendered, but not written yet"]

    def overtake(self, frames: set[int], reason: str) -> None:
        """A stale job is going to write these frames, so their files do not stay current."""
        if frames and not self.is_stale:
            # "Not rendered yet" is no reason for a new version, and says nothing that the change does not.
            self.reasons = [reason] if self._is_new else [*self.reasons, reason]
            self.is_stale = True
        self.needed |= frames - self.blocked

    def protect(self, frames: set[int], other_job: str) -> None:
        """A job of another shot is going to write these frames."""
        self.needed, self.blocked = self.needed - frames, self.blocked | frames
        self.states = [
            file.protected(Protection.CLAIMED, other_job) if file.frame in frames else file
            for file in self.states
        ]

    def retouches(self, output: Path) -> list[FileState]:
        """The retouched files that belong in a movie or a package. Each view of a scene has its own movie."""
        job, pattern = self.job, self.job.pattern
        view = next((index for index, movie in enumerate(job.movies) if movie.output == output), 0)
        endings = [ending_of(file) for file in job.scene.files[view : view + 1]]
        endings = endings or ([".png"] if ".png" in pattern.endings else list(pattern.endings))
        return [
            file
            for file in self.states
            if file.state is State.RETOUCHED
            if any(file.path == real_file(f"{pattern.name(file.frame)}{ending}") for ending in endings)
        ]

    def shown_retouches(self, output: Path) -> list[str]:
        """The real paths of the `retouches`, if `output` can be made from files."""
        paths = [real_path(file.path) for file in self.retouches(output)]
        return paths if paths and not why_not_from_files(self.job, [output], self.states) else []

    def kept(self) -> list[FileState]:
        """The files that stay as they are, although they are not current."""
        frames = (file for file in self.states if file.frame not in self._due)
        return [file for file in (*frames, *self.parts) if file.state in (State.RETOUCHED, State.PROTECTED)]


def why_not_from_files(job: PlannedJob, parts: Sequence[Path], states: Iterable[FileState]) -> str:
    """No job has all frames. A movie can be made from their files instead, but a package follows a job."""
    is_package = job.package is not None and job.package.output in parts
    has_pictures = bool(job.scene.files) or ".png" in job.pattern.endings
    if is_package or not has_pictures or any(file.state is State.PROTECTED for file in states):
        return f"all frames must be rendered again, because {parts[-1].name} needs them from one job"
    return ""
