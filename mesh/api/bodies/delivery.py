"""The request and response bodies of the delivery endpoints."""

from __future__ import annotations

from mesh.lazy.dataclasses import dataclass
from mesh.model.delivery import Destination


@dataclass(frozen=True, slots=True)
class DeliveredFrame:
    frame: int
    files: tuple[str, ...]
    """The frame's picture comes first."""
    kept: tuple[str, ...]
    """Those of `files` that already existed and were left as they were."""


@dataclass(frozen=True, slots=True)
class DeliveryDetail:
    """What this machine knows about the delivery of a job."""

    destination: Destination | None = None
    """None if this machine has no destination for the job."""
    folder: str = ""
    stem: str = ""
    """The name of the files without their extension, such as `shot.####`."""
    extensions: tuple[str, ...] = ()
    written: str = ""
    """The frames that were written, as a frame set."""
    displaced: tuple[str, ...] = ()
    """The IDs of the jobs that were still going to write some of the same files."""
    recent: tuple[DeliveredFrame, ...] = ()
    """The frames that the node has written since the cursor `after`, as far as it remembers them."""
    cursor: int = 0
    left: str = ""
    """The frames that a client has left to the node, as a frame set."""
    ceded: str = ""
    """The frames whose files another job has taken over, as a frame set."""
    held: str = ""
    """The frames that are held because their files were written while the node was off, as a frame set."""
    is_lost: bool = False
    """Whether this machine had a destination for the job and no longer knows it, as after a restore of its data folder."""


@dataclass(frozen=True, slots=True)
class ForgetDrive:
    """A drive that jobs should no longer wait for."""

    mount: str
    """Its mount point, as an absolute path."""


@dataclass(frozen=True, slots=True)
class FilesOnDisk:
    """What has happened to a job's files outside the farm. It does not change the job's verdict."""

    checked: bool = False
    """False on other machines than the submitter, and if the disk did not answer in time."""
    missing: str = ""
    """The written frames that lack a file, or have a truncated one, as a frame set."""
    edited: str = ""
    """The frames with a file that somebody has changed."""
    scene_changes: tuple[str, ...] = ()
    """The first few inputs that differ from what the job has read, such as `tex/wall.png changed`."""
    kept: str = ""
    """The frames that count as written, although the job has left an existing file of theirs in place."""


@dataclass(frozen=True, slots=True)
class WrittenFrames:
    """The frames that a client has written itself."""

    destination: Destination
    frames: str
    """All that it has written so far, as a frame set. It may be empty."""
    kept: str = ""
    """Those of `frames` whose files it found, and left as they were."""
    left: str = ""
    """The frames that it stopped waiting for. The node writes them if they are rendered later, for example after a retry."""
    claimed: bool = False
    """Whether the client has recorded the job as the owner of its files. Otherwise the node does that."""
    copy: bool = False
    """Whether the files are a copy, which never becomes the job's destination."""
