"""The note for a scene whose movie the farm does not make. It proposes an ffmpeg command."""

from __future__ import annotations

import os
import re
from collections.abc import Sequence
from typing import Any

from mesh.errors import marked
from mesh.scenes.pack import listed
from mesh.system import commands

_ODD = re.compile(r"[^\w.+-]+")


def movie_note(job: str, numbers: Sequence[int], facts: Any) -> str:
    """Explain how to encode the images of a file that asks for a movie. `numbers` ends with the lowest and highest frame."""
    rate, aspect = facts["movie"], facts["pixel_aspect"]
    view, *other_views = (os.path.splitext(file)[0].removeprefix("*") for file in facts["pictures"])
    name = commands.quote(f"{job.removesuffix('.mp4')}{view}.mp4")
    # Other shots may be in that folder too. Odd characters are replaced in the names of frames.
    frames = _pattern(job) + f".*{_pattern(view)}.png"
    if not commands.HAS_UNIX_TOOLS:  # its ffmpeg has no patterns either
        numbered = commands.quote(_ODD.sub("_", job).strip(".") + f".%04d{view}.png")
        reading = f"ffmpeg -framerate {rate:g} -start_number {min(numbers[-2:])} -i {numbered}"
    elif all(0 <= number <= 9999 for number in numbers):
        reading = f"ffmpeg -framerate {rate:g} -pattern_type glob -i {commands.quote(frames)}"
    else:  # ffmpeg sorts names alphabetically
        field = frames.count(".")
        ordered = f"printf '%s\\n' {frames} | sort -t. -k{field},{field}n | xargs cat --"
        reading = f"{ordered} | ffmpeg -framerate {rate:g} -f image2pipe -i -"
    # Most players want even sides and this way of storing colours.
    filters = "pad=ceil(iw/2)*2:ceil(ih/2)*2" + (f",setsar={aspect:g}" if aspect != 1 else "")
    even = commands.join(("-vf", filters, "-pix_fmt", "yuv420p"))
    views = (
        f" The command is for the view {view}, so repeat it for {listed(other_views)}." if other_views else ""
    )
    silent = (
        " The images have no sound. "
        "Export it with Render > Render Audio in Blender and pass it to ffmpeg with a second -i."
        if facts["sound"]
        else ""
    )
    return marked(
        "the file's output is a movie, but the frames are rendered as images.{silent}{views} If they have "
        "their default names, you can encode them in their folder {@encode-frames:with: {command}}",
        silent=silent,
        views=views,
        command=f"{reading} {even} {name}",
    )


def _pattern(name: str) -> str:
    return _ODD.sub("?", name)
