"""SWIM without Lifeguard, as the control in experiments. If one node confirms a death, all nodes accept
it.

The product has no message that declares a node dead. Plain SWIM has one (Confirm; Das et al., section
4.2), which causes most of its false positives. The control is a `Membership` with our additions turned
off, in which an accusation without an accuser stands for Confirm.
"""

from __future__ import annotations

from mesh.gossip.detector import Detector
from mesh.gossip.membership import Membership
from mesh.gossip.states import MemberFact
from mesh.gossip.suspicions import SuspicionOutcome
from mesh.model.status import NodeState
from mesh.wire.gossip import Accusation, Handle

_NOBODY = Handle(b"")


class _PlainDetector(Detector):
    def on_accusation(self, accusation: Accusation, now: float) -> None:
        target = self._table.get(accusation.target)
        if accusation.accuser != _NOBODY or accusation.target == self._table.me or target is None:
            super().on_accusation(accusation, now)
            return
        state = self._table.state(target.handle)
        confirmed = (accusation.boot, accusation.incarnation) == target.version
        if confirmed and state in (NodeState.ALIVE, NodeState.SUSPECT):
            self._suspicions.dismiss(target.handle)
            self._table.apply(target.handle, MemberFact.ACCUSED, now)
            self._table.apply(target.handle, MemberFact.DECLARED_DEAD, now)
            self._report_outcome(target.handle, SuspicionOutcome.DECLARED_DEAD, now)

    def _report_outcome(self, handle: Handle, outcome: SuspicionOutcome, now: float) -> None:
        super()._report_outcome(handle, outcome, now)
        if outcome is SuspicionOutcome.DECLARED_DEAD:
            self._outbox.queue_rumour(Accusation(handle, *self._table[handle].version, _NOBODY, b""), now)


class PlainSwim(Membership):
    """Plain SWIM membership. Run it with `config.PLAIN_SWIM`."""

    _detector_class = _PlainDetector
