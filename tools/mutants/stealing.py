"""Bugs in work stealing: stale or lost messages, work with two owners or none, and help that has no effect."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_BROADCAST = "tests/sched/test_broadcast.py"
_SPECULATION = "tests/sched/test_speculation.py"
_REQUESTS = "tests/sched/test_requests.py"
_GRANTING = "tests/sched/test_granting.py"
_STEALING = "tests/sched/test_stealing.py"


MUTANTS = (
    # Two classic bugs from Dask: a steal that is answered too late, and a worker that returns under its old name.
    Mutant("stale-steal-reply", "sched/stealing/thief", "or not (expected or was_parked)", "", _STEALING),
    Mutant(
        "reborn-worker-unnoticed", "sched/presence", "elif peer.boot > known.boot:", "elif False:", _GRANTING
    ),
    Mutant("grant-of-another-life", "sched/stealing/thief", "grant.boot != core.boot", "False", _STEALING),
    Mutant(
        "idle-victim-keeps-what-is-too-small",
        "sched/stealing/rules",
        "if not i_render or (idle and victim_work.in_progress) else",
        "if idle and victim_work.in_progress else",
        "tests/sched/test_basics.py",
    ),
    Mutant(
        "failed-here-is-kept",
        "sched/stealing/victim",
        " and self._runner.next_unit(job) is not None",
        "",
        _GRANTING,
    ),
    Mutant(
        "failed-there-is-given-again",
        "sched/stealing/victim",
        "able.difference(failures.tried_by(*span))",
        "rest.without([span])",
        _GRANTING,
    ),
    Mutant(
        "request-of-another-life", "sched/stealing/requests", "peer.boot > request.boot", "False", _GRANTING
    ),
    Mutant(
        "lost-grant-is-lost",
        "sched/inbox",
        "self._components.victim.on_grant_failed(job, to, message.request)",
        "pass",
        _GRANTING,
    ),
    Mutant(
        "unanswered-grant-is-lost",
        "sched/timers",
        "self._components.victim.on_grant_failed(job, NodeId(thief), request)",
        "pass",
        _GRANTING,
    ),
    Mutant(
        "dead-thief-keeps-its-loot",
        "sched/stealing/victim",
        "self._adoption.adopt_from(job, thief, granted)",
        "pass",
        _GRANTING,
    ),
    Mutant(
        "circle-loses-work",
        "sched/state/work",
        "self._move(returned, UnitState.GRANTED, UnitState.OWNED)\n        taken",
        "returned.clear()\n        taken",
        _STEALING,
    ),
    Mutant("tail-taken-twice", "sched/state/work", "        run.stop -= count\n", "", _GRANTING),
    Mutant(
        "engine-not-told-of-the-cut",
        "sched/running/runner",
        "self._core.effects.append(Shorten(job.id, whole",
        "(lambda *_: None)(Shorten(job.id, whole",
        _GRANTING,
    ),
    Mutant("whole-unit-after-late-cut", "sched/state/work", "min(run.stop, stop))", "stop)", _GRANTING),
    Mutant(
        "waiting-thief-forgotten",
        "sched/settling",
        "self._components.requests.serve()",
        "pass",
        _GRANTING,
    ),
    Mutant(
        "absent-root-not-replaced",
        "sched/inbox",
        "self._components.dissemination.on_offer_failed(job, to, message)",
        "pass",
        _BROADCAST,
    ),
    Mutant(
        "subtrees-get-one-part",
        "sched/stealing/victim",
        "nodes = job.tree.children.get(thief, 1)",
        "nodes = 1",
        _BROADCAST,
    ),
    Mutant(
        "children-sent-away", "sched/stealing/requests", "thief in job.tree.children", "False", _BROADCAST
    ),
    Mutant(
        "children-wait-for-ever",
        "sched/stealing/requests",
        "(is_expired or not self._awaits",
        "(not self._awaits",
        _BROADCAST,
    ),
    Mutant(
        "subtrees-without-end",
        "sched/sync/dissemination",
        "job.tree.subtrees < _MAX_SUBTREES",
        "True",
        _BROADCAST,
    ),
    Mutant(
        "root-tells-its-teller",
        "sched/sync/broadcast_tree",
        "Subtree(node_of(keys[0]),",
        "Subtree(node_of(keys[-1]),",
        _BROADCAST,
    ),
    Mutant(
        "hints-unheard",
        "sched/inbox",
        "self._components.work_hints.receive(sender, message.hints)",
        "pass",
        _BROADCAST,
    ),
    Mutant(
        "waiting-thief-not-introduced",
        "sched/stealing/requests",
        "if found is not None:",
        "if False:",
        _BROADCAST,
    ),
    Mutant(
        "distance-ignored",
        "sched/stealing/rules",
        "min_piece_size(inverse(speed), grain_seconds)",
        "min_piece_size(1 / speed, 0.0)",
        _REQUESTS,
    ),
    Mutant(
        "idle-unsaid",
        "sched/stealing/thief",
        "self._park_request(node, number, wanted)",
        "pass",
        _REQUESTS,
    ),
    Mutant(
        "all-sent-to-one",
        "sched/stealing/work_hints",
        "                self._named_at[hint.node] = core.now\n",
        "",
        _REQUESTS,
    ),
    Mutant(
        "word-left-at-the-very-end",
        "sched/stealing/work_hints",
        "if not working or not core.follows_ledger(job)",
        "if True",
        _REQUESTS,
    ),
    Mutant(
        "turned-away-forgotten",
        "sched/stealing/work_hints",
        "if pace <= 0 or not claim.activities:",
        "if pace <= 0:",
        "tests/sched/test_requests.py tests/sched/test_steering.py",
    ),
    Mutant(
        "no-word-left",
        "sched/stealing/work_hints",
        "        if not working or not core.follows_ledger(job)",
        "        if False",
        _REQUESTS,
    ),
    Mutant(
        "silence-taken-for-slowness",
        "sched/state/estimates",
        "activity.fraction * size, activity.age, age, pace",
        "activity.fraction * size, age, age, pace",
        _SPECULATION,
    ),
    Mutant(
        "idle-for-ever",
        "sched/stealing/requests",
        "self._has_found_work(thief, waiting) or ",
        "",
        _REQUESTS,
    ),
    Mutant(
        "silent-engine-never-cut",
        "sched/stealing/requests",
        "core.set_timer((SchedTimer.SERVE,), core.now + max",
        "(lambda *_: None)((SchedTimer.SERVE,), core.now + max",
        _GRANTING,
    ),
    Mutant(
        "straggler-waited-for",
        "sched/stealing/victim",
        "return self._speculate(thief, request)",
        "return False",
        _SPECULATION,
    ),
    Mutant(
        "everybody-starts-it-again",
        "sched/stealing/speculation",
        "not is_helped and ",
        "",
        _SPECULATION,
    ),
    Mutant(
        "speculation-without-bound",
        "sched/stealing/speculation",
        "len(job.facts.speculations) < allowance",
        "True",
        _SPECULATION,
    ),
    Mutant(
        "helper-grants-it-back",
        "sched/stealing/thief",
        "job.stealing.speculative.setdefault(sender, IntervalSet()).add_all(taken)",
        "pass",
        _SPECULATION,
    ),
    Mutant(
        "helper-never-shares",
        "sched/stealing/thief",
        "if job.stealing.speculative.pop(node, None):",
        "if False:",
        _SPECULATION,
    ),
    Mutant(
        "helper-claims-to-have-spare-work",
        "sched/state/estimates",
        "job.splittable_runs()",
        "job.work.runs.values()",
        _SPECULATION,
    ),
    Mutant(
        "speculation-uncounted",
        "sched/stealing/victim",
        "self._speculation.on_taken(job, sender, request)",
        "pass",
        _SPECULATION,
    ),
    Mutant(
        "refused-speculation-kept",
        "sched/stealing/victim",
        "self._speculation.on_returned(job, sender, spans, has_failed=returned.has_failed)",
        "pass",
        _SPECULATION,
    ),
    Mutant(
        "overdue-engine-keeps-the-next",
        "sched/stealing/victim",
        "if run is not None and run.queued:",
        "if False:",
        _SPECULATION,
    ),
    Mutant(
        "done-elsewhere-goes-on",
        "sched/inbox",
        "self._components.runner.withdraw(job, elsewhere)",
        "pass",
        _SPECULATION,
    ),
    Mutant(
        "straggler-not-named",
        "sched/stealing/requests",
        "None if hint else self._speculation.straggler_hint(job, thief, want)",
        "None",
        _SPECULATION,
    ),
)
