"""Takes a farm through a generated story, and judges it by the model after every change."""

from __future__ import annotations

from collections import Counter
from collections.abc import Iterable
from copy import deepcopy
from dataclasses import dataclass
from typing import Protocol

from mesh.model.problems.kinds import machines, network
from mesh.model.problems.problem import Problem, SubjectKind, Topic
from mesh.sites.diagnosis import Diagnosis, FailureCause
from tools.networks.generator import Join, Story
from tools.networks.model import INTERNET, PORT, Address, Failure, Topology
from tools.networks.remedies import REMEDIES

MAX_CONNECTIONS = 3
"""The documented limit: a route between any two machines needs at most two relays."""


@dataclass(frozen=True)
class Advice:
    asker: str
    peer: str
    diagnosis: Diagnosis


@dataclass(frozen=True)
class Report:
    """What one node shows of the farm."""

    asker: str
    problems: tuple[Problem, ...]
    known: frozenset[str]
    """The members that it lists and expects to answer."""
    online: frozenset[str]
    """Those whose `state` and `out_of_reach` say that they do."""
    alone: str | None = None
    """The released field, if the farm has it."""

    @property
    def missed(self) -> set[str]:
        """The machines that its problems call unreachable."""
        of_machines = (machines.lost.name, machines.not_back.name, network.blocked.name)
        names = {problem.subject.name for problem in self.problems if problem.kind in of_machines}
        sites = (problem for problem in self.problems if problem.subject.kind == SubjectKind.SITE)
        return names.union(*(problem.facts.get("machines", ()) for problem in sites))


class Farm(Protocol):
    """Nodes on a topology, which the trial changes in place."""

    def found(self, name: str) -> None: ...

    def join(self, join: Join) -> None: ...

    def start(self, name: str, typed: Address | None = None) -> None: ...

    def stop(self, name: str) -> None: ...

    def rewire(self) -> None:
        """Make the network match the topology."""

    def meets(self, *, is_expected: bool) -> bool:
        """Wait until every node sees all others, and return whether they do. It waits longer if that is expected."""

    def idle_machines(self, submitter: str) -> set[str]:
        """Render a job, and return the machines that took no part."""

    def advice(self) -> Iterable[Advice]: ...

    def reports(self) -> Iterable[Report]: ...


def run_trial(story: Story, farm: Farm) -> Counter[str]:
    """Return how often each kind of state was judged. Raises AssertionError."""
    topology, counts = story.topology, Counter[str]()
    farm.found(story.founder)
    for join in story.joins:
        if join.is_typed:
            topology.computers[join.computer].typed.append(join.address)
        farm.join(join)
    situation, former = "after joining", _main_addresses(topology)
    for changes_left in range(story.changes, -1, -1):
        if _exceeds_limit(topology):
            counts["beyond the limit of relays"] += 1
            break
        for _ in topology.computers:
            is_expected = topology.diameter(topology.known_edges(former)) < float("inf")
            has_met = farm.meets(is_expected=is_expected)
            for report in farm.reports():
                check_report(topology, report, situation, has_met=has_met)
                counts.update(problem.kind for problem in report.problems)
            if has_met:
                break
            assert not is_expected, f"the machines do not meet {situation}"
            situation += f", and {_follow_advice(topology, farm, former, situation)}"
            counts["advice followed"] += 1
            if _exceeds_limit(topology):
                return counts + Counter(["beyond the limit of relays"])
        idle = farm.idle_machines(story.choose_computer())
        assert not idle, f"{sorted(idle)} render nothing {situation}"
        counts["all render"] += 1
        if changes_left:
            former = _main_addresses(topology)
            change = story.next_change()
            situation += f", then {change.description} (restarting {', '.join(change.restarts) or 'none'})"
            for name in change.restarts:
                farm.stop(name)
            farm.rewire()
            for name in change.restarts:
                farm.start(name)
    return counts


def check_report(topology: Topology, report: Report, situation: str, *, has_met: bool) -> None:
    """Compare a node's problems with its released fields, and with who can reach whom."""
    where = f"on {report.asker} {situation}: {report}"
    assert report.missed == report.known - report.online, (
        f"the problems contradict the members' states {where}"
    )
    if report.alone is not None:
        messages = [problem.message for problem in report.problems if problem.topic == Topic.ALONE]
        assert "".join(messages) == report.alone, f"the problems contradict `alone` {where}"
    cut_off = report.known - _groups(topology, topology.possible_edges())[report.asker]
    assert cut_off <= report.missed, f"no problem names the unreachable {sorted(cut_off)} {where}"
    assert not (has_met and report.missed), f"a problem names a machine that answers {where}"


def _groups(topology: Topology, edges: Iterable[Iterable[str]]) -> dict[str, set[str]]:
    """Return the machines that each is connected to, directly or through others."""
    groups = {name: {name} for name in topology.computers}
    for first, second in edges:
        merged = groups[first] | groups[second]
        groups.update(dict.fromkeys(merged, merged))
    return groups


def _exceeds_limit(topology: Topology) -> bool:
    return MAX_CONNECTIONS < topology.diameter(topology.possible_edges()) < float("inf")


def _main_addresses(topology: Topology) -> dict[str, Address]:
    """A machine with several addresses may gossip any of them, and a link-local one is no use as hearsay."""
    return {
        name: (computer.host, PORT)
        for name, computer in topology.computers.items()
        if len(computer.hosts) == 1 and not computer.host.startswith("169.254.")
    }


def _follow_advice(topology: Topology, farm: Farm, former: dict[str, Address], situation: str) -> str:
    """Follow the first advice that lets more machines reach each other in the model, and describe it."""
    given = list(farm.advice())
    for advice in given:
        assert _is_true(topology, advice), f"{advice} is not true {situation}"
    for advice in given:
        trial = deepcopy(topology)
        _apply(trial, advice)
        if _connected_pairs(trial, former) > _connected_pairs(topology, former):
            typed = topology.computers[advice.asker].typed
            known = len(typed)
            _apply(topology, advice)
            farm.rewire()
            if typed[known:]:
                farm.stop(advice.asker)
                farm.start(advice.asker, typed[-1])
            return f"{advice.asker} advises on {advice.peer}: {advice.diagnosis.cause.name}"
    raise AssertionError(f"no advice connects the machines {situation}: {given}")


def _is_true(topology: Topology, advice: Advice) -> bool:
    """Return whether the finding holds in the model."""
    asker, address = advice.asker, advice.diagnosis.address
    if ":" in address[0]:  # real machines also have IPv6 link-local addresses, which the model lacks
        return True
    path, subnets = topology.connect(asker, address), topology.computers[asker].hosts
    is_on_subnet = any(topology.contains(subnet, address[0]) for subnet in subnets if subnet != INTERNET)
    is_heard = (advice.peer, address) in topology.beacons(asker)
    match advice.diagnosis.cause:
        case _ if topology.reaches(asker, address, advice.peer):
            return False
        case FailureCause.FIREWALL:
            return is_heard and topology.computers[advice.peer].has_firewall
        case FailureCause.SILENT:
            return is_on_subnet and not is_heard and path is Failure.NO_ANSWER
        case FailureCause.NOT_FORWARDED:
            return not is_on_subnet and not address[0].startswith(("10.", "192.168.", "172.", "169.254."))
        case FailureCause.NO_NETWORK:
            return path is Failure.NO_ROUTE
        case cause:
            return cause is FailureCause.OTHER_NETWORK and not is_heard


def _apply(topology: Topology, advice: Advice) -> None:
    for remedy in REMEDIES.get(advice.diagnosis.cause, ()):
        remedy(topology, advice.asker, advice.peer, advice.diagnosis.address)


def _connected_pairs(topology: Topology, former: dict[str, Address]) -> int:
    """Return how many pairs of machines are connected, directly or through others."""
    return sum(map(len, _groups(topology, topology.known_edges(former)).values()))
