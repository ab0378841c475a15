"""Implements `mesh sites check`: tests the connections within and between sites, and suggests fixes."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from functools import partial

import trio

from mesh.config.values import write_endpoint
from mesh.gossip.events import Member
from mesh.model.ids import NodeId
from mesh.model.problems.kinds.network import NEW_INVITE
from mesh.model.site_status import CheckStep, SitesCheck, site_words
from mesh.model.sites import NEVER, site_group
from mesh.model.status import NodeState
from mesh.model.words import listed, plural
from mesh.net.transport.racing import first_of
from mesh.net.transport.websocket import Broken
from mesh.node.runtime import Node
from mesh.node.status.machine_problems import without_reinstalled
from mesh.sites.addresses import is_private
from mesh.sites.diagnosis import Diagnosis, diagnose
from mesh.sites.events import NOWHERE, ReachabilityResult

_MAX_TRIED = 16
"""Maximum number of nodes to dial at this site."""
_LINE = "If this worked before, check the internet connections of both sites. Otherwise,"
_MAX_WITNESSES = 3
"""Maximum number of attempts to get a reachability check from another site."""
_STEP_SECONDS = 20.0
"""Timeout for each step in seconds. The client gives up after 30."""
_STARTUP_SECONDS = 60.0
"""Seconds that a new node may need to discover its routes and its reachability."""


async def check_sites(node: Node) -> SitesCheck:
    uptime = node.presence.uptime
    steps = await _steps(node)
    if uptime < _STARTUP_SECONDS and not all(step.done for step in steps):
        found = f"This node had run for only {uptime:.0f} s, and may still be discovering its routes."
        steps.append(
            CheckStep(False, found, "Before you change anything, run `mesh sites check` again in a minute.")
        )
    return SitesCheck(tuple(steps))


async def check_other_sites(node: Node) -> list[CheckStep]:
    """Check only the connections between this node and other sites. There are no steps if it knows of no other site."""
    return await _steps(node, within_site=False)


async def _steps(node: Node, *, within_site: bool = True) -> list[CheckStep]:
    known = without_reinstalled(node, node.core.membership.members())
    members = [one for one in known if one.state in (NodeState.ALIVE, NodeState.SUSPECT)]
    mine = next(one for one in members if one.node == node.me).meta.site
    near = [one for one in members if one.meta.site == mine and one.node != node.me]
    others = sorted({one.meta.site for one in members} - {mine})
    tries: list[Callable[[], Awaitable[Sequence[CheckStep]]]] = []
    if near and within_site:
        tries.append(partial(_near, node, near[:_MAX_TRIED]))
    if others:
        tries.append(partial(_outside, node))
        tries += [partial(_site, node, site) for site in others]
    if not tries and within_site:
        advice = "Add nodes with `mesh invite`, or run `mesh status` to see how this node searched for them."
        found = "No other node is known here."
        if diagnosis := node.core.addresses.diagnose_absence(trio.current_time()):
            found, advice = f"No other node is online. {diagnosis.finding}", diagnosis.advice
        return [CheckStep(False, found, advice)]
    steps: dict[int, Sequence[CheckStep]] = {}

    async def attempt(number: int) -> None:
        steps[number] = await tries[number]()

    async with trio.open_nursery() as nursery:
        for number in range(len(tries)):
            nursery.start_soon(attempt, number)
    return [step for _, found in sorted(steps.items()) for step in found]


async def _near(node: Node, members: Sequence[Member]) -> Sequence[CheckStep]:
    """Check the connections to the nodes of this site."""
    failed: dict[Member, str] = {}

    async def attempt(member: Member) -> None:
        try:
            await _reach(node, member.node, trio.current_time() + _STEP_SECONDS)
        except Broken as error:
            failed[member] = str(error)

    async with trio.open_nursery() as nursery:
        for member in members:
            nursery.start_soon(attempt, member)
    answered = len(members) - len(failed)
    steps = (
        [CheckStep(True, f"{plural(answered, 'other node')} of this site can be dialled.")]
        if answered
        else []
    )
    for member, reason in failed.items():
        where = write_endpoint(member.address)
        advice = f"Open TCP and UDP port {member.address[1]} in its firewall. If it is on another network, give it its own site with `mesh join --site`."
        found = f"{member.name}, of this site, does not answer at {where}: {reason}."
        diagnosis = _diagnose(node, [member.node])
        if diagnosis is not None and not diagnosis.is_inconclusive:  # gossip shows that the member is running
            found, advice = f"{found} {diagnosis.finding}", diagnosis.advice
        steps.append(CheckStep(False, found, advice))
    return steps


async def _outside(node: Node) -> Sequence[CheckStep]:
    """Check whether other sites can reach this node, directly or through a relay."""
    seen = await _sight(node)
    if seen is None:
        advice = f"{_LINE} allow outgoing TCP connections from this node to their port (7401, or 443 if they listen there), or set a `proxy` under [[site.links]] in mesh.toml."
        return [CheckStep(False, "No node of another site answered the reachability check.", advice)]
    witness = node.directory.node_name(seen.by)
    if seen.dialled != NOWHERE:
        found = f"Other sites can dial this node at {write_endpoint(seen.dialled)}; {witness} confirmed it."
        return [CheckStep(True, found)]
    router = f"the router at {seen.host}" if seen.host else "the router"
    direct = f"forward TCP port {node.network_monitor.address[1]} on {router} to this machine."
    relays = [relay for relay in node.core.reach.via if node.transport.connected(relay)]
    if relays:
        names = listed(map(node.directory.node_name, relays))
        advice = f"No action is needed. To allow direct connections, {direct}"
        return [CheckStep(True, f"Other sites cannot dial this node, and reach it through {names}.", advice)]
    found = f"{witness} cannot dial this node, and no relay has a connection to it."
    return [CheckStep(False, found, _no_relay(node) or f"To fix this, {direct}")]


async def _sight(node: Node) -> ReachabilityResult | None:
    """Return the result of the first reachability check that a peer answers."""
    with trio.move_on_after(_STEP_SECONDS):
        for _ in range(_MAX_WITNESSES):
            for wanted in node.core.reach.next_checks():
                seen = await node.prober.look(wanted)
                if isinstance(seen, ReachabilityResult):
                    return seen
    return None


async def _reach(node: Node, other: NodeId, deadline: float) -> NodeId | None:
    """Connect to `other` and return the relay that was used, if any. Raises Broken."""
    with trio.move_on_at(deadline):
        return await node.transport.reach(other)
    raise Broken(f"no answer for {_STEP_SECONDS:g} s")


async def _site(node: Node, site: str) -> Sequence[CheckStep]:
    """Check whether this node can reach any relay of another site."""
    name = site_words(site)
    elected = node.core.membership.relays(site_group(site))
    if not elected.active:  # the site's last node left during the check
        return []
    began = trio.current_time()
    tries = [
        partial(_reach, node, relay, began + _STEP_SECONDS) for relay in elected.active + elected.reserve
    ]
    try:
        through = await first_of(tries, lambda _relay: None)
    except Broken as error:
        found = f"The site {name} does not answer: {node.directory.node_name(elected.active[0])}: {error}."
        diagnosis = _diagnose(node, elected.active)
        if diagnosis is None or diagnosis.is_inconclusive:
            return [CheckStep(False, found, _advice(node, elected.active))]
        return [CheckStep(False, f"{found} {diagnosis.finding}", diagnosis.advice)]
    way = "without a relay" if through is None else f"through {node.directory.node_name(through)}"
    took = (trio.current_time() - began) * 1000
    return [CheckStep(True, f"The site {name} answers {way}, connected within {took:.0f} ms.")]


def _diagnose(node: Node, peers: Sequence[NodeId]) -> Diagnosis | None:
    book = node.core.addresses.book
    return diagnose((known for peer in peers for known in book.candidates(peer)), trio.current_time())


def _advice(node: Node, relays: Sequence[NodeId]) -> str:
    for relay in relays:
        member = node.core.membership.view(relay)
        if member is not None and member.meta.outside != NOWHERE and not is_private(member.meta.outside[0]):
            return f"Check that the node on {member.name} is running. {_LINE} allow outgoing TCP connections to {write_endpoint(member.meta.outside)} in this site's firewall, or set a `proxy` under [[site.links]] in mesh.toml. If that site has another public address now, restart this node with `mesh join --at HOST`, or join with a new invite."
    return (
        _no_relay(node)
        or "Run `mesh sites check` there: one of its nodes must be able to dial another site, or to accept connections from one."
    )


def _no_relay(node: Node) -> str:
    """Return advice if no publicly reachable node is online and willing to relay, or else an empty string."""
    dialled = [one for one in node.core.membership.members() if one.meta.outside != NOWHERE]
    here = [one for one in dialled if one.state is NodeState.ALIVE and not one.out_of_reach]
    if not dialled or any(one.meta.fitness != NEVER for one in here):
        return ""
    names = " or ".join(one.name for one in (here or dialled)[:_MAX_WITNESSES])
    if here:
        return f"No node that can be dialled from outside is willing to be a relay: start {names} with `mesh join --relay auto`."
    if all(one.out_of_reach for one in dialled):
        return f"All nodes that can be dialled from outside are unreachable: start the node on {names}, or check the internet connections of this site and of {names}. {NEW_INVITE}."
    return f"No node that can be dialled from outside is online to be a relay: start {names} again."
