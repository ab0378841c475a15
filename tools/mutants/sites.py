"""Bugs with several sites: nodes disagree on relays, updates cross a link twice or never, or live nodes are declared dead."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_ELECTION = "tests/gossip/test_election.py"
_ROUTES = "tests/gossip/test_routes.py"
_RELAYS = "tests/gossip/test_relays.py"
_GREETING = "tests/gossip/test_greeting.py"
_SITES = "tests/gossip/test_sites.py"
_PROBING = "tests/gossip/test_probing.py"
_CALLS = "tests/net/test_relay.py"
_REACH = "tests/sites/test_reachability.py"
_FITNESS = "tests/sites/test_fitness.py"
_PACE = "tests/net/test_rate_limit.py"
_PROXY = "tests/net/test_proxy.py"
_BOUND = "tests/sched/test_constraints.py -k one_site"
_DIALLING = "tests/sites/test_dial_routes.py"
_TRAFFIC = "tests/node/test_transport.py"

MUTANTS = (
    Mutant(
        "relays-against-their-will",
        "gossip/election",
        "if member.claim.meta.fitness != NEVER]",
        "if True]",
        _ELECTION,
    ),
    Mutant(
        "suspects-stay-in-office",
        "gossip/election",
        "if self._is_healthy(member.handle)]",
        "if True]",
        _ELECTION,
    ),
    Mutant(
        "elections-of-yesterday",
        "gossip/election",
        "if cached is not None and cached.revision == revision:",
        "if cached is not None:",
        _ELECTION,
    ),
    Mutant(
        "no-way-around-a-cut",
        "gossip/routes",
        "elif not self.is_link_up(source, hub) and group == self._bridge(source, hub):",
        "elif False:",
        _ROUTES,
    ),
    Mutant(
        "hubs-tell-what-hubs-told",
        "gossip/routes",
        "if source == group or source not in self.hubs:",
        "if True:",
        _ROUTES,
    ),
    Mutant(
        "both-relays-tell-all",
        "gossip/bulletins",
        "return able[handle[0] % len(able)] == self._table.me",
        "return True",
        _RELAYS,
    ),
    Mutant("far-returns-kept-to-oneself", "gossip/merging", "rumour=is_remote or ", "rumour=", _RELAYS),
    Mutant(
        "news-dies-with-a-relay",
        "gossip/bulletins",
        "if old_ends.get(group) != ends:",
        "if False:",
        _RELAYS,
    ),
    Mutant("a-new-life-is-the-same-relay", "gossip/election", "relay.claim.boot, relay", "relay", _RELAYS),
    Mutant(
        "newcomers-live-on-rumours",
        "gossip/push_pull",
        "self.has_synced = False",
        "self.has_synced = True",
        _RELAYS,
    ),
    Mutant(
        "only-far-sites-hear-of-a-return",
        "gossip/member_records",
        "if was_alone and",
        "if False and",
        _RELAYS,
    ),
    Mutant(
        "early-news-is-dropped",
        "gossip/membership",
        "if is_multi_site and (news := self._table.take_updates()):",
        "if (news := self._table.take_updates()) and is_multi_site:",
        _RELAYS,
    ),
    Mutant(
        "the-same-neighbour-is-told-again",
        "gossip/rumours",
        " and to not in rumour.sent_to",
        "",
        "tests/gossip/test_fuzz.py -k told_a_rumour",
    ),
    Mutant(
        "old-lives-are-waited-for", "gossip/member_records", "self._prober.abandon(handle)", "pass", _PROBING
    ),
    Mutant(
        "a-second-chance-for-who-is-gone",
        "gossip/membership",
        "self._prober.on_tls_ping_failed(ping)",
        "pass",
        _PROBING,
    ),
    Mutant(
        "calls-are-shown-to-anything",
        "net/relaying/dialer",
        "if isinstance(route, Dial):\n                await show",
        "if isinstance(route, Dial) and not call:\n                await show",
        _CALLS,
    ),
    Mutant("tables-compared-without-end", "gossip/bulletins", " and now >= queue.next_sync_at", "", _RELAYS),
    Mutant(
        "far-suspects-asked-by-relays-alone",
        "gossip/suspicions",
        " or len(suspicion.accusations) < self._config.quorum:",
        ":",
        _RELAYS,
    ),
    Mutant("relays-in-quarantine", "gossip/election", " and not self._is_flapping(handle)", "", _RELAYS),
    Mutant(
        "barred-for-earlier-lives",
        "gossip/quarantine",
        ".in_current_boot = False",
        ".in_current_boot = True",
        _RELAYS,
    ),
    Mutant(
        "forgotten-doors",
        "sites/tracker",
        "self.book.add(node, peer.outside, source)",
        "pass",
        "tests/sites/test_reachability.py",
    ),
    Mutant(
        "a-scene-that-nobody-asked-for",
        "sched/state/stored",
        "if before.scene is SceneState.HERE:",
        "if True:",
        "tests/sched/test_scenes.py",
    ),
    Mutant(
        "the-starved-judge-alone", "gossip/detector", " or has_backlog:", ":", f"{_SITES} -k starved_node"
    ),
    Mutant("links-without-a-budget", "gossip/bulletins", "if size > queue.allowance or", "if", _RELAYS),
    Mutant(
        "lost-bulletins-stay-lost",
        "gossip/membership",
        "self._bulletins.on_send_failed(to, bulletin, now)",
        "pass",
        _RELAYS,
    ),
    Mutant(
        "silence-between-sites-goes-unnoticed",
        "gossip/link_monitor",
        "if now - last_heard >= self._config.link_timeout:",
        "if False:",
        _RELAYS,
    ),
    Mutant(
        "suspected-out-of-reach",
        "gossip/link_monitor",
        "self._detector.clear_suspects_of(site, now)",
        "pass",
        _RELAYS,
    ),
    Mutant(
        "back-and-not-compared",
        "gossip/link_monitor",
        "            self._push_pull.open_with(sender)",
        "            pass",
        _RELAYS,
    ),
    Mutant(
        "strangers-accuse",
        "gossip/suspicions",
        "if accuser.site != target.site or target.site in",
        "if target.site in",
        _RELAYS,
    ),
    Mutant(
        "far-accused-are-not-asked",
        "gossip/suspicions",
        "self._outbox.send(target.node, accusation)",
        "pass",
        _RELAYS,
    ),
    Mutant(
        "the-forgotten-haunt-us",
        "gossip/member_records",
        "return handle not in self._tombstones or known.version",
        "return True or known.version",
        _RELAYS,
    ),
    Mutant(
        "crashed-laptops-for-ever",
        "gossip/config",
        "self.reap_dead if nodes == 1 else self.reap_site",
        "self.reap_site",
        f"{_SITES} -k home-alone",
    ),
    Mutant(
        "datagrams-or-nothing",
        "gossip/discovery",
        "                self._outbox.notify(DialAddress(address))\n                seed.interval",
        "                seed.interval",
        _GREETING,
    ),
    Mutant(
        "strangers-taken-for-relays",
        "net/relaying/rendezvous",
        "if await _read(stream, len(HERE)) == HERE:",
        "if True:",
        f"{_CALLS} -k not_taken",
    ),
    Mutant(
        "slow-links-filled-in-vain",
        "sched/storage/scenes",
        "            if late:\n",
        "            if False:\n",
        "tests/sched/test_farm.py -k link-too-slow",
    ),
    Mutant(
        "left-out-for-good",
        "sched/storage/scenes",
        "margin=1.0",
        "margin=0.0",
        "tests/sched/test_scenes.py",
    ),
    Mutant(
        "scene-of-an-ended-job-fetched-on",
        "sched/settling",
        "self._components.scenes.on_job_ended(job)",
        "pass",
        "tests/sched/test_scenes.py",
    ),
    Mutant(
        "two-hubs-or-none",
        "gossip/routes",
        "if any((group, hub) not in self.down_links for hub in ranked[:_HUBS_PER_SPOKE]):",
        "if True:",
        f"{_SITES} -k wardens-off",
    ),
    Mutant(
        "new-relays-revive-lost-sites",
        "gossip/link_monitor",
        "if group in self._known_unreachable and",
        "if False and",
        f"{_SITES} -k relieved",
    ),
    Mutant(
        "reserve-for-one-level-only",
        "gossip/link_monitor",
        "is_reserve |=",
        "is_reserve =",
        f"{_RELAYS} -k reserve",
    ),
    Mutant(
        "dialled-back-without-rest",
        "sites/reachability",
        "self._timer = 0  # it was only",
        "pass  # it was only",
        _REACH,
    ),
    Mutant(
        "once-open-always-open",
        "sites/reachability",
        "!= NOWHERE or self._is_outside_in_doubt:",
        "!= NOWHERE:",
        _REACH,
    ),
    Mutant(
        "one-failure-shuts-a-port",
        "sites/reachability",
        "if seen.dialled != NOWHERE or self._is_outside_in_doubt:",
        "if True:",
        _REACH,
    ),
    Mutant("reached-through-the-unwilling", "sites/reachability", " or peer.fitness == NEVER", "", _REACH),
    Mutant(
        "neighbours-can-always-dial",
        "sites/reachability",
        " or self._is_firewalled)",
        ")",
        _REACH,
    ),
    Mutant(
        "the-walled-in-wait-for-ever", "sites/reachability", "|= self.seems_outside(by)", "= False", _REACH
    ),
    Mutant("relays-out-of-reach", "sites/reachability", " or node in self._away or ", " or ", _REACH),
    Mutant("any-neighbour-is-a-gateway", "sites/reachability", "(peer.gets_out or ", "(True or ", _REACH),
    Mutant(
        "relays-of-others-unused", "node/network/routing", "= self._nodes(member.meta.via)", "= ()", _DIALLING
    ),
    Mutant("own-relays-unused", "node/network/routing", " if relay not in relays)", " if False)", _DIALLING),
    Mutant("as-fit-behind-a-router", "sites/fitness", "OPEN * is_open + ", "", _FITNESS),
    Mutant("fitness-wavers", "sites/fitness", ">= STEP", ">= 1", _FITNESS),
    Mutant("the-whole-rate-for-each", "net/links/rate_limit", "max(1, self._sharers())", "1", _PACE),
    Mutant(
        "downloads-at-any-rate",
        "net/links/connection",
        "await self._pace.take(came)",
        "pass",
        _PACE,
    ),
    Mutant(
        "downloads-at-all-hours", "net/links/manager", "pace is not None and not pace.is_open", "False", _PACE
    ),
    Mutant(
        "one-pace-for-all-links", "node/network/routing", "return self._paces.get(link.url)", "break", _PACE
    ),
    Mutant(
        "relayed-for-ever",
        "net/links/manager",
        "nursery.start_soon(self._straighten, *key, queue.relay)",
        "pass",
        f"{_CALLS} -k taken_up",
    ),
    Mutant(
        "detour-for-ever",
        "sites/dial_routes",
        "[] if relay in known.shortcuts else",
        "[] if known.shortcuts else",
        "tests/sites/test_dial_routes.py -k detour",
    ),
    Mutant(
        "one-proxy-for-all-links",
        "sites/dial_routes",
        "in self.proxies(address)",
        "in self.proxies(address)[:1]",
        _PROXY,
    ),
    Mutant(
        "dialled-back-past-the-proxy",
        "net/services/reachability",
        "(self._directions(node) or Directions())",
        "Directions()",
        _PROXY,
    ),
    Mutant(
        "copies-leave-their-site", "sched/state/core", " if may_receive_data(job, info) and", " if", _BOUND
    ),
    Mutant("scenes-leave-their-site", "sched/views", "else may_receive_data(job, peer)", "else True", _BOUND),
    Mutant(
        "withheld-and-pulled-through",
        "node/network/transport",
        "BlockRequest | PullThrough",
        "BlockRequest",
        _TRAFFIC,
    ),
)
