"""Bugs in audits: incorrect results go unpunished, or false accusations succeed."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_VERDICTS = "tests/sched/test_audit_votes.py tests/sched/test_audits.py -k 'not story'"
_CONVICTIONS = "tests/sched/test_bans.py"
_LOGS = "tests/sched/test_logs.py"


MUTANTS = (
    Mutant("one-voice-convicts", "sched/ledger/audit_votes", "QUORUM = 2", "QUORUM = 1", _VERDICTS),
    Mutant(
        "who-votes-twice-counts-twice",
        "sched/ledger/audit_votes",
        "if auditor == fact.renderer:",
        "if False:",
        _VERDICTS,
    ),
    Mutant(
        "false-pixels-still-count",
        "sched/ledger/facts",
        "                self._recount_all_frames()\n        elif entry.speculation",
        "                pass\n        elif entry.speculation",
        _VERDICTS,
    ),
    Mutant(
        "liar-goes-on",
        "sched/state/constraints",
        "if peer.node in job.barred.banned:",
        "if False:",
        _VERDICTS,
    ),
    Mutant("audit-of-anything", "sched/trust/audits", "not job.manifest.audited or ", "", _VERDICTS),
    Mutant(
        "last-word-on-a-frame-unchecked",
        "sched/trust/rivals",
        "unit.start < other.stop <= unit.stop",
        "unit.start < other.stop < unit.stop",
        _VERDICTS,
    ),
    Mutant(
        "bias-within-tolerance",
        "render/alike",
        " and shift(one[same], other[same]) <= moved)",
        ")",
        "tests/render/test_pixels.py -k tolerance",
    ),
    Mutant(
        "inexact-engines-compared-to-the-bit",
        "sched/trust/audits",
        "max_bytes, tolerance)",
        "max_bytes)",
        "tests/sched/test_audits.py -k inexact-honest",
    ),
    Mutant(
        "any-difference-is-tolerable",
        "render/alike",
        "return bool(np.count_nonzero(~same) <= most and",
        "return bool(most or",
        "tests/sched/test_audits.py -k inexact-lazy",
    ),
    Mutant(
        "edges-of-depth-never-differ",
        "render/alike",
        "np.where(unlike, np.inf, apart)",
        "apart",
        "tests/render/test_pixels.py -k tolerance",
    ),
    Mutant(
        "conviction-unchecked",
        "sched/trust/bans",
        "or self._verify(sender, ban)",
        "or True",
        _CONVICTIONS,
    ),
    Mutant(
        "slander-by-one",
        "sched/trust/bans",
        "len(_against(ban)) >= QUORUM",
        "len(_against(ban)) >= 1",
        _CONVICTIONS,
    ),
    Mutant(
        "conviction-not-passed-on",
        "sched/trust/bans",
        "core.send(to, Convictions(tuple(changed)))",
        "pass",
        _CONVICTIONS,
    ),
    Mutant(
        "conviction-forgotten-at-restart",
        "sched/trust/bans",
        "core.persist(OF_MESH",
        "(lambda *_: None)(OF_MESH",
        "tests/sched/test_audits.py -k outcast",
    ),
    Mutant(
        "liar-gets-new-jobs",
        "sched/trust/audits",
        "            self._recorder.pardon(job, included)\n        self._apply_bans(job)\n",
        "            self._recorder.pardon(job, included)\n",
        _CONVICTIONS,
    ),
    Mutant(
        "convictions-not-compared",
        "sched/job_lists",
        "self._bans.send_all(sender)",
        "pass",
        _CONVICTIONS,
    ),
    Mutant(
        "old-pardon-covers-new-lies",
        "sched/trust/bans",
        "ban.pardon.counter > _pardon_threshold(ban)",
        "True",
        _CONVICTIONS,
    ),
    Mutant(
        "old-news-undoes-pardon",
        "sched/trust/bans",
        "tuple(findings[:MAX_FINDINGS]), pardon)",
        "tuple(findings[:MAX_FINDINGS]), theirs.pardon)",
        _CONVICTIONS,
    ),
    Mutant(
        "entries-of-anybody",
        "sched/sync/recorder",
        "if not self._is_signed(job, news, digests):",
        "if False:",
        _LOGS,
    ),
    Mutant(
        "log-of-another-job",
        "sched/sync/recorder",
        "return LogHead(job.id, boot,",
        "return LogHead(JobId(bytes(32)), boot,",
        _LOGS,
    ),
    Mutant(
        "log-of-another-life",
        "sched/sync/recorder",
        "return LogHead(job.id, boot,",
        "return LogHead(job.id, Boot(0),",
        _LOGS,
    ),
    Mutant(
        "log-cut-short",
        "sched/ledger/logs",
        "return Digest(digests[-_DIGEST_BYTES:])",
        "return Digest(digests[:_DIGEST_BYTES])",
        _LOGS,
    ),
    Mutant(
        "log-in-another-order",
        "sched/ledger/logs",
        "for entry in run.entries:",
        "for entry in sorted(run.entries):",
        _LOGS,
    ),
    Mutant(
        "log-without-its-beginning",
        "sched/ledger/logs",
        "blake2b(digest + entry, ",
        "blake2b(entry, ",
        _LOGS,
    ),
    Mutant(
        "who-passes-on-is-blamed",
        "sched/sync/recorder",
        "if self._is_signed(job, run, digests_of(run)):",
        "if False:",
        _LOGS,
    ),
    Mutant(
        "forger-heard-out",
        "sched/sync/replication",
        "if outcome is MergeOutcome.FORGED:",
        "if False:",
        _LOGS,
    ),
    Mutant(
        "entries-of-strangers",
        "sched/sync/recorder",
        "if not self._rights.is_member(run.proof):",
        "if False:",
        _LOGS,
    ),
    Mutant(
        "witnesses-made-up",
        "node/membership/rights",
        "and self.is_member(proof)",
        "",
        _CONVICTIONS,
    ),
    Mutant(
        "liar-pardons-itself",
        "node/membership/rights",
        "if node in (edit.author, submitter) and not self._is_admins(edit.proof[:_KEY]):",
        "if False:",
        _CONVICTIONS,
    ),
)
