"""Decides whose turn it is on this node while several owners have work (docs/design/shares.md)."""

from __future__ import annotations

from mesh.model.ids import JobId
from mesh.sched.fairness.balance import Balance, Path
from mesh.sched.fairness.owners import owner_of
from mesh.sched.fairness.queues import Queues
from mesh.sched.fairness.turn_holders import OWNER_DEPTHS, TurnHolders
from mesh.sched.fairness.turns import LOAD_SHARE, change_seconds, is_awaited
from mesh.sched.fairness.user_shares import UserShares
from mesh.sched.state.core import Core
from mesh.sched.state.job import Job

_KEPT_TURNS = 4
"""An owner whose work could not be stolen in time keeps the credit of this many turns or frames."""
_OWNER = slice(2)
"""A path names a user in a category, one of that user's machines, and a queue. The first two are the owner."""


class UserTurns:
    def __init__(self, core: Core, shares: UserShares) -> None:
        self._core = core
        self._shares = shares
        self._balance = Balance()
        self._holders = TurnHolders()
        self._made_for: tuple[int, Queues] | None = None
        self._paths: dict[JobId, Path] = {}
        self._jobs_here: dict[Path, Job] = {}
        """For each queue that has a part of this node, the job with the largest one."""
        self._order: list[Path] = []
        self._owner_ranks: dict[Path, int] = {}
        self._started: dict[JobId, Job] = {}
        """The jobs that have units in the engine, which may still be queued there."""
        self._running: list[JobId] = []
        """Those that the engine has been rendering since `_charged_until`."""
        self._charged_until = 0.0
        self.keeps_job = False
        """Whether even a starved job waits for a few seconds. A second scene within one short turn would close
        the other owner's scene, and all turns would become long."""
        self._unit_began = 0.0
        self._unit_seconds = 0.0
        """The time between the last two starts of a unit."""

    def current_job(self, queues: Queues) -> Job | None:
        """Sort the owners by the time that this node owes them, and return the job whose turn it is.

        A turn lasts at least `turn_seconds`, and longer if scenes load slowly, unless a user is waiting for
        the next job. A newcomer does not wait for the end of a turn.
        """
        core = self._core
        self._charge()
        if self._made_for != (self._shares.version, queues):
            self._open_accounts(queues)
        if not self._paths:
            self._order, self._owner_ranks, self.keeps_job = [], {}, False
            return None
        short = core.config.turn_seconds
        horizon = max(short, self._unit_seconds)
        next_job = self._jobs_here.get(self._balance.order(horizon)[0])
        fronts = [queues.of(job)[0] for job in self._jobs_here.values()]
        slowest_load = max((job.work.load_seconds for job in fronts), default=0.0)
        lengths = self._turn_lengths(slowest_load, change_seconds(fronts, queues))
        if next_job and is_awaited(next_job, queues):
            lengths = [short for _ in lengths]
        long_turn = max(horizon, slowest_load / LOAD_SHARE)
        self._holders.admit(self._jobs_here, self._balance, long_turn, core.now)
        first_accounts = self._holders.first_accounts(self._jobs_here, lengths, short + slowest_load)
        self._order = self._balance.order(horizon, first_accounts)
        owners = dict.fromkeys(path[_OWNER] for path in self._order)
        self._owner_ranks = {owner: rank for rank, owner in enumerate(owners)}
        first = self._order[0]
        self.keeps_job = lengths[-1] > short and self._holders.has_just_begun(first, short)
        return self._jobs_here.get(first) or next(
            job for job in self._shares.jobs if self._paths[job.id] == first
        )

    def _turn_lengths(self, slowest_load: float, queue_change: float) -> list[float]:
        """Return the seconds of a turn among users, among a user's machines, and among a machine's queues."""
        core = self._core
        owner_changes = [
            0.0 if self._holders.keeps_scenes_open(self._jobs_here, depth, core.now) else slowest_load
            for depth in OWNER_DEPTHS
        ]
        return [max(core.config.turn_seconds, cost / LOAD_SHARE) for cost in (*owner_changes, queue_change)]

    def rank(self, job: Job) -> int:
        """Return 0 for the jobs of the owner whose turn it is, 1 for those of the next, and so on."""
        ranks = self._owner_ranks
        return ranks.get(self._path(job)[_OWNER], len(ranks)) if ranks else 0

    def has_part_here(self, job: Job) -> bool:
        """Return whether the job's owner is due some of this node's time."""
        owner = self._path(job)[_OWNER]
        return any(path[_OWNER] == owner for path in self._jobs_here)

    def note_start(self, job: Job, *, was_ranked: bool) -> None:
        """Begin to charge the job's owner. If the job `was_ranked` in its place, those before it had no work."""
        core, path = self._core, self._path(job)
        self._started[job.id] = job
        self._charge()
        self._unit_seconds, self._unit_began = core.now - self._unit_began, core.now
        if was_ranked and path in self._order:
            kept = _KEPT_TURNS * max(core.config.turn_seconds, self._unit_seconds)
            self._balance.pass_over(self._order[: self._order.index(path)], path, kept)
        self._holders.note_start(path, job, core.now)

    def note_change(self, job: Job) -> None:
        if job.id in self._started and self._running != self._now_running():
            self._charge()

    def _charge(self) -> None:
        """Divide the time since the last call among the jobs that were running. Sleep does not count."""
        core = self._core
        seconds, self._charged_until = core.now - max(self._charged_until, core.woke_at), core.now
        if not self._running:
            self._unit_began = core.now - min(self._unit_seconds, core.now - self._unit_began)
        for job_id in self._running:
            path, spent = self._path(self._started[job_id]), seconds / len(self._running)
            self._balance.charge(path, spent)
            self._holders.charge(path, spent, core.now)
        self._started = {job.id: job for job in self._started.values() if job.work.runs}
        self._running = self._now_running()

    def _now_running(self) -> list[JobId]:
        return [job.id for job in self._started.values() if job.work.active_runs()]

    def _path(self, job: Job) -> Path:
        return self._paths.get(job.id) or self._path_of_queue(job)

    def _path_of_queue(self, first: Job) -> Path:
        """A queue has one account, even if its jobs came from several machines. A second account would never
        be charged while its jobs wait, and would therefore get all the user's turns."""
        user, machine = owner_of(self._core, first)
        return (self._core.category(first), user), machine, first.id

    def _open_accounts(self, queues: Queues) -> None:
        shares = self._shares
        self._made_for = shares.version, queues
        self._paths = {job.id: self._path_of_queue(queues.of(job)[0]) for job in shares.jobs}
        parts = shares.parts_here()
        weights: dict[Path, tuple[float, float]] = {}
        self._jobs_here = {}
        for job in sorted(shares.jobs, key=lambda job: (parts.get(job.id, 0.0), job.id)):
            path, part = self._paths[job.id], parts.get(job.id, 0.0)
            here, due = weights.get(path, (0.0, 0.0))
            weights[path] = here + part, due + shares.due(job)
            if part:
                self._jobs_here[path] = job
        if shares.lone_job:  # Its owner keeps its credit through a gap between the jobs of others.
            weights[self._path(shares.lone_job)[_OWNER]] = 1.0, 1.0
        self._balance.set_weights(weights)
        self._holders.open_accounts(weights, self._core.now)
