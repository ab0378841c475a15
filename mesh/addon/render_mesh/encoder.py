# SPDX-License-Identifier: GPL-3.0-or-later
"""Offers to download PyAV if no machine of the farm can encode movies. The extension never contains it."""

import time

import bpy

from . import joining, session, widgets
from .errands import Errand
from .words import encodes_movies

_TERMS = (
    "This downloads PyAV (about 35 MB) from the Python package index. This machine then encodes movies for the whole farm.",
    "PyAV contains FFmpeg, x264 and x265, which are under the GPL. In some countries, patents cover H.264, H.265 and AAC.",
)
_DETECT_SECONDS = 60.0


class Downloading(Errand):
    def do(self):
        farm = self._farm
        # The node needs it, and may belong to another installation than this add-on's commands.
        python = farm.node.get("/v1/program").get("python")
        if not python:
            return "The farm's program on this machine is too old for that. Upgrade it, and try again."
        if trouble := farm.installation.run_module(python, "mesh.bundling.encoder"):
            return trouble
        deadline = time.monotonic() + _DETECT_SECONDS
        while not encodes_movies(farm.node.get("/v1/status")):
            if time.monotonic() > deadline:
                return "The movie encoder is installed, but this machine does not offer it. Add it on a machine that renders."
            farm.wait(1.0)
        return ""


def is_downloading():
    return session.session.is_waiting_for(Downloading)


def draw(context, layout):
    status = session.session.farm.status
    if is_downloading():
        widgets.write(context, layout, "Downloading the movie encoder", "SORTTIME")
    elif status and not encodes_movies(status):
        box = layout.box()
        widgets.write(context, box, "No machine can encode movies yet.", "FILE_MOVIE")
        box.operator("render_mesh.encoder", text="Download the Movie Encoder…", icon="IMPORT")


class RENDER_MESH_OT_encoder(widgets.Dialog, bpy.types.Operator):
    """Download PyAV, so that this machine can encode the farm's movies. Until one machine has it, you get only the frames"""

    bl_idname = "render_mesh.encoder"
    bl_label = "Download the Movie Encoder"

    @classmethod
    def poll(cls, _context):
        return bool(session.session.farm.status) and not is_downloading()

    def draw(self, context):
        for text in _TERMS:
            widgets.explain(self.layout, text)
        if joining.needs_online_access():
            joining.draw_online_access(context, self.layout)

    def execute(self, _context):
        if joining.refuses_offline(self):
            return {"CANCELLED"}
        session.session.wait_for(Downloading(session.session.farm, "movie encoder"))
        return {"FINISHED"}


register, unregister = bpy.utils.register_classes_factory((RENDER_MESH_OT_encoder,))
