"""What can go wrong with this machine's node as a whole, and with what people call things by."""

from __future__ import annotations

import difflib
from collections.abc import Iterable

from mesh.errors import ExitCode, MeshError
from mesh.model.status import JobState


class AlreadyRunning(MeshError):
    """A node already runs with the data folder {home} (process {pid}). Use that one, or set MESH_HOME to
    another folder to run a second node here."""

    kind = "AlreadyRunning"


class HomeUnwritable(MeshError):
    """The node cannot keep its data in {home}: {reason}. Make room there, or the folder writable, or set MESH_HOME to
    another."""

    kind = "HomeUnwritable"


class HomeFull(HomeUnwritable):
    """The disk of the node's data in {home} is full: {reason}. Make room there, or set MESH_HOME to another folder."""

    kind = "HomeFull"


class JobTooNew(MeshError):
    """The job {name} needs {features}, which release {release} on this machine does not have. Upgrade this machine, or run
    the command on {submitter}."""

    kind = "JobTooNew"


class TooMuchSubmitted(MeshError):
    """This machine has submitted as many jobs as all others remember of one. Put more frames into one job, submit on another
    machine, or wait: a job is forgotten {days:g} days after its end (`keep_days` under [jobs] in mesh.toml)."""

    kind = "TooMuchSubmitted"


class UnknownNode(MeshError):
    """No node is called {text!r}.{hint} `mesh nodes` lists those there are."""

    kind = "UnknownNode"
    exit_code = ExitCode.USAGE

    def __init__(self, text: str, known: Iterable[str] = ()) -> None:
        super().__init__(text=text, hint=_near(text, known))


class AmbiguousNode(MeshError):
    """{text!r} may mean several nodes: {candidates}. Use a longer part of the id."""

    kind = "AmbiguousNode"
    exit_code = ExitCode.USAGE


class UnknownJob(MeshError):
    """No job is called {text!r}.{hint} `mesh jobs` lists those this node knows."""

    kind = "UnknownJob"
    exit_code = ExitCode.USAGE

    def __init__(self, text: str, known: Iterable[str] = ()) -> None:
        super().__init__(text=text, hint=_near(text, known))


class AmbiguousJob(MeshError):
    """{text!r} may mean several jobs: {candidates}. Use the id instead."""

    kind = "AmbiguousJob"
    exit_code = ExitCode.USAGE


class JobHasEnded(MeshError):
    """{name} {ended} already; there is nothing left to {action}.{instead}"""

    kind = "JobHasEnded"

    def __init__(self, name: str, state: JobState, action: str) -> None:
        ended = "has failed" if state is JobState.FAILED else f"is {state.value}"
        wanted = state is JobState.CANCELLED and action in ("resume", "retry")
        instead = " `mesh resubmit` renders it anew." if wanted else ""
        super().__init__(name=name, ended=ended, action=action, instead=instead)


class BlobUnavailable(MeshError):
    """{what} cannot be had now: {reason}.{hint}"""

    kind = "BlobUnavailable"

    def __init__(self, what: str, reason: str, hint: str = "") -> None:
        super().__init__(what=what, reason=reason, hint=hint and f" {hint}")


class BlobOnItsWay(MeshError):
    """{what} is on its way from {names}."""

    kind = "BlobOnItsWay"


class BlobWaitsForHours(BlobOnItsWay):
    """{what} is on {names}, from where no blocks travel at this hour; `mesh sites` says from when."""

    kind = "BlobWaitsForHours"


class NotYourJob(MeshError):
    """{name} was submitted on {owner}: only that node, and nodes that can invite others, may {action} it. Run the
    command on one of them."""

    kind = "NotYourJob"


class MayNotSubmit(MeshError):
    """This machine only renders: it was let into the mesh as a worker. Submit on another one; or have an admin remove it,
    and let it in again with `mesh invite --role artist`."""

    kind = "MayNotSubmit"


class UnknownFrame(MeshError):
    """{name} has no frame {frame}; it has {frames}."""

    kind = "UnknownFrame"
    exit_code = ExitCode.USAGE


class LogUnavailable(MeshError):
    """The log cannot be had now: {reason}. It is on {names}, as far as known; ask again when that is back."""

    kind = "LogUnavailable"


class SceneNotKept(MeshError):
    """The scene's {size:.1f} MB do not fit into this node's cache in {folder}, which has room for {room:.1f} MB. Free
    disk space there, or raise `limit` under `[cache]` in mesh.toml, or name a `folder` on a larger disk there."""

    kind = "SceneNotKept"


def _near(text: str, known: Iterable[str]) -> str:
    """A hint at what `text` may be meant to be."""
    close = difflib.get_close_matches(text, list(dict.fromkeys(known)), n=2)
    return f" Did you mean {' or '.join(close)}?" if close else ""
