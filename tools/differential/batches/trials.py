"""The verdict on one batch."""

from __future__ import annotations

import os
import re
import shutil
from collections.abc import Iterable
from pathlib import Path

from tools.differential.batches.promises import Promise, Words, promise_of
from tools.differential.batches.recipes import Recipe, names_of
from tools.differential.blenders import BlenderFailed
from tools.differential.compare import differences, pixels_in
from tools.differential.shot import FILE
from tools.differential.trials import Bench, Outcome, Verdict, verdict_on

_MESSAGE = re.compile(r"^(?:Note|Warning|mesh): .*", re.MULTILINE)


def folder_of(bench: Bench, recipe: Recipe) -> Path:
    """It holds the folders `project`, `reference` and `farm`, and `submit.log`."""
    return bench.folder / "batches" / ("-".join(names_of(recipe)) or "defaults")


def judge(bench: Bench, recipe: Recipe) -> Outcome:
    folder, promise = folder_of(bench, recipe), promise_of(recipe)
    shutil.rmtree(folder, ignore_errors=True)
    try:
        bench.blender.call(
            "tools.differential.batches.building:make", {}, names=names_of(recipe), folder=str(folder)
        )
    except BlenderFailed as error:
        return Outcome(Verdict.NO_REFERENCE, str(error))
    jobs = list(folder.glob("jobs/*"))
    pictures = [pixels_in(one) for one in (*jobs, *folder.glob("control"))]
    if len(set(pictures)) < len(pictures):
        return Outcome(Verdict.NO_EFFECT, "Two of the references are equal.")
    for job in jobs:
        shutil.copytree(job, folder / "reference", dirs_exist_ok=True)
    output = os.path.join(folder, "farm", promise.output)
    status, printed = bench.farm.submit({}, folder / "project" / FILE, "--output", output, *promise.arguments)
    (folder / "submit.log").write_text(printed, "utf-8")
    found = list(differences(folder / "reference", folder / "farm"))
    return verdict_on_batch(promise, status, printed.replace(str(folder), "."), found)


def verdict_on_batch(promise: Promise, status: int | None, printed: str, found: list[str]) -> Outcome:
    """The verdict is SAME if the promise is kept, even if that is a refusal. No warning excuses a difference."""
    verdict = verdict_on(status, printed, []).verdict
    if verdict is (Verdict.REFUSED if promise.refusals else Verdict.SAME):
        found = [*found, *_unsaid(promise.refusals or promise.notes, printed)]
        verdict = Verdict.DIFFERENT if found else Verdict.SAME
    elif verdict is Verdict.SAME:
        verdict, found = Verdict.DIFFERENT, ["the batch was not refused"]
    else:
        return Outcome(verdict, printed)
    return Outcome(verdict, "\n".join([*found, *_MESSAGE.findall(printed)]))


def _unsaid(messages: Iterable[Words], printed: str) -> list[str]:
    return [
        f"no message has the words {', '.join(words)}"
        for words in dict.fromkeys(messages)
        if not any(all(_has(line, word) for word in words) for line in printed.splitlines())
    ]


def _has(line: str, word: str) -> bool:
    """A note about many jobs names only the first, and counts the others."""
    is_counted = word.startswith("shot-") and " more jobs: " in line
    return is_counted or bool(re.search(rf"(?<![\w-]){re.escape(word)}(?![\w-])", line))
