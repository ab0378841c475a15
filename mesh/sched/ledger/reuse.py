"""The results of a job by the keys of their frames, and what its spot checks have shown."""

from __future__ import annotations

from collections import Counter

from mesh.model.rerenders import Rerenders
from mesh.model.reuse import FrameReuse, ReuseOutcome, ReuseSummary, is_copy, single_keys
from mesh.sched.ledger.index import Index
from mesh.wire.ledger import ResultFact


class ReuseFacts:
    def __init__(self) -> None:
        self.by_key: Index[bytes] = Index()
        self.outcomes: Counter[ReuseOutcome] = Counter()
        self.is_refuted = False
        """Whether a spot check has failed. No copied result counts then."""
        self._results: list[tuple[ResultFact, FrameReuse]] = []
        self._summary: tuple[Rerenders, ReuseSummary] | None = None

    def learn(self, index: int, fact: ResultFact) -> None:
        """Index a result by its reuse keys and count its outcome. Results without reuse data are ignored."""
        if reuse := fact.reuse:
            self._results.append((fact, reuse))
            self._summary = None
            self.outcomes[reuse.outcome] += 1
            self.is_refuted |= reuse.outcome is ReuseOutcome.REFUTED
            for key in dict.fromkeys(single_keys(reuse.key)):
                self.by_key.add(key, index)

    def rejects(self, fact: ResultFact) -> bool:
        return self.is_refuted and is_copy(fact.reuse)

    def summary(self, rerenders: Rerenders) -> ReuseSummary:
        if self._summary is None or self._summary[0] is not rerenders:
            self._summary = rerenders, self._sum_up(rerenders)
        return self._summary[1]

    def _sum_up(self, rerenders: Rerenders) -> ReuseSummary:
        """Count the unchanged frames and the seconds that they saved, and give the reason why the lowest changed
        frame was rendered. After a failed spot check, report only the lowest frame at which one failed."""
        if self.is_refuted:
            failed = (
                fact.unit.frame for fact, reuse in self._results if reuse.outcome is ReuseOutcome.REFUTED
            )
            return ReuseSummary(refuted_at=min(failed))
        saved: dict[int, float] = {}
        reasons = []
        for fact, reuse in self._results:
            frame = fact.unit.frame
            if fact.epoch < rerenders.epoch(frame):
                continue
            if reuse.outcome.is_unchanged:
                seconds = max(0.0, reuse.full_seconds - fact.seconds)
                saved[frame] = min(seconds, saved.get(frame, seconds))
            elif reuse.reason:
                reasons.append((frame, reuse.reason))
        return ReuseSummary(len(saved), sum(saved.values()), min(reasons, default=(0, ""))[1])
