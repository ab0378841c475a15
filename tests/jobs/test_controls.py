"""How the values of a job's controls are read, and how a frame is timed."""

from __future__ import annotations

import time
import tomllib
from dataclasses import make_dataclass
from datetime import datetime
from unittest.mock import Mock

import pytest

from mesh.api.terms import JobTerms
from mesh.engines.options import option
from mesh.engines.sleep import Sleep
from mesh.errors import MeshError
from mesh.jobs.spec.options import FIELDS, keys_for, read_text
from mesh.model.controls import CONTROL_OPTIONS, scout_frames
from mesh.model.start_time import read_start
from mesh.model.status import Stage
from mesh.node.rendering.frame_timeout import MIN_LOAD_SECONDS, FrameTimeouts
from tests.services.test_terms import RESOLVER


@pytest.fixture
def in_paris():
    if not hasattr(time, "tzset"):
        pytest.skip("the time zone cannot be set")
    with pytest.MonkeyPatch.context() as patch:
        patch.setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3")
        time.tzset()
        yield
    time.tzset()


@pytest.mark.parametrize(
    ("now", "toml", "expected"),
    [
        ("01-05T12:00+01", '"19:00"', "01-05T19:00+01"),
        ("01-05T12:00+01", '"7:30 pm"', "01-05T19:30+01"),
        ("01-05T12:00+01", '"12am"', "01-06T00:00+01"),
        ("01-05T19:00:40+01", '"19:00"', None),
        ("01-05T19:02+01", '"19:00"', "01-06T19:00+01"),
        ("03-27T20:00+01", '"19:00"', "03-28T19:00+02"),  # the night is an hour shorter
        ("03-27T20:00+01", '"02:30"', "03-28T03:30+02"),  # that time is skipped
        ("10-30T20:00+02", '"02:30"', "10-31T02:30+02"),  # that time occurs twice
        ("10-31T02:45+02", '"02:30"', "10-31T02:30+01"),
        ("01-05T12:00+01", "19:00:00.5", "01-05T19:00+01"),
        ("01-05T12:00+01", "2027-07-01", "07-01T00:00+02"),
        ("01-05T12:00+01", "2027-07-01 19:00:00", "07-01T19:00+02"),
        ("01-05T12:00+01", "2027-07-01T19:00:00Z", "07-01T21:00+02"),
        ("01-05T12:00+01", '"2027-07-01 9:00"', "07-01T09:00+02"),
        ("01-05T12:00+01", '"2027-07-01 07:30 pm"', "07-01T19:30+02"),
        ("01-05T12:00+01", "2027-01-04T19:00:00", None),
    ],
)
def test_a_start_time_is_its_next_occurrence(in_paris, now, toml, expected):
    now, expected = (
        datetime.fromisoformat(f"2027-{one}").timestamp() if one else 0 for one in (now, expected)
    )
    assert read_start(str(tomllib.loads(f"at = {toml}")["at"]), now) == expected * 1000


@pytest.mark.parametrize(
    ("name", "texts"),
    [
        ("start_at", ("7", "25:00", "19:60", "13pm", "tonight", "2027-02-30", "9999-01-01", "05/03/2027")),
        ("frame_timeout", ("-1", "1:30", "nan", "721h")),
        ("scout", ("-1", "101", "1,5")),
        ("max_nodes", ("-1", "1.5")),
    ],
)
def test_an_invalid_value_is_quoted(name, texts):
    for text in texts:
        with pytest.raises(ValueError, match=text):
            read_text(FIELDS[name], text)


@pytest.mark.parametrize("text", ["1.5 hours", "1hr 30mins", "90 minutes", "5400 sec", "1:30:00"])
def test_a_timeout_s_units_can_be_spelled_out(text):
    assert read_text(FIELDS["frame_timeout"], text) == 5400


def test_the_node_reports_all_invalid_controls_of_a_program():
    with pytest.raises(MeshError) as refusal:
        RESOLVER.policy(JobTerms(scout=-1, frame_timeout=float("nan"), max_nodes=10**9, start_at="soon"))
    assert len(refusal.value.each) == 4


def test_an_engine_s_options_of_the_same_names_win():
    options = make_dataclass("Options", [(name, int, option(0, "Its own.")) for name in CONTROL_OPTIONS])
    keys = keys_for(type("Own", (Sleep,), {"options": options})())
    assert [key.of_engine for key in keys if key.name in CONTROL_OPTIONS] == [True] * 4


@pytest.mark.parametrize(
    ("count", "expected"), [(0, ()), (1, (3,)), (3, (-4, 3, 90)), (4, (-4, 0, 3, 90)), (5, ())]
)
def test_scout_frames_are_frames_of_the_job(count, expected):
    assert scout_frames((-4, 0, 3, 7, 90), count) == expected


@pytest.mark.parametrize(("stage", "seconds"), [(Stage.READY, 10), (Stage.OPENING, MIN_LOAD_SECONDS - 100)])
def test_loading_is_timed_apart_from_the_frame(stage, seconds):
    timeouts = FrameTimeouts({1: 10, 2: 0}.get)
    host, unlimited = Mock(current=1), Mock(current=2, stage=Stage.READY)
    for host.stage in [Stage.COMPILING] * 100 + [stage] * seconds:
        timeouts.tick([host, unlimited])
    assert not host.abort.called
    timeouts.tick([host, unlimited])
    assert (host.abort.call_count, unlimited.abort.call_count) == (1, 0)
