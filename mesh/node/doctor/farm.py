"""Compares what the nodes of a farm report, and finds what no machine can see alone. Performs no I/O."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property

from mesh.config.releases import release_numbers
from mesh.config.values import write_endpoint
from mesh.engines.registry import engines
from mesh.gossip.events import Member
from mesh.lazy.dataclasses import dataclass
from mesh.model.doctor import CheckResult, Severity, failed, passed, warned
from mesh.model.features import UNANNOUNCED_RELEASE, Feature
from mesh.model.problems.kinds.machines import banned, restart_words
from mesh.model.problems.kinds.network import no_connection
from mesh.model.problems.problem import Problem
from mesh.model.status import NodeState, Stage
from mesh.model.words import listed
from mesh.node.doctor.clocks import ClockComparison, Offset
from mesh.node.doctor.findings import merged, result_of
from mesh.node.status.network_problems import site_problem
from mesh.sites.diagnosis import Diagnosis
from mesh.wire.journal import CheckupAnswer, CheckupLine

_NAMED = 3
_UPGRADE = "Stop the node with `mesh leave`, install {what}, and start it again with `mesh join`."


@dataclass(frozen=True, slots=True)
class Examination:
    """What the asking node found out about one member."""

    member: Member
    answer: CheckupAnswer | None = None
    reached: tuple[bool, bool] | None = None
    """Whether the member's TCP and UDP port answered, if they were probed."""
    clock: Offset | None = None
    diagnosis: Diagnosis | None = None
    """What the asking node's failed attempts show, if the member is offline."""


def read_line(line: CheckupLine, reported_by: str = "") -> CheckResult:
    """A severity of a later release counts as a warning. Line breaks are removed, so that no text can pose as another result."""
    severity = {known.value: known for known in Severity}.get(line.severity, Severity.WARNING)
    check, message, fix = (" ".join(text.split()) for text in (line.check, line.message, line.fix))
    return CheckResult(check, severity, message, fix, reported_by=reported_by)


def _release(member: Member) -> str:
    return member.meta.release if member.meta.features else UNANNOUNCED_RELEASE


def _release_order(member: Member) -> list[int]:
    return release_numbers(_release(member))


class FarmComparison:
    def __init__(self, members: Sequence[Member], examined: Sequence[Examination]) -> None:
        """`members` lists all known nodes. The first of `examined` is the asking node."""
        self._online = [member for member in members if member.is_online]
        self._members, self._examined = members, examined
        self._asker = examined[0].member
        self.clocks = ClockComparison([(known.member, known.clock) for known in examined if known.clock])

    def results(
        self, one: Examination, problems: Sequence[Problem] = (), own: Sequence[CheckResult] = ()
    ) -> list[CheckResult]:
        """`problems` are to be listed under this member. `own` has the asking node's checks of itself."""
        if not one.member.is_online and any(problem.kind != banned.name for problem in problems):
            return merged((), problems)  # they say why it was not checked
        return merged([*own, *self._checks(one)], problems)

    def _checks(self, one: Examination) -> Iterator[CheckResult]:
        member = one.member
        if member.state is NodeState.LEFT:
            yield passed("node", "It was stopped, and was not checked.")
        elif member.pooled and member.state is NodeState.DEAD:
            yield passed("node", "It was a pool's worker, and is not expected back.")
        elif member.meta.temporary and member.state is NodeState.DEAD:
            yield passed("node", "It was a cloud machine, and is not expected back.")
        elif not member.is_online:
            yield self._out_of_reach(one)
        else:
            yield from self._own_report(one)
            yield from self._firewall(one)
            yield from self._multicast(one)
            yield from self._clock(one)
            yield self._releases(member)
            yield from self._engines(member)

    def _out_of_reach(self, one: Examination) -> CheckResult:
        site = site_problem(one.member.meta.site, [one.member.name], self._members)
        message, fix = "It is unreachable, and was not checked.", f"{site.fixes[0].text}."
        if one.diagnosis is not None:
            message, fix = f"{message} {one.diagnosis.finding}", f"{fix} Otherwise: {one.diagnosis.advice}"
        return warned("node", message, fix)

    def _own_report(self, one: Examination) -> Iterator[CheckResult]:
        if one.answer is not None:
            yield from (read_line(line, one.member.name) for line in one.answer.lines)
        elif not one.member.meta.features & Feature.JOURNAL:
            fix = _UPGRADE.format(what=f"release {_release(self._asker)}")
            yield warned("node", "Its release cannot check its own disk, devices and clock.", fix)
        elif one.reached is None or one.reached[0]:
            yield failed("node", "It did not answer in time.", "Run `mesh doctor --local` on that machine.")

    def _firewall(self, one: Examination) -> Iterator[CheckResult]:
        if one.reached is None:
            return
        where, port = write_endpoint(one.member.address), one.member.address[1]
        prober = "other nodes" if one.member.node == self._asker.node else self._asker.name
        for index, protocol in enumerate(("TCP", "UDP")):
            if not index and not one.reached[index] and one.answer is None:
                yield self._no_connection(one.member)
            elif not one.reached[index]:
                command = f" with `{one.answer.open_commands[index]}`" if one.answer else ""
                result = (warned if index else failed)(
                    "firewall",
                    f"{protocol} from {prober} does not reach it at {where}.",
                    f"Open {protocol} port {port} in its firewall{command}. If it is on another network, give it its "
                    f"own site with `mesh join --site`.{self._doubt_of_witness(one)}",
                )
                yield self._quoting(one, result)
        if all(one.reached):
            yield passed("firewall", f"TCP and UDP from {prober} reach it at {where}.")

    def _doubt_of_witness(self, one: Examination) -> str:
        """If only one machine has probed the asking node, the fault may as well be that machine's."""
        witnesses = [other.member for other in self._examined[1:] if other.answer and other.answer.reached]
        if one.member.node != self._asker.node or len(witnesses) != 1:
            return ""
        return f" Only {witnesses[0].name} has tried, so its firewall may block outgoing traffic or the replies instead."

    def _no_connection(self, member: Member) -> CheckResult:
        """The member could have dialled back, so both directions fail. Only a third machine can show whose fault that is."""
        asker = self._asker
        message = f"TCP from {asker.name} does not reach it at {write_endpoint(member.address)}, and it does not connect back."
        if any(other.reached and other.reached[0] for other in self._examined[1:]):
            fix = f"Allow incoming TCP port {member.address[1]} and outgoing TCP connections in the firewall of {member.name}."
        else:
            ports = listed([str(port) for port in sorted({member.address[1], asker.address[1]})])
            fix = (
                f"Either machine may block it. Allow incoming TCP port {ports} and outgoing TCP connections in the "
                f"firewalls of {member.name} and {asker.name}."
            )
        elsewhere = f"If {member.name} is on another network, give it its own site with `mesh join --site`."
        return replace(failed("firewall", message, f"{fix} {elsewhere}"), kind=no_connection.name)

    @cached_property
    def _discovery_ports(self) -> dict[str, Counter[int]]:
        sites: dict[str, Counter[int]] = {}
        for one in self._examined:
            if one.answer and one.answer.discovery_port:
                sites.setdefault(one.member.meta.site, Counter())[one.answer.discovery_port] += 1
        return sites

    def _multicast(self, one: Examination) -> Iterator[CheckResult]:
        answer = one.answer
        if answer is None:
            return
        ports = self._discovery_ports.get(one.member.meta.site, Counter())
        if not answer.discovery_port:
            yield passed("multicast", "Discovery is turned off.")
        elif answer.hears_beacons:
            yield passed("multicast", f"It hears other nodes on UDP port {answer.discovery_port}.")
        elif answer.has_seeds:
            yield passed("multicast", "It hears no beacons, but finds the mesh through its seeds.")
        elif ports.total() < 2:
            yield passed("multicast", "No other checked node of its site sends beacons.")
        elif (usual := ports.most_common(1)[0][0]) != answer.discovery_port:
            message = f"It uses UDP port {answer.discovery_port} for discovery, but other nodes use {usual}."
            yield warned(
                "multicast",
                message,
                f"Set `port = {usual}` under [discovery] in mesh.toml, and {restart_words(one.member.name)}.",
            )
        elif ports[answer.discovery_port] > 1:
            site = one.member.meta.site
            seed = next(m for m in self._online if m.node != one.member.node and m.meta.site == site)
            result = warned(
                "multicast",
                "It hears no beacons from other nodes, so it may not find them when their addresses change.",
                "If a router is between the machines, or the network drops multicast, "
                f'add `seeds = ["{write_endpoint(seed.address)}"]` at the top of mesh.toml and {restart_words(one.member.name)}. '
                f"If it has a firewall, open UDP port {answer.discovery_port} with `{answer.open_commands[2]}`.",
            )
            yield self._quoting(one, result)

    def _quoting(self, one: Examination, result: CheckResult) -> CheckResult:
        """Mark a result whose fix has a command from the member's answer."""
        is_foreign = one.answer is not None and one.member.node != self._asker.node
        return replace(result, reported_by=one.member.name) if is_foreign else result

    def _clock(self, one: Examination) -> Iterator[CheckResult]:
        if one.clock is None or len(self.clocks.offsets) < 2:
            return
        if problem := self.clocks.problem(one.member.node):
            yield result_of(problem)
        elif self.clocks.has_majority or one.member.node != self._asker.node:
            yield passed("clocks", f"Its clock agrees with {self.clocks.reference_name}.")

    @cached_property
    def _newest(self) -> Member:
        return max(self._online, key=_release_order)

    def _releases(self, member: Member) -> CheckResult:
        newest = self._newest
        if _release_order(member) == _release_order(newest):
            return passed("releases", f"It runs release {_release(member)}.")
        message = f"It runs release {_release(member)}, but {newest.name} runs {_release(newest)}."
        fix = _UPGRADE.format(what=f"release {_release(newest)}")
        return warned("releases", f"{message} It cannot render jobs that use newer features.", fix)

    @cached_property
    def _usual_builds(self) -> dict[str, tuple[str, list[str]]]:
        """For each engine, its most common build and the nodes that have it. A tie goes to the asking node's."""
        builds: dict[str, dict[str, list[str]]] = {}
        for member in sorted(self._online, key=lambda one: one.node != self._asker.node):
            for one in member.meta.engines:
                builds.setdefault(one.name, {}).setdefault(one.build, []).append(member.name)
        return {name: max(found.items(), key=lambda item: len(item[1])) for name, found in builds.items()}

    def _engines(self, member: Member) -> Iterator[CheckResult]:
        if not member.meta.engines or member.meta.stage == Stage.EXPLORING:
            return
        has = {(one.name, one.build) for one in member.meta.engines}
        for engine in engines():
            build, names = self._usual_builds.get(engine.name, ("", []))
            if not names or (engine.name, build) in has:
                continue
            if engine.comes_along and engine.name not in dict(has):
                continue  # the node's own checks report why it has none
            same = _UPGRADE.format(what=f"the same release and libraries as on {names[0]}")
            # A missing command template, for example, is the owner's choice, and has no fix that we know.
            if fix := same if engine.comes_along else engine.how_to_install(build):
                message = f"It lacks {engine.name} {build}, which {listed(names[:_NAMED])} can render with."
                yield warned("engines", f"{message} It takes no part in jobs for that build.", fix)
