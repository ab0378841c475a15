"""Builds and reads the journal entries for alerts and their receipts.

An alert's key is derived from facts that are the same on every node. Several nodes that observe the same event therefore
write the same entry, and a node that restarts and observes it again finds that it is already there.
"""

from __future__ import annotations

from dataclasses import replace
from hashlib import blake2b

from mesh.model.alerts import AlertEvent
from mesh.wire.codec import BadMessage, decode_record, encode_record
from mesh.wire.journal import Alert, AlertReceipt, EntryKind, JournalEntry

KEPT_DAYS = 30
KEY_SIZE = 16
_MAX_ALERT = 4096


def alert_key(event: AlertEvent, subject: bytes, *episode: int) -> bytes:
    """`subject` is a job or a node, and `episode` distinguishes its repeated events."""
    return blake2b(f"{event} {subject.hex()} {episode}".encode(), digest_size=KEY_SIZE).digest()


def receipt_key(alert: bytes, group: int) -> bytes:
    return alert + group.to_bytes(4)


def is_open(entry: JournalEntry | None) -> bool:
    """Return whether the alert exists and its cause has not gone away. Odd versions are open, and even ones closed."""
    return entry is not None and entry.version % 2 == 1


def raised(key: bytes, alert: Alert, at_ms: int, closed: JournalEntry | None = None) -> JournalEntry:
    """Return the entry that opens an alert, or reopens the `closed` one."""
    version = 1 if closed is None else min(closed.version + 1, 2**62 - 1)
    return JournalEntry(EntryKind.ALERT.value, key, version, at_ms, KEPT_DAYS, encode_record(alert))


def cleared(entry: JournalEntry) -> JournalEntry:
    """Return the entry that closes an open alert."""
    return replace(entry, version=entry.version + 1)


def receipt(alert: JournalEntry, group: int, sender: str, at_ms: int) -> JournalEntry:
    """Return the entry that records that `group` has sent an alert. It outlives the alert, even if the
    machines' clocks differ."""
    key, body = receipt_key(alert.key, group), encode_record(AlertReceipt(sender))
    return JournalEntry(EntryKind.RECEIPT.value, key, 1, max(at_ms, alert.at_ms), 2 * KEPT_DAYS, body)


def read_alert(entry: JournalEntry) -> Alert | None:
    """Decode the alert in an entry, or return None if it is malformed."""
    try:
        return decode_record(Alert, entry.body, _MAX_ALERT) if len(entry.key) == KEY_SIZE else None
    except BadMessage:
        return None


def read_sender(entry: JournalEntry) -> str:
    """Return the name of the node that wrote a receipt."""
    try:
        return decode_record(AlertReceipt, entry.body, _MAX_ALERT).sender
    except BadMessage:
        return "another node"
