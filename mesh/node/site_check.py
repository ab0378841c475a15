"""Tries, step by step, whether this node and those of other sites reach each other, and says what to open where they do not."""

from __future__ import annotations

from collections.abc import Awaitable, Callable, Sequence
from functools import partial

import trio

from mesh.config.values import write_endpoint
from mesh.gossip.events import Member
from mesh.model.ids import NodeId
from mesh.model.site_status import CheckStep, SitesCheck, site_words
from mesh.model.sites import NEVER, site_group
from mesh.model.status import NodeState
from mesh.model.words import listed, plural
from mesh.net.ways import first_of
from mesh.net.websocket import Broken
from mesh.node.runtime import Node
from mesh.sites.events import NOWHERE, Seen

_MOST_TRIED = 16
"""Nodes of this site that are dialled."""
_LINE = "If it has worked before, see to the lines of both sites. Else"
_MOST_WITNESSES = 3
"""Nodes of other sites that are asked how they see this one, until one answers."""
_PATIENCE = 20.0
"""Seconds for each step; whoever has asked gives up after 30."""
_YOUNG = 60.0
"""Seconds in which a node that has started finds out how it gets out, and how it is reached."""


async def check_sites(node: Node) -> SitesCheck:
    uptime = node.presence.uptime
    steps = await _steps(node)
    if uptime < _YOUNG and not all(step.done for step in steps):
        found = f"This node had run for only {uptime:.0f} s, and may still be finding its ways."
        steps.append(
            CheckStep(False, found, "Before you change anything, run `mesh sites check` again in a minute.")
        )
    return SitesCheck(tuple(steps))


async def _steps(node: Node) -> list[CheckStep]:
    members = [
        one for one in node.core.membership.members() if one.state in (NodeState.ALIVE, NodeState.SUSPECT)
    ]
    mine = next(one for one in members if one.node == node.me).meta.site
    near = [one for one in members if one.meta.site == mine and one.node != node.me]
    others = sorted({one.meta.site for one in members} - {mine})
    tries: list[Callable[[], Awaitable[Sequence[CheckStep]]]] = []
    if near:
        tries.append(partial(_near, node, near[:_MOST_TRIED]))
    if others:
        tries.append(partial(_outside, node))
        tries += [partial(_site, node, site) for site in others]
    if not tries:
        advice = "Let others in with `mesh invite`, or see `mesh status` for what was tried to find them."
        return [CheckStep(False, "No other node is known here.", advice)]
    steps: dict[int, Sequence[CheckStep]] = {}

    async def attempt(number: int) -> None:
        steps[number] = await tries[number]()

    async with trio.open_nursery() as nursery:
        for number in range(len(tries)):
            nursery.start_soon(attempt, number)
    return [step for _, found in sorted(steps.items()) for step in found]


async def _near(node: Node, members: Sequence[Member]) -> Sequence[CheckStep]:
    """The nodes of this site."""
    failed: dict[Member, str] = {}

    async def attempt(member: Member) -> None:
        try:
            await _reach(node, member.node, trio.current_time() + _PATIENCE)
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
        advice = f"Let TCP and UDP port {member.address[1]} through its firewall; if it stands elsewhere, give it a site of its own by `mesh join --site`."
        steps.append(
            CheckStep(False, f"{member.name}, of this site, does not answer at {where}: {reason}.", advice)
        )
    return steps


async def _outside(node: Node) -> Sequence[CheckStep]:
    """Whether nodes of other sites can dial this one, and what they do where they cannot."""
    seen = await _sight(node)
    if seen is None:
        advice = f"{_LINE} it has to reach one of them itself: let outgoing TCP connections to their port through (7401, or 443 where they listen there), or name a `proxy` under [[site.links]] in mesh.toml."
        return [CheckStep(False, "No node of another site could be asked how it sees this one.", advice)]
    witness = node.directory.node_name(seen.by)
    if seen.dialled != NOWHERE:
        found = f"Other sites can dial this node at {write_endpoint(seen.dialled)}; {witness} has tried."
        return [CheckStep(True, found)]
    router = f"the router at {seen.host}" if seen.host else "the router"
    direct = f"have {router} hand TCP port {node.surroundings.address[1]} on to this machine."
    relays = [relay for relay in node.core.reach.via if node.traffic.connected(relay)]
    if relays:
        names = listed(map(node.directory.node_name, relays))
        advice = f"Nothing has to be done. To be dialled directly, {direct}"
        return [CheckStep(True, f"Other sites cannot dial this node, and reach it through {names}.", advice)]
    found = f"{witness} cannot dial this node, and no relay has a connection to it."
    return [CheckStep(False, found, _no_relay(node) or f"One way is to {direct}")]


async def _sight(node: Node) -> Seen | None:
    """What the first says that can be asked."""
    with trio.move_on_after(_PATIENCE):
        for _ in range(_MOST_WITNESSES):
            for wanted in node.core.reach.questions():
                seen = await node.outlook.look(wanted)
                if isinstance(seen, Seen):
                    return seen
    return None


async def _reach(node: Node, other: NodeId, deadline: float) -> NodeId | None:
    """Through which relay, if through any. Raises Broken."""
    with trio.move_on_at(deadline):
        return await node.traffic.reach(other)
    raise Broken(f"no answer for {_PATIENCE:g} s")


async def _site(node: Node, site: str) -> Sequence[CheckStep]:
    """Whether this node reaches somebody of another site: any of its relays."""
    name = site_words(site)
    elected = node.core.membership.relays(site_group(site))
    if not elected.active:  # its last node has gone since the check began
        return []
    began = trio.current_time()
    tries = [partial(_reach, node, relay, began + _PATIENCE) for relay in elected.active + elected.reserve]
    try:
        through = await first_of(tries, lambda _relay: None)
    except Broken as error:
        found = f"The site {name} does not answer: {node.directory.node_name(elected.active[0])}: {error}."
        return [CheckStep(False, found, _advice(node, elected.active))]
    way = "without a relay" if through is None else f"through {node.directory.node_name(through)}"
    took = (trio.current_time() - began) * 1000
    return [CheckStep(True, f"The site {name} answers {way}, connected within {took:.0f} ms.")]


def _advice(node: Node, relays: Sequence[NodeId]) -> str:
    for relay in relays:
        member = node.core.membership.view(relay)
        if member is not None and member.meta.outside != NOWHERE:
            return f"{_LINE} let outgoing TCP connections to {write_endpoint(member.meta.outside)} through the firewall here, or name a `proxy` under [[site.links]] in mesh.toml."
    return (
        _no_relay(node)
        or "Run `mesh sites check` there: one of its nodes has to reach others, or to be reached by them."
    )


def _no_relay(node: Node) -> str:
    """Where none of those that other sites can dial is there and willing to be a relay, what to do about it."""
    dialled = [one for one in node.core.membership.members() if one.meta.outside != NOWHERE]
    here = [one for one in dialled if one.state is NodeState.ALIVE and not one.out_of_reach]
    if not dialled or any(one.meta.fitness != NEVER for one in here):
        return ""
    names = " or ".join(one.name for one in (here or dialled)[:_MOST_WITNESSES])
    if here:
        return f"No node that can be dialled from outside is willing to be a relay: start {names} with `mesh join --relay auto`."
    if all(one.out_of_reach for one in dialled):
        return f"All nodes that can be dialled from outside are out of reach: see to this site's line, and to that of {names}."
    return f"No node that can be dialled from outside is here to be a relay: bring {names} back."
