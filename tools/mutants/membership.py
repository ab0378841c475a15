"""Bugs in admission, each of which would admit a removed or unauthorised node."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

_ROSTER = "tests/roster/test_standing.py tests/roster/test_roster.py"
_TRUST = "tests/node/test_trust.py"
_RIGHTS = "tests/node/test_rights.py"

MUTANTS = (
    Mutant(
        "removal-taken-back-by-a-grant",
        "roster/standing",
        "taken_back.isdisjoint({(statement.subject, name), (statement.author, name)})",
        "name not in {taken for _, taken in taken_back}",
        _ROSTER,
    ),
    Mutant(
        "ended-admins-end-others",
        "roster/standing",
        "in terminations.items() if name not in void}",
        "in terminations.items()}",
        _ROSTER,
    ),
    Mutant(
        "revenge-on-whoever-ended-one",
        "roster/standing",
        "and terminations[other].author not in termination.keys",
        "and False",
        _ROSTER,
    ),
    Mutant("void-deeds-forgotten", "roster/roster", "in names[:_MAX_VOID]}", "in names[:0]}", _ROSTER),
    Mutant(
        "expired-invites-stay",
        "roster/roster",
        "and 0 < statement.until_ms < self._now_ms - _KEEP_EXPIRED_MS",
        "and False",
        _ROSTER,
    ),
    Mutant(
        "ended-admins-go-on",
        "roster/standing",
        "return statement.author not in ended or name in ended[statement.author]",
        "return True",
        _ROSTER,
    ),
    Mutant(
        "any-admin-grants",
        "roster/standing",
        "if statement.deed is Deed.GRANTED and statement.author == root",
        "if statement.deed is Deed.GRANTED",
        _ROSTER,
    ),
    Mutant(
        "revenge-of-who-lost-his-right",
        "roster/standing",
        "cycle[0] in termination.keys",
        "cycle[-1] in termination.keys",
        _ROSTER,
    ),
    Mutant("anybody-removes", "roster/standing", "or statement.author not in granted\n", "\n", _ROSTER),
    Mutant(
        "signatures-unchecked",
        "roster/roster",
        "return self._is_signed(statement.author, signed_bytes(statement), statement.signature)",
        "return True",
        _ROSTER,
    ),
    Mutant(
        "removed-warrants-count",
        "node/membership/trust",
        "if node_id_of(public_key) in self.standing.removed:",
        "if False:",
        _TRUST,
    ),
    Mutant(
        "removed-certificates-count",
        "node/membership/trust",
        "if node in standing.removed:",
        "if False:",
        _TRUST,
    ),
    Mutant(
        "stolen-issuers-certify",
        "node/membership/trust",
        "return admitted is not None and admitted.role == role",
        "return True",
        _TRUST,
    ),
    Mutant(
        "workers-submit",
        "node/membership/rights",
        "and self._trust.may(Right.SUBMIT, proof[:_KEY], proof[_PROOF:])",
        "",
        _RIGHTS,
    ),
)
