"""The machines that a session has borrowed: chooses them, keeps in touch with them, and sends them tasks."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import field, replace

from mesh.lazy.dataclasses import dataclass
from mesh.live.context import HEARTBEAT_SECONDS, SILENCE_SECONDS, LiveContext
from mesh.live.events import Lender, LenderSupply, SetScene
from mesh.model.ids import NodeId
from mesh.model.live_status import MAX_MACHINES
from mesh.model.live_view import Deltas, deltas_since
from mesh.wire.live import LiveEnd, LiveId, LiveMerge, LiveOffer, LiveTarget, LiveTask, LoanReport, LoanStage

_ASSUMED_SECONDS = 4e-6
"""For one sample of one pixel on one thread, until a machine has been timed."""
_MAX_PAUSE_SECONDS = 60.0


@dataclass(slots=True, eq=False)
class Loan:
    """The viewer's record of one borrowed machine."""

    lender: Lender
    number: int
    heard_at: float
    pixel_seconds: float
    """How long the machine takes for one sample of one pixel."""
    is_timed: bool = False
    """Whether `pixel_seconds` has been measured under this loan."""
    offer: LiveOffer | None = None
    """The last offer that was sent to it."""
    stage: LoanStage | None = None
    """None until it has answered."""
    tasks: int = 0
    queued: list[int] = field(default_factory=list)
    """The numbers of its unfinished tasks."""
    epoch: int = 0
    """The epoch of its last task."""
    deltas: Deltas = ()
    """The deltas that it has been sent."""
    turnaround: float | None = None
    """The seconds from its last range being granted until it was merged."""
    is_slow: bool = False
    """It has not reported since it let a coarse picture wait, or began to denoise."""
    denoise_error: str = ""

    @property
    def node(self) -> NodeId:
        return self.lender.node


@dataclass(frozen=True, slots=True)
class LoanBackoff:
    """A back-off: why a machine is not borrowed again before `until`. `count` is the number of back-offs in a row."""

    name: str
    reason: str
    failed: bool
    count: int
    until: float


class Loans:
    def __init__(self, context: LiveContext, session: LiveId, scene: SetScene) -> None:
        self._context = context
        self._session = session
        self._scene = scene
        self._loans: dict[NodeId, Loan] = {}
        self._standby = False
        self._at_rest = False
        self._heartbeat_at = 0.0
        self._must_review = True
        self._relays: dict[str, NodeId] = {}
        self._merges: dict[NodeId, LiveMerge] = {}
        self.backoffs: dict[NodeId, LoanBackoff] = {}
        self.supply = LenderSupply((), 0, 0)

    def __iter__(self) -> Iterator[Loan]:
        """Iterate over the machines that are lent now."""
        return iter(() if self._standby else tuple(self._loans.values()))

    def get(self, node: NodeId) -> Loan | None:
        return self._loans.get(node)

    def is_current(self, loan: Loan) -> bool:
        return self._loans.get(loan.node) is loan

    def is_source(self, node: NodeId) -> bool:
        return node in self._loans or node in self._merges

    def ready(self, pixels: int) -> list[Loan]:
        """Return the machines that have the scene open, sorted by how soon they would deliver one sample
        of `pixels` pixels."""
        ready = (loan for loan in self if loan.stage is LoanStage.READY)
        return sorted(ready, key=lambda loan: (loan.is_slow, delay_of(loan, pixels)))

    # --- events ---------------------------------------------------------------------------------------

    def replace_scene(self, scene: SetScene) -> None:
        """Restart every loan with a new scene, and clear the back-offs."""
        self._scene = scene
        self.backoffs.clear()
        for loan in list(self._loans.values()):
            self._renew(loan)
        self.review_soon()

    def retry_soon(self) -> None:
        """Shorten the pauses after failures, because the view or a value that has now changed may have caused them."""
        soon = self._context.now + HEARTBEAT_SECONDS
        for node, setback in self.backoffs.items():
            if setback.failed and setback.until > soon:
                self.backoffs[node] = replace(setback, until=soon)

    def review_soon(self) -> None:
        self._must_review = True

    def on_report(self, loan: Loan, report: LoanReport) -> None:
        """Update a loan from its worker's report.

        A broken loan is restarted. A refused or failed one ends, and its machine is backed off unless it
        was only on standby.
        """
        loan.heard_at, loan.is_slow = self._context.now, False
        if report.stage is LoanStage.BROKEN:
            self._renew(loan)
        elif report.stage in (LoanStage.REFUSED, LoanStage.FAILED):
            del self._loans[loan.node]
            if loan.offer is not None and not loan.offer.standby:
                self._back_off(loan, report.reason, failed=report.stage is LoanStage.FAILED)
            self.review_soon()
        else:
            loan.stage, loan.denoise_error = report.stage, report.denoise_error
            # A task is unfinished if it has not reached the worker yet, or if the worker still lists it.
            loan.queued = [task for task in loan.queued if task > report.tasks or task in report.queued]
            if report.rendered is not None:
                self.backoffs.pop(loan.node, None)

    def on_send_failed(self, to: NodeId, number: int) -> None:
        if (loan := self._loans.get(to)) is not None and loan.number == number:
            self._renew(loan)

    def close(self) -> None:
        for node in list(self._loans):
            self._release(node)

    # --- tasks ----------------------------------------------------------------------------------------

    def send_task(
        self,
        loan: Loan,
        target: LiveTarget,
        deltas: Deltas,
        samples: tuple[int, int] = (0, 0),
        coarse: tuple[int, int] | None = None,
    ) -> None:
        """Send a task, with the deltas that the machine lacks. Without samples, it only cancels outdated work."""
        if loan.epoch != target.epoch:
            loan.queued.clear()
        lacking = () if deltas is loan.deltas else deltas_since(loan.deltas, deltas)
        loan.tasks, loan.epoch, loan.deltas = loan.tasks + 1, target.epoch, deltas
        if samples[0] < samples[1]:
            loan.queued.append(loan.tasks)
        task = LiveTask(self._session, loan.number, loan.tasks, target, lacking, *samples, coarse)
        self._context.send(loan.node, task)

    def direct_relays(self, target: LiveTarget) -> None:
        """Have the relays merge this epoch, and drop what they have of earlier ones."""
        merges = {}
        for site, relay in self._relays.items():
            sources = tuple(loan.node for loan in self if loan.lender.site == site)
            merges[relay] = LiveMerge(
                self._session, target.epoch, target.view.width, target.view.height, sources
            )
            if merges[relay] != self._merges.get(relay):
                self._context.send(relay, merges[relay])
        self._merges = merges

    # --- choosing machines ----------------------------------------------------------------------------

    def advance(self, *, at_rest: bool, has_work: bool) -> None:
        """Review the loans at each heartbeat and after a change: drop lost machines, rebalance, and send
        offers.

        A session `at_rest` uses only machines that no job or other session needs. If it has no work
        either, its machines go on standby: they are given back, but keep the scene open.
        """
        context = self._context
        standby = at_rest and not has_work
        is_heartbeat = context.reached(self._heartbeat_at)
        if is_heartbeat:
            self._heartbeat_at = context.now + HEARTBEAT_SECONDS
            context.wake(self._heartbeat_at)
        elif (at_rest, standby) == (self._at_rest, self._standby) and not self._must_review:
            return
        self._at_rest, self._standby, self._must_review = at_rest, standby, False
        self.supply = context.farm.supply(self._session, self._scene.manifest, self._scene.policy)
        lenders = {lender.node: lender for lender in self.supply.lenders}
        for node, loan in list(self._loans.items()):
            if node not in lenders:
                self._release(node)
            elif context.now >= loan.heard_at + SILENCE_SECONDS:
                self._release(node)
                self._back_off(loan, "it does not answer", failed=False)
            else:
                loan.lender = lenders[node]
        self.backoffs = {node: setback for node, setback in self.backoffs.items() if node in lenders}
        if not standby:
            self._balance(min(self.supply.spare if at_rest else self.supply.due, MAX_MACHINES))
        self._choose_relays()
        self._send_offers(repeat=is_heartbeat)

    def _balance(self, count: int) -> None:
        """Borrow the best `count` machines that are not backed off, and release all others."""
        now = self._context.now
        usable = [
            lender
            for lender in self.supply.lenders
            if lender.node not in self.backoffs or self.backoffs[lender.node].until <= now
        ]
        chosen = {lender.node: lender for lender in sorted(usable, key=self._rank)[:count]}
        for node in [node for node in self._loans if node not in chosen]:
            self._release(node)
        for node, lender in chosen.items():
            if node not in self._loans:
                pixel_seconds = _ASSUMED_SECONDS / max(1, lender.threads)
                self._loans[node] = Loan(lender, next(self._context.numbers), now, pixel_seconds)

    def _rank(self, lender: Lender) -> tuple[bool, bool, bool, int, bool, int, NodeId]:
        """Sort key for machines to borrow, best first.

        It prefers, in this order: machines that need not be left to another session, those already
        borrowed, those not lent to others, those that few jobs want, near ones, and those with many
        threads. If two sessions share a machine, only the one with the higher number moves away, so they
        cannot chase each other.
        """
        is_mine = lender.node in self._loans
        gives_way = any(not is_mine or other < self._session.number for other in lender.lent_to)
        is_far = not self._context.farm.is_near(lender.node)
        return (
            gives_way,
            not is_mine,
            bool(lender.lent_to),
            lender.wanted_by,
            is_far,
            -lender.threads,
            lender.node,
        )

    def _choose_relays(self) -> None:
        """Choose a relay to merge the sums of each other site. A site with a single worker needs none."""
        sites = [loan.lender.site for loan in self]
        relays = {
            site: self._context.farm.relay_for(site) for site in dict.fromkeys(sites) if sites.count(site) > 1
        }
        self._relays = {site: relay for site, relay in relays.items() if relay is not None}
        self._merges = {node: merge for node, merge in self._merges.items() if node in self._relays.values()}

    def _send_offers(self, *, repeat: bool) -> None:
        """Send an offer to each machine whose loan is new or has changed. With `repeat`, resend all offers
        and merge requests."""
        if repeat:
            for node, merge in self._merges.items():
                self._context.send(node, merge)
        workers = tuple(self._loans)
        for loan in self._loans.values():
            relay, last = self._relays.get(loan.lender.site), loan.offer
            if not repeat and last is not None and (last.relay, last.standby) == (relay, self._standby):
                continue
            loan.offer = LiveOffer(
                self._session,
                loan.number,
                loan.tasks,
                self._scene.manifest,
                () if loan.stage is LoanStage.READY else workers,
                relay,
                self._standby,
            )
            self._context.send(loan.node, loan.offer)

    def _renew(self, loan: Loan) -> None:
        """Restart a loan under a new number, with the next offer. The machine keeps its renderer, and is
        sent all deltas again."""
        self._loans[loan.node] = Loan(
            loan.lender, next(self._context.numbers), loan.heard_at, loan.pixel_seconds
        )

    def _release(self, node: NodeId) -> None:
        del self._loans[node]
        self._context.send(node, LiveEnd(self._session))

    def _back_off(self, loan: Loan, reason: str, *, failed: bool) -> None:
        """Back a machine off, for twice as long with each failure in a row."""
        count = 1 + (self.backoffs[loan.node].count if loan.node in self.backoffs else 0)
        pause = min(_MAX_PAUSE_SECONDS, HEARTBEAT_SECONDS * (1 << min(count - 1, 10)))
        self.backoffs[loan.node] = LoanBackoff(
            loan.lender.name, reason, failed, count, self._context.now + pause
        )


def delay_of(loan: Loan, pixels: int) -> float:
    """Return the expected seconds until a machine delivers one sample of `pixels` pixels."""
    return loan.lender.round_trip + loan.pixel_seconds * pixels
