"""The tree of sites, and what a check of them found: on terminals, in pipes and as JSON."""

from __future__ import annotations

import json
from dataclasses import replace

from mesh.model.site_status import (
    CheckStep,
    FlowStatus,
    GroupStatus,
    LinkStatus,
    Office,
    SiteNode,
    SitesCheck,
    SitesStatus,
    SiteStatus,
)
from mesh.model.status import NodeState
from mesh.ui.sites_view import render_sites
from tests.support.command_line import Mesh
from tests.support.fake_service import FakeService
from tests.support.terminal_text import text

pytest_plugins = ("tests.support.cli_fixtures",)


def site_node(name: str, office: Office = Office.NONE, **changes: object) -> SiteNode:
    node = SiteNode(name, name, NodeState.ALIVE, False, office, "fitness 96 of 255", 96, "", ())
    return replace(node, **changes)  # type: ignore[arg-type]


PARIS = SiteStatus(
    "paris/floor1",
    True,
    False,
    None,
    0,
    (
        site_node("render1", Office.RELAY, outside="203.0.113.1:7401", is_me=True),
        site_node("render2", Office.RELAY, outside="203.0.113.1:7402"),
        site_node("render3", Office.RESERVE, via=("render1", "render2")),
        *(site_node(f"spare{number}") for number in range(9)),
    ),
)
LAB = SiteStatus("paris/lab", False, False, 0.8, 2_100_000, (site_node("lab1", Office.RELAY),))
BERLIN = SiteStatus("berlin", False, True, 41.4, 0, (site_node("berlin1", Office.RELAY, via=("render1",)),))
PARISES = GroupStatus("paris", ("render1", "lab1"))
NIGHT = LinkStatus("render.berlin.example.com:443", 2_500_000, "19:00-07:00", 3600.0, "proxy:3128")


def test_the_tree_begins_where_this_node_stands() -> None:
    status = SitesStatus(
        (PARIS, BERLIN, LAB), (PARISES,), (NIGHT,), (FlowStatus(("berlin", "home"), 3, 12_300_000),)
    )
    assert text(render_sites(status, most=4), 80) == [
        " paris  relays render1 and lab1",
        "   paris/floor1  12 nodes  ·  this site",
        "   ● render1 here  relay, fitness 96 of 255        reachable at 203.0.113.1:7401",
        "   ● render2       relay, fitness 96 of 255        reachable at 203.0.113.1:7402",
        "   ● render3       standby, fitness 96 of 255      reached through render1 or r…",
        "   ● spare0        not a relay, fitness 96 of 255  no known route yet",
        "     and 8 more nodes",
        "   paris/lab  1 node  ·  1 ms away  ·  2.1 MB/s",
        "   ● lab1  relay, fitness 96 of 255  no known route yet",
        " berlin  1 node  ·  out of reach",
        " ● berlin1",
        "",
        " Traffic that this node relays",
        " berlin and home  3 streams, 12.3 MB",
        "",
        " Links in this machine's mesh.toml",
        " render.berlin.example.com:443  at most 20 Mbit/s, transfer hours 19:00-07:00,",
        "                                closed for 60 more minutes, through the proxy",
        "                                proxy:3128",
    ]


def test_why_a_node_is_a_relay_is_never_cut_short() -> None:
    pros = ("can be dialled", "up for over a day", "fast network", "near other sites")
    lab = replace(LAB, nodes=(site_node("lab1", Office.RELAY, pros=pros, cons=("busy",)),))
    assert text(render_sites(SitesStatus((BERLIN, lab), (), (), ())), 60)[-3:] == [
        "         for: can be dialled, up for over a day, fast",
        "         network, near other sites",
        "         against: busy",
    ]


def test_a_site_alone_has_no_relays() -> None:
    lines = text(render_sites(SitesStatus((LAB,), (), (), ())), 80)
    assert lines[1:] == [" ● lab1", " This is the only site, so no relays are needed."]


def test_pipes_get_every_node_and_whole_lines(mesh: Mesh, service: FakeService, node: FakeService) -> None:
    service.around = SitesStatus((PARIS, BERLIN), (), (), ())
    outcome = mesh("sites")
    assert outcome.code == 0
    assert "spare8" in outcome.out
    assert "reached through render1 or render2\n" in outcome.out
    assert json.loads(mesh("sites", "--json").out)["sites"][1]["path"] == "berlin"


def test_a_check_tells_what_to_open_and_fails_where_something_does_not_get_through(
    mesh: Mesh, service: FakeService, node: FakeService
) -> None:
    works = CheckStep(True, "The site paris answers directly.")
    service.checked = SitesCheck((works,))
    assert mesh("sites", "check").code == 0
    service.checked = SitesCheck(
        (works, CheckStep(False, "The site berlin does not answer.", "Open port 7401."))
    )
    outcome = mesh("sites", "check")
    assert outcome.code == 1
    assert outcome.out.splitlines() == [
        " ✓ The site paris answers directly.",
        " ✗ The site berlin does not answer.",
        "   Open port 7401.",
    ]
    assert json.loads(mesh("sites", "check", "--json").out)["steps"][1]["advice"] == "Open port 7401."
