"""Bugs in routing between sites: a relay connects the wrong peers, or work and blocks move without regard to distance."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_CALLS = "tests/net/test_relay.py"
_ANSWERS = "tests/net/test_answers.py"
_COSTS = "tests/sched/test_costs.py"
_BOUND = "tests/sched/test_constraints.py -k every_constraint"
_FELLOWS = "tests/blocks/test_co_fetchers.py"

_RELAYS = "tests/gossip/test_relays.py"

MUTANTS = (
    Mutant(
        "forgotten-sites-seem-back",
        "gossip/link_monitor",
        "remaining < 2 * self._config.link_timeout",
        "False",
        "tests/gossip/test_sites.py -k cut-for-good",
    ),
    Mutant(
        "relays-probed-like-anybody",
        "gossip/detector",
        "for handle in elected.active:",
        "for handle in ():",
        _RELAYS,
    ),
    Mutant("far-steals-cost-nothing", "sched/state/costs", "if site == other else", "if True else", _COSTS),
    Mutant(
        "steals-faster-than-the-link", "sched/state/costs", "max(seconds, node.rtt or 0.0)", "seconds", _COSTS
    ),
    Mutant(
        "far-node-left-alone-with-the-last-frame",
        "sched/config",
        "return min(self.grain_factor * cost, max(",
        "return max(self.grain_factor * cost, max(",
        _COSTS,
    ),
    Mutant("slow-steals-teach-nothing", "sched/state/costs", "if victim is not None:", "if False:", _COSTS),
    Mutant(
        "crumbs-for-far-thieves",
        "sched/stealing/victim",
        "grain_seconds(cost)",
        "grain_seconds(core.config.steal_cost_seconds)",
        _COSTS,
    ),
    Mutant("crumbs-lie-about", "sched/stealing/work_hints", " or self._is_neglected(hint)", "", _COSTS),
    Mutant(
        "relays-that-nobody-can-dial",
        "sites/reachability",
        "== node and seen.host",
        "== node",
        "tests/sites/test_reachability.py",
    ),
    Mutant(
        "relays-go-no-further",
        "net/relaying/relay",
        "if self._has_dialled_us(wanted.to):",
        "if True:",
        f"{_CALLS} -k no_further",
    ),
    Mutant(
        "relayed-one-way",
        "net/relaying/relay",
        "nursery.start_soon(copy, other, one)",
        "pass",
        f"{_CALLS} -k through_a_third",
    ),
    Mutant(
        "flows-uncounted",
        "net/relaying/relay",
        "flow.passed += len(data)",
        "pass",
        f"{_CALLS} -k through_a_third",
    ),
    Mutant(
        "rendered-at-any-site",
        "sched/state/constraints",
        "if not _is_at_site(job, peer):",
        "if False:",
        _BOUND,
    ),
    Mutant(
        "floors-are-not-of-their-site",
        "sched/state/constraints",
        "is_in(job.policy.site, peer.site)",
        "job.policy.site == peer.site",
        _BOUND,
    ),
    Mutant(
        "office-counts-for-nothing",
        "sites/fitness",
        " + RELAY_BONUS * in_office",
        "",
        "tests/sites/test_fitness.py",
    ),
    Mutant(
        "a-handshake-is-a-hello",
        "net/transport/frames",
        "with trio.move_on_after(seconds):",
        "if frames:\n            return frames\n        with trio.move_on_after(seconds):",
        "tests/net/test_links.py -k by_mistake",
    ),
    Mutant(
        "answers-pass-the-queue-s-bound",
        "net/links/connection",
        " or self._frames.has_backlog:",
        ":",
        _ANSWERS,
    ),
    Mutant(
        "answers-are-not-followed", "net/links/connection", "if outgoing.followed:", "if False:", _ANSWERS
    ),
    Mutant(
        "trade-with-the-holder-s-site", "blocks/co_fetchers", " if site not in holder_sites))", "))", _FELLOWS
    ),
    Mutant("trade-beyond-the-holder", "blocks/co_fetchers", " <= nearest", "", _FELLOWS),
    Mutant(
        "a-neighbour-is-the-only-way",
        "blocks/co_fetchers",
        "neighbours.distance(node) > NEAR and ",
        "",
        _FELLOWS,
    ),
    Mutant(
        "every-link-is-the-only-way",
        "blocks/co_fetchers",
        " and not other_sites(neighbours, blob)",
        "",
        _FELLOWS,
    ),
    Mutant(
        "false-blocks-handed-on",
        "node/storage/block_exchange",
        "compress(batch, good)",
        "batch",
        "tests/node/test_block_exchange.py",
    ),
    Mutant(
        "scenes-only-from-the-submitter",
        "blocks/swarm",
        "if site(mate) == site(node)]",
        "if False]",
        "tests/blocks/test_sites.py -k silent_holder",
    ),
)
