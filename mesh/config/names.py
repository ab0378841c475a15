"""Node names and tags, in any script. They are kept in Unicode's composed form (NFC), so equal words have equal bytes.

The limits are in UTF-8 bytes, because those of gossip messages and certificates are, in every release.
"""

from __future__ import annotations

import unicodedata

from mesh.model.bounds import cut_to_bytes

MAX_NAME_BYTES = 63
MAX_TAG_BYTES = 32


def composed(text: str) -> str:
    """Return the form in which names and tags are compared. macOS often produces the decomposed one."""
    return unicodedata.normalize("NFC", text)


def read_name(value: object) -> str:
    """An empty name stands for the default. Raises ValueError."""
    return "" if value == "" else _read(value, MAX_NAME_BYTES, "")


def read_tag(value: object) -> str:
    """Raises ValueError."""
    return _read(value, MAX_TAG_BYTES, "tags of ")


def name_from_host(host: str) -> str:
    """Return the host name up to its first dot, made into a valid node name."""
    name = "".join(one if _is_allowed(one) else "-" for one in composed(host.split(".", maxsplit=1)[0]))
    while name and not name[0].isalnum():
        name = name[1:]
    return cut_to_bytes(name, MAX_NAME_BYTES) or "node"


def _read(value: object, max_bytes: int, subject: str) -> str:
    text = composed(value) if isinstance(value, str) else ""
    if not (text[:1].isalnum() and all(map(_is_allowed, text)) and len(text.encode()) <= max_bytes):
        raise ValueError(
            f"{subject}letters, digits, dots, dashes and underscores but no spaces, at most {max_bytes} bytes "
            "(a letter outside A-Z takes 2 to 4), beginning with a letter or digit"
        )
    return text


def _is_allowed(character: str) -> bool:
    """Letters, digits, and the marks with which scripts such as Devanagari and Thai write vowels."""
    return character in "._-" or unicodedata.category(character)[0] in "LNM"
