"""Messages and records keep the bytes, field order and bounds that each release has (`tools/releases/messages.py`)."""

from __future__ import annotations

import importlib
import json
from contextlib import suppress
from dataclasses import is_dataclass
from pathlib import Path

import pytest

import tests
from mesh.engines.registry import engine
from mesh.model.extensible import features_of
from mesh.net.discovery.beacons import Beacon
from mesh.wire.codec import BadMessage, decode_record, encode_record
from mesh.wire.messages import MESSAGES, decode, encode
from tools.releases.messages import layout

RELEASES = {
    file.parent.name: json.loads(file.read_text())
    for file in sorted((Path(tests.__file__).parent / "releases").glob("*/messages.json"))
}
SHARES_NO_FARM = "b57ee70"
MOVED = {"Beacon": Beacon}
"""Records that are no longer found under their recorded names."""


def entries(section):
    return [
        pytest.param(name, entry, id=f"{release}-{name}-{entry['name']}")
        for release, recorded in RELEASES.items()
        if release != SHARES_NO_FARM
        for name, entry in recorded[section].items()
    ]


def record_class(name):
    module, _, cls = name.partition(".")
    return MOVED.get(name) or getattr(importlib.import_module(f"mesh.wire.{module}"), cls)


def released_part(now, then):
    """Today's layout without the trailing fields and enum values that were added since."""
    if isinstance(now, dict) and isinstance(then, dict):
        return [(name, released_part(now[name], old)) for name, old in zip(now, then.values(), strict=False)]
    if isinstance(now, list) and isinstance(then, list):
        kept = now[: len(then)] if now[0] == "enum" else now
        return [released_part(new, old) for new, old in zip(kept, then, strict=True)]
    return now


def assert_same_layout(cls, entry):
    assert is_dataclass(cls)
    assert released_part(layout(cls), entry["layout"]) == released_part(entry["layout"], entry["layout"])


@pytest.mark.parametrize(("number", "entry"), entries("messages"))
def test_a_released_message_keeps_its_number_layout_and_bytes(number, entry):
    data = bytes.fromhex(entry["bytes"])
    message = decode(data, len(data))
    assert type(message) is MESSAGES[int(number)]
    assert encode(message) == data
    assert_same_layout(type(message), entry)


@pytest.mark.parametrize(("name", "entry"), entries("records"))
def test_a_released_record_keeps_its_layout_and_bytes(name, entry):
    data = bytes.fromhex(entry["bytes"])
    record = decode_record(record_class(name), data, strict=True)
    assert encode_record(record) == data
    assert_same_layout(type(record), entry)


@pytest.mark.parametrize(("name", "entry"), entries("options"))
def test_released_engine_options_keep_their_layout_and_bytes(name, entry):
    data = bytes.fromhex(entry["bytes"])
    options = decode_record(engine(name).options, data, strict=True)
    assert encode_record(options) == data
    assert_same_layout(type(options), entry)


def test_nothing_that_03456bd_writes_needs_a_feature():
    for entry in RELEASES["03456bd"]["messages"].values():
        assert features_of(decode(bytes.fromhex(entry["bytes"]), 1 << 20)) == 0, entry["name"]


def test_a_message_of_b57ee70_is_refused_or_read_as_the_same_kind():
    """Nodes of that release cannot connect, but their type numbers must not come to mean something else."""
    read = 0
    for entry in RELEASES[SHARES_NO_FARM]["messages"].values():
        with suppress(BadMessage):
            message = decode(bytes.fromhex(entry["bytes"]), 1 << 20)
            assert next(iter(layout(type(message))), None) == next(iter(entry["layout"]), None), entry["name"]
            read += 1
    assert read
