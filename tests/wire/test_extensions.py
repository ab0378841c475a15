"""Records gain fields and enum values without changing released bytes, and keep those of later releases."""

from __future__ import annotations

from dataclasses import dataclass, fields, replace
from typing import Annotated

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.api.convert import from_json, to_json
from mesh.engines.options import BadOptions, option, pack, unpack
from mesh.model.bounds import AtMost
from mesh.model.extensible import Extensible, OpenEnum, added, features_of, without_additions
from mesh.model.features import SUPPORTED, Feature, feature_names
from mesh.model.manifest import Manifest
from mesh.model.policy import FrameOrder, JobPolicy
from mesh.model.tolerance import Tolerance
from mesh.model.traits import Picture, Traits
from mesh.wire.cbor import dumps, loads
from mesh.wire.codec import BadMessage, Unencodable, decode_record, encode_record
from mesh.wire.jobs import Edit
from mesh.wire.ledger import AuditFact
from mesh.wire.roster import Statement
from tests.support.wire_strategies import instances

BASIC, STEREO, DEEP = Feature.EXTENSIBLE_RECORDS, 1 << 60, 1 << 61
SIGNED = (Manifest, Picture, Traits, Tolerance, JobPolicy, Edit, Statement, AuditFact)


class Eye(OpenEnum):
    LEFT = "left"
    BOTH = "both", STEREO


@dataclass(frozen=True, slots=True)
class First(Extensible):
    name: str
    size: int = 0


@dataclass(frozen=True, slots=True)
class Second(Extensible):
    name: str
    size: int = 0
    note: str = added("")
    eye: Eye = added(Eye.LEFT)


@dataclass(frozen=True, slots=True)
class Third(Extensible):
    name: str
    size: int = 0
    note: str = added("")
    eye: Eye = added(Eye.LEFT)
    depths: Annotated[tuple[float, ...], AtMost(4)] = added((), DEEP)


def test_added_fields_at_their_defaults_change_no_byte():
    assert (
        encode_record(Third("a"))
        == encode_record(Second("a"))
        == encode_record(First("a"))
        == b"\x82\x61a\x00"
    )


@given(instances(Third), st.sampled_from((First, Second)))
def test_an_older_release_encodes_a_newer_record_to_the_same_bytes(newest, older):
    data = encode_record(newest)
    assert encode_record(decode_record(older, data)) == data


def test_unknown_fields_survive_a_change_of_known_ones():
    older = decode_record(First, encode_record(Third("a", depths=(0.5,))))
    assert decode_record(Third, encode_record(replace(older, size=2))) == Third("a", 2, depths=(0.5,))


@pytest.mark.parametrize("cls", SIGNED, ids=lambda cls: cls.__name__)
@given(data=st.data())
def test_every_signed_record_keeps_the_fields_of_a_later_release(cls, data):
    written = loads(encode_record(data.draw(instances(cls))))
    defaults = [field.default for field in fields(cls) if field.name != "unknown"][len(written) :]
    defaults = [loads(encode_record(one)) if isinstance(one, Extensible) else one for one in defaults]
    later = dumps([*written, *defaults, "new", (1, b"\0", None, 0.1)])
    record = decode_record(cls, later)
    assert encode_record(record) == later
    assert features_of(record) & BASIC


def test_an_unknown_enum_value_is_kept_and_equals_no_member():
    data = dumps([1, "", (), (), 0, "spiral", (), False, 0, ""])
    policy = decode_record(JobPolicy, data)
    assert policy.order == "spiral"
    assert policy.order not in list(FrameOrder)
    assert encode_record(policy) == data
    assert features_of(policy) == BASIC
    with pytest.raises(ValueError, match="spiral"):
        FrameOrder("spiral")


@pytest.mark.parametrize("value", [7, "", "x" * 33, "\x1b[2J", b"spiral"])
def test_an_enum_value_that_no_release_would_write_is_refused(value):
    with pytest.raises(BadMessage, match=r"JobPolicy\.order"):
        decode_record(JobPolicy, dumps([1, "", (), (), 0, value]))


@pytest.mark.parametrize("unknown", ["x" * 1024, float("nan"), [[[[[[0]]]]]]])
def test_unknown_fields_are_bounded(unknown):
    with pytest.raises(BadMessage):
        decode_record(First, dumps(["a", 0, unknown]))


@pytest.mark.parametrize("unknown", [b"\xff", b"\x80", b"\x81\x18\x01", "text"])
def test_malformed_unknown_fields_are_never_sent(unknown):
    with pytest.raises(Unencodable):
        encode_record(First("a", unknown=unknown))


def test_a_released_field_cannot_follow_an_added_one():
    @dataclass(frozen=True, slots=True)
    class Wrong:
        new: int = added(0)
        forgotten: int = 0

    with pytest.raises(TypeError, match="must be added too"):
        encode_record(Wrong())


@pytest.mark.parametrize(
    ("record", "features"),
    [
        (Third("a", 5), 0),
        (Third("a", note="n"), BASIC),
        (Third("a", eye=Eye.BOTH), BASIC | STEREO),
        ((First("a"), Third("a", depths=(1.0,))), BASIC | DEEP),
    ],
)
def test_a_record_needs_the_features_of_what_it_uses(record, features):
    assert features_of(record) == features


def test_a_record_can_be_reduced_to_its_released_fields():
    newer = decode_record(Second, encode_record(Third("a", 5, "n", Eye.BOTH, (1.0,))))
    assert without_additions(newer) == Second("a", 5)


def test_features_of_later_releases_are_named_by_their_bits():
    assert feature_names(BASIC | STEREO) == ("extensible-records", "feature-60")
    assert SUPPORTED.bit_count() == len(Feature)


def test_unknown_fields_are_no_part_of_json():
    picture = Picture(4, 4, unknown=dumps([1]))
    assert "unknown" not in to_json(picture)
    assert from_json(Picture, to_json(picture) | {"unknown": "ff"}) == Picture(4, 4)


@dataclass(frozen=True, slots=True)
class OldOptions:
    samples: int = option(1, "Samples.")


@dataclass(frozen=True, slots=True)
class NewOptions:
    samples: int = option(1, "Samples.")
    stereo: bool = option(False, "Render both eyes.", feature=STEREO)


def test_a_new_engine_option_needs_its_feature_only_when_it_is_set():
    assert unpack(OldOptions, pack(NewOptions(8)), "engine") == OldOptions(8)
    assert (features_of(NewOptions(8)), features_of(NewOptions(stereo=True))) == (0, BASIC | STEREO)


def test_an_unknown_engine_option_is_refused_and_not_dropped():
    with pytest.raises(BadOptions, match="2 fields, of which this release knows 1"):
        unpack(OldOptions, pack(NewOptions(stereo=True)), "engine")
