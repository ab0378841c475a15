"""Makes the problems of machines and sites from the fields that nodes of 0.5.0 and earlier report."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from mesh.model.problems.kinds import machines, network, reported
from mesh.model.problems.problem import Problem, ProblemSubject, SubjectKind
from mesh.model.site_status import site_words
from mesh.model.status import NO_DISK_SPACE, NodeState, NodeStatus


def machine_problems(nodes: Sequence[NodeStatus]) -> Iterator[Problem]:
    may_manage = any(node.is_me and node.role == "admin" for node in nodes)
    unreachable: dict[str, list[str]] = {}
    for node in nodes:
        machine = ProblemSubject(SubjectKind.MACHINE, node.node, node.name)
        yield from (reported.ban(machine, message=message) for message in node.distrusted)
        if node.key_trouble:
            yield reported.key_trouble(machine, message=node.key_trouble)
        if node.preparing == NO_DISK_SPACE:
            yield machines.disk_full(machine)
        if node.pool:
            continue
        if node.out_of_reach:
            unreachable.setdefault(node.site, []).append(node.name)
        elif node.state is NodeState.DEAD and node.offline:
            yield machines.not_back(machine, "", finding="", may_manage=may_manage)
        elif node.state is NodeState.DEAD:
            yield machines.lost(machine, "", finding="")
    for site, names in sorted(unreachable.items()):
        subject = ProblemSubject(SubjectKind.SITE, site, f"The site {site_words(site)}")
        yield network.site_unreachable(subject, machines=tuple(sorted(names)))
