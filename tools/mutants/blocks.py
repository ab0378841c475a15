"""Bugs in block transfer: a block crosses a link twice, one node carries all the load, or nodes wait for each other."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_ERRANDS = "tests/blocks/test_pull_through.py"
_FETCHER = "tests/blocks/test_fetcher.py"
_NEIGHBOURS = "tests/blocks/test_neighbours.py"
_SITES = "tests/blocks/test_sites.py"
_STORE = "tests/blocks/test_store.py"
_TRADING = "tests/blocks/test_announcements.py"

MUTANTS = (
    Mutant(
        "everybody-fetches-from-afar",
        "blocks/neighbours",
        "if best is not None and weight > my_weight:",
        "if False:",
        f"{_SITES} -k once",
    ),
    Mutant(
        "requests-in-a-circle",
        "blocks/neighbours",
        "if best is not None and weight > my_weight:",
        "if best is not None:",
        _NEIGHBOURS,
    ),
    Mutant(
        "one-node-fetches-for-its-site",
        "blocks/neighbours",
        "weight = mixed(digest, node)",
        "weight = mixed(node, node)",
        f"{_SITES} {_NEIGHBOURS}",
    ),
    Mutant(
        "floors-cross-the-same-link",
        "blocks/neighbours",
        "for distance in range(source_distance):",
        "for distance in range(min(source_distance, 1)):",
        f"{_SITES} {_NEIGHBOURS}",
    ),
    Mutant(
        "near-ones-passed-over",
        "blocks/swarm",
        "want.distance = min(map(",
        "want.distance = max(map(",
        _SITES,
    ),
    Mutant(
        "nothing-pulled-through",
        "blocks/walk",
        "if part.length not in (None, len(data)):",
        "if part.length != len(data):",
        f"{_STORE} -k pulled",
    ),
    Mutant(
        "silent-agent-waited-for",
        "blocks/timeouts",
        "self._swarm.unresponsive_agents[agent] = None",
        "pass",
        f"{_SITES} {_ERRANDS}",
    ),
    Mutant("late-blocks-refused", "blocks/swarm", "want.tried.add(node)", "pass", f"{_FETCHER} -k late"),
    Mutant(
        "slow-links-taken-for-silence",
        "blocks/timeouts",
        "self._config.soft_timeout + 2 * peer.mean_delay + size / slowest",
        "self._config.soft_timeout",
        f"{_SITES} -k slow",
    ),
    Mutant(
        "lost-with-the-submitter",
        "blocks/swarm",
        "self.sources(want) or self._guess_sources(want)",
        "self.sources(want)",
        f"{_SITES} -k another_site",
    ),
    Mutant(
        "traded-through-relays",
        "blocks/neighbours",
        "return self._relayed_distance if needs_relay else self._site_distance(site)",
        "return self._site_distance(site)",
        f"{_SITES} -k relay",
    ),
    Mutant(
        "holders-kept-busy",
        "blocks/picking",
        "for queue in queues if not queue.has_unshared",
        "for queue in queues",
        f"{_TRADING} -k near_the_optimum",
    ),
    Mutant("gains-kept-secret", "blocks/announcements", ").held.append(digest)", ")", _TRADING),
    Mutant("asked-in-secret", "blocks/announcements", ").coming.append(digest)", ")", _TRADING),
    Mutant(
        "everybody-asks-for-the-same-first",
        "blocks/neighbours",
        "return sum(mixed(digest, node) > my_weight for node in among)",
        "return 0",
        _TRADING,
    ),
    Mutant(
        "claims-that-never-end",
        "blocks/picking",
        "if age > grace * ",
        "if age > 1e9 * ",
        _TRADING,
    ),
    Mutant(
        "slow-peers-waited-for",
        "blocks/picking",
        "or len(want.asked) > 1",
        "or True",
        f"{_FETCHER} -k slow_holder",
    ),
    Mutant(
        "asked-of-all-behind-one-link",
        "blocks/picking",
        "or (is_remote and neighbours.site(other) == neighbours.site(node))",
        "",
        f"{_SITES} -k asked_of_nobody_else",
    ),
    Mutant(
        "newcomers-told-nothing",
        "blocks/announcements",
        "if blob.held:",
        "if False:",
        f"{_TRADING} -k middle",
    ),
    Mutant(
        "fetched-again-while-the-disk-looks",
        "blocks/pull_through",
        "if digest in self._recent and",
        "if False and",
        _ERRANDS,
    ),
    Mutant(
        "askers-left-in-the-dark",
        "blocks/pull_through",
        "yield Send(asker, BlocksComing())",
        "pass",
        _ERRANDS,
    ),
    Mutant(
        "errands-without-bound",
        "blocks/pull_through",
        "free_slots = MAX_PENDING_PER_REQUESTER -",
        "free_slots = MAX_PENDING_PER_REQUESTER * 99 -",
        _ERRANDS,
    ),
    Mutant(
        "the-dead-asked-first",
        "blocks/fetcher",
        "list(filter(self._neighbours.is_alive, holders)) or holders",
        "holders",
        "tests/blocks/test_fetcher.py -k is_gone",
    ),
    Mutant(
        "queued-for-a-distance-that-was",
        "blocks/swarm",
        "self._requeue_all()",
        "pass",
        "tests/blocks/test_fetcher.py -k elsewhere",
    ),
    Mutant(
        "lost-blocks-waited-for",
        "blocks/fetcher",
        "self._swarm.withdraw_all_requests(node)",
        "pass",
        "tests/blocks/test_fetcher.py -k was_lost",
    ),
)
