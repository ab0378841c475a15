"""The columns of the overview's two lists."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace

from rich.text import Text

from mesh.model.delivery import DeliveryState
from mesh.model.status import JobStatus, NodeStatus
from mesh.model.words import duration, percent, size
from mesh.ui.delivered import delivered_cell, delivered_style
from mesh.ui.job_rows import differences, frames_cell, machines_cell, name_cells, state_cell, with_whole_shot
from mesh.ui.pieces import QUIET, activity_cells, bar, node_dot
from mesh.ui.problems import notice_of, problems_beside_row
from mesh.ui.status.farm import FarmSnapshot, JobRow
from mesh.ui.status.notes import Explanation, is_answering
from mesh.ui.status.table import TableColumn, table_lines
from mesh.ui.status_view import WIDE, cards_cell, job_style


def machine_lines(farm: FarmSnapshot, nodes: Sequence[NodeStatus], width: int) -> list[Text]:
    """Return the line of titles, and a line for each of `nodes`."""
    is_wide = width >= WIDE
    work = {node.node: _work(node, 16 if is_wide else 6) for node in nodes}
    columns: list[TableColumn[NodeStatus]] = [
        TableColumn("  machine", machine_name, cut_to=20, name=lambda node: node.name)
    ]
    if len({node.site for node in farm.status.nodes}) > 1:
        columns.append(TableColumn("site", lambda node: node.site, spare=2, cut_to=12))
    if is_wide and len({node.system for node in farm.status.nodes if node.system}) > 1:
        columns.append(TableColumn("system", lambda node: node.system, spare=8))
    if is_wide:
        columns += [
            TableColumn("cards", cards_cell, spare=5, cut_to=16),
            TableColumn("threads", lambda node: str(node.slots or ""), right=True, spare=9),
            TableColumn(
                "memory", lambda node: size(node.memory_bytes) if node.memory_bytes else "", True, spare=7
            ),
            TableColumn("route", _route, spare=6, cut_to=20),
        ]
    columns += [
        TableColumn("load", _load, right=True, spare=3),
        TableColumn("frames", lambda node: str(node.frames_done), right=True, spare=4),
        TableColumn("progress", lambda node: work[node.node][1], spare=1),
        TableColumn("problem", lambda node: _label(farm.nodes[node.node].explanations), cut_to=16),
        TableColumn(
            "rendering", lambda node: work[node.node][0], cut_to=44 if is_wide else 34, name=_job_name
        ),
    ]
    return table_lines(columns, nodes, width)


def machine_name(node: NodeStatus) -> Text:
    name = Text.assemble(node_dot(node.state), " ", (node.name, "bold" if node.is_me else ""))
    return name.append(" here" if node.is_me else "", QUIET)


def _work(node: NodeStatus, bar_width: int) -> tuple[Text, Text]:
    """As `activity_cells`, but the shot and the frame come before a stage, because the end of the cell may be cut."""
    if not (node.preparing and node.activities and is_answering(node)):
        return activity_cells(node, node.activities, bar_width)
    work, _ = activity_cells(replace(node, preparing=""), node.activities, bar_width)
    return Text.assemble(work, (" · ", QUIET), (node.preparing, "yellow")), Text()


def _job_name(node: NodeStatus) -> str:
    return node.activities[0].job_name if node.activities else ""


def _label(explanations: Sequence[Explanation]) -> Text:
    return next((Text(found.label, found.style) for found in explanations if found.label), Text())


def _load(node: NodeStatus) -> str:
    return percent(node.load) if is_answering(node) else ""


def _route(node: NodeStatus) -> str:
    ping = "" if node.rtt_ms is None else f"{node.rtt_ms:.0f} ms"
    relay = f"through {node.through}" if node.through else ""
    return " ".join(filter(None, (ping, relay))) if is_answering(node) else ""


def job_lines(farm: FarmSnapshot, rows: Sequence[JobRow], width: int, *, with_notes: bool) -> list[Text]:
    """Return the line of titles, and a line for each of `rows`."""
    jobs = [with_whole_shot(row.record) for row in rows]
    names, is_wide = _distinct_names(farm, jobs), width >= WIDE
    columns: list[TableColumn[JobStatus]] = [
        TableColumn("job", lambda job: Text(job.short, QUIET), spare=1),
        TableColumn(
            "name", lambda job: names[job.job], cut_to=32 if is_wide else 22, name=lambda job: names[job.job]
        ),
        TableColumn("state", lambda job: Text(state_cell(job), job_style(job))),
        TableColumn("", lambda job: bar(job.fraction, 16 if is_wide else 6, job_style(job)), spare=6),
        TableColumn("done", lambda job: percent(job.fraction), right=True),
        TableColumn("rendered", frames_cell, right=True, spare=3),
        TableColumn("problem", lambda job: _problem(farm.jobs[job.job]), cut_to=22),
        TableColumn("delivered", _delivered, spare=5),
        TableColumn("left", _time_left, right=True, spare=4),
    ]
    if any(job.priority != 1 for job in jobs):
        columns.append(TableColumn("priority", lambda job: str(job.priority), right=True, spare=7))
    if is_wide:
        columns += [
            TableColumn(
                "nodes", lambda job: f"{job.usage:.1f}" if job.usage > 0 else "", right=True, spare=11
            ),
            TableColumn("able", machines_cell, right=True, spare=10),
            TableColumn("by", lambda job: job.submitter, spare=9, cut_to=16),
        ]
    if is_wide and with_notes:
        columns.append(TableColumn("note", lambda job: _note(farm.jobs[job.job]), spare=8, cut_to=40))
    return table_lines(columns, jobs, width)


def _distinct_names(farm: FarmSnapshot, jobs: Sequence[JobStatus]) -> dict[str, str]:
    """Add what tells a job from its namesakes, also from those that are not visible."""
    wanted = {job.name for job in jobs}
    namesakes = [row.record for row in farm.job_list if row.record.name in wanted]
    extra = dict(zip((job.job for job in namesakes), differences(namesakes), strict=True))
    return {
        job.job: f"{name} ({extra[job.job]})" if extra[job.job] else name
        for job, name in zip(jobs, name_cells(jobs), strict=True)
    }


def _problem(row: JobRow) -> Text:
    """Failed frames are still counted when they no longer need attention. The state is not repeated."""
    failed = row.record.frames_failed
    label = _label(row.explanations) or Text(f"{failed} failed" if failed else "", "red")
    return Text() if label and label.plain == state_cell(row.record) else label


def _time_left(job: JobStatus) -> str:
    return "" if job.seconds_left is None else duration(job.seconds_left)


def _delivered(job: JobStatus) -> Text:
    return Text("" if job.delivery is DeliveryState.NONE else delivered_cell(job), delivered_style(job))


def _note(row: JobRow) -> Text:
    """The start of the job's first problem, which may be cut and so has no commands, or else its other note."""
    if problems := problems_beside_row(row.record):
        return Text(problems[0].sentence, notice_of(problems[0]).style or QUIET)
    return Text(row.explanations[0].text if row.explanations else "", QUIET)
