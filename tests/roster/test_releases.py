"""The roster among nodes of other releases."""

from __future__ import annotations

import random

from mesh.model.features import SUPPORTED
from mesh.roster.roster import PeerOnline, Roster, RosterConfig
from mesh.roster.standing import name_of
from mesh.wire.cbor import dumps
from mesh.wire.effects import MessageReceived
from mesh.wire.roster import Deed, RosterKnown, RosterNews, RosterWanted
from tests.support.sched_bench import sent
from tests.support.signed_statements import ADA, ROOT, believed, node, signed

OLD, SAME, NEW = map(node, ("old", "same", "new"))
NEW_DEED = signed("ada's issuer", Deed.unknown("drained"), node("eve"))
NEW_FIELD = signed("ada's issuer", Deed.ROTATED, b"", unknown=dumps(["why"]))
REMOVAL = signed("ada's issuer", Deed.REMOVED, node("eve"))


def roster(*kept):
    def features(other):
        return 0 if other == OLD else SUPPORTED

    return Roster(
        RosterConfig(), ROOT, (ADA, *kept), lambda: (OLD, SAME), believed, random.Random(0), features
    )


def statements(effects, to):
    return {one for news in sent(effects, RosterNews, to) for one in news.statements}


def test_statements_of_a_later_release_are_passed_on_to_nodes_that_can_read_them():
    effects = roster().handle(MessageReceived(NEW, RosterNews((NEW_DEED, NEW_FIELD, REMOVAL))), 0.0)
    assert statements(effects, SAME) == {NEW_DEED, NEW_FIELD, REMOVAL}
    assert statements(effects, OLD) == {REMOVAL}


def test_a_node_of_0_1_0_does_not_get_them_by_comparing_or_asking():
    mine = roster(NEW_DEED, REMOVAL)
    effects = mine.handle(MessageReceived(OLD, RosterKnown(b"other", ())), 0.0)
    effects += mine.handle(MessageReceived(OLD, RosterWanted((name_of(NEW_DEED),))), 0.0)
    assert statements(effects, OLD) == {ADA, REMOVAL}


def test_a_node_of_0_1_0_that_has_all_it_can_read_is_in_step():
    (greeting,) = sent(roster(REMOVAL).handle(PeerOnline(SAME), 0.0), RosterKnown)
    mine = roster(NEW_DEED, REMOVAL)
    assert mine.handle(MessageReceived(OLD, greeting), 0.0) == []
    assert mine.handle(MessageReceived(SAME, greeting), 0.0) != []
