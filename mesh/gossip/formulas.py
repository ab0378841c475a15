"""The formulas of the protocol, as pure functions of plain numbers. Times are seconds."""

from __future__ import annotations

import math


def suspicion_bounds(mult: float, nodes: int, period: float, max_mult: float) -> tuple[float, float]:
    """The minimum and maximum suspicion timeout in a site of `nodes` members.

    `mult` and `max_mult` are Lifeguard's alpha and beta (section 4.2).
    """
    minimum = mult * max(1.0, math.log10(max(1, nodes))) * period
    return minimum, minimum * max_mult


def suspicion_timeout(min_timeout: float, max_timeout: float, confirmed: int, wanted: int) -> float:
    """The duration of a suspicion, once `confirmed` of `wanted` independent confirmations have come.

    It falls from `max_timeout` to `min_timeout` with the logarithm of the confirmations. If none can come, it is
    `min_timeout` from the start.
    """
    if wanted <= 0 or confirmed >= wanted:
        return min_timeout
    share = math.log(confirmed + 1) / math.log(wanted + 1)
    return max(min_timeout, max_timeout - (max_timeout - min_timeout) * share)


def wanted_confirmations(configured: int, electorate: int) -> int:
    """How many confirmations to wait for, if `electorate` members could accuse, including the first accuser."""
    return max(0, min(configured, electorate - 1))


def quorum_of(configured: int, electorate: int) -> int:
    """How many distinct accusers it takes to declare a member dead, if only `electorate` members could
    accuse."""
    return max(1, min(configured, electorate))


def retransmit_limit(mult: float, nodes: int) -> int:
    """How many times each node sends a rumour: lambda log n (SWIM, section 4.1), with a lower bound.

    The bound is ten times, or three times for each other member if that is less. With the default `mult`, the
    logarithm exceeds it only in a site of about 900 nodes or more.
    """
    return max(min(10, 3 * (nodes - 1)), math.ceil(mult * math.log10(nodes + 1)))


def sync_interval(base: float, nodes: int) -> float:
    """Seconds between push-pulls: `base` for up to 32 nodes, plus another `base` for each doubling."""
    return base * max(1, math.ceil(math.log2(max(1, nodes))) - 4)


def scaled_interval(base: float, nodes: int, up_to: int) -> float:
    """The interval of a periodic action: `base` for up to `up_to` nodes, and proportionally longer beyond.
    The total rate of all nodes then stays constant."""
    return base * max(1.0, nodes / up_to)


def accusers_for_quarantine(configured: int, others: int) -> int:
    """How many distinct accusers a quarantine needs: `configured`, or half of the `others` in a small site.
    It is never fewer than two, because a single accuser may itself be the faulty node."""
    return max(2, min(configured, others // 2))


def smoothed_rtt(old: float | None, sample: float) -> float:
    """The smoothed round-trip time after one more sample, with RFC 6298's gain of 1/8."""
    return sample if old is None else old + (sample - old) / 8


def direct_timeout(timeout: float, period: float, rtt: float | None) -> float:
    """Seconds to wait for a direct Ack: `timeout`, or three round trips if that is longer. The latter is
    capped at 80% of the probe's `period`, which leaves time for indirect probes."""
    return timeout if rtt is None else min(max(timeout, 3 * rtt), 0.8 * period)
