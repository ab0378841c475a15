"""The tree of sites, with their elected relays, their machines in trouble, and the rate of each link."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import replace
from functools import partial
from typing import Any

from rich.cells import cell_len
from rich.text import Text

from mesh.control.client import Client
from mesh.model.problems.problem import SubjectKind
from mesh.model.site_status import GroupStatus, Office, SiteNode, SitesStatus, SiteStatus
from mesh.model.status import NodeState, NodeStatus
from mesh.model.words import plural, size
from mesh.ui import sites_view
from mesh.ui.pieces import QUIET, activity_cells, node_dot
from mesh.ui.problems import notice_of
from mesh.ui.status.farm import FarmSnapshot, matches
from mesh.ui.status.lines import highlighted, note_lines, position, rule, shortened
from mesh.ui.status.names import name_cell
from mesh.ui.status.screens.base import ListWindow, Poll, RowSelection, StatusScreen

_NETWORK = (SubjectKind.FARM, SubjectKind.SITE)
_SITES_SECONDS = 5.0
_OTHER_NODES = 4
"""How many of a site's machines are listed besides its relays and those that do not answer."""
_MAX_NAME = 24
_OFFICE_WIDTH = len("relay, 99.9 MB/s") + 2

_Line = tuple[str, Callable[[], Text]]
"""An ID, which for a machine is its own, and the function that draws the line."""


class SitesScreen(StatusScreen):
    HAS_FILTER = True

    def __init__(self, seen_relays: set[str]) -> None:
        """It keeps `seen_relays` current, because the node does not report the office that a dead machine had."""
        super().__init__()
        self._seen_relays = seen_relays
        self._sites = Poll(Client.sites, _SITES_SECONDS)
        self._selection, self._window = RowSelection(), ListWindow()

    def polls(self, farm: FarmSnapshot) -> Sequence[Poll[Any]]:
        return (self._sites,)

    def subject(self, farm: FarmSnapshot) -> NodeStatus | None:
        """A machine that has left, or that the filter hides, is not acted on."""
        node, status = farm.node(self._selection.id), self._sites.value
        if node is None or status is None or not matches(f"{node.name} {node.site}", self.filter):
            return None
        is_listed = any(member.node == node.node for site in status.sites for member in site.nodes)
        return node if is_listed or node.state is NodeState.DEAD else None

    def move(self, farm: FarmSnapshot, rows: int) -> None:
        self._selection.move([name for name, _ in self._lines(farm)], rows)

    def select_match(self, farm: FarmSnapshot) -> None:
        ids = [name for name, _ in self._lines(farm)]
        if self.filter and self.subject(farm) is None:
            self._selection.select(
                ids, next((place for place, name in enumerate(ids) if name in farm.nodes), 0)
            )

    def draw(self, farm: FarmSnapshot, width: int, height: int) -> list[Text]:
        notices = (notice_of(problem) for problem in farm.status.problems if problem.subject.kind in _NETWORK)
        problems = [line for note in notices for line in note_lines(note.text, note.style, note.fixes, width)]
        remarks = shortened([*self._sites.remark(width), *problems], height * 2 // 3, width)
        lines, self.page_rows = self._lines(farm), max(1, height - 1 - len(remarks))
        shown = self._window.show([name for name, _ in lines], self._selection.id, self.page_rows)
        body = [
            highlighted(draw(), width) if name == self._selection.id else draw()
            for name, draw in lines[shown.start : shown.stop]
        ]
        return [rule("Sites", width, position(shown, len(lines)), self.filter_remark()), *remarks, *body]

    def _lines(self, farm: FarmSnapshot) -> list[_Line]:
        status = self._sites.value
        if status is None:
            return []
        self._remember_relays(status)
        lost: dict[str, list[NodeStatus]] = {}
        for node in farm.status.nodes:
            if node.state is NodeState.DEAD:
                lost.setdefault(node.site, []).append(node)
        # The node reports only the sites that have a living machine.
        known = {site.path for site in status.sites}
        empty = (SiteStatus(path, False, True, None, 0, ()) for path in lost if path not in known)
        tree = list(sites_view.site_tree(replace(status, sites=(*status.sites, *empty))))
        name_end = _name_end(tree, lost)
        lines: list[_Line] = []
        for indent, place in tree:
            if isinstance(place, GroupStatus):
                lines.append((f"group {place.path}", partial(sites_view.group_heading, indent, place)))
            else:
                lines += self._site(
                    farm, place, lost.get(place.path, []), indent, name_end, has_relays=len(known) > 1
                )
        return [*lines, *_links(status)]

    def _remember_relays(self, status: SitesStatus) -> None:
        """A relay that falls silent loses its office before it counts as dead."""
        for node in (node for site in status.sites for node in site.nodes):
            if node.office is Office.RELAY:
                self._seen_relays.add(node.node)
            elif node.state is NodeState.ALIVE:
                self._seen_relays.discard(node.node)

    def _site(
        self,
        farm: FarmSnapshot,
        site: SiteStatus,
        lost: Sequence[NodeStatus],
        indent: int,
        name_end: int,
        *,
        has_relays: bool,
    ) -> Iterator[_Line]:
        nodes = [node for node in site.nodes if node.node in farm.nodes]
        nodes = [node for node in nodes if farm.nodes[node.node].record.state is not NodeState.DEAD]
        count = len(lost) + len(nodes)
        if self.filter:
            lost = [node for node in lost if matches(f"{node.name} {site.path}", self.filter)]
            shown = nodes = [node for node in nodes if matches(f"{node.name} {site.path}", self.filter)]
            if not lost and not nodes:
                return
        else:
            ordinary = [
                node.node for node in nodes if node.office is Office.NONE and node.state is NodeState.ALIVE
            ]
            hidden = set(ordinary[_OTHER_NODES:]) - {self._selection.id}
            shown = [node for node in nodes if node.node not in hidden]
        listed: list[NodeStatus | SiteNode] = [*lost, *shown]
        has_details = has_relays and not site.out_of_reach  # they would be irrelevant or stale
        yield f"site {site.path}", partial(_heading, indent, site, count)
        for node in listed:
            yield node.node, partial(self._machine, farm, node, indent, name_end, has_details=has_details)
        if more := len(nodes) - len(shown):
            text = f"{' ' * (indent + 5)}and {plural(more, 'more machine')}; / finds them"
            yield f"more {site.path}", partial(Text, text, QUIET)

    def _machine(
        self,
        farm: FarmSnapshot,
        node: NodeStatus | SiteNode,
        indent: int,
        name_end: int,
        *,
        has_details: bool,
    ) -> Text:
        name = name_cell(_name(node), name_end - indent)
        line = Text.assemble(" " * (indent + 3), node_dot(node.state), f" {name}  ")
        status = farm.node(node.node)
        if status is not None and status.state is not NodeState.ALIVE:
            office = Text("was a relay" if node.node in self._seen_relays else "", "red")
            details = activity_cells(status, (), 0)[0]
        elif isinstance(node, SiteNode) and has_details:
            office, details = _office(node), sites_view.reached_text(node)
        else:
            return line
        office.align("left", _OFFICE_WIDTH)
        return Text.assemble(line, office, details)


def _name_end(tree: Sequence[tuple[int, SiteStatus | GroupStatus]], lost: dict[str, list[NodeStatus]]) -> int:
    """Return the width of the longest name with its indentation, so that the columns of all sites are aligned."""
    ends = [0]
    for indent, place in tree:
        if isinstance(place, SiteStatus):
            nodes: list[NodeStatus | SiteNode] = [*place.nodes, *lost.get(place.path, ())]
            ends += (indent + min(_MAX_NAME, cell_len(_name(node))) for node in nodes)
    return max(ends)


def _name(node: NodeStatus | SiteNode) -> str:
    return f"{node.name} here" if node.is_me else node.name


def _heading(indent: int, site: SiteStatus, machines: int) -> Text:
    """The rate is that of the link between this machine and the site."""
    heading = sites_view.site_heading(indent, site, plural(machines, "machine"))
    if not (site.is_here or site.out_of_reach):
        heading.append(" with this machine" if site.rate else "  ·  no traffic with this machine", QUIET)
    return heading


def _office(node: SiteNode) -> Text:
    rate = f", {size(node.relay_rate)}/s" if node.relay_rate and node.office is Office.RELAY else ""
    return sites_view.office_word(node).append(rate)


def _links(status: SitesStatus) -> Iterator[_Line]:
    if len(status.sites) == 1:
        yield "only site", partial(Text, f" {sites_view.ONLY_SITE}", QUIET)
    sections = {
        sites_view.FLOWS_TITLE: [sites_view.flow_cells(flow) for flow in status.flows],
        sites_view.LINKS_TITLE: [(link.url, sites_view.link_limits(link)) for link in status.links],
    }
    for title, rows in sections.items():
        if rows:
            yield title, partial(Text, f" {title}", "bold")
        for name, figures in rows:
            yield f"{title} {name}", partial(Text.assemble, f"   {name}  ", (figures, QUIET))
