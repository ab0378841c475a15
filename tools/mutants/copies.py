"""Bugs in storing results: a result exists on no disk, or a lost one is accounted for wrongly."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_AHEAD = "tests/sched/test_ahead.py"
_SCRUB = "tests/sched/test_scrub.py -k 'not story'"
_ALONE = "tests/sched/test_alone.py"
_REACH = "tests/sched/test_availability.py -k 'not any_two and not brings'"
_VANISHED = "tests/sched/test_vanished.py"
_COPIES = "tests/sched/test_copies.py"
_EVICTION = "tests/sched/test_eviction.py"
_LIFE = "tests/sched/test_life.py"


def _story(*names: str) -> str:
    return "tests/sched/test_farm.py -k '" + " or ".join(f"farm-{name}" for name in names) + "'"


MUTANTS = (
    Mutant(
        "evicted-before-its-delivery",
        "sched/storage/eviction",
        "elif all(map(is_delivered, reversed(facts))):",
        "elif True:",
        f"{_EVICTION} -k small_disks",
    ),
    Mutant(
        "never-evicted",
        "sched/storage/eviction",
        "if root in state.asked:",
        "if False:",
        f"{_EVICTION} -k small_disks",
    ),
    Mutant(
        "no-reserve",
        "sched/storage/free_space",
        "if left >= reserve:",
        "if True:",
        "tests/services/test_eviction.py -k small_one",
    ),
    Mutant(
        "copy-awaited-from-the-dead",
        "sched/storage/copies",
        "if pending.asked == node and job is not None:",
        "if False:",
        _VANISHED,
    ),
    Mutant(
        "published-before-the-copy",
        "sched/storage/copies",
        "        if pending.asked is None:\n            self._enqueue(key)",
        "        self._publish(job, record, ())",
        _COPIES,
    ),
    Mutant(
        "copy-said-before-it-is-stored",
        "sched/storage/copies",
        "core.effects.append(StoreBlob(job.id, request.pixels, request.block))\n",
        "core.send(sender, PixelsCopied(job.id, request.pixels, copied=True))\n",
        _AHEAD,
    ),
    Mutant(
        "copy-never-made-again",
        "sched/timers",
        "self._components.copies.on_holder_gone(NodeId(node))",
        "pass",
        _COPIES,
    ),
    Mutant(
        "refused-copy-given-up",
        "sched/storage/copies",
        "core.set_timer((SchedTimer.COPIES,), core.now + core.config.recopy",
        "(lambda *_: None)((SchedTimer.COPIES,), core.now + core.config.recopy",
        _COPIES,
    ),
    Mutant(
        "lonely-results-stay-lonely",
        "sched/timers",
        "self._components.copies.replace_lost_copies(job)",
        "pass",
        _COPIES,
    ),
    Mutant(
        "unpublished-lost-at-restart",
        "sched/recovery/restore",
        "self._resume_unit(job, record)",
        "pass",
        _LIFE,
    ),
    Mutant(
        "results-lost-at-restart", "sched/recovery/restore", "self._recorder.restore(job, run)", "pass", _LIFE
    ),
    Mutant(
        "lost-pixels-kept-quiet",
        "sched/storage/scrub",
        "self._recorder.append(job, Entry(holder=HolderFact",
        "(lambda *_: None)(job, Entry(holder=HolderFact",
        _SCRUB,
    ),
    Mutant(
        "copied-though-lost",
        "sched/storage/scrub",
        "self._copies.on_lost_here(job, pixels)",
        "del job.stored.copies[pixels]",
        _SCRUB,
    ),
    Mutant(
        "earlier-life-knows-better",
        "sched/ledger/holders",
        "if not self.has_lost(node, pixels))",
        "if True)",
        _SCRUB,
    ),
    Mutant(
        "scene-asked-for-without-a-pause",
        "sched/storage/scenes",
        " or core.has_timer((SchedTimer.SCENE, job.id))",
        "",
        _SCRUB,
    ),
    Mutant("last-copy-unaware", "sched/storage/copies", "copy.remove_holder(sender)", "pass", _SCRUB),
    Mutant(
        "back-with-pixels-untold",
        "sched/storage/scrub",
        "self._copies.check_other_holder(job, root)",
        "pass",
        _SCRUB,
    ),
    Mutant(
        "result-without-holder-counts",
        "sched/ledger/facts",
        " and self.holders.is_held(author, fact)\n\n",
        "\n\n",
        _SCRUB,
    ),
    Mutant(
        "word-of-an-earlier-life",
        "sched/ledger/holders",
        "if before.boot <= boot else before",
        "",
        _SCRUB,
    ),
    Mutant(
        "dead-holders-awaited-for-ever",
        "sched/storage/availability",
        "if expired and not cut_off and",
        "if False and",
        _REACH,
    ),
    Mutant(
        "reboot-is-paid-for-twice",
        "sched/storage/availability",
        "if self._deadline(job, holders) <= core.now",
        "if True",
        _REACH,
    ),
    Mutant(
        "grace-of-the-first-to-go",
        "sched/storage/availability",
        "return max(map(self._core.away_since",
        "return min(map(self._core.away_since",
        _REACH,
    ),
    Mutant(
        "laptop-at-home-renders-all",
        "sched/storage/availability",
        "if not core.peers and not core.has_heard_peer:",
        "if False:",
        _REACH,
    ),
    Mutant(
        "lone-member-renders-all",
        "sched/stealing/adoption",
        "IntervalSet() if core.leaves_to_others(job) else self.adopt(job, spans)",
        "self.adopt(job, spans)",
        _ALONE,
    ),
    Mutant(
        "own-jobs-wait-for-others",
        "sched/state/core",
        "job.submitter != self.me\n            and self.knows_others",
        "self.knows_others",
        _ALONE,
    ),
    Mutant(
        "mail-of-before-the-sleep-counts",
        "sched/presence",
        "False, core.now + core.config.settle_seconds",
        "False, core.now",
        _ALONE,
    ),
    Mutant(
        "nobody-may-insist",
        "sched/storage/availability",
        "        job.stored.ignores_offline_nodes = True\n",
        "",
        _ALONE,
    ),
    Mutant(
        "cut-off-half-renders-all",
        "sched/storage/availability",
        "len(missed) > max(_TOLERATED_LOSSES, 1 + len(core.peers))",
        "False",
        _REACH,
    ),
    Mutant(
        "all-keepers-give-up-at-once",
        "sched/state/core",
        "not any(\n            self.is_online(node) and self.knows_missing_frames(job, node) for node in before\n        )",
        "True",
        _REACH,
    ),
    Mutant(
        "done-though-out-of-reach",
        "sched/state/job",
        "if self.facts.complete and self.stored.offline_results is not None:",
        "if False:",
        _REACH,
    ),
    Mutant(
        "end-told-though-out-of-reach",
        "sched/lifecycle",
        "absence is not None and absence.due is not None",
        "False",
        _REACH,
    ),
    Mutant(
        "stand-in-overlooked",
        "sched/ledger/facts",
        "if not reachable[place].covers(start, stop):",
        "if True:",
        _REACH,
    ),
    Mutant(
        "lost-pixels-taken-to-be-here",
        "sched/ledger/facts",
        "here(author) and fact.pixels not in self.holders.ever_lost",
        "here(author)",
        _REACH,
    ),
    Mutant(
        "second-absence-goes-unheard",
        "sched/ledger/holders",
        "away.get(node, 0) + 1",
        "1",
        _REACH,
    ),
    Mutant(
        "two-deaths-lose-pixels",
        "sched/timers",
        "self._components.availability.review(job)",
        "pass",
        _story("two-killed"),
    ),
    Mutant(
        "back-again-unnoticed",
        "sched/scheduler",
        "if core.vanished.pop(sender, None) is not None:",
        "if core.vanished.pop(sender, None) and False:",
        _REACH,
    ),
    Mutant(
        "word-of-before-an-absence",
        "sched/ledger/holders",
        " or self.away_count(node, pixels) != latest.after",
        "",
        _SCRUB,
    ),
)
