# SPDX-License-Identifier: GPL-3.0-or-later
"""The buttons that join or create a farm, and the check of Blender's "Allow Online Access"."""

import bpy

from . import session
from .errands import Errand

_OFFLINE = "The farm uses the network, so it needs “Allow Online Access” in Blender's preferences"


def needs_online_access():
    """Extensions must respect that setting. The small add-on only starts a program that the user has installed."""
    return session.session.farm.installation.runtimes is not None and not bpy.app.online_access


def check_online_access():
    """Raises RuntimeError if no node may be started."""
    if needs_online_access():
        raise RuntimeError(_OFFLINE)


def draw_online_access(context, layout):
    if bpy.app.online_access_override:
        layout.label(text="Start Blender without --offline-mode.")
    else:
        layout.prop(context.preferences.system, "use_online_access", text="Allow Online Access")


def draw(context, layout, write):
    """Draw the ways to start a node, if none is running. `write` draws a text with an icon."""
    farm = session.session.farm
    if farm.status or not farm.looked or farm.installation.program is None or farm.is_starting:
        return
    if needs_online_access():
        write(f"{_OFFLINE}.", "INTERNET")
        draw_online_access(context, layout)
        return
    column = layout.column(align=True)
    if farm.has_run or farm.installation.is_member:
        column.operator("render_mesh.start", icon="PLAY")
        column.operator("render_mesh.join", text="Join Another Farm…", icon="LINKED")
    else:
        column.operator("render_mesh.join", text="Join a Farm…", icon="LINKED")
        column.operator("render_mesh.create", icon="ADD")


class Joining(Errand):
    def __init__(self, farm, **how):
        super().__init__(farm, "start")
        self._how = how

    def do(self):
        self._farm.start_node(**self._how)


def _start(operator, **how):
    if needs_online_access():
        operator.report({"ERROR"}, _OFFLINE)
        return {"CANCELLED"}
    session.session.word = ""
    session.session.wait_for(Joining(session.session.farm, **how))
    return {"FINISHED"}


class RENDER_MESH_OT_join(bpy.types.Operator):
    """Add this machine to a farm, with an invite code from one of its admins"""

    bl_idname = "render_mesh.join"
    bl_label = "Join a Farm"

    code: bpy.props.StringProperty(
        name="Invite Code", description="Paste the code that you were given", options={"SKIP_SAVE"}
    )
    address: bpy.props.StringProperty(
        name="Address",
        description="The address of one of the farm's machines, such as render.example:7401",
        options={"SKIP_SAVE"},
    )

    def invoke(self, context, _event):
        return context.window_manager.invoke_props_dialog(self, width=520)

    def draw(self, _context):
        self.layout.prop(self, "code")
        self.layout.prop(self, "address")
        text = self.layout.column(align=True)
        text.label(text="The address is needed only if the farm is on another network.", icon="INFO")
        text.label(
            text="This machine also renders for the farm, even after you close Blender.", icon="BLANK1"
        )

    def execute(self, _context):
        if not self.code.strip():
            self.report({"ERROR"}, "Paste the invite code. An admin of the farm can create one for you")
            return {"CANCELLED"}
        return _start(self, code=self.code.strip(), address=self.address.strip())


class RENDER_MESH_OT_create(bpy.types.Operator):
    """Create a farm with this machine as its admin. You can then invite other machines"""

    bl_idname = "render_mesh.create"
    bl_label = "Start a New Farm"

    def execute(self, _context):
        return _start(self, create=True)


class RENDER_MESH_OT_start(bpy.types.Operator):
    """Start the farm on this machine again and continue its jobs"""

    bl_idname = "render_mesh.start"
    bl_label = "Start Again"

    def execute(self, _context):
        return _start(self)


CLASSES = (RENDER_MESH_OT_join, RENDER_MESH_OT_create, RENDER_MESH_OT_start)


def register():
    for each in CLASSES:
        bpy.utils.register_class(each)


def unregister():
    for each in reversed(CLASSES):
        bpy.utils.unregister_class(each)
