"""What the control API needs of a node. `mesh.node` provides it; tests provide fakes.

All methods run in the node's trio thread. They take and return what `bodies.py` has. Errors are MeshErrors; the API turns
them into HTTP statuses with the sentence in the body, and the client turns them back.
"""

from __future__ import annotations

from collections.abc import AsyncIterator, Collection
from typing import TYPE_CHECKING, Protocol

from mesh.control.bodies import (
    AttemptList,
    CheckRequest,
    FramePage,
    InviteEntry,
    JobAction,
    JobDetail,
    JobPlan,
    LogEntry,
    PendingRequest,
    Removed,
    ResultPage,
    RotatedKey,
    SubmitReceipt,
    SubmitRequest,
)
from mesh.control.delivery.interface import DeliveryControl
from mesh.control.extension.service import ExtensionBuilds
from mesh.control.feed.hub import StatusFeed
from mesh.control.jobs.bodies import (
    DeletedJobs,
    RerenderReceipt,
    RerenderRequest,
    Resubmission,
    ResubmitRequest,
)
from mesh.control.live.bodies import LiveControl
from mesh.control.machines.protocol import MachineControl
from mesh.control.missing.bodies import FileDecision, FilesDecided, MissingList
from mesh.control.monitoring.interface import Monitoring
from mesh.control.movies.interface import Movies
from mesh.control.previews.interface import Previews
from mesh.control.stills.interface import Stills
from mesh.control.terms import JobChange
from mesh.control.uploads.bodies import UploadService
from mesh.identity.roles import Role
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.site_status import SitesCheck, SitesStatus
from mesh.model.status import EventStatus, MeshStatus

if TYPE_CHECKING:
    from mesh.control.projects.service import ProjectUploads
    from mesh.control.web.service import WebService
    from mesh.node.rendering.permission import OwnersPermission


class Administration(Protocol):
    """What admins do to the mesh. All of it raises NotIssuer where this machine is no admin's."""

    def invite(self, role: Role, uses: int, hours: float) -> str:
        """A code that lets `uses` machines join within `hours`. Raises RootKeyAway for admins."""
        ...

    def invites(self) -> tuple[InviteEntry, ...]:
        """Those that still let somebody in, oldest first."""
        ...

    def withdraw(self, text: str) -> int:
        """Takes back the invite that `text` begins, or all where it is empty; how many. Raises UnknownInvite."""
        ...

    def remove(self, text: str, *, with_root_key: bool = False) -> Removed:
        """Puts a node out of the mesh for good. Raises UnknownNode, RemovesItself, and TakesRootKey unless it may
        go `with_root_key`."""
        ...

    def grant(self, text: str) -> str:
        """Makes a node's machine an admin's; its name. Raises UnknownNode, IsAdmin, RootKeyAway."""
        ...

    def revoke(self, text: str) -> str:
        """Takes an admin's right from a node, which stays a member; its name. Raises IsNoAdmin, LastAdmin."""
        ...

    def log(self) -> tuple[LogEntry, ...]:
        """What admins did to the mesh, and everybody to jobs, oldest first."""
        ...

    def rotate_key(self) -> RotatedKey:
        """Replaces the key that seals gossip."""
        ...


class FileSupplier(Protocol):
    """Deals with files that frames wait for because they were not uploaded."""

    def missing(self, job: JobId) -> MissingList: ...

    async def decide(self, job: JobId, decision: FileDecision) -> FilesDecided:
        """Raises NotYourJob, NotWaitedFor, BadDecision, UploadOutside or CannotUpload."""
        ...


class JobOperations(Protocol):
    """Replaces, repeats and removes jobs."""

    async def resubmit(self, job: JobId, request: ResubmitRequest) -> Resubmission:
        """Raises BadFrameSet, NoBuild, and the errors of `plan` and `submit`."""
        ...

    async def rerender(self, job: JobId, request: RerenderRequest) -> RerenderReceipt:
        """Raises NotYourJob, JobHasEnded if the job is cancelled, and errors about the frames or nodes."""
        ...

    async def delete(self, jobs: Collection[JobId]) -> DeletedJobs:
        """Deletes all of the jobs or none. Raises NotYourJob or JobIsNeeded."""
        ...


class MeshService(Protocol):
    @property
    def previews(self) -> Previews: ...

    @property
    def stills(self) -> Stills: ...

    @property
    def extensions(self) -> ExtensionBuilds: ...

    @property
    def live(self) -> LiveControl: ...

    @property
    def movies(self) -> Movies: ...

    def status(self) -> MeshStatus: ...

    def sites(self) -> SitesStatus: ...

    async def check_sites(self) -> SitesCheck:
        """Finds out, by trying, whether this node and those of other sites reach each other."""
        ...

    async def wait_status(self, revision: int, seconds: float) -> MeshStatus:
        """The status as soon as its revision differs from `revision`, or after `seconds`."""
        ...

    def find_node(self, text: str) -> NodeId:
        """By name, short id or hex prefix. Raises UnknownNode, AmbiguousNode."""
        ...

    def find_job(self, text: str, *, reading: bool = False) -> JobId:
        """By short id, hex prefix or exact name. Raises UnknownJob, AmbiguousJob.

        If the request is only `reading`, a name wins over the start of another job's id.
        """
        ...

    def job(self, job: JobId) -> JobDetail: ...

    def frames(self, job: JobId, after: int) -> FramePage:
        """Of a million frames not all at once: the node has other things to do meanwhile."""
        ...

    async def plan(self, job: JobId) -> JobPlan:
        """What the job renders, once its scene is on this node. Raises BlobUnavailable."""
        ...

    def results(self, job: JobId, after: int) -> ResultPage: ...

    def attempts(self, job: JobId, frame: int | None) -> AttemptList:
        """All tries at one frame, failed ones first, or every failed try; and those under way. Raises UnknownFrame."""
        ...

    async def known_files(self, marks: tuple[str, ...]) -> tuple[tuple[Digest, int] | None, ...]:
        """What `put_blob` answered when it was given files with these marks, where all of that is still here."""
        ...

    async def put_blob(self, chunks: AsyncIterator[bytes], name: str, mark: str = "") -> tuple[Digest, int]:
        """Cut a file's bytes into blocks, store them durably; `name` hints at the format, and `known_files` finds it by its
        `mark`, which must be another one whenever the file has changed.

        Returns (root, bytes). Raises DiskFull.
        """
        ...

    def get_blob(self, root: Digest, job: JobId, seconds: float) -> AsyncIterator[bytes]:
        """A blob's bytes, fetched from `job`'s holders first where not here. Raises BlobUnavailable, and BlobOnItsWay where
        it is not here after so many `seconds`."""
        ...

    def pixels(
        self, root: Digest, job: JobId, planes: tuple[str, ...], seconds: float
    ) -> AsyncIterator[bytes]:
        """Some planes of a result, as `plain_pixels` writes them. Raises UnknownPlane, BadPixels, and what `get_blob` does."""
        ...

    def frame_file(self, job: JobId, frame: int, name: str, seconds: float) -> AsyncIterator[bytes]:
        """A file of a frame as its renderer wrote it, such as `*.png`; the first where `name` is empty. Raises UnknownFrame,
        FrameNotRendered, FramesArePixels, UnknownFile, and what `get_blob` does."""
        ...

    def check(self, request: CheckRequest) -> None:
        """Raises all that would keep such a job from being submitted, beside its files."""
        ...

    async def submit(self, request: SubmitRequest) -> SubmitReceipt: ...

    async def submit_pending(self, request: PendingRequest) -> SubmitReceipt:
        """Submit it once all files of its scene are there."""
        ...

    async def act(self, job: JobId, action: JobAction) -> None: ...

    async def change(self, job: JobId, change: JobChange) -> None: ...

    def events(self, after: int) -> tuple[EventStatus, ...]: ...

    async def wait_events(self, after: int) -> tuple[EventStatus, ...]:
        """At least one event newer than number `after`."""
        ...

    @property
    def feed(self) -> StatusFeed: ...

    @property
    def deliveries(self) -> DeliveryControl: ...

    @property
    def administration(self) -> Administration: ...

    @property
    def permission(self) -> OwnersPermission: ...

    @property
    def monitoring(self) -> Monitoring: ...

    @property
    def supplier(self) -> FileSupplier: ...

    @property
    def job_operations(self) -> JobOperations: ...

    @property
    def uploads(self) -> UploadService: ...

    @property
    def projects(self) -> ProjectUploads: ...

    @property
    def web(self) -> WebService: ...

    @property
    def machines(self) -> MachineControl: ...

    async def leave(self) -> None:
        """Hand back claimed work, tell the others, and stop the node."""
        ...
