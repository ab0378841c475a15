# SPDX-License-Identifier: GPL-3.0-or-later
"""The panel "Jobs": a scrolling list with one row for each shot, and the details and buttons of the selected one."""

import os
import time
from functools import partial

import bpy

from . import answers, machines, problem_rows, problems, session, writes
from .animation import frames_due
from .missing_files import draw_missing
from .option_names import for_blender
from .widgets import Dialog, SubPanel, explain, message, note, progress, write
from .words import (
    counted,
    delivery_words,
    ended_words,
    job_icon,
    leading_job,
    listed_jobs,
    listed_shots,
    progress_words,
    row_end,
    row_icon,
    verdict_notes,
    verdict_of,
)

ROWS = 4
_ACTIONS = {
    "waiting": ("pause", "Pause", "PAUSE"),
    "running": ("pause", "Pause", "PAUSE"),
    "paused": ("resume", "Resume", "PLAY"),
    "failed": ("retry", "Try Again", "FILE_REFRESH"),
}


class _Listed:
    status = None
    shots = []


def _jobs() -> list[dict]:
    return (session.session.farm.status or {}).get("jobs", [])


def shots() -> list[list[dict]]:
    status = session.session.farm.status
    if status is not _Listed.status:  # each row asks for the list
        _Listed.status, _Listed.shots = status, listed_shots(status) if status else []
    return _Listed.shots


def _parts(job: dict) -> list[dict]:
    return [part for part in _jobs() if part.get("part_of") == job["job"]]


def _selected_index(_list: object = None) -> int:
    chosen = session.session.selected_job()
    return next((row for row, shot in enumerate(shots()) for job in shot if job["job"] == chosen), 0)


def _select(_list: object, row: int) -> None:
    session.session.selected = "".join(shot[0]["job"] for shot in shots()[row : row + 1])


class RenderMeshJobList(bpy.types.PropertyGroup):
    """Blender's list needs an item for each row. The items are empty, because the rows are drawn from the node's status."""

    rows: bpy.props.CollectionProperty(type=bpy.types.PropertyGroup)
    active: bpy.props.IntProperty(name="Job", options=set(), get=_selected_index, set=_select)


@writes.allowed
def resize() -> float:
    rows, count = bpy.context.window_manager.render_mesh_jobs.rows, len(shots())
    if len(rows) != count:
        rows.clear()
        for _ in range(count):
            rows.add()
        session.redraw()
    return session.INTERVAL


class RENDER_MESH_UL_jobs(bpy.types.UIList):
    def draw_item(self, _context, layout, _data, _item, _icon, _active_data, _active_property, index):
        for shot in shots()[index : index + 1]:
            leading = leading_job(shot, _jobs())
            layout.label(text=shot[0]["name"], icon=row_icon(leading), translate=False)
            right = layout.row()
            right.alignment = "RIGHT"
            text, icon = row_end(shot, leading)
            right.label(text=text, icon=icon)

    def draw_filter(self, _context, layout):
        layout.label(text="The web page can filter jobs")


class RENDER_MESH_OT_cancel(Dialog, bpy.types.Operator):
    """Stop this job. Frames that are already written are kept"""

    bl_idname = "render_mesh.cancel"
    bl_label = confirm = "Stop the Job"

    job: bpy.props.StringProperty(options={"HIDDEN"})

    def draw(self, _context):
        if job := session.session.farm.job(self.job):
            done = f"{job['frames_done']} of {counted(job['frames_total'], 'frame')}"
            text = f"Stop {job['name']}? It has rendered {done}. Frames that are written are kept."
            explain(self.layout, text, "QUESTION")

    def execute(self, _context):
        session.session.selected = self.job  # its row moves down
        return bpy.ops.render_mesh.act(job=self.job, action="cancel")


class RENDER_MESH_OT_remaining(bpy.types.Operator):
    """Continue this job with the scene that it was sent with. A movie or a package needs all its frames rendered again"""

    bl_idname = "render_mesh.remaining"
    bl_label = "Render the Remaining Frames"

    job: bpy.props.StringProperty(options={"HIDDEN"})

    def execute(self, _context):
        job = session.session.farm.job(self.job)
        if job is None or not _can_continue(job):
            self.report({"WARNING"}, "This job cannot be continued. Press Render Animation")
            return {"CANCELLED"}
        session.session.render_remaining(job, _parts(job))
        return {"FINISHED"}


def _can_continue(job: dict) -> bool:
    is_own = job.get("destination") and job.get("submitter_node") and not job.get("part_of")
    is_followed = any(sending.job == job["job"] and not sending.is_over for sending in session.session.sent)
    if not is_own or verdict_of(job) != "cancelled" or is_followed:
        return False
    if job.get("delivery") != "replaced":
        return True
    delivery = session.session.farm.lookup(f"/v1/jobs/{job['job']}/delivery") or {}
    return "ceded" in delivery and not _parts(job) and bool(frames_due(job, delivery))


def _takes_commands(job: dict) -> bool:
    """A node up to 0.4.0 can only cancel a request that is no job yet."""
    return bool(job.get("submitter_node")) or job.get("request_state") in (
        "blocked",
        "planning",
        "submitting",
    )


def _may_be_behind(job: dict) -> bool:
    """A job has no place in a queue while it cannot start, for example before its start time."""
    if job.get("queue"):
        return job["queue"]["place"] > 1
    unfinished = [
        other
        for other in _jobs()
        if other["state"] in ("waiting", "running") and _takes_commands(other) and not other.get("part_of")
    ]
    return "queue" in job and job["state"] == "waiting" and job in unfinished and len(unfinished) > 1


class RENDER_PT_mesh_jobs(SubPanel, bpy.types.Panel):
    bl_label = "Jobs"
    bl_order = 2

    @classmethod
    def poll(cls, _context):
        return bool(shots())

    def draw(self, context):
        jobs = context.window_manager.render_mesh_jobs
        self.layout.template_list(
            "RENDER_MESH_UL_jobs", "", jobs, "rows", jobs, "active", rows=ROWS, maxrows=ROWS
        )
        for shot in shots()[jobs.active : jobs.active + 1]:
            for job in shot:
                for shown in (job, *listed_jobs(_parts(job))):
                    _draw_job(context, self.layout, shown)


def _draw_job(context, layout, job: dict) -> None:
    """The buttons come before all text that changes, so that they stay in place."""
    column, state = layout.column(), job["state"]
    frames = "frame" if job["frames_total"] == 1 else "frames"
    title = job["name"] if job.get("movie") else f"{job['name']}, {frames} {job['frames']}"
    note(context, column, title, job_icon(job))
    drawn = _draw_buttons(column, job)
    if job.get("subject"):
        note(context, column, ", ".join(job["subject"]), "BLANK1")
    if state in ("done", "cancelled"):
        write(context, column, ended_words(job, time.time()), icon="BLANK1")
    elif state != "failed":
        progress(context, column, job["fraction"], progress_words(job))
    for problem in problems.of_job(job):
        problem_rows.draw(context, column, problem, drawn=drawn)
    above = [session.session.refusal, *(sending.trouble for sending in session.session.reported)]
    for failure in map(for_blender, answers.failures(job)[:2] if state not in ("done", "cancelled") else ()):
        if not any(failure in text for text in above):
            message(context, column, failure, "ERROR")
    for text in verdict_notes(job, time.time()):
        note(context, column, text)
    machines.draw_for_job(context, column, job)
    if job.get("reuse_summary"):
        note(context, column, job["reuse_summary"], "FILE_REFRESH")
    if builds := [f"{one['build']}: frames {one['frames']}" for one in job.get("builds") or ()]:
        note(context, column, f"Rendered with {counted(len(builds), 'build')}", "BLENDER", details=builds)
    draw_missing(column, job, partial(write, context, column))
    draw_warnings(context, column, job)
    if words := delivery_words(job):
        write(context, column, words, icon="BLANK1")
    if job.get("destination") and not job.get("part_of"):  # it tells shots of one name apart
        note(context, column, os.path.dirname(job["destination"]), "BLANK1")
    if job.get("destination") and job["frames_delivered"]:
        opener = column.operator("wm.path_open", text="Open Folder", icon="FILE_FOLDER")
        opener.filepath = os.path.dirname(job["destination"])


def _draw_buttons(layout, job: dict) -> list[str]:
    """Returns the paths that the buttons post to."""
    row, state, actions = layout.row(), job["state"], []
    if state in _ACTIONS and _takes_commands(job):
        action, label, icon = _ACTIONS[state]
        button = row.operator("render_mesh.act", text=label, icon=icon)
        button.job, button.action = job["job"], action
        actions.append(action)
    elif state == "waiting":  # Pause will appear here
        row.label(text="")
    if state in ("waiting", "running", "paused"):
        row.operator("render_mesh.cancel", text="Cancel…", icon="X").job = job["job"]
        actions.append("cancel")
    elif _can_continue(job):
        label = "Render All Frames Again" if _parts(job) else RENDER_MESH_OT_remaining.bl_label
        row.operator("render_mesh.remaining", text=label, icon="PLAY").job = job["job"]
    if _may_be_behind(job):
        button = layout.operator("render_mesh.act", text="Move to Front", icon="TRIA_UP_BAR")
        button.job, button.action = job["job"], "first"
    return [f"/v1/jobs/{job['job']}/{action}" for action in actions]


def draw_warnings(context, layout, job: dict) -> None:
    stalls = {problem["message"] for problem in job.get("problems", ())}  # those are warnings too
    for warning in [warning for warning in job.get("warnings", ()) if warning not in stalls][:3]:
        note(context, layout, "Warning from " + for_blender(answers.of_job(job, warning)), "ERROR")


CLASSES = (
    RenderMeshJobList,
    RENDER_MESH_UL_jobs,
    RENDER_MESH_OT_cancel,
    RENDER_MESH_OT_remaining,
    RENDER_PT_mesh_jobs,
)


def register() -> None:
    for each in CLASSES:
        bpy.utils.register_class(each)
    bpy.types.WindowManager.render_mesh_jobs = bpy.props.PointerProperty(type=RenderMeshJobList)
    bpy.app.timers.register(resize, persistent=True)


def unregister() -> None:
    if bpy.app.timers.is_registered(resize):
        bpy.app.timers.unregister(resize)
    del bpy.types.WindowManager.render_mesh_jobs
    for each in reversed(CLASSES):
        bpy.utils.unregister_class(each)
