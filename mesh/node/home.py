"""The node's data folder: what survives from one life to the next, and a disk that takes no more."""

from __future__ import annotations

import errno
import logging
import time
from collections.abc import Iterator, Sequence
from contextlib import contextmanager, suppress
from pathlib import Path

from mesh.blocks.disk import FULL
from mesh.config.values import read_endpoint, write_endpoint
from mesh.identity.files import FOLDER_MODE, write_private
from mesh.model.ids import Boot
from mesh.node.errors import HomeFull, HomeUnwritable
from mesh.wire.effects import Address

logger = logging.getLogger(__name__)

MAX_REMEMBERED = 64
_WRONG_CLOCK_MS = 10 * 365 * 86_400_000
"""A life that was numbered so far ahead of the time never was: the file is damaged."""
_DISK = FULL | {errno.EROFS, errno.EACCES, errno.EPERM, errno.EIO}
"""What a disk says that does not take what is written."""


@contextmanager
def writing_in(home: Path) -> Iterator[None]:
    """Around what a node cannot start without having written. Raises HomeUnwritable for a disk that is full, or may not
    be written to."""
    try:
        yield
    except OSError as error:
        if error.errno not in _DISK:
            raise
        kind = HomeFull if error.errno in FULL else HomeUnwritable
        raise kind(home=home, reason=error.strerror) from error


def close_to_others(*folders: Path) -> None:
    """Lets no other user of this machine in, who would find scenes, pictures and jobs there. Whoever made these folders, such as
    an installer or people by hand, may have left them open."""
    for folder in folders:
        with suppress(OSError):  # somebody else's, or on a disk that knows no users
            folder.chmod(FOLDER_MODE)


def next_boot(home: Path) -> Boot:
    """The number of the life that begins now: larger than all before it, also where the clock went back."""
    file, now = home / "boot", time.time_ns() // 1_000_000
    try:
        last = int(file.read_text("ascii"))
    except (OSError, ValueError):
        last = 0
    boot = max(last + 1 if last < now + _WRONG_CLOCK_MS else 0, now)
    write_private(file, f"{boot}\n".encode())
    return Boot(boot)


def remembered_peers(identity: Path) -> tuple[Address, ...]:
    """Where other members were when this node last ran; none where the file is missing or damaged. It is in the identity
    folder, for whoever joins another mesh has others to look for."""
    peers = []
    with suppress(OSError, UnicodeError):
        for line in (identity / "peers").read_text("utf-8").splitlines()[:MAX_REMEMBERED]:
            with suppress(ValueError):  # a member may say that it is anywhere
                peers.append(read_endpoint(line))
    return tuple(peers)


def remember_peers(identity: Path, peers: Sequence[Address]) -> None:
    """Where nobody is known now, those of before stay, for they are all there is to go by after the next start. So they
    do on a disk that is full."""
    kept = tuple(dict.fromkeys(peers))[:MAX_REMEMBERED]
    if not kept or set(kept) == set(remembered_peers(identity)):
        return
    try:
        write_private(identity / "peers", "".join(f"{write_endpoint(each)}\n" for each in kept).encode())
    except OSError as error:
        logger.warning("The addresses of other nodes cannot be saved in %s: %s.", identity, error.strerror)
