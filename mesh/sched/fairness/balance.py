"""Keeps account of the time that one node owes to each user, to each of a user's machines, and to their queues.

Turns by the clock are fair only if frames are shorter than a turn. A balance also repays a frame of an hour.
It counts only this node's own time, so it needs no messages and is never out of date.
"""

from __future__ import annotations

from collections.abc import Collection, Hashable, Mapping, Sequence
from dataclasses import field

from mesh.lazy.dataclasses import dataclass

Path = tuple[Hashable, ...]
"""The names of an account and of those that contain it, outermost first."""

_WRITE_OFF_RATE = 0.25
"""The debts of closed accounts shrink by this much for each second of work. At a higher rate, the gaps between
short jobs would cancel most of what those jobs owe."""
_LARGE_DEBTS_SECONDS = 600.0
"""Debts above this come from long frames, and a newcomer would wait for hours behind them. The excess decays
with this time constant."""


@dataclass(slots=True)
class _Account:
    part: float = 0.0
    """The fraction of its parent's time that it is due."""
    credit: float = 0.0
    """The seconds that it was due and did not get. The credits of a parent's accounts add up to the debts
    that closed accounts have left."""
    used: float = 0.0
    """The seconds that it has had since it was opened."""
    is_survivor: bool = False
    """Whether a sibling has closed since it was opened."""
    accounts: dict[Hashable, _Account] = field(default_factory=dict)


class Balance:
    def __init__(self) -> None:
        self._root = _Account()

    def set_weights(self, weights: Mapping[Path, tuple[float, float]]) -> None:
        """Open an account for each path, and close all others.

        Each has two weights. The second counts only among accounts whose first weights are all 0.
        """
        _set_weights(self._root, weights)

    def charge(self, path: Path, seconds: float) -> None:
        """Record that the node has worked for `path`, while the other accounts have earned their parts."""
        parent = self._root
        for name in path:
            if (charged := parent.accounts.get(name)) is None:
                return
            for account in parent.accounts.values():
                account.credit += account.part * seconds
            charged.credit -= seconds
            charged.used += seconds
            _write_off(parent, seconds)
            parent = charged

    def owed(self, parent: Path, apart_from: Collection[Path]) -> float:
        """Return the total credit of the accounts in an open one, apart from some of them."""
        accounts = self._root.accounts
        for name in parent:
            accounts = accounts[name].accounts
        return sum(account.credit for name, account in accounts.items() if (*parent, name) not in apart_from)

    def order(self, horizon: float, first: Sequence[Path] = ()) -> list[Path]:
        """Return all paths, sorted at each level by the credit that they would have after waiting for
        `horizon` seconds. The accounts in `first` go before their siblings, in that order."""
        places = {path: place for place, path in enumerate(dict.fromkeys(first))}
        return _order(self._root, (), horizon, places)

    def pass_over(self, skipped: Sequence[Path], served: Path, kept: float) -> None:
        """Record that the `skipped` paths had no work, so that `served` gets their time.

        They keep at most `kept` seconds of credit. Otherwise a job that could not run for a night would
        take the whole node for the next day, and the user who filled the gap would pay for it.
        """
        for path in skipped:
            parent = self._root
            for name, served_name in zip(path, served, strict=True):
                account, heir = parent.accounts.get(name), parent.accounts.get(served_name)
                if account is None or heir is None:
                    break
                if account is not heir:
                    excess = max(0.0, account.credit - kept)
                    account.credit -= excess
                    heir.credit += excess
                    break
                parent = account


def _set_weights(parent: _Account, weights: Mapping[Path, tuple[float, float]]) -> None:
    below: dict[Hashable, dict[Path, tuple[float, float]]] = {}
    for path, weight in weights.items():
        if path:
            below.setdefault(path[0], {})[path[1:]] = weight
    is_same = parent.accounts.keys() == below.keys()
    if parent.accounts.keys() - below.keys():
        for account in parent.accounts.values():
            account.is_survivor = True
    parent.accounts = {name: parent.accounts.get(name) or _Account() for name in below}
    column = 0 if any(first for first, _ in weights.values()) else 1
    total = sum(weight[column] for weight in weights.values())
    # The credit of a closed account cancels debts. Its debt cancels no credit, or the users of short jobs could
    # take their time in advance and never repay it.
    deficit = min(0.0, sum(account.credit for account in parent.accounts.values()))
    for name, account in parent.accounts.items():
        own = sum(weight[column] for weight in below[name].values())
        part = own / total if total else 1 / len(below)
        if is_same:
            # The parent's credit or debt arose under the old parts, but will be repaid under the new ones.
            account.credit += (account.part - part) * parent.credit
        account.part = part
        account.credit -= deficit * account.part
        _set_weights(account, below[name])


def _write_off(parent: _Account, seconds: float) -> None:
    """Reduce the debts of closed accounts, so that a user who comes much later starts level.

    Nothing is written off beside a new account that has had little time. In a stream of jobs, the later ones
    therefore repay those debts by waiting.
    """
    debts = sum(account.credit for account in parent.accounts.values())
    if debts <= 0:
        return
    earning = [account for account in parent.accounts.values() if account.part]
    amount = 0.0
    if all(account.used > debts for account in earning):
        amount += _WRITE_OFF_RATE * seconds
    if all(account.is_survivor for account in earning):
        amount += max(0.0, debts - _LARGE_DEBTS_SECONDS) * min(1.0, seconds / _LARGE_DEBTS_SECONDS)
    for account in earning:
        account.credit -= account.part * min(debts, amount)


def _order(parent: _Account, path: Path, horizon: float, places: Mapping[Path, int]) -> list[Path]:
    if not parent.accounts:
        return [path]
    ranked = sorted(
        (((*path, name), account) for name, account in parent.accounts.items()),
        key=lambda item: (places.get(item[0], len(places)), -item[1].credit - item[1].part * horizon),
    )
    return [found for own_path, account in ranked for found in _order(account, own_path, horizon, places)]
