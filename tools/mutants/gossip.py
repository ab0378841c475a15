"""Bugs in membership: the classic mistakes of SWIM implementations, and the gaps that our own rules close."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_PROBING = "tests/gossip/test_probing.py"
_TRUST = "tests/gossip/test_trust.py"
_FORMULAS = "tests/gossip/test_formulas.py"
_SEAL = "tests/gossip/test_seal.py"
_FUZZ = "tests/gossip/test_fuzz.py"
_NEIGHBOURS = "tests/gossip/test_neighbours.py"
_KEYRING = "tests/gossip/test_keyring.py"
_STORIES = "tests/gossip/test_simulations.py"
_MOVING = "tests/gossip/test_moving.py"


MUTANTS = (
    Mutant(
        "no-second-chance",
        "gossip/probing",
        "if self._config.second_chance and not probe.second:",
        "if False:",
        _PROBING,
    ),
    Mutant(
        "chances-without-end",
        "gossip/probing",
        "if self._config.second_chance and not probe.second:",
        "if True:",
        _PROBING,
    ),
    Mutant("stale-reply-of-another-life", "gossip/probing", " or ack.boot != probe.boot", "", _PROBING),
    Mutant("reply-of-somebody-else", "gossip/probing", "or ack.sender != probe.target ", "", _PROBING),
    Mutant(
        "late-verdict-counts",
        "gossip/probing",
        "if firing is Firing.LATE:\n            self._awareness",
        "if False:\n            self._awareness",
        _PROBING,
    ),
    Mutant("deaf-node-blames-others", "gossip/probing", "if is_isolated and", "if False and", _PROBING),
    Mutant(
        "nacks-ignored",
        "gossip/probing",
        "probe.helpers_asked - len(probe.nacked_by) if",
        "probe.helpers_asked if",
        _PROBING,
    ),
    Mutant(
        "helper-keeps-the-answer",
        "gossip/probing",
        "if ack.sender == indirect.target:",
        "if False:",
        _PROBING,
    ),
    Mutant(
        "no-second-try",
        "gossip/probing",
        "self._outbox.set_timer(GossipTimerKind.RETRY",
        "(lambda *_: None)(GossipTimerKind.RETRY",
        _PROBING,
    ),
    Mutant(
        "helper-probes-itself",
        "gossip/probing",
        "lambda handle: handle != probe.target and ",
        "lambda handle: ",
        _PROBING,
    ),
    Mutant("buddy-keeps-silent", "gossip/detector", "if not self._config.buddy or", "if True or", _PROBING),
    Mutant(
        "reborn-node-ignored",
        "gossip/member_records",
        "known.version <= old.version",
        "known.claim.incarnation <= old.claim.incarnation",
        _TRUST,
    ),
    Mutant("old-claims-believed", "gossip/member_records", "or known.version <= old.version", "", _TRUST),
    Mutant(
        "ignored-incarnation",
        "gossip/suspicions",
        "if (accusation.boot, accusation.incarnation) != target.version:",
        "if False:",
        _TRUST,
    ),
    Mutant(
        "unsigned-accusations",
        "gossip/suspicions",
        "if not verify_accusation(accusation, accuser, self._keys):",
        "if False:",
        _TRUST,
    ),
    Mutant(
        "expired-members-accuse",
        "gossip/signatures",
        "return keys.is_warranted(record.public_key, record.warrant) and keys.verify(",
        "return keys.verify(",
        _TRUST,
    ),
    Mutant(
        "invented-members",
        "gossip/signatures",
        "if not keys.is_warranted(record.public_key, record.warrant):",
        "if False:",
        _TRUST,
    ),
    Mutant(
        "unsigned-claims",
        "gossip/signatures",
        'if not keys.verify(node, record.public_key, b"claim" + record.claim, record.signature):',
        "if False:",
        _TRUST,
    ),
    Mutant(
        "one-accuser-kills",
        "gossip/formulas",
        "return max(1, min(configured, electorate))",
        "return 1",
        _TRUST,
    ),
    Mutant(
        "no-appeal",
        "gossip/suspicions",
        "if self._config.appeal and not suspicion.appealed:",
        "if False:",
        _TRUST,
    ),
    Mutant(
        "late-verdict",
        "gossip/detector",
        "if firing is Firing.LATE or has_backlog:",
        "if has_backlog:",
        _PROBING,
    ),
    Mutant(
        "outdated-accusations-go-unanswered",
        "gossip/receiving",
        "if corrections:",
        "if False:",
        _TRUST,
    ),
    Mutant(
        "objection-in-the-same-incarnation",
        "gossip/publishing",
        "self._published = now\n        self._incarnation += 1\n        return self._signed(left=False)",
        "self._published = now\n        return self._signed(left=False)",
        _TRUST,
    ),
    Mutant(
        "objections-without-limit",
        "gossip/publishing",
        "return now >= self.next_refutation()",
        "return now == now",
        _TRUST,
    ),
    Mutant(
        "progress-without-limit",
        "gossip/publishing",
        "return max(now, self._published + wait)",
        "return now + 0 * wait",
        _PROBING,
    ),
    Mutant(
        "goodbye-taken-for-a-claim",
        "gossip/member_records",
        "MemberFact.GOODBYE if known.claim.left else MemberFact.NEWER_CLAIM",
        "MemberFact.NEWER_CLAIM",
        _PROBING,
    ),
    Mutant(
        "returned-but-never-probed",
        "gossip/table",
        "            self._add_live(current)\n",
        "",
        f"{_STORIES} -k join",
    ),
    Mutant(
        "moved-timers-fire-twice",
        "gossip/timers",
        "if due is None or now < due:",
        "if due is None:",
        _PROBING,
    ),
    Mutant(
        "suspicion-never-decays",
        "gossip/formulas",
        "return max(min_timeout, max_timeout - (max_timeout - min_timeout) * share)",
        "return max_timeout + 0 * share",
        _FORMULAS,
    ),
    Mutant("rumours-without-end", "gossip/rumours", "if rumour.transmits >= limit:", "if limit < 0:", _FUZZ),
    Mutant(
        "rumours-without-bound", "gossip/rumours", "if len(self._rumours) > self._limit:", "if False:", _FUZZ
    ),
    Mutant(
        "packets-without-limit",
        "gossip/outbox",
        "free_bytes = min(self._config.max_packet_bytes - ARRAY_HEAD, int(self._refill_allowance(now)))",
        "free_bytes = 4000",
        _FUZZ,
    ),
    Mutant(
        "pull-without-push",
        "gossip/push_pull",
        "if wanted:\n            self._outbox.send(sender, SyncWanted(wanted))",
        "pass",
        _PROBING,
    ),
    Mutant(
        "dead-look-alive-in-digests",
        "gossip/push_pull",
        "for handle in self._table.in_state(NodeState.DEAD):",
        "for handle in self._table.in_state(NodeState.DEAD)[:0]:",
        _PROBING,
    ),
    Mutant("nobody-knocks", "gossip/dead_pings", "        if dead:\n", "        if False:\n", _PROBING),
    Mutant("seeds-asked-once", "gossip/discovery", "if event.keep and len", "if False and len", _PROBING),
    Mutant(
        "answers-nobody-asked-for",
        "gossip/discovery",
        "if not self._unanswered_hellos:",
        "if False:",
        _PROBING,
    ),
    Mutant(
        "quarantine-by-one",
        "gossip/formulas",
        "return max(2, min(configured, others // 2))",
        "return 1",
        _FORMULAS,
    ),
    Mutant(
        "quarantine-for-ever",
        "gossip/quarantine",
        "return [handle for handle in expired if self._histories.pop(handle).quarantined]",
        "return [] if expired else []",
        _PROBING,
    ),
    Mutant(
        "members-without-bound",
        "gossip/member_records",
        "if old is None and len(self._table) >= self._config.max_members:",
        "if False:",
        _TRUST,
    ),
    Mutant(
        "replays-opened", "wire/seal", "if bit >= WINDOW or self.seen >> bit & 1:", "if bit >= WINDOW:", _SEAL
    ),
    Mutant(
        "nonces-used-twice",
        "wire/seal",
        "        self._sequence += 1\n",
        "        self._sequence |= 1\n",
        _SEAL,
    ),
    Mutant(
        "epochs-without-bound", "wire/seal", "if len(self._windows) > self._remembered:", "if False:", _SEAL
    ),
    Mutant(
        "no-neighbour-is-told", "gossip/outbox", "if not self._config.neighbours:", "if True:", _NEIGHBOURS
    ),
    Mutant(
        "neighbours-never-change",
        "gossip/table",
        "half < NEIGHBOURS_PER_SIDE\n            or distance <= ",
        "half < NEIGHBOURS_PER_SIDE\n            and distance <= ",
        _NEIGHBOURS,
    ),
    Mutant("keys-of-anybody", "gossip/keyring", " and self._is_genuine(news)", "", _KEYRING),
    Mutant(
        "older-keys-come-back",
        "gossip/keyring",
        "precedence(news) <= precedence(self._newest)",
        "news == self._newest",
        _KEYRING,
    ),
    Mutant(
        "sealed-before-others-can-open",
        "gossip/keyring",
        "(KeyStep.USE, news.number, config.use_after)",
        "(KeyStep.USE, news.number, 0.0)",
        _KEYRING,
    ),
    Mutant(
        "key-in-use-forgotten",
        "gossip/keyring",
        "if number != self._in_use else []",
        "if True else []",
        _KEYRING,
    ),
    Mutant(
        "sleepers-never-reminded",
        "gossip/keyring",
        "        self._reminded[node] = now\n        return [Send(node, self._newest)]",
        "        self._reminded[node] = now\n        return []",
        _KEYRING,
    ),
    Mutant(
        "one-patience-for-all-links",
        "gossip/config",
        "return self.lan if mine == theirs else self.wan",
        "return self.lan",
        "tests/gossip/test_relays.py -k slow_link",
    ),
    Mutant(
        "neighbours-look-away",
        "gossip/detector",
        "and self._table.is_neighbour(accusation.target)",
        "and False",
        _NEIGHBOURS,
    ),
    Mutant(
        "moved-without-a-word",
        "gossip/publishing",
        "        self._address = address\n\n    def next",
        "        pass\n\n    def next",
        _MOVING,
    ),
    Mutant(
        "new-network-old-patience",
        "gossip/discovery",
        "seed.interval, seed.next_at = self._config.seed_retry_interval, now",
        "pass",
        _MOVING,
    ),
    Mutant(
        "dead-for-want-of-a-network",
        "gossip/membership",
        "            self._dead_pinger.ping_now(now)\n",
        "",
        _MOVING,
    ),
    Mutant(
        "nobody-follows-who-moves",
        "gossip/member_records",
        "if old is not None and old.claim.address != known.claim.address:",
        "if False:",
        _MOVING,
    ),
)
