"""The text that a new machine pastes: an invite code, alone or as `CODE@HOST:PORT,HOST:PORT`.

The addresses are not signed. They need not be, because the code identifies the mesh that must answer there.
"""

from __future__ import annotations

import re
import unicodedata

from mesh.config.values import read_endpoint, write_endpoint
from mesh.identity.errors import BadInviteCode
from mesh.identity.invites import InviteCode, parse_code
from mesh.lazy.dataclasses import dataclass

MAX_ADDRESSES = 8
MAX_INVITE_LENGTH = 1000
"""A terminal on macOS does not accept a longer line."""
_PUNCTUATION = "\"'`“”„‘’«»<>().,;"


class BadInviteAddress(BadInviteCode):
    """The invite is damaged after its @ sign: {reason}. Copy the whole line again."""

    kind = "BadInviteCode"


@dataclass(frozen=True, slots=True)
class InviteText:
    code: InviteCode
    addresses: tuple[tuple[str, int], ...] = ()

    def __str__(self) -> str:
        if not self.addresses:
            return str(self.code)
        return f"{self.code}@{','.join(map(write_endpoint, self.addresses))}"


def parse_invite(text: str) -> InviteText:
    """Read an invite, ignoring what mail and chat programs add to it. Raises BadInviteCode."""
    letters, at_sign, rest = "".join(map(_plain, text)).strip(_PUNCTUATION).partition("@")
    code = parse_code(letters)
    parts = rest.split(",") if at_sign else []
    if len(parts) > MAX_ADDRESSES:
        raise BadInviteAddress(reason=f"it has more than {MAX_ADDRESSES} addresses")
    return InviteText(code, tuple(_address(part, number) for number, part in enumerate(parts, 1)))


def _plain(character: str) -> str:
    """Drop spaces and invisible characters, and replace typographic dashes."""
    category = unicodedata.category(character)
    if character.isspace() or category == "Cf":
        return ""
    return "-" if category == "Pd" else character


def _address(text: str, number: int) -> tuple[str, int]:
    """The error does not quote the text, which contains the secret if the invite was pasted twice."""
    error = BadInviteAddress(reason=f"address {number} does not have the form HOST:PORT")
    if not re.fullmatch(r"(\[.+\]|[^:]+):\d+", text):  # without a port, the text was cut off
        raise error
    try:
        return read_endpoint(text)
    except ValueError:
        raise error from None
