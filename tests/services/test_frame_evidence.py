"""A fix for flagged frames replaces no other frame, and says how many it covers. A machine is named only with evidence."""

import random
from unittest.mock import Mock

import pytest

from mesh.model.frames import parse_frames
from mesh.model.previews import FrameFlag
from mesh.model.problems.actions import JobRef
from mesh.services.previews.evidence import FrameEvidence

BAD, GOOD = b"b" * 32, b"g" * 32


def fix_for(flagged):
    sheet = Mock(flags=dict.fromkeys(flagged, FrameFlag.BLACK))
    sheet.plain_frames.return_value = [0]
    sheet.ledger.finished = lambda frame: Mock(nodes=[BAD if frame else GOOD])
    node = Mock(**{"directory.node_name.return_value": "ada"})
    (fix,) = FrameEvidence(node, Mock())._flagged(JobRef(bytes(32), "hall"), sheet).fixes
    return fix


@pytest.mark.parametrize("flagged", [sorted(random.Random(1).sample(range(1, 1000), 200)), range(1, 2400, 2)])
def test_of_many_scattered_frames_the_first_are_offered(flagged):
    fix = fix_for(flagged)

    offered = list(parse_frames(fix.request.body["frames"]))
    assert 50 < len(offered) < len(flagged) and offered == list(flagged[: len(offered)])
    assert fix.text == f"Render the first {len(offered)} of them without ada"


def test_frames_that_fit_are_all_offered():
    fix = fix_for([3, 4, 9])
    assert (fix.text, fix.request.body["frames"]) == ("Render them without ada", "3-4,9")


def evidence(attempts=()):
    node = Mock(**{"directory.node_name": {BAD: "ada", GOOD: "bob"}.get})
    node.jobs.attempts.return_value = attempts
    node.jobs.job.return_value = Mock(shares=[])
    return FrameEvidence(node, Mock())


@pytest.mark.parametrize(
    ("flags", "is_blamed"),
    [
        ({3: FrameFlag.OUTLIER}, False),
        ({3: FrameFlag.OUTLIER, 7: FrameFlag.OUTLIER}, True),
        ({3: FrameFlag.BLACK}, True),
    ],
)
def test_one_odd_frame_blames_no_machine(flags, is_blamed):
    sheet = Mock(flags=flags, **{"plain_frames.return_value": [0]})
    sheet.ledger.finished = lambda frame: Mock(nodes=[BAD if frame else GOOD])
    problem = evidence()._flagged(JobRef(bytes(32), "hall"), sheet)
    assert (problem.kind != "job-frames-flagged") == is_blamed
    assert ("ada" in problem.message) == is_blamed


@pytest.mark.parametrize(
    ("nodes", "machine", "place"), [((BAD, BAD), "ada", " on ada"), ((BAD, GOOD), "", "")]
)
def test_failed_frames_name_their_only_machine(nodes, machine, place):
    attempts = [
        Mock(unit=Mock(frame=frame), node=node, forgiven=False, timeout=0, failure="No shader.")
        for frame, node in enumerate(nodes)
    ]
    problem = evidence(attempts)._failed(JobRef(bytes(32), "hall"), Mock(frames_failed=2), Mock())
    assert (problem.kind, problem.facts["machine"]) == ("job-frames-failed", machine)
    assert problem.sentence == f'2 frames failed{place}; the error is "No shader"'
