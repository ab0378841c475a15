# SPDX-License-Identifier: GPL-3.0-or-later
"""The list "Library Folders" in the add-on's preferences."""

import os

import bpy

from .library_folders import LibraryFolders
from .option_names import LIBRARIES


def stored() -> LibraryFolders:
    return LibraryFolders(os.path.join(bpy.utils.user_resource("CONFIG"), "render_mesh", "libraries.json"))


def draw(layout: bpy.types.UILayout) -> None:
    box = layout.box()
    box.label(text=LIBRARIES)
    box.label(text="Any scene that you send can upload files from these folders.", icon="INFO")
    box.label(text="Every member of the farm can read what you upload.", icon="BLANK1")
    for folder in stored().read():
        row = box.row()
        row.label(text=folder, icon="FILE_FOLDER", translate=False)
        row.operator("render_mesh.remove_library", text="", icon="X", emboss=False).folder = folder
    box.operator("render_mesh.add_library", text="Add Folder…", icon="ADD")


class RENDER_MESH_OT_add_library(bpy.types.Operator):
    """Let your scenes upload files from a folder, such as a texture library, without Allow Outside Files"""

    bl_idname = "render_mesh.add_library"
    bl_label = "Add Library Folder"
    bl_options = {"INTERNAL"}

    directory: bpy.props.StringProperty(subtype="DIR_PATH", options={"HIDDEN", "SKIP_SAVE"})  # type: ignore[valid-type]
    filter_folder: bpy.props.BoolProperty(default=True, options={"HIDDEN"})  # type: ignore[valid-type]

    def invoke(self, context: bpy.types.Context, _event: bpy.types.Event) -> set[str]:
        # Otherwise the browser would start in a folder that the open file determines.
        self.directory = os.path.join(os.path.expanduser("~"), "")
        context.window_manager.fileselect_add(self)
        return {"RUNNING_MODAL"}

    def execute(self, _context: bpy.types.Context) -> set[str]:
        try:
            stored().add(self.directory)
        except (ValueError, OSError) as error:
            self.report({"ERROR"}, str(error))
            return {"CANCELLED"}
        return {"FINISHED"}


class RENDER_MESH_OT_remove_library(bpy.types.Operator):
    """Remove this folder from the list. Its files are not deleted"""

    bl_idname = "render_mesh.remove_library"
    bl_label = "Remove Library Folder"
    bl_options = {"INTERNAL"}

    folder: bpy.props.StringProperty(options={"SKIP_SAVE"})  # type: ignore[valid-type]

    def execute(self, _context: bpy.types.Context) -> set[str]:
        try:
            stored().remove(self.folder)
        except OSError as error:
            self.report({"ERROR"}, str(error))
            return {"CANCELLED"}
        return {"FINISHED"}


register, unregister = bpy.utils.register_classes_factory(
    (RENDER_MESH_OT_add_library, RENDER_MESH_OT_remove_library)
)
