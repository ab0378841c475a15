"""One machine: what it renders, its hardware and its disks, how it is reached, and its last errors."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

from rich.text import Text

from mesh.model.doctor import Severity
from mesh.model.status import NodeState, NodeStatus
from mesh.ui.node_facts import machine_hours, machine_notes, node_facts
from mesh.ui.pieces import QUIET, is_problem
from mesh.ui.status.farm import FarmSnapshot
from mesh.ui.status.lines import LineBlock, event_lines, fact_lines, note_lines, paragraph, rule
from mesh.ui.status.notes import is_answering
from mesh.ui.status.screens.base import PageScreen, Poll

_DISK_SECONDS = 30.0
_MAX_ERRORS = 10
_DISK_STYLES = {Severity.OK: "", Severity.WARNING: "yellow", Severity.PROBLEM: "red"}


class MachineScreen(PageScreen):
    def __init__(self, node: str) -> None:
        super().__init__()
        self._node = node
        self._disks = Poll(lambda client: client.node_disks(node), _DISK_SECONDS)

    def subject(self, farm: FarmSnapshot) -> NodeStatus | None:
        return farm.node(self._node)

    def polls(self, farm: FarmSnapshot) -> Sequence[Poll[Any]]:
        node = farm.node(self._node)
        return (self._disks,) if node and is_answering(node) else ()

    def title(self, farm: FarmSnapshot) -> tuple[str, *tuple[str | Text, ...]]:
        node = farm.node(self._node)
        return (node.name, Text(node.short, QUIET)) if node else ("Machine",)

    def blocks(self, farm: FarmSnapshot, width: int, height: int) -> Sequence[LineBlock]:
        node = farm.node(self._node)
        if node is None:
            return [paragraph("This machine is not in the farm. It may have been removed.", width)]
        facts = node_facts(node)
        facts.pop("features", None)  # a long list, which `mesh nodes NAME` has
        if node.state is NodeState.ALIVE:  # the feed does not keep its last sign of life current
            facts["state"] = "its site is out of reach" if node.out_of_reach else node.state.value
        if entry := farm.entries.get(self._node):
            facts |= {"renders": machine_hours(entry), "notes": machine_notes(entry)}
        if not node.offline:
            facts.setdefault("cards", "none")

        def take(*names: str) -> list[Text]:
            return fact_lines({name: facts.pop(name) for name in names if name in facts}, width)

        problems = farm.nodes[self._node].explanations
        return [
            [
                line
                for problem in problems
                for line in note_lines(problem.text, problem.style, problem.fixes, width)
            ],
            take("state", "rendering", "notes", "cards", "threads", "memory"),
            self._disk_lines(node, width),
            [rule("Route", width), *take("site", "address", "reached", "ping")],
            [rule("Last errors", width), *self._errors(farm, width)],
            [rule("Details", width), *fact_lines(facts, width)],
        ]

    def _disk_lines(self, node: NodeStatus, width: int) -> list[Text]:
        report, label = self._disks.value, f"{'disk':<11}"
        if not is_answering(node):
            return paragraph("unknown while it does not answer", width, QUIET, label)
        if self._disks.error or report is None:
            return paragraph(self._disks.error or "Loading…", width, QUIET, label)
        return [
            line
            for disk in report.results
            for line in paragraph(
                f"{disk.message} {disk.marked_fix}".strip(), width, _DISK_STYLES[disk.severity], label
            )
        ]

    def _errors(self, farm: FarmSnapshot, width: int) -> list[Text]:
        """The newest comes first. An event that names neither a node nor a job is about this machine."""
        is_me = farm.nodes[self._node].record.is_me
        errors = [
            event
            for event in reversed(farm.status.events)
            if is_problem(event)
            and (event.node == self._node or (is_me and not event.node and not event.job))
        ]
        lines = [line for event in errors[:_MAX_ERRORS] for line in event_lines(event, width)]
        return lines or [Text(" None among the latest events.", QUIET)]
