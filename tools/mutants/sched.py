"""Bugs in a job's lifecycle: restarts, edits, policies, rights, and the state that is derived from the ledger."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_LOGS = "tests/sched/test_logs.py"
_PARTS = "tests/sched/test_basics.py"
_FACTS = "tests/sched/test_facts.py"
_TOO_LARGE = "tests/sched/test_too_large.py -k 'not large_ones'"
_MOVING = "tests/sched/test_moving.py"
_FAIRNESS = "tests/sched/test_fairness.py"
_AHEAD = "tests/sched/test_ahead.py"
_CONSTRAINTS = "tests/sched/test_constraints.py"
_LIMITS = "tests/sched/test_limits.py"
_TELLING = "tests/sched/test_telling.py"
_DONE = "tests/sched/test_done.py"
_STEERING = "tests/sched/test_steering.py -k 'not second'"
_RIGHTS = "tests/node/test_rights.py"
_VANISHED = "tests/sched/test_vanished.py"
_LIFE = "tests/sched/test_life.py"
_STALLS = "tests/sched/test_stalls.py"
_LONG_FRAMES = f"{_STALLS} -k generated"
_FORGOTTEN = "tests/sched/test_forgotten.py"
_AWAY = "tests/sched/test_away.py"


def _story(*names: str) -> str:
    return "tests/sched/test_farm.py -k '" + " or ".join(f"farm-{name}" for name in names) + "'"


MUTANTS = (
    Mutant(
        "vanished-node-keeps-its-work",
        "sched/presence",
        "self._components.rescue.on_peer_vanished(node)",
        "pass",
        _VANISHED,
    ),
    Mutant(
        "site-out-of-reach-taken-for-dead",
        "sched/presence",
        "            self._core.out_of_reach[node] = peer.boot\n            self._mark_offline(node, pooled=peer.pooled)\n",
        "            self.peer_down(node)\n",
        _AWAY,
    ),
    Mutant(
        "site-out-of-reach-waited-for",
        "sched/stealing/rescue",
        "and not self._has_work_for_all():",
        "and False:",
        _AWAY,
    ),
    Mutant(
        "reborn-out-of-reach-unnoticed",
        "sched/presence",
        "if core.out_of_reach.pop(peer.node, peer.boot) != peer.boot:",
        "if core.out_of_reach.pop(peer.node, peer.boot) is None:",
        _AWAY,
    ),
    Mutant(
        "begins-after-half-a-job",
        "sched/fairness/ranking",
        "job.state(core.follows_ledger(job)) is JobState.DONE",
        "job.ended",
        _CONSTRAINTS,
    ),
    Mutant(
        "old-words-bring-the-vanished-back",
        "sched/sync/claims",
        "stated_at < core.vanished[claim.node] + core.config.settle_seconds",
        "False",
        _VANISHED,
    ),
    Mutant(
        "claims-before-the-scene",
        "sched/running/runner",
        "job.stored.scene is SceneState.HERE\n            and ",
        "",
        _LIFE,
    ),
    Mutant(
        "processor-shared-with-cards",
        "sched/running/slots",
        "return not self._engine or self._core.concurrent_units(job) == self._slot_count",
        "return True",
        _AHEAD,
    ),
    Mutant(
        "engine-waits-for-its-node",
        "sched/running/runner",
        "while left < ahead + _SLACK_SECONDS",
        "while False",
        _AHEAD,
    ),
    Mutant(
        "waiting-unit-is-late", "sched/running/runner", "if not run.queued and (stall", "if (stall", _AHEAD
    ),
    Mutant(
        "cancel-lets-run-on",
        "sched/lifecycle",
        "            self._abandon_work(job)\n",
        "            pass\n",
        _LIFE,
    ),
    Mutant(
        "paused-job-is-granted",
        "sched/stealing/victim",
        "job.ended or job.paused:\n                continue",
        "job.ended:\n                continue",
        _LIFE,
    ),
    Mutant(
        "after-is-ignored",
        "sched/fairness/ranking",
        "return not waits_for(self._core, job)",
        "return True",
        _LIFE,
    ),
    Mutant(
        "done-by-hearsay",
        "sched/sync/replication",
        "        if core.follows_ledger(job):\n            # This",
        "        if False:\n            # This",
        _DONE,
    ),
    Mutant(
        "done-before-the-results",
        "sched/state/job",
        "self.replica.summary_complete and not follows",
        "self.replica.summary_complete",
        _DONE,
    ),
    Mutant(
        "word-of-dead-keepers",
        "sched/sync/replication",
        " if job.replica.summary_complete:",
        " if False:",
        _DONE,
    ),
    Mutant("cancel-goes-one-way", "sched/sync/dissemination", "if urgent or len(", "if len(", _STEERING),
    Mutant(
        "cancel-misses-workers",
        "sched/sync/dissemination",
        "if urgent and core.is_keeper(job):",
        "if False:",
        _STEERING,
    ),
    Mutant("limit-ignored", "sched/running/runner", "job.startable()", "job.work.owned", _CONSTRAINTS),
    Mutant(
        "barred-node-renders-on", "sched/lifecycle", "self._stop_if_ineligible(job)", "pass", _CONSTRAINTS
    ),
    Mutant(
        "quota-ignored",
        "sched/fairness/quotas",
        "return node in self._nodes.get(user_of(job.manifest), ())",
        "return True",
        _LIMITS,
    ),
    Mutant(
        "quarantine-ignored",
        "sched/state/constraints",
        "if peer.quarantined:",
        "if False:",
        "tests/sched/test_constraints.py tests/sim/test_whole.py -k quarantine",
    ),
    Mutant(
        "submitter-not-told",
        "sched/stealing/adoption",
        "core.send(node, WorkAdopted",
        "(lambda *_: None)(node, WorkAdopted",
        _TELLING,
    ),
    Mutant(
        "log-nowhere-else",
        "sched/entry_effects",
        "(Pin(job.id, log), Fetch(log, (author,)))",
        "(Pin(job.id, log),)",
        _TELLING,
    ),
    Mutant(
        "anybody-edits",
        "sched/sync/dissemination",
        "if self._rights.may_edit(job, submitter, edit):",
        "if True:",
        _RIGHTS,
    ),
    Mutant(
        "anybody-submits",
        "sched/sync/dissemination",
        "if not self._rights.may_submit(offer.job, record):",
        "if False:",
        _RIGHTS,
    ),
    Mutant(
        "sleep-keeps-claims",
        "sched/presence",
        "job.work.release_all()\n            self._components.rescue",
        "self._components.rescue",
        _LIFE,
    ),
    Mutant(
        "sleep-counts-as-no-progress",
        "sched/presence",
        "self._components.runner.on_slept(seconds)",
        "pass",
        _LIFE,
    ),
    Mutant(
        "leaving-keeps-work",
        "sched/presence",
        "core.send(receivers[0], WorkReturned",
        "(lambda *_: None)(receivers[0], WorkReturned",
        _LIFE,
    ),
    Mutant("stall-unnoticed", "model/stalls", "now >= self.active_at + limits.asleep", "False", _STALLS),
    Mutant(
        "too-large-tried-again",
        "sched/state/constraints",
        "if _lacks_memory(job, peer):",
        "if False:",
        _TOO_LARGE,
    ),
    Mutant(
        "need-unlearned",
        "sched/ledger/failures",
        "nlargest(2, (*self.memory_too_small.values(), 0))",
        "(0, 0)",
        _TOO_LARGE,
    ),
    Mutant(
        "too-small-counts-as-failed",
        "sched/ledger/failures",
        " and not fact.is_scene_too_large\n",
        "\n",
        _FACTS,
    ),
    Mutant(
        "too-large-against-its-own-account",
        "sched/running/unit_failures",
        " if event.scene_needs > core.capacity.memory_bytes else 0",
        "",
        _TOO_LARGE,
    ),
    Mutant(
        "too-large-frame-tried-again",
        "sched/running/unit_failures",
        "if event.unit_needs and not",
        "if False and not",
        _TOO_LARGE,
    ),
    Mutant(
        "too-large-frame-to-a-small-node",
        "sched/running/unit_failures",
        " and not 0 < info.memory_bytes < memory",
        "",
        _TOO_LARGE,
    ),
    Mutant(
        "audit-learns-nothing-of-memory",
        "sched/local_events",
        "self._components.unit_failures.on_scene_too_large(job, event)",
        "pass",
        _TOO_LARGE,
    ),
    Mutant(
        "late-word-of-the-end",
        "sched/sync/replication",
        "job.replica.summary_complete = summary.complete",
        "job.replica.summary_complete |= summary.complete",
        "tests/sched/test_done.py",
    ),
    Mutant(
        "computing-taken-for-sleep",
        "sched/running/runner",
        "run.clock.note_activity(now, is_progress=event.is_progress)",
        "pass",
        _LONG_FRAMES,
    ),
    Mutant("any-work-taken-for-progress", "model/stalls", "if is_progress:", "if True:", _LONG_FRAMES),
    Mutant(
        "second-pass-is-no-progress",
        "model/stalls",
        "fraction != self._fraction",
        "fraction > self._fraction",
        _LONG_FRAMES,
    ),
    Mutant(
        "overdue-frame-gets-no-helper",
        "sched/stealing/speculation",
        "return self._has_stall_rule(thief) and self._needs_second_try(job, unit)",
        "return False",
        _LONG_FRAMES,
    ),
    Mutant(
        "second-try-blocks-other-jobs",
        "sched/running/runner",
        "if not any(map(self._has_waiting_unit, jobs)):",
        "if True:",
        _LONG_FRAMES,
    ),
    Mutant(
        "third-try-continues", "sched/running/runner", "self._earlier_tries(job, run) > 1", "False", _STALLS
    ),
    Mutant(
        "returned-try-still-counts",
        "sched/stealing/speculation",
        " or fact in self._returned.get(job.id, ())",
        "",
        _LONG_FRAMES,
    ),
    Mutant(
        "failed-helper-is-asked-again",
        "sched/running/unit_failures",
        "has_failed=not is_too_small",
        "has_failed=False",
        f"{_STALLS} -k second_try_that_fails",
    ),
    Mutant(
        "lost-second-try-is-adopted",
        "sched/inbox",
        "case WorkReturned(is_second_try=False) if",
        "case WorkReturned() if",
        f"{_STALLS} -k unconfirmed",
    ),
    Mutant(
        "keeper-trusts-a-failed-helper",
        "sched/stealing/speculation",
        "not self._is_claimed_by(job, fact.helper, span)",
        "False",
        f"{_STALLS} -k slow_machine",
    ),
    Mutant(
        "opening-stalls-an-audit",
        "sched/trust/audits",
        "if isinstance(event, RenderWorking):",
        "if False:",
        "tests/sched/test_audits.py -k hangs",
    ),
    Mutant("gap-accepted", "sched/ledger/logs", "run.first > height + 1", "False", _LOGS),
    Mutant(
        "entries-twice", "sched/ledger/logs", "run.entries[height + 1 - run.first :]", "run.entries", _LOGS
    ),
    Mutant(
        "older-edit-wins",
        "sched/ledger/edits",
        "_precedence(current) >= _precedence(edit)",
        "_precedence(current) == _precedence(edit)",
        _PARTS,
    ),
    Mutant(
        "failed-after-any-three",
        "sched/ledger/failures",
        "more.add_all(fewer.within(*span))",
        "more.add_all(fewer)",
        _FACTS,
    ),
    Mutant(
        "failure-beats-result",
        "sched/ledger/facts",
        "self.done.outside(*exhausted)",
        "[exhausted]",
        _FACTS,
    ),
    Mutant(
        "retry-forgives-nothing", "sched/ledger/facts", "self.missing.add_all(self.failed)", "pass", _FACTS
    ),
    Mutant(
        "crumbs-for-the-busy",
        "sched/stealing/rules",
        "(idle and victim_work.in_progress)",
        "victim_work.in_progress",
        _PARTS,
    ),
    Mutant(
        "grain-ignored",
        "sched/stealing/rules",
        "count >= max(1, victim_work.min_piece)",
        "count >= 1",
        _PARTS,
    ),
    Mutant("remainder-stays", "sched/fairness/shares", "(turn + 0.5)", "0.5", _FAIRNESS),
    Mutant("category-ignored", "sched/fairness/shares", "rating - total / max_priority", "rating", _FAIRNESS),
    Mutant(
        "orphans-not-adopted",
        "sched/stealing/rescue",
        "self._adoption.adopt_from(job, None, orphaned)",
        "pass",
        _story("blackout"),
    ),
    Mutant(
        "ledgers-not-compared",
        "sched/sync/replication",
        "self.compare(job, sender)\n            self.compare_soon(job)",
        "pass",
        "tests/sched/test_replication.py",
    ),
    Mutant(
        "jobs-of-others-carried-off",
        "sched/recovery/mesh_change",
        "record.submitter == core.me and",
        "True and",
        _MOVING,
    ),
    Mutant(
        "pause-forgotten-in-another-mesh",
        "sched/recovery/mesh_change",
        "in _user_edits(records)",
        "in ()",
        _MOVING,
    ),
    Mutant("work-of-others-claimed", "sched/recovery/mesh_change", " and record.author == me", "", _MOVING),
    Mutant(
        "old-jobs-rendered-in-another-mesh",
        "sched/recovery/mesh_change",
        "(ended is None or",
        "(True or",
        _MOVING,
    ),
    Mutant(
        "own-job-left-alone", "sched/scheduler", "if job.submitter == core.me and", "if False and", _MOVING
    ),
    Mutant(
        "forgotten-jobs-rendered-anew",
        "sched/sync/dissemination",
        "        core.send(sender, JobForgotten(job))\n",
        "",
        _story("late-return"),
    ),
    Mutant(
        "forgotten-with-its-end",
        "sched/lifecycle",
        'core.persist(job_id, ("ended",), EndedRecord(ended_ms, tombstone=tombstone))',
        "pass",
        _FORGOTTEN,
    ),
    Mutant("one-is-believed", "sched/lifecycle", "_WITNESSES = 2", "_WITNESSES = 1", _FORGOTTEN),
    Mutant(
        "forgotten-before-hearing-others",
        "sched/lifecycle",
        "max(core.config.retain_seconds - ended_for, minimum)",
        "core.config.retain_seconds - ended_for",
        _FORGOTTEN,
    ),
    Mutant(
        "jobs-for-any-mesh", "node/membership/rights", "self._identity().fingerprint + job", "job", _RIGHTS
    ),
    Mutant(
        "torn-log-not-given-back",
        "sched/sync/replication",
        "(run.author, run.boot) == receiver_log",
        "run.author == to",
        _LOGS,
    ),
)
