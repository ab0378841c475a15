"""Bugs in post-processing: it starts too early, runs twice, is lost with its node, or uses incorrect pieces."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_KNOWN = "tests/sched/test_post_processing_ledger.py"
_TOLD = "tests/sched/test_post_processing.py"
_DONE = "tests/sched/test_finishing.py"

MUTANTS = (
    Mutant(
        "stills-begin-at-the-top",
        "sched/running/stills",
        "grid.rows // 2 * grid.columns",
        "0",
        "tests/sched/test_stills.py",
    ),
    Mutant(
        "last-step-before-all-pieces",
        "sched/ledger/facts",
        "if self.done.covers(start, last):",
        "if True:",
        _KNOWN,
    ),
    Mutant(
        "last-step-before-pieces-are-here", "sched/state/work", "if not step.awaited and at", "if at", _DONE
    ),
    Mutant(
        "last-step-done-twice",
        "sched/stealing/post_processing",
        " and not self._is_assigned(job, position):",
        ":",
        _TOLD,
    ),
    Mutant(
        "dead-finisher-waited-for",
        "sched/stealing/post_processing",
        "if assignment is not None and self._core.is_online(assignment.node):",
        "if assignment is not None:",
        _TOLD,
    ),
    Mutant(
        "returned-last-step-is-lost",
        "sched/inbox",
        "self._components.post_processing.on_returned(job, sender, message.spans)",
        "pass",
        _TOLD,
    ),
    Mutant(
        "frame-of-false-pieces",
        "sched/ledger/facts",
        " or not self._has_rejected_piece(fact)",
        " or True",
        _KNOWN,
    ),
    Mutant(
        "piece-of-nobody-here",
        "sched/stealing/post_processing",
        "if any(map(self._core.is_online, piece.holders))]",
        "]",
        _TOLD,
    ),
    Mutant(
        "last-step-kept-by-whoever-shares",
        "sched/running/runner",
        "        if loose:\n",
        "        if False:\n",
        _DONE,
    ),
    Mutant(
        "last-step-stolen-with-the-back",
        "sched/stealing/victim",
        ".without(job.layout.separate_steps(back))",
        "",
        _DONE,
    ),
    Mutant(
        "frame-waits-for-a-failed-piece",
        "sched/ledger/facts",
        "self.failed.overlaps(start, last) and not self.missing.overlaps(start, last)",
        "False",
        _KNOWN,
    ),
    Mutant(
        "finished-frame-needs-its-pieces",
        "sched/ledger/layout",
        "return self.bounds(start // self.buckets) if self.is_post_processing(stop - 1) else (start, stop)",
        "return start, stop",
        _KNOWN,
    ),
    Mutant(
        "last-step-counted-as-a-bucket",
        "sched/ledger/layout",
        "return position - position // self.buckets",
        "return position",
        _KNOWN,
    ),
    Mutant(
        "buckets-with-a-last-step-not-theirs",
        "sched/ledger/layout",
        "end if whole or not self.is_post_processing(end - 1) else end - 1",
        "end",
        _KNOWN,
    ),
    Mutant(
        "all-slots-wait-for-pieces", "sched/running/runner", "if not self._slots.idle():", "if True:", _DONE
    ),
    Mutant(
        "seeks-work-while-its-slot-is-kept",
        "sched/running/slots",
        "self._core.audits_running + self.has_reservation",
        "self._core.audits_running",
        _DONE,
    ),
    Mutant(
        "waiting-frame-cut-for-a-bucket",
        "sched/stealing/rules",
        "count = victim_work.frame_size\n",
        "pass\n",
        "tests/sched/test_basics.py",
    ),
    Mutant("files-compared-as-pixels", "sched/trust/audits", "return not finished and ", "return ", _TOLD),
)
