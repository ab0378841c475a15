"""A node that ought to have company and has none says so, once, and for as long as it lasts."""

from __future__ import annotations

import pytest

from mesh.config.settings import NodeConfig
from mesh.model.ids import NodeId
from mesh.model.status import NodeState
from mesh.net.discovery.beacons import Beacon, ReceivedBeacon
from mesh.node.network.isolation import GRACE_SECONDS, IsolationDetector, describe_other_mesh, misses_others
from mesh.sites.diagnosis import Diagnosis, FailureCause

ALIVE, SUSPECT, DEAD, LEFT = NodeState
MET = ("192.0.2.5", 7401)


@pytest.mark.parametrize(
    ("missed", "others", "misses"),
    [
        # nobody was met in this life
        (True, [], True),
        (False, [], False),
        # somebody is here
        (True, [ALIVE], False),
        (True, [DEAD, SUSPECT], False),
        # somebody was, and said goodbye or not
        (False, [DEAD], True),
        (False, [LEFT, DEAD], True),
        (True, [LEFT], False),
    ],
)
def test_who_is_missed(missed: bool, others: list[NodeState], misses: bool) -> None:
    assert misses_others(missed, others) is misses


def test_a_node_that_finds_nobody_says_so_until_somebody_answers() -> None:
    searching = IsolationDetector(NodeConfig(), 7401, [("192.0.2.4", 7401)])
    assert not searching.look([], False, 0.0)
    assert not searching.look([], False, GRACE_SECONDS - 1)
    assert searching.look([], False, GRACE_SECONDS)
    assert "Tried 192.0.2.4:7401" in searching.problem.message
    assert "mesh retry" not in searching.problem.message
    # said once, and to be seen for as long as it lasts
    assert not searching.look([], False, 2 * GRACE_SECONDS)
    assert searching.problem
    searching.look([(ALIVE, MET)], False, 3 * GRACE_SECONDS)
    assert not searching.problem
    # and again when all are gone, with what it means for their jobs
    assert not searching.look([(DEAD, MET)], True, 4 * GRACE_SECONDS)
    assert searching.look([(DEAD, MET)], True, 5 * GRACE_SECONDS)
    assert (
        "probably switched off" in searching.problem.message and "firewall" not in searching.problem.message
    )
    assert "`mesh retry JOB`" in searching.problem.message


def test_who_never_knew_anybody_has_reason_to_be_alone() -> None:
    searching = IsolationDetector(NodeConfig(), 7401, [])
    assert not any(searching.look([], False, now) for now in (0.0, GRACE_SECONDS, 10 * GRACE_SECONDS))


def test_the_warning_names_a_clearer_cause_as_soon_as_there_is_one():
    found = [Diagnosis(FailureCause.SILENT, MET)]
    searching = IsolationDetector(NodeConfig(), 7401, [MET], lambda _now: found[-1])
    searching.look([], False, 0.0)
    assert searching.look([], False, GRACE_SECONDS)
    found.append(Diagnosis(FailureCause.FIREWALL, MET))
    assert searching.look([], False, GRACE_SECONDS + 1)
    assert "Beacons arrive from 192.0.2.5" in searching.problem.message
    assert not searching.look([], False, GRACE_SECONDS + 2)
    # and withdraws it when the machine is switched off
    found.append(Diagnosis(FailureCause.SILENT, MET))
    assert not searching.look([], False, GRACE_SECONDS + 3)
    assert "beacons arrive" not in searching.problem.message


def test_the_names_in_another_meshs_beacon_cannot_pose_as_commands():
    beacon = Beacon(b"m" * 8, NodeId(b"n" * 32), 7401, mesh_name="`rm -r` [b]x", node_name="bob\x1b[2J")
    notice = describe_other_mesh("ann-mesh", ReceivedBeacon(beacon, MET)).message
    assert "bob__2J at 192.0.2.5 belongs to another mesh, _rm_-r___b_x." in notice


def test_a_member_that_has_left_in_order_is_missed_once_its_beacons_return():
    searching = IsolationDetector(NodeConfig(), 7401, [], lambda _now: Diagnosis(FailureCause.FIREWALL, MET))
    assert [searching.look([(LEFT, MET)], False, now) for now in (0.0, GRACE_SECONDS)] == [False, True]
