"""The live view of one job while its frames come in, and the table it ends with. Pure drawing.

Shares its parts with the status view.
"""

from __future__ import annotations

from collections.abc import Sequence

from rich.console import Group, RenderableType
from rich.padding import Padding
from rich.table import Table
from rich.text import Text

from mesh.model.problems.problem import Topic
from mesh.model.progressive import SAMPLE_COLUMNS
from mesh.model.status import ActivityStatus, EventStatus, JobStatus, MeshStatus, NodeState, NodeStatus
from mesh.model.status_problems import problem_of
from mesh.model.words import duration, percent, picture, plural
from mesh.ui.delivered import is_one_movie, written_words
from mesh.ui.job_rows import share_table
from mesh.ui.pieces import (
    JOB_STYLES,
    QUIET,
    activity_cells,
    bar,
    event_line,
    node_dot,
)
from mesh.ui.problems import notice_of, problems_while_following
from mesh.ui.status.lines import note_lines

_MAX_NODES = 12
"""Nodes shown at once."""


def render_progress(
    job: JobStatus,
    mesh: MeshStatus,
    events: Sequence[EventStatus],
    written: int,
    output: str,
    width: int,
    held_up: str = "",
) -> RenderableType:
    """Draw a job's progress bar, what each node is rendering, the latest `events` and the frames written. `held_up`
    explains why rendered frames cannot be written yet."""
    about = picture(job.width, job.height, job.samples)
    able = [job.machines.summary] if job.machines and job.machines.total > 1 else []
    size = "movie" if is_one_movie(job) else plural(job.frames_total, "frame")
    renderer = job.build.partition(" ")[0] if job.engine == "command" else job.engine
    facts = "  ·  ".join(filter(None, (size, *about, renderer, *able)))
    title = Text.assemble(
        (job.name, "bold"), (f"  {job.short}  ·  {facts}", QUIET), no_wrap=True, overflow="ellipsis"
    )
    counts = f"{job.frames_done}/{job.frames_total} rendered"
    tail = f"  {percent(job.fraction)}  {counts}  {_left(job)}"
    style = JOB_STYLES[job.state]
    overall = Text.assemble(bar(job.fraction, max(10, width - len(tail) - 2), style), tail)
    parts: list[RenderableType] = [title, overall]
    if job.progressive:
        parts.append(Text(job.progressive.summary))
    if job.sending:
        parts.append(Text(job.sending))
    for notice in (notice_of(problem, "") for problem in problems_while_following(job)):
        parts += note_lines(notice.text, notice.style, notice.fixes, width - 2)
    if held_up and not problem_of(job, Topic.DELIVERY):
        parts.append(Text(f"waiting: {held_up}", "yellow"))
    parts += [Text(), _workers(job, mesh, width)]
    if events:
        parts += [Text(), *(event_line(event) for event in events)]
    disk = f"{written_words(job, written)} to {output}" if written else f"frames go to {output}"
    parts += [Text(), Text(disk, QUIET, no_wrap=True, overflow="ellipsis")]
    return Padding(Group(*parts), (0, 1))


def _left(job: JobStatus) -> str:
    """The remaining time, or the elapsed time if there is no estimate."""
    if job.seconds_left is not None:
        return f"{duration(job.seconds_left)} left"
    return f"{duration(job.elapsed_seconds)} so far"


def _workers(job: JobStatus, mesh: MeshStatus, width: int) -> RenderableType:
    done = {share.node: share for share in job.shares}
    nodes = [
        node for node in mesh.nodes if node.node in done or not (node.offline or node.state is NodeState.LEFT)
    ]
    nodes.sort(key=lambda node: (node.state is not NodeState.ALIVE, not _for(job, node), node.name))
    table = Table.grid(padding=(0, 1), expand=True)
    table.add_column(no_wrap=True)
    table.add_column(no_wrap=True, max_width=18 if width < 100 else 40, overflow="ellipsis")
    table.add_column(no_wrap=True, ratio=1, overflow="ellipsis")
    table.add_column(no_wrap=True)
    table.add_column(no_wrap=True, justify="right")
    for node in nodes[:_MAX_NODES]:
        share = done.get(node.node)
        count = plural(share.frames, "frame") if share else ""
        if job.progressive:
            count = "".join(
                plural(one.samples, "sample") for one in job.progressive.shares if one.node == node.node
            )
        mine = _for(job, node)
        doing = activity_cells(node, mine or node.activities, 10 if width < 100 else 24, with_job=not mine)
        table.add_row(node_dot(node.state), Text(node.name), *doing, Text(count, QUIET))
    hidden = len(nodes) - _MAX_NODES
    return Group(table, Text(f"and {plural(hidden, 'more node')}", QUIET)) if hidden > 0 else table


def _for(job: JobStatus, node: NodeStatus) -> tuple[ActivityStatus, ...]:
    return tuple(activity for activity in node.activities if activity.job == job.job)


def shares_table(job: JobStatus) -> RenderableType:
    """What each node did for the job, the busiest first."""
    return _table(*share_table(job))


def samples_table(job: JobStatus) -> RenderableType:
    """Each node's share of a progressive still, the largest first."""
    return _table(SAMPLE_COLUMNS, *job.sample_rows)


def _table(titles: Sequence[str], *rows: Sequence[str]) -> RenderableType:
    table = Table(box=None, padding=(0, 2, 0, 0), header_style=QUIET)
    for title in titles:
        table.add_column(title, justify="left" if title == "node" else "right")
    for row in rows:
        table.add_row(*map(Text, row))
    return table
