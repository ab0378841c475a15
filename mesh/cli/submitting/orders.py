"""What submit hands to a node: a scene that is ready, or one whose files are still to come."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, replace
from typing import Any, Protocol

from mesh.api.bodies.core import SubmitReceipt
from mesh.control.client import Client
from mesh.engines.contract import Engine
from mesh.jobs.files.sending import Progress
from mesh.jobs.submission import JobWish, Prepared, job_name, submit, submit_when_complete


class JobOrder(Protocol):
    """A job that somebody wants, to be handed to a node."""

    @property
    def name(self) -> str: ...

    @property
    def engine(self) -> Engine[Any]: ...

    @property
    def warnings(self) -> tuple[str, ...]: ...

    @property
    def frames(self) -> tuple[int, ...]: ...

    @property
    def files(self) -> tuple[str, ...]:
        """Of every frame, where the renderer writes them itself: `*.png`."""
        ...

    @property
    def beside(self) -> tuple[str, ...]:
        """See `Plan.beside`."""
        ...

    @property
    def frame_bytes(self) -> int:
        """Of a frame as it is put together; 0 where that is not known."""
        ...

    @property
    def output(self) -> str:
        """See `Plan.output`."""
        ...

    def only(self, frames: tuple[int, ...]) -> JobOrder: ...

    def with_terms(self, **changes: Any) -> JobOrder:
        """Return the order with these fields of its `JobTerms` replaced."""
        ...

    def send(
        self, client: Client, submits: Callable[[], None], warn: Callable[[str], None], progress: Progress, /
    ) -> SubmitReceipt:
        """`submits` is called when there may be a job from then on; `warn` hears what was not known before."""
        ...


@dataclass(frozen=True, slots=True)
class ReadyOrder:
    """Of a scene that is known to be complete; its files go to the node at once."""

    prepared: Prepared

    @property
    def engine(self) -> Engine[Any]:
        return self.prepared.engine

    @property
    def name(self) -> str:
        return self.prepared.name

    @property
    def warnings(self) -> tuple[str, ...]:
        return self.prepared.warnings

    @property
    def frames(self) -> tuple[int, ...]:
        return self.prepared.plan.frames

    @property
    def files(self) -> tuple[str, ...]:
        return self.prepared.plan.picture.files

    @property
    def beside(self) -> tuple[str, ...]:
        return self.prepared.plan.beside

    @property
    def frame_bytes(self) -> int:
        """That are put together here; a finished frame comes as its files."""
        picture = self.prepared.plan.picture
        return 0 if picture.has_last_step else picture.frame_bytes

    @property
    def output(self) -> str:
        return self.prepared.plan.output

    def with_terms(self, **changes: Any) -> ReadyOrder:
        return ReadyOrder(replace(self.prepared, terms=replace(self.prepared.terms, **changes)))

    def only(self, frames: tuple[int, ...]) -> ReadyOrder:
        return ReadyOrder(replace(self.prepared, plan=replace(self.prepared.plan, frames=frames)))

    def send(
        self, client: Client, submits: Callable[[], None], warn: Callable[[str], None], progress: Progress, /
    ) -> SubmitReceipt:
        return submit(client, self.prepared, submits=submits, warn=warn, progress=progress)


@dataclass(frozen=True, slots=True)
class LateOrder:
    """Of a scene whose files the node is to wait for."""

    job: JobWish

    @property
    def engine(self) -> Engine[Any]:
        return self.job.engine

    @property
    def name(self) -> str:
        return job_name(self.job)

    @property
    def warnings(self) -> tuple[str, ...]:
        return ()

    @property
    def frames(self) -> tuple[int, ...]:
        return self.job.wish.frames or (1,)

    @property
    def files(self) -> tuple[str, ...]:
        return ()

    @property
    def beside(self) -> tuple[str, ...]:
        return ()

    @property
    def frame_bytes(self) -> int:
        return 0

    @property
    def output(self) -> str:
        return ""

    def with_terms(self, **changes: Any) -> LateOrder:
        return LateOrder(replace(self.job, terms=replace(self.job.terms, **changes)))

    def only(self, frames: tuple[int, ...]) -> LateOrder:
        return LateOrder(replace(self.job, wish=replace(self.job.wish, frames=frames)))

    def send(
        self,
        client: Client,
        submits: Callable[[], None],
        _warn: Callable[[str], None],
        _progress: Progress,
        /,
    ) -> SubmitReceipt:
        submits()
        return submit_when_complete(client, self.job)
