"""Bugs in rendering frames again and in deleting jobs."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_STORY = "tests/sched/test_farm.py::test_story"

MUTANTS = (
    Mutant(
        "rerender-replaces-earlier-request",
        "sched/ledger/edits",
        "blake2b(frames.encode(), digest_size=DIGEST_SIZE)",
        'blake2b(b"", digest_size=DIGEST_SIZE)',
        f"{_STORY}[farm-rerender]",
    ),
    Mutant(
        "rerender-lost-at-restart",
        "sched/sync/recorder",
        "        job.facts.rerender(_rerender_requests(job))\n        _read_session(job)",
        "        _read_session(job)",
        f"{_STORY}[farm-rerender]",
    ),
    Mutant(
        "rerender-keeps-running-unit",
        "sched/entry_effects",
        "current.epoch(frame) != before.epoch(frame)",
        "False",
        f"{_STORY}[farm-rerender-running]",
    ),
    Mutant(
        "rerender-left-to-old-keepers",
        "sched/sync/dissemination",
        "return bool(job.facts.rerenders) and not self._core.current_keepers(job)",
        "return False",
        f"{_STORY}[farm-rerender-mixed]",
    ),
    Mutant(
        "tombstone-lost-at-restart",
        "sched/lifecycle",
        "EndedRecord(ended_ms, tombstone=tombstone)",
        "EndedRecord(ended_ms)",
        f"{_STORY}[farm-delete]",
    ),
    Mutant(
        "tombstone-never-sent",
        "sched/sync/tombstones",
        "if tombstone is None:",
        "if True:",
        f"{_STORY}[farm-delete]",
    ),
)
