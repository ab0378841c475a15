"""Builds the status of sites: their relays and why they were elected, their reachability, and their links."""

from __future__ import annotations

from collections import Counter
from datetime import datetime

from mesh.config.settings import LinkConfig
from mesh.config.values import write_endpoint
from mesh.gossip.events import Member
from mesh.model.ids import NodeId
from mesh.model.site_status import (
    FlowStatus,
    GroupStatus,
    LinkStatus,
    Office,
    SiteNode,
    SitesStatus,
    SiteStatus,
)
from mesh.model.sites import ALWAYS, MESH, NEVER, groups_of, site_group
from mesh.model.status import NodeState
from mesh.node.network.relay_traffic import rate_of
from mesh.node.runtime import Node
from mesh.sites.events import NOWHERE
from mesh.sites.fitness import describe_merits

_HERE = (NodeState.ALIVE, NodeState.SUSPECT)


def sites_status(node: Node) -> SitesStatus:
    by_site: dict[str, list[Member]] = {}
    for member in node.core.membership.members():
        by_site.setdefault(member.meta.site, []).append(member)
    mine = next(site for site, members in by_site.items() if any(one.node == node.me for one in members))
    by_site = {site: members for site, members in by_site.items() if any(map(_is_here, members))}
    rates = node.transport.rates()
    order = sorted(by_site, key=lambda site: (site != mine, site))
    return SitesStatus(
        sites=tuple(_site(node, site, site == mine, by_site[site], len(order) > 1, rates) for site in order),
        groups=_groups(node, order),
        links=tuple(_link(link, datetime.now()) for link in node.config.site.links),
        flows=_flows(node),
    )


def _is_here(member: Member) -> bool:
    return member.state in _HERE


def _site(
    node: Node,
    site: str,
    is_here: bool,
    members: list[Member],
    needs_relays: bool,
    rates: Counter[NodeId],
) -> SiteStatus:
    elected = node.core.membership.relays(site_group(site))
    round_trips = [] if is_here else [node.core.reach.round_trips.get(one.node, one.rtt) for one in members]
    measured = [seconds for seconds in round_trips if seconds is not None]

    def office(member: Member) -> Office:
        if not needs_relays:
            return Office.NONE
        if member.node in elected.active:
            return Office.RELAY
        return Office.RESERVE if member.node in elected.reserve else Office.NONE

    offices = list(Office)
    shown = [_node(node, member, office(member), needs_relays) for member in members if _is_here(member)]
    return SiteStatus(
        path=site,
        is_here=is_here,
        out_of_reach=any(member.out_of_reach for member in members),
        rtt_ms=min(measured) * 1000 if measured else None,
        rate=sum(rates[one.node] for one in members),
        nodes=tuple(sorted(shown, key=lambda one: (offices.index(one.office), -one.fitness, one.name))),
    )


def _node(node: Node, member: Member, office: Office, needs_relays: bool) -> SiteNode:
    meta = member.meta
    via = (node.core.membership.node_of(handle) for handle in meta.via)
    pros, cons = describe_merits(
        meta.merits, is_open=meta.outside != NOWHERE, in_office=office is Office.RELAY
    )
    is_weighed = needs_relays and NEVER < meta.fitness < ALWAYS
    return SiteNode(
        node=member.node.hex(),
        name=member.name,
        state=member.state,
        is_me=member.node == node.me,
        office=office,
        why=why(office, member.state, meta.fitness) if needs_relays else "there are no other sites",
        fitness=meta.fitness,
        outside="" if meta.outside == NOWHERE else write_endpoint(meta.outside),
        via=tuple(node.directory.node_name(relay) for relay in via if relay is not None),
        pros=pros if is_weighed else (),
        cons=cons if is_weighed else (),
        relay_rate=rate_of(meta.relay_traffic),
    )


def why(office: Office, state: NodeState, fitness: int) -> str:
    """Explain why a node is or is not a relay."""
    if state is NodeState.SUSPECT and office is Office.NONE:
        return "it does not answer"
    if fitness == NEVER:
        return "relaying is off, or it just started" if office is Office.NONE else "no other candidate"
    return "configured to always relay" if fitness == ALWAYS else f"fitness {fitness} of {ALWAYS}"


def _groups(node: Node, sites: list[str]) -> tuple[GroupStatus, ...]:
    """Return the groups that contain more than one site."""
    below: dict[str, int] = {}
    for site in sites:
        for group in groups_of(site)[1:]:
            below[group] = below.get(group, 0) + 1
    name = node.directory.node_name
    return tuple(
        GroupStatus(group, tuple(map(name, node.core.membership.relays(group).active)))
        for group, count in sorted(below.items())
        if count > 1 and group != MESH
    )


def _flows(node: Node) -> tuple[FlowStatus, ...]:
    """Return the relayed traffic for each pair of sites, largest first."""
    streams: dict[tuple[str, str], list[int]] = {}
    for flow in node.transport.flows:
        ends = (node.core.membership.view(end) for end in (flow.caller, flow.callee))
        one, other = sorted("" if end is None else end.meta.site for end in ends)
        streams.setdefault((one, other), []).append(flow.passed)
    found = [FlowStatus(sites, len(passed), sum(passed)) for sites, passed in streams.items()]
    return tuple(sorted(found, key=lambda flow: -flow.passed))


def _link(link: LinkConfig, now: datetime) -> LinkStatus:
    return LinkStatus(
        url=write_endpoint(link.url),
        max_rate=link.max_rate,
        hours="" if link.hours is None else str(link.hours),
        opens_seconds=0.0 if link.hours is None else link.hours.seconds_until(now.time()),
        proxy="" if link.proxy is None else f"{link.proxy.host}:{link.proxy.port}",
    )
