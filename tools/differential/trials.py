"""The verdict on one recipe, and the reduction of a failure to the fewest choices."""

from __future__ import annotations

import re
import shutil
import tempfile
from collections.abc import Callable, Iterator
from contextlib import contextmanager, suppress
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from typing import Any

from tools.differential.blenders import Blender, BlenderFailed
from tools.differential.compare import differences
from tools.differential.farm import THIS_PYTHON, Farm, running_farm
from tools.differential.recipes import Recipe, Slot, is_possible, names_of, variables_of, with_defaults
from tools.differential.shot import FILE, GONE, VOLUME

_HERE = Path(__file__).parent
_PROJECT = "film/shots/010"
_REFUSALS = (2, 4)
"""The exit statuses for invalid usage and for a refused request."""
_ADMISSION = re.compile(r"may (look different|differ|be wrong)|rendered without|are rendered as images")
"""Only a note that admits a wrong result excuses one. A note that explains how the job is rendered does not."""
_SCENE = frozenset((Slot.WHAT, Slot.FILES, Slot.VISIBILITY, Slot.ROUTE, Slot.PATHS, Slot.CACHE))


class Verdict(StrEnum):
    SAME = "same"
    REFUSED = "refused"
    NEEDLESS = "needlessly refused"
    """Blender writes the same files with and without those that the refusal names."""
    WARNED = "warned"
    DIFFERENT = "different"
    """The command succeeded without a warning, but the files are not Blender's."""
    FAILED = "failed"
    """The job was accepted, and then failed or never ended."""
    NO_EFFECT = "no effect"
    """The control equals the reference, so the scene would prove nothing."""
    NO_REFERENCE = "no reference"

    @property
    def counts(self) -> bool:
        return self not in (Verdict.NO_EFFECT, Verdict.NO_REFERENCE)

    @property
    def is_fault(self) -> bool:
        return self in (Verdict.NEEDLESS, Verdict.DIFFERENT, Verdict.FAILED)


@dataclass(frozen=True, slots=True)
class Outcome:
    verdict: Verdict
    details: str = ""


@dataclass(frozen=True, slots=True)
class Bench:
    blender: Blender
    farm: Farm
    folder: Path

    def folder_of(self, recipe: Recipe) -> Path:
        """It holds the project, and the folders `reference`, `control`, `lacking` and `farm`."""
        is_on_volume = any(VOLUME in one.traits for one in recipe)
        return (self.folder / VOLUME if is_on_volume else self.folder) / (
            "-".join(names_of(recipe)) or "defaults"
        )

    def judge(self, recipe: Recipe) -> Outcome:
        outcome = self._judge(recipe)
        if outcome.verdict is Verdict.NO_REFERENCE:  # Blender now and then crashes after many scenes
            outcome = self._judge(recipe)
        if outcome.verdict is Verdict.DIFFERENT and not self._is_repeatable(recipe):
            return Outcome(Verdict.NO_REFERENCE, "Blender alone writes other files each time.")
        is_card_still = self.blender.card and "split" in names_of(recipe)
        if outcome.verdict is Verdict.SAME and is_card_still and not self.farm.has_split_newest():
            return Outcome(Verdict.NO_EFFECT, "The still was rendered whole.")
        return outcome

    def _differences(self, reference: Path, other: Path, *, is_exact: bool) -> list[str]:
        return list(differences(reference, other, is_exact=is_exact, on_card=bool(self.blender.card)))

    def _make(self, recipe: Recipe, folder: Path) -> Any:
        """Write the project, the reference and the control. Raises BlenderFailed."""
        places = {"project": str(folder / _PROJECT), "folder": str(folder)}
        return self.blender.call("make", variables_of(recipe, _HERE), names=names_of(recipe), **places)

    def _is_repeatable(self, recipe: Recipe) -> bool:
        """Blender 3.4 shows uninitialised memory in some render regions."""
        folder = self.folder_of(recipe)
        with suppress(BlenderFailed):
            is_exact = self._make(recipe, folder / "again")["is_exact"]
            return not any(
                self._differences(folder / "reference", folder / "again/reference", is_exact=is_exact)
            )
        return True

    def _judge(self, recipe: Recipe) -> Outcome:
        folder = self.folder_of(recipe)
        shutil.rmtree(folder, ignore_errors=True)
        try:
            made = self._make(recipe, folder)
        except BlenderFailed as error:
            return Outcome(Verdict.NO_REFERENCE, str(error))
        reference, delivered, is_exact = folder / "reference", folder / "farm", made["is_exact"]
        if not any(self._differences(reference, folder / "control", is_exact=is_exact)):
            return Outcome(Verdict.NO_EFFECT)
        if variables := variables_of(recipe, folder / "film"):
            shutil.copytree(_HERE / "ocio", folder / "film" / "ocio")
        options = ("--output", delivered / made["output"], *made["arguments"])

        def submit() -> Outcome:
            status, printed = self.farm.submit(variables, folder / _PROJECT / FILE, *options)
            (folder / "submit.log").write_text(printed, "utf-8")
            return verdict_on(status, printed, self._differences(reference, delivered, is_exact=is_exact))

        if not (gone := folder / _PROJECT / GONE).exists():
            return submit()
        kept = gone.rename(folder / GONE)
        are_needed = any(self._differences(reference, folder / "lacking", is_exact=is_exact))
        if outcome := verdict_without_files(submit(), are_needed=are_needed):
            return outcome
        kept.rename(gone)
        return submit()


@contextmanager
def running_bench(blender: Blender, folder: Path, python: Path = THIS_PYTHON) -> Iterator[Bench]:
    """Start the nodes of the installation that `python` belongs to. The scenes are kept in `folder`."""
    with (
        tempfile.TemporaryDirectory(prefix="differential-") as homes,
        running_farm(
            Path(homes), blender.program, blender.version, python, blender.card, folder / VOLUME
        ) as farm,
    ):
        yield Bench(blender, farm, folder)


def verdict_on(status: int | None, printed: str, found: list[str]) -> Outcome:
    """Judge the exit status and output of `mesh submit`, and the differences that were found in its files."""
    messages = [line for line in printed.splitlines() if line.strip() and "% done" not in line]
    if status == 0 and not found:
        return Outcome(Verdict.SAME)
    if status == 0:
        verdict = Verdict.WARNED if _ADMISSION.search(printed) else Verdict.DIFFERENT
        return Outcome(verdict, "\n".join([*found, *messages]))
    is_refusal = status in _REFUSALS and "submitted as" not in printed
    return Outcome(Verdict.REFUSED if is_refusal else Verdict.FAILED, "\n".join(messages))


def verdict_without_files(outcome: Outcome, *, are_needed: bool) -> Outcome | None:
    """Judge a submission that lacked files. Returns None if it was rightly refused for them."""
    if outcome.verdict is Verdict.REFUSED and "--allow-missing" in outcome.details:
        return None if are_needed else Outcome(Verdict.NEEDLESS, outcome.details)
    is_excused = are_needed and outcome.verdict is Verdict.WARNED
    return Outcome(Verdict.DIFFERENT, outcome.details) if is_excused else outcome


def reduce(recipe: Recipe, abilities: frozenset[str], still_fails: Callable[[Recipe], bool]) -> Recipe:
    """Replace choices by defaults until the failure needs each one that is left."""
    tried = {recipe}
    # Most faults lie either in the scene or in the output and request, so one trial often removes half of the choices.
    groups = [_SCENE, frozenset(Slot) - _SCENE, *(frozenset((slot,)) for slot in reversed(Slot))]
    before = None
    while recipe != before:
        before = recipe
        for slots in groups:
            simpler = with_defaults(one for one in recipe if one.slot not in slots)
            if simpler not in tried and is_possible(simpler, abilities):
                tried.add(simpler)
                if still_fails(simpler):
                    recipe = simpler
    return recipe
