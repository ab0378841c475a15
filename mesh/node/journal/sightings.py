"""The journal's entries for the latest run of each member, which outlast gossip and power cuts."""

from __future__ import annotations

from contextlib import suppress

from mesh.gossip.events import Member
from mesh.identity.warrants import expiry_of
from mesh.journal.events import EntryName
from mesh.model.ids import NodeId
from mesh.model.status import NodeState
from mesh.node.journal.cloud_runs import run_records
from mesh.node.journal.writer import JournalWriter, unix_ms
from mesh.node.membership.absences import Absences
from mesh.wire.codec import BadMessage, decode_record, encode_record
from mesh.wire.journal import EntryKind, JournalEntry, MemberSighting

_KEPT_DAYS = 1000
_MAX_RECORD = 2048


def record_sighting(writer: JournalWriter, member: Member) -> None:
    """Record that a member runs, or has left. A later run wins over an earlier one, and a goodbye wins within its run."""
    left, meta = member.state is NodeState.LEFT, member.meta
    boot = min(max(member.boot, 0), 2**60)
    version, present = 2 * boot + left, writer.journal.table.get(EntryKind.MEMBER, member.node)
    if not member.pooled and (present is None or present.version < version):
        sighting = MemberSighting(
            member.name,
            member.address,
            boot,
            left,
            meta.temporary,
            meta.site,
            meta.features,
            meta.release,
            meta.system,
            int(expiry_of(member.warrant).timestamp()) if left else 0,
        )
        body = encode_record(sighting)
        writer.write(JournalEntry(EntryKind.MEMBER.value, member.node, version, unix_ms(), _KEPT_DAYS, body))


def apply_entry(absences: Absences, name: EntryName, entry: JournalEntry | None) -> None:
    """Pass on what an entry of any kind says about members. With None, the journal has dropped the entry."""
    kind, key = name
    if kind == EntryKind.CLOUD_RUN:
        absences.set_cloud_run(key, next((run.name for run in run_records([entry] if entry else [])), None))
    elif kind == EntryKind.MEMBER:
        absences.sightings.pop(NodeId(key), None)
        if entry is not None:
            with suppress(BadMessage):
                sighting = decode_record(MemberSighting, entry.body, _MAX_RECORD)
                absences.sightings[NodeId(key)] = entry.at_ms, sighting
