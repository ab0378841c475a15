"""Tries the subjects, and compares the outcome with the list that the product reads."""

from __future__ import annotations

import tempfile
from collections.abc import Callable, Iterable, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from mesh.engines.blender.inside.playhead.afresh import Entry, read_table, safe_in, write_table
from tools.differential.blenders import Blender, BlenderFailed
from tools.differential.playheads.animator import PLAIN_FRAME
from tools.differential.recipes import BadRecipe

_ANIMATOR = "tools.differential.playheads.animator"
_PLAIN = -1
_PROPERTY_WAYS = ("keyed", "timed", "driven", "read", "relayed")
_STUCK_IN_SOME_RUNS = {
    (f"DriverPath({pointer})", "[itself]", way)
    for pointer in ("active_material", "material")
    for way in ("used", "cuts")
}
"""A driver that reads through a material slot sometimes gets the playhead's value, or crashes Blender. Most trials pass."""
Pictures = dict[int, str]
"""The digest of each property's own frame by the index of that property, and that of the plain frame as `_PLAIN`."""


@dataclass(slots=True)
class Findings:
    shown: set[Entry] = field(default_factory=set)
    """These have changed the picture, and alike from each playhead."""
    stuck: set[Entry] = field(default_factory=set)
    """With these, the frames have differed between the playheads, or Blender has failed."""

    @property
    def safe(self) -> set[Entry]:
        """Several subjects may try one kind, and all must agree. What is stuck with keys is safe in no way."""
        return {
            (holder, name, way)
            for holder, name, way in self.shown - self.stuck
            if (holder, name, "keyed") not in self.stuck and not _depends_on_race(holder, way)
        }

    def add(self, other: Findings) -> None:
        self.shown |= other.shown
        self.stuck |= other.stuck


def _depends_on_race(holder: str, way: str) -> bool:
    """Blender does not make a driver wait for the driver of a modifier, or of a part of an armature's data such as a bone.

    The thread that sets the value often wins anyway, so a trial that passes proves nothing.
    """
    return way == "relayed" and ("Modifier" in holder or holder.startswith("Armature/"))


def subjects_of(blender: Blender) -> list[str]:
    return list(blender.call(f"{_ANIMATOR}:subjects", {})["names"])


def listed_for(blender: Blender) -> set[Entry]:
    return set(safe_in(blender.version, read_table()))


def _minor_version(blender: Blender) -> str:
    return ".".join(blender.version.split(".")[:2])


def try_subject(blender: Blender, subject: str, parent: Path) -> Findings:
    """Raises BlenderFailed if the subject cannot be built."""
    with tempfile.TemporaryDirectory(dir=parent) as folder:
        return _SubjectTrial(blender, subject, folder).run()


class _SubjectTrial:
    def __init__(self, blender: Blender, subject: str, folder: str) -> None:
        self._blender, self._subject, self._folder = blender, subject, folder
        self._findings = Findings()
        self._all_keyed: Pictures = {}
        """From the first playhead."""

    def run(self) -> Findings:
        about = self._ask("describe")
        if about["kinds"]:
            self._try_properties(about["kinds"], set(about["inert"]))
            self._findings.stuck |= self._with_side_effects(about["kinds"])
        if about["has_feature"]:
            self._try_feature(has_cuts=False)
            self._try_feature(has_cuts=True)
        return self._findings

    def _with_side_effects(self, kinds: Sequence[Sequence[str]]) -> set[Entry]:
        indices = self._ask("with_side_effects")["indices"]
        return {_entry([*kinds[index], way]) for index in indices for way in _PROPERTY_WAYS}

    def _ask(self, function: str, **arguments: object) -> Any:
        return self._blender.call(
            f"{_ANIMATOR}:{function}", {}, subject=self._subject, folder=self._folder, **arguments
        )

    def _try_feature(self, *, has_cuts: bool) -> None:
        tried = self._ask("render_feature", has_cuts=has_cuts, is_control=False)
        first, *others = tried["pictures"]
        kinds = set(map(_entry, tried["kinds"]))
        if any(other != first for other in others):
            self._findings.stuck |= kinds
        elif [first] != self._ask("render_feature", has_cuts=has_cuts, is_control=True)["pictures"]:
            self._findings.shown |= kinds

    def _try_properties(self, kinds: Sequence[Sequence[str]], inert: set[int]) -> None:
        everything = list(range(len(kinds)))
        control = self._control(everything)
        self._all_keyed = keyed = self._render("keyed", everything, everything)[0]
        visible = {index for index in everything if keyed[index] != control[index]} | inert

        def try_way(way: str, animated: list[int], before: Pictures) -> Pictures:
            """`before` has the frames in which the properties do not show in this way."""
            passed = self._agreeing(way, animated, visible)
            for index in animated:
                entry = _entry([*kinds[index], way])
                if index not in passed:
                    self._findings.stuck.add(entry)
                elif index in inert or (index in visible and passed[index] != before[index]):
                    self._findings.shown.add(entry)
            return passed

        # A property that is stuck looks invisible from the first playhead, so the invisible ones are animated too.
        try_way("keyed", everything, control)
        driven = try_way("driven", everything, control)
        if not_driven := sorted(visible - driven.keys()):
            try_way("timed", not_driven, control)
        if visible:
            try_way("read", sorted(visible), keyed)  # the gauge has to show what the driver reads
        if relayed := sorted(visible & driven.keys()):
            self._try_relaying(kinds, relayed, inert)

    def _try_relaying(self, kinds: Sequence[Sequence[str]], animated: list[int], inert: set[int]) -> None:
        """They pass or fail together. Blender orders the drivers of a struct alike, and halving would take long."""
        pictures = self._same_frames("relayed", animated, set(animated))
        for index in animated:
            entry = _entry([*kinds[index], "relayed"])
            if pictures is None:
                self._findings.stuck.add(entry)
            elif index in inert or pictures[index] != self._all_keyed[index]:
                self._findings.shown.add(entry)

    def _control(self, everything: list[int]) -> Pictures:
        """Most subjects stand still without keys, so two frames are enough."""
        (ends,) = self._render("keyed", [], everything[-1:])
        if len(set(ends.values())) == 1:
            return dict.fromkeys(everything, ends[_PLAIN])
        return self._render("keyed", [], everything)[0]

    def _agreeing(self, way: str, animated: list[int], visible: set[int]) -> Pictures:
        """Leave properties out until both playheads give the same frames. Returns the rest, with their frames."""

        def differs(indices: list[int]) -> bool:
            return self._same_frames(way, indices, visible) is None

        while animated:
            if (pictures := self._same_frames(way, animated, visible)) is not None:
                return {index: pictures.get(index, "") for index in animated}
            culprits = fewest_failing(animated, differs)
            animated = [index for index in animated if index not in culprits]
        return {}

    def _same_frames(self, way: str, animated: list[int], visible: set[int]) -> Pictures | None:
        """Return the frames if both playheads give the same ones. A crash counts as a difference.

        A value that stays as it is at the second playhead shows in the plain frame. The other frames are compared only
        for keys, to save time. Those include the frames that look unchanged from the first playhead, because Blender
        may have skipped a preparation there, as for an ocean without choppiness.
        """
        try:
            if way != "keyed":
                first, second = self._render(way, animated, sorted(visible.intersection(animated)), [])
            elif self._all_keyed.keys() == {_PLAIN, *animated}:
                first, second = self._all_keyed, self._render(way, animated, [], animated)[1]
            else:
                first, second = self._render(way, animated, animated, animated)
        except BlenderFailed:
            return None
        return first if second.items() <= first.items() else None

    def _render(self, way: str, animated: Sequence[int], *shown: Sequence[int]) -> list[Pictures]:
        """Render the plain frame and those of some properties. `shown` lists these properties for each playhead."""
        indices = [[_PLAIN, *its_shown] for its_shown in shown]
        frames = [[PLAIN_FRAME + 1 + index for index in its_indices] for its_indices in indices]
        pictures = self._ask("render_properties", way=way, animated=animated, frames=frames)["pictures"]
        return [dict(zip(*pair, strict=True)) for pair in zip(indices, pictures, strict=True)]


def fewest_failing(suspects: list[int], fails: Callable[[list[int]], bool]) -> list[int]:
    """Return a part of `suspects` that still fails, and needs each of its members for that."""

    def narrow(kept: list[int], rest: list[int]) -> list[int]:
        if len(rest) == 1:
            return rest
        left, right = rest[: len(rest) // 2], rest[len(rest) // 2 :]
        for half in (left, right):
            if fails(sorted(kept + half)):
                return narrow(kept, half)
        needed = narrow(kept + right, left)
        return needed + narrow(kept + needed, right)

    return narrow([], suspects)


def _entry(kind: Sequence[str]) -> Entry:
    holder, name, way = kind
    return holder, name, way


def try_subjects(blender: Blender, names: Sequence[str], folder: Path, *, writes: bool) -> bool:
    """Without `names`, try all. Returns whether all that the list has for these subjects is still safe. Raises BadRecipe."""
    if writes and names and _minor_version(blender) not in read_table():
        raise BadRecipe(
            f"Blender {blender.version} has no list to add to. Write it without --subjects first."
        )
    findings = Findings(stuck=set(_STUCK_IN_SOME_RUNS))
    for name in names or subjects_of(blender):
        try:
            found = try_subject(blender, name, folder)
        except BlenderFailed as error:
            print(f"{name}: Blender fails: {str(error).strip().splitlines()[-1]}", flush=True)
            continue
        findings.add(found)
        print(f"{name}: {len(found.safe)} safe", *_lines("stuck", found.stuck), sep="\n  ", flush=True)
    shown_by_others = listed_for(blender) if names else set()
    safe = Findings(findings.shown | shown_by_others, findings.stuck).safe
    if writes:
        write_table(read_table() | {_minor_version(blender): safe})
    wrong = listed_for(blender) - safe
    print(*_lines("LISTED, BUT NOT SHOWN TO BE SAFE", wrong), sep="\n")
    print(
        f"Blender {blender.version}: {len(findings.safe)} kinds are safe, and {len(findings.stuck)} are stuck."
    )
    return not wrong


def _lines(label: str, entries: Iterable[Entry]) -> list[str]:
    ways: dict[str, list[str]] = {}
    for holder, name, way in sorted(entries):
        ways.setdefault(f"{holder} {name}", []).append(way)
    return [f"{label}: {kind} ({', '.join(its_ways)})" for kind, its_ways in ways.items()]
