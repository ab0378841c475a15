"""The decoder of the previous release reads records whose newest fields are set."""

import subprocess
from dataclasses import replace

import pytest

from mesh.model.units import Unit
from mesh.wire.codec import encode_record
from mesh.wire.ledger import Activity, FailureFact
from mesh.wire.orders import MachineProfile
from tools.releases.install import PREVIOUS, has_history, install_previous

pytestmark = pytest.mark.skipif(not has_history(PREVIOUS), reason="run `git fetch --unshallow`")

ENCODE_AGAIN = """
import importlib, sys
from mesh.wire.codec import decode_record, encode_record
for line in sys.stdin:
    module, name, data = line.split()
    cls = getattr(importlib.import_module(module), name)
    print(encode_record(decode_record(cls, bytes.fromhex(data))).hex())
"""


def test_it_skips_the_fields_of_unsigned_records_and_keeps_those_of_signed_ones(tmp_path):
    activity = Activity(Unit(1, 0, 1), 0.5, 90.0)
    failure = FailureFact(Unit(1, 0, 1), "too slow", None, True, 0)
    profile = MachineProfile(name="rack", unlimited_memory=32_000)
    expected = {
        replace(activity, is_queued=True, is_progressing=True): activity,
        replace(failure, timeout=60): failure,
        profile: profile,
    }
    sent = "".join(
        f"{type(record).__module__} {type(record).__name__} {encode_record(record).hex()}\n"
        for record in expected
    )

    done = subprocess.run(
        (install_previous(), "-c", ENCODE_AGAIN),
        input=sent,
        cwd=tmp_path,
        capture_output=True,
        text=True,
        check=False,
    )

    assert done.stdout.split() == [encode_record(record).hex() for record in expected.values()], done.stderr
