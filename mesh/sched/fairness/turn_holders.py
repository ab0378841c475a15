"""Decides which accounts go first on this node although the balance owes others more (docs/design/shares.md).

Turns are nested like the accounts. A user's machines take turns within the user's time, and a machine's queues
within the machine's time. A user who changes among many scenes therefore does not keep other users waiting.
"""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId
from mesh.model.lanes import OPEN_JOBS
from mesh.sched.fairness.balance import Balance, Path
from mesh.sched.fairness.turns import LOAD_SHARE
from mesh.sched.state.job import Job

OWNER_DEPTHS = (1, 2)
"""The lengths of the paths that name a user, and one of a user's machines."""
_CHANCE_RELOADS = 2
"""This many reloads in a row do not prove that memory is short. An owner's change of jobs can also close another's scene."""
_TURNS_UNTIL_RETRY = 40
"""If memory was short, short turns are tried again after this many long ones. Each try costs a few loads."""
_MAX_NEWCOMERS = 4
"""More early turns than this at a time would spend most of the node's time on interrupting each other."""
_MAX_REMEMBERED_SECONDS = 600.0
"""An owner who has had no work for this long is a newcomer again."""


@dataclass(slots=True)
class _Turn:
    """The current turn among the accounts of one parent."""

    holder: Path
    seconds: float = 0.0
    """How long the node has worked in this turn."""
    is_held: bool = False
    """Whether it was still lasting at the last ranking."""


@dataclass(slots=True)
class _Service:
    """What this node has done for a user, or for one of a user's machines."""

    served_at: float
    seconds: float = 0.0
    is_early: bool = False
    """Whether its first turn may interrupt the turns of its siblings."""
    job: JobId | None = None
    """The job that was started last."""
    expected_loads: int = 0
    """How often that job will have been loaded if its scene stays open."""
    reload_seconds: float = 0.0
    """The time lost because its scene did not stay open, as far as that exceeds `LOAD_SHARE`."""
    reloads_until: float = 0.0
    """Until this time, its scene is assumed to be closed whenever another one is loaded."""

    def note_start(self, job: Job, now: float) -> None:
        work = job.work
        if job.id != self.job:
            self.job, self.expected_loads = job.id, work.loads + 1
        elif work.loads > self.expected_loads:
            self.reload_seconds += work.load_seconds
            self.expected_loads = work.loads
            if self.reload_seconds > _CHANCE_RELOADS * work.load_seconds:
                self.reloads_until = now + _TURNS_UNTIL_RETRY * work.load_seconds / LOAD_SHARE


class TurnHolders:
    def __init__(self) -> None:
        self._turns: dict[Path, _Turn] = {}
        """By the parent of the accounts that take turns."""
        self._services: dict[Path, _Service] = {}
        self._accounts: set[Path] = set()
        self._newcomers: list[Path] = []
        """The accounts whose first turn was not over at the last ranking, best first."""

    def open_accounts(self, paths: Collection[Path], now: float) -> None:
        """Forget the accounts that have closed. An owner is remembered for as long as this node has worked
        for it. Otherwise each job in a series of short ones would get a first turn."""
        self._services = {
            account: service
            for account, service in self._services.items()
            if account in self._accounts
            or now - service.served_at <= min(service.seconds, _MAX_REMEMBERED_SECONDS)
        }
        self._accounts = {account for path in paths for account in _accounts_of(path)}
        self._turns = {parent: turn for parent, turn in self._turns.items() if turn.holder in self._accounts}

    def keeps_scenes_open(self, paths: Collection[Path], depth: int, now: float) -> bool:
        """Return whether the accounts at this depth can alternate without loading their scenes again.

        Each needs one scene at a time. Memory may be too small even for two, which only the reloads show.
        """
        accounts = dict.fromkeys(path[:depth] for path in paths)
        services = (self._services[account] for account in accounts if account in self._services)
        return len(accounts) <= OPEN_JOBS and all(now >= service.reloads_until for service in services)

    def admit(self, paths: Collection[Path], balance: Balance, long_turn: float, now: float) -> None:
        """Give each new owner an early first turn, unless its siblings are owed a long turn or too many early
        turns are unfinished. Otherwise a stream of newcomers would starve the siblings."""
        for owner in (path[:depth] for path in paths for depth in OWNER_DEPTHS):
            if owner not in self._services:
                owed = balance.owed(owner[:-1], apart_from=self._newcomers)
                rivals = sum(other[:-1] == owner[:-1] for other in self._newcomers)
                is_early = owed < long_turn and rivals < _MAX_NEWCOMERS
                self._services[owner] = _Service(now, is_early=is_early)

    def first_accounts(
        self, paths: Collection[Path], lengths: Sequence[float], shortest: float
    ) -> list[Path]:
        """Return the accounts that go before their siblings, best first: newcomers, and then the holders of
        turns that still last.

        `paths` are those with a part of this node, and `lengths` are the seconds of a turn at each depth.
        An early first turn is half as long, because the debt of a whole one would cost the owner a round.
        After `shortest` seconds it gives way to later newcomers.
        """
        accounts = dict.fromkeys(account for path in paths for account in _accounts_of(path))
        lasting = {turn.holder for parent, turn in self._turns.items() if turn.seconds < lengths[len(parent)]}
        for turn in self._turns.values():
            # A turn lasts as long as those that contain it. Changing jobs in the middle of an owner's turn
            # would be one more load, and would close the scene of the other owner.
            turn.is_held = turn.holder in accounts and not lasting.isdisjoint(_accounts_of(turn.holder))
        newcomers = [
            owner
            for owner, service in self._services.items()
            if owner in accounts
            and service.is_early
            and service.seconds < max(shortest, lengths[len(owner) - 1] / 2)
        ]
        fresh = [owner for owner in newcomers if self._services[owner].seconds < shortest]
        # The latest of the others continues first, because its scene is still open.
        self._newcomers = fresh + [owner for owner in reversed(newcomers) if owner not in fresh]
        return [*self._newcomers, *(turn.holder for turn in self._turns.values() if turn.is_held)]

    def has_just_begun(self, path: Path, short: float) -> bool:
        """Return whether the path's owner holds a turn that has lasted for less than `short` seconds."""
        turns = ((self._turns.get(path[: depth - 1]), path[:depth]) for depth in OWNER_DEPTHS)
        return any(turn and turn.holder == account and turn.seconds < short for turn, account in turns)

    def note_start(self, path: Path, job: Job, now: float) -> None:
        for account in _accounts_of(path):
            if len(account) in OWNER_DEPTHS:
                self._services.setdefault(account, _Service(now)).note_start(job, now)
            turn = self._turns.setdefault(account[:-1], _Turn(account))
            # A first turn only interrupts the current one, whose scene is probably still open afterwards.
            if account != turn.holder and account not in self._newcomers:
                turn.holder = account
                # A stand-in gets only the rest of the turn, or two accounts could pass it on for ever.
                if not turn.is_held:
                    turn.seconds = 0.0

    def charge(self, path: Path, seconds: float, now: float) -> None:
        for account in _accounts_of(path):
            if service := self._services.get(account):
                service.seconds += seconds
                service.served_at = now
                service.reload_seconds = max(0.0, service.reload_seconds - LOAD_SHARE * seconds)
            if (turn := self._turns.get(account[:-1])) and turn.holder == account:
                turn.seconds += seconds


def _accounts_of(path: Path) -> Iterator[Path]:
    """Yield the accounts that contain the path, outermost first, and then the path itself."""
    return (path[:depth] for depth in range(1, len(path) + 1))
