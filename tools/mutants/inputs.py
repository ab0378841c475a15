"""Bugs in jobs whose inputs are the results of another job."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_STORY = "tests/sched/test_farm.py::test_story"

MUTANTS = (
    Mutant(
        "inputs-miss-a-rerender",
        "model/inputs",
        "(stop - 1) // self.group + 2",
        "start // self.group + 2",
        "tests/model/test_inputs.py",
    ),
    Mutant(
        "inputs-keep-incorrect-frames",
        "sched/sources",
        "if is_mine and job.facts.complete:",
        "if False:",
        f"{_STORY}[farm-inputs-false]",
    ),
    Mutant(
        "inputs-risk-two-segments",
        "sched/running/runner",
        "return job.layout.has_inputs and len(",
        "return False and len(",
        f"{_STORY}[farm-inputs-killed]",
    ),
    Mutant(
        "inputs-queue-on-the-first-node",
        "sched/stealing/dispatch",
        "if left > state.joining else 1",
        "if left else 1",
        f"{_STORY}[farm-inputs-few]",
    ),
    Mutant(
        "inputs-outlive-their-source",
        "sched/sources",
        "return source.cancelled and",
        "return False and",
        f"{_STORY}[farm-inputs-cancelled]",
    ),
)
