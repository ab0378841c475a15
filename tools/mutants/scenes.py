"""Bugs in opening untrusted scenes: they read private files, fill the disk, or render different pictures."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_FOLDER = "tests/scenes/test_folder.py"
_ROOM = "tests/blocks/test_store.py -k 'larger_than or nobody_needs'"
_TOO_LARGE = "tests/sched/test_too_large.py -k no_room"
_METER = "tests/engines/test_meter.py"

MUTANTS = (
    Mutant("links-lead-out", "scenes/folder", "path.resolve(strict=True) == path and ", "", _FOLDER),
    Mutant("whole-paths-are-opened", "scenes/folder", "path.is_relative_to(root) and ", "", _FOLDER),
    Mutant(
        "entry-opened-as-it-is-named",
        "engines/builtin/frame",
        "scene_file(scene_dir, entry)",
        "scene_dir / entry",
        _FOLDER,
    ),
    Mutant(
        "disks-are-filled",
        "blocks/unpacking",
        "self._check_room(files, folder.parent, link=link, empty=placeholders)",
        "pass",
        _ROOM,
    ),
    Mutant(
        "later-parts-fill-disks",
        "blocks/unpacking",
        "self._check_room(files, folder.parent, link=link)",
        "pass",
        "tests/blocks/test_split.py",
    ),
    Mutant(
        "no-room-tries-for-ever",
        "sched/state/constraints",
        "if peer.node in job.facts.failures.disk_too_small:",
        "if False:",
        _TOO_LARGE,
    ),
    Mutant(
        "exposure-by-the-frame-at-hand",
        "engines/builtin/frame",
        "frames = looked_at(self._scene.duration, settings)",
        "frames = (self._shot.frame,)",
        _METER,
    ),
)
