"""The control socket through which commands reach this machine's node.

It lies in a folder that only the node's user can enter. Every client that the system layer admits is therefore
authorised, and no other user can replace it.
"""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING

from mesh.identity.files import make_private_folder
from mesh.system import sockets

if TYPE_CHECKING:
    import trio

_NAME = "socket"


@contextmanager
def listening(folder: Path) -> Iterator[socket.socket]:
    """The node's end, in `folder`, which is there for as long as this lasts. The caller is the only node of its data
    folder: a socket that is there already was left by one that was killed. Raises OSError."""
    make_private_folder(folder)
    with sockets.listen_local(folder / _NAME) as listener:
        yield listener


async def admits(folder: Path, stream: trio.SocketStream) -> bool:
    """Return whether a new connection comes from the node's user."""
    return await sockets.admit_local(folder / _NAME, stream)


def has_ended(folder: Path) -> bool:
    """Whether the last node here ended in order, rather than died; for whom none answers."""
    return not (folder / _NAME).exists()


def connected(folder: Path, timeout: float) -> socket.socket:
    """A command's end. Raises OSError where no node listens, or it is somebody else's."""
    return sockets.connect_local(folder / _NAME, timeout)
