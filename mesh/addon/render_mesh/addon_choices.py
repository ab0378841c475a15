# SPDX-License-Identifier: GPL-3.0-or-later
"""Remembers which add-ons the jobs of each file bring. It does not use Blender.

The choices are kept on this computer and never in the .blend, so that somebody else's file cannot upload an add-on.
"""

import hashlib
import json
import os
import shutil

CHOICES = (
    (
        "upload",
        "Upload",
        "Send its code with this file's jobs, without its preferences. Every member of the farm can read it",
    ),
    ("require", "Require", "Do not upload it. Render only on machines whose owners offer this version of it"),
    ("skip", "Leave Out", "Render without it"),
)


class AddonChoices:
    def __init__(self, folder, blend):
        """`blend` is empty for a file that was never saved."""
        self._folder = folder
        try:
            with open(self._file(blend), encoding="ascii") as file:
                stored = dict(json.load(file))
        except (OSError, ValueError, TypeError):
            stored = {}
        known = [one[0] for one in CHOICES]
        self.by_module = {module: choice for module, choice in stored.items() if choice in known}

    def save(self, blend):
        """Raises OSError."""
        if blend and (self.by_module or os.path.exists(self._file(blend))):
            os.makedirs(self._folder, exist_ok=True)
            with open(self._file(blend), "w", encoding="ascii") as file:
                json.dump(self.by_module, file)

    def forget_all(self):
        """Forget the choices for every file."""
        self.by_module = {}
        shutil.rmtree(self._folder, ignore_errors=True)

    def _file(self, blend):
        return os.path.join(self._folder, f"{hashlib.sha256(os.fsencode(blend)).hexdigest()}.json")
