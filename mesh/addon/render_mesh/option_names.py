# SPDX-License-Identifier: GPL-3.0-or-later
"""What the program's options and commands are called in the panel. It does not use Blender.

Their names never change once they are released, so this works with any wording and with any release of the node.
"""

import re

SETTINGS = {
    "--allow-scripts": "Run Scripts",
    "--no-scripts": "Ignore Scripts",
    "--allow-missing": "Allow Missing Files",
    "--allow-outside": "Allow Outside Files",
}
CHECKBOXES = {**SETTINGS, "--progressive": "Progressive"}
UPDATE = "Update"
ON_PROCESSORS = "Options > Device set to “Processors”"
_LABELS = {
    **CHECKBOXES,
    "--update": UPDATE,
    "--name": "Name",
    "--mix-builds": "Mix Builds",
    "--no-split": "Keep Frames Whole",
    "--frame-timeout": "Frame Timeout",
    "--start-at": "Start At",
    "`mesh invite`": "Invite a Machine",
    "`mesh join --code`": "Join a Farm",
    "`mesh join --create`": "Start a New Farm",
}
_NAMES = {
    **{name: f"“{label}”" for name, label in _LABELS.items()},
    "-o": "the output path",
    "--overwrite": "“Render Animation” with Output > Overwrite on",
    "--skip-existing": "turning off Output > Overwrite",
    "--device cpu": ON_PROCESSORS,
    "--device gpu": "Options > Device set to “Graphics Cards”",
    "--device any": "Options > Device set to “Any Device”",
}
_COMMAND = r"`mesh [^`]*`|(?<= with: )(?:mesh|ffmpeg) [^;]*"
_OPTION = r"(?<![^\s(])(?:--device \w+|--[a-z][a-z-]*|-o)(?![\w=-])"


def with_panel_names(text: str) -> str:
    """Any other command is meant for a terminal, so it keeps its options."""
    return re.sub(f"{_COMMAND}|{_OPTION}", lambda found: _NAMES.get(found[0], found[0]), text)
