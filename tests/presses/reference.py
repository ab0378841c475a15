"""What Blender itself shows and writes. This Blender has no add-on, and never renders a file that the artist's has saved."""

import os
import shutil
from dataclasses import dataclass

from PIL import Image

from tests.presses.actions import COLORS, FILES
from tests.presses.rules import pixels

_OF_ADDON = ("save_first", "show_while", "frames")


def paint(folder, color):
    """Write the scene's texture, as another program would."""
    Image.new("RGB", (4, 4), tuple(round(255 * part) for part in COLORS[color])).save(folder / "new.png")
    (folder / "new.png").replace(folder / "wood.png")


@dataclass(frozen=True)
class Shot:
    """All that a picture depends on."""

    settings: tuple
    texture: str

    @classmethod
    def of(cls, settings, texture):
        return cls(tuple(item for item in sorted(settings.items()) if item[0] not in _OF_ADDON), texture)


class Reference:
    def __init__(self, blender, folder):
        self._blender, self._folder = blender, folder
        self._windows, self._files = {}, {}
        folder.mkdir()
        paint(folder, "green")
        self._start()
        for name, color in zip(FILES, ("green", "red"), strict=True):
            blender.ask("edit", {"color": color})
            blender.ask("save", folder / f"{name}.blend")
        blender.ask("edit", {"format": "FFMPEG", "output": "//film/"})
        blender.ask("save", folder / "movie.blend")

    def _start(self):
        self._blender.start()
        self._blender.ask("build", self._folder / "template.blend")

    def new_project(self, folder):
        folder.mkdir()
        paint(folder, "green")
        for name in (*FILES, "movie"):
            shutil.copy(self._folder / f"{name}.blend", folder)

    def settings_of(self, file):
        """Return the settings of a saved file."""
        if not self._blender.is_running:
            self._start()
        self._blender.ask("load", file)
        settings = self._blender.ask("settings")
        self._blender.ask("load", self._folder / f"{FILES[0]}.blend")
        return settings

    def _set_up(self, shot, **changes):
        if not self._blender.is_running:  # it has crashed in an earlier sequence
            self._start()
        paint(self._folder, shot.texture)
        self._blender.ask("reload_texture")
        settings = {**dict(shot.settings), **changes}
        self._blender.ask(
            "edit", {"view": settings.pop("view"), **settings}
        )  # the view decides which looks exist

    def window(self, shot, frame):
        """Return the colours in the render window after F12."""
        if (shot, frame) not in self._windows:
            self._set_up(shot, frame=frame)
            self._blender.ask("render")
            before, colors = None, self._blender.displayed()
            while colors != before:  # the X server draws some time after Blender
                before, colors = colors, self._blender.displayed()
            assert len(set(colors)) > 1, f"Blender's own window shows no picture of {shot}: {colors}"
            self._windows[shot, frame] = colors
        return self._windows[shot, frame]

    def files(self, shot):
        """Return the pixels that Render Animation writes, by their path in the project."""
        if shot not in self._files:
            self._set_up(shot)
            paths = self._blender.ask("render_animation")
            self._files[shot] = {os.path.relpath(path, self._folder): pixels(path) for path in paths}
        return self._files[shot]
