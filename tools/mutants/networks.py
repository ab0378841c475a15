"""Bugs in choosing addresses, relays and links."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_GENERATED = "tests/sim/test_networks.py"

MUTANTS = (
    Mutant(
        "no-relay-is-guessed",
        "sites/tracker",
        "reverse=True)[:MAX_GUESSES]",
        "reverse=True)[:0]",
        "tests/sites/test_tracker.py",
    ),
    Mutant(
        "the-first-link-stays",
        "sites/link_choice",
        "if len(links) > 1 else []",
        "if False else []",
        "tests/sites/test_link_choice.py",
    ),
    Mutant(
        "nothing-is-sought", "sites/tracker", "self.book.sought(self.is_missing, limit)", "()", _GENERATED
    ),
    Mutant(
        "beacons-prove-nothing",
        "sites/address_book",
        "            candidate.heard_at = now",
        "            pass",
        "tests/sites/test_address_book.py",
    ),
)
