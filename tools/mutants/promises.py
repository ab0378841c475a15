"""Bugs that make a command break its promise, or leave the user waiting without a message."""

from __future__ import annotations

from tools.mutants.mutant import Mutant

MUTANTS = (
    Mutant(
        "late-network-unnoticed",
        "net/discovery/advertised",
        "return self._connected and before != (self.address, self._connected)",
        "return False",
        "tests/net/test_addresses.py -k told_anew",
    ),
    Mutant(
        "peers-never-written-down",
        "net/discovery/saved",
        "if not entries or set(entries) == set(saved_addresses(identity)):",
        "if True:",
        "tests/net/test_saved_addresses.py",
    ),
    Mutant(
        "name-and-tags-forgotten",
        "cli/local/earlier",
        "{} if reset else _read(Paths.locate())",
        "{}",
        "tests/cli/test_earlier.py",
    ),
    Mutant(
        "waits-behind-nobody",
        "node/status/turns",
        "if view.waits.behind == QueueView() else",
        "if True else",
        "tests/sched/test_queueing.py",
    ),
    Mutant(
        "collects-without-a-word",
        "jobs/results/collection",
        "self.outstanding.words(left)",
        '""',
        "tests/jobs/test_collection.py",
    ),
    Mutant(
        "one-mistake-at-a-time",
        "errors",
        "if len(errors) == 1:",
        "if errors:",
        "tests/cli/test_mistakes.py -k join_tells",
    ),
    Mutant(
        "test-engines-for-all",
        "engines/registry",
        "if os.environ.get(TEST_ENGINES) else",
        "if True else",
        "tests/engines/test_registry.py",
    ),
)
