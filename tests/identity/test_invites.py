"""Invite codes as people type them."""

from __future__ import annotations

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.identity import certificates
from mesh.identity.certificates import is_signed
from mesh.identity.errors import BadInviteCode
from mesh.identity.invites import InviteCode, matches, new_code, parse_code, proof_statement

codes = st.builds(InviteCode, st.binary(min_size=16, max_size=16), st.binary(min_size=10, max_size=10))


def public_key(code: InviteCode) -> bytes:
    return certificates.raw_public(code.key().public_key())


@given(codes)
def test_a_code_survives_printing_and_careless_typing(code: InviteCode) -> None:
    text = str(code)

    assert [len(group) for group in text.split("-")] == [5] * 9
    assert parse_code(text) == code
    assert parse_code(f" {text.lower().replace('-', ' ')} ") == code
    assert parse_code(text.replace("0", "o").replace("1", "l")) == code


@given(codes, st.integers(0, 44), st.sampled_from("0123456789ABCDEFGHJKMNPQRSTVWXYZ"))
def test_one_mistyped_letter_is_noticed(code: InviteCode, place: int, letter: str) -> None:
    letters = str(code).replace("-", "")
    mistyped = letters[:place] + letter + letters[place + 1 :]

    if mistyped != letters:
        try:
            parsed = parse_code(mistyped)
        except BadInviteCode:
            return
        # The checksum has 16 bits: a slip through it is possible, and must not give the same code.
        assert parsed != code


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "it has 0 letters"),
        ("ABCDE", "it has 5 letters"),
        ("U" * 45, "'U' does not occur"),
        ("A" * 45, "mistyped"),
    ],
)
def test_what_is_no_code_is_explained(text: str, words: str) -> None:
    with pytest.raises(BadInviteCode, match=words):
        parse_code(text)


@given(st.text(max_size=60))
def test_any_text_is_a_code_or_a_sentence(text: str) -> None:
    with pytest.raises(BadInviteCode):
        parse_code(text)


def test_a_code_fits_its_own_mesh_only() -> None:
    code = new_code(b"f" * 32)

    assert matches(code, b"f" * 32)
    assert not matches(code, b"g" * 32)
    assert str(code.secret) not in repr(code)


def test_a_proof_holds_for_exactly_what_it_names() -> None:
    code = InviteCode(b"s" * 16, b"f" * 10)
    named = {
        "nonce": b"n" * 32, "invite": public_key(code), "joiner": b"j" * 32, "name": "bob",
        "door_certificate": b"certificate", "fingerprint": b"f" * 32,
    }  # fmt: skip
    proof = code.key().sign(proof_statement(**named))  # type: ignore[arg-type]

    assert is_signed(public_key(code), proof_statement(**named), proof)  # type: ignore[arg-type]
    for part in named:
        changed = named | {part: "eve" if part == "name" else b"x" * 32}
        assert not is_signed(public_key(code), proof_statement(**changed), proof)  # type: ignore[arg-type]
