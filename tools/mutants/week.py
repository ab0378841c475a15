"""Bugs in rendering a shot again, which the invariants of the generated weeks must catch."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_WEEK = "tests/week/test_weeks.py -k"

MUTANTS = (
    Mutant(
        "old-version-replaces-new",
        "jobs/results/ownership",
        "if covered and claim.job != job:",
        "if False:",
        f"{_WEEK} old_version",
    ),
    Mutant(
        "copied-shot-folder-says-done",
        "services/watching/scanner",
        "stored is not None and is_about(stored, file, self._root)",
        "stored is not None",
        f"{_WEEK} copied_shot",
    ),
    Mutant(
        "resubmit-loses-the-movie",
        "services/jobs/resubmitting",
        "for part in self._attached(old):",
        "for part in ():",
        f"{_WEEK} resubmitted_movie",
    ),
    Mutant(
        "retry-leaves-a-hole",
        "jobs/results/client_delivery",
        "left = self.collector.frames_missing",
        "left = ()",
        f"{_WEEK} retried_frame",
    ),
    Mutant(
        "one-failure-blocks-the-command",
        "cli/following/follow",
        "is_stuck=lambda job: bool(why_it_cannot_fit(job) or stopped_by(client, job)),",
        "is_stuck=lambda job: False,",
        f"{_WEEK} one_failure",
    ),
    Mutant(
        "test-frame-replaces-the-movie",
        "jobs/inputs/job_files/specs",
        "if spec.movie is None or not _may_clash(spec, spec.movie, replaced):",
        "if True:",
        f"{_WEEK} trial_frame",
    ),
    Mutant(
        "no-receipts-are-written",
        "jobs/results/receipts",
        "for record in {record for record, _, _ in lines}:",
        "for record in ():",
        f"{_WEEK} comp_without_after",
    ),
    Mutant(
        "replaced-plate-outdates-nothing",
        "jobs/results/freshness",
        "receipt.unix_ms != read.receipt_ms and receipt.digest != read.digest",
        "False",
        f"{_WEEK} comp_without_after",
    ),
    Mutant(
        "update-keeps-a-short-movie",
        "jobs/planning/file_states",
        "if not is_todays:",
        "if recipe.inputs:",
        f"{_WEEK} lengthened_shot",
    ),
)
