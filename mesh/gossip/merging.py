"""The receiving side of push-pull: merges a peer's records into the member table, and answers its requests."""

from __future__ import annotations

from mesh.gossip import signatures
from mesh.gossip.dead_pings import DeadPinger
from mesh.gossip.detector import Detector
from mesh.gossip.member_records import MemberRecords
from mesh.gossip.push_pull import PushPull
from mesh.gossip.table import MemberTable
from mesh.model.ids import NodeId
from mesh.model.status import NodeState
from mesh.wire.gossip import Sync, SyncRecords, SyncWanted, handle_of

_MAX_DEAD_PINGS = 16
"""The maximum number of dead members that one batch of records makes this node ping."""


class PushPullReceiver:
    def __init__(
        self,
        table: MemberTable,
        push_pull: PushPull,
        member_records: MemberRecords,
        detector: Detector,
        dead_pinger: DeadPinger,
    ) -> None:
        self._table = table
        self._push_pull = push_pull
        self._member_records = member_records
        self._detector = detector
        self._dead_pinger = dead_pinger

    def received(self, sender: NodeId, message: Sync | SyncRecords | SyncWanted, now: float) -> None:
        """Handles one message of a push-pull: answers a digest, merges records, or sends the records that the
        peer asks for."""
        match message:
            case Sync():
                self._member_records.merge(message.record, now)
                self._push_pull.answer_digest(sender, message)
            case SyncRecords():
                self._merge(message, now)
            case SyncWanted():
                self._push_pull.send_wanted(sender, message)

    def _merge(self, batch: SyncRecords, now: float) -> None:
        """Merges the records and accusations of a push-pull.

        If a member of our site is still dead here after its record has been merged, the peer disagrees
        about it, so the member is pinged directly. After such a dispute, or if there were unknown members,
        the tables may differ further, so the next push-pull comes soon.
        """
        new_members, disputed = 0, []
        for record in batch.records:
            handle = handle_of(signatures.node_of(record.public_key))
            state = self._table.state(handle)
            # Updates of live members are spread as rumours. So are those of any known member of another site:
            # if it has come back, our site may not hear of it otherwise, because the same record in a later
            # bulletin is no longer new to us.
            is_remote = state is not None and not self._table.is_in_own_site(handle)
            self._member_records.merge(
                record, now, rumour=is_remote or state in (NodeState.ALIVE, NodeState.SUSPECT)
            )
            new_members += state is None
            is_still_dead = state is NodeState.DEAD and self._table.state(handle) is NodeState.DEAD
            if is_still_dead and self._table.is_in_own_site(handle):
                disputed.append(handle)
        for accusation in batch.accusations:
            self._detector.on_accusation(accusation, now)
        for handle in disputed[:_MAX_DEAD_PINGS]:
            self._dead_pinger.ping(handle, now)
        if new_members or disputed:
            self._push_pull.sync_soon(now)
