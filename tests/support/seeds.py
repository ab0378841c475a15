"""A pytest plugin that gives each test the same random numbers in every run. The soak uses fresh ones."""

from __future__ import annotations

import os
import random
from collections.abc import Generator

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey
from hypothesis.internal.conjecture import providers
from trio._core import _run as trio_scheduler

from tests.support.soak import scaled

_IS_SEEDED = scaled(quick=True, soak=False)
_WITH_REAL_SECRETS = ("tests/system/", "tests/integration/", "tests/journeys/", "tests/security/")


def pytest_configure(config: pytest.Config) -> None:
    if not _IS_SEEDED:
        return
    # Hypothesis also draws literals from our loaded modules, so its examples would depend on the earlier tests.
    pytest.MonkeyPatch().setattr(providers, "_get_local_constants", providers.Constants)
    if hasattr(config, "workerinput"):
        os.environ.pop("PYTHONHASHSEED", None)  # some tests check that separate processes agree
    elif config.getoption("dist") != "no":
        os.environ.setdefault("PYTHONHASHSEED", "0")  # for the workers, which start later


@pytest.hookimpl(wrapper=True)
def pytest_runtest_protocol(item: pytest.Item) -> Generator[None, object, object]:
    if not _IS_SEEDED:
        return (yield)
    random.seed(item.nodeid)
    trio_scheduler._r.seed(item.nodeid)
    with pytest.MonkeyPatch.context() as patches:
        if not item.nodeid.startswith(_WITH_REAL_SECRETS):
            _replace_entropy(patches, random.Random(f"entropy of {item.nodeid}"))
        return (yield)


def _replace_entropy(patches: pytest.MonkeyPatch, source: random.Random) -> None:
    """Keys and ids decide ties, such as which node dials and which one keeps a copy."""
    real_seed = random.Random.seed

    def seed(generator: random.Random, value: object = None, version: int = 2) -> None:
        real_seed(generator, source.getrandbits(64) if value is None else value, version)

    patches.setattr(random.Random, "seed", seed)
    patches.setattr(os, "urandom", source.randbytes)
    patches.setattr(random, "_urandom", source.randbytes)  # for the `secrets` module
    patches.setattr(
        Ed25519PrivateKey, "generate", lambda: Ed25519PrivateKey.from_private_bytes(source.randbytes(32))
    )
