"""A member says odd things of itself, signed as only it can, to a real node."""

from __future__ import annotations

import random
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.gossip.signatures import sign_claim, verify_record
from mesh.model.ids import Boot
from mesh.net.discovery.advertised import source_address
from mesh.net.discovery.saved import save_addresses, saved_addresses
from mesh.sites.candidates import SavedAddress
from mesh.wire.codec import encode_record
from mesh.wire.gossip import MAX_CLAIM, Bulletin, Claim, Meta
from tests.security.attacker import invited, line
from tests.security.people import does
from tests.support.gossip_lab import ME, keys_of
from tests.support.real_nodes import wait_for
from tests.support.soak import scaled
from tools.harness.processes import running_mesh
from tools.sim.forger import Forger


@pytest.mark.parametrize(
    ("usual", "odd"),
    [(b"::1%aa", "::1%\u05d0".encode()), (b"::1%aa", b"::1%a\0"), (b"paris", b"/aris"), (b"paris", b"pari/")],
)
def test_a_claim_with_what_is_no_host_or_no_site_is_not_learned(usual: bytes, odd: bytes) -> None:
    keys = keys_of(ME)
    record = sign_claim(Claim("eve", ("::1%aa", 9), Boot(1), 1, meta=Meta(site="paris")), keys)
    assert verify_record(record, keys) is not None
    claim = record.claim.replace(usual, odd)
    assert verify_record(replace(record, claim=claim, signature=keys.sign(b"claim" + claim)), keys) is None


@pytest.mark.parametrize("host", ["", "a..b", "::1%" + "9" * 50, "::1%-", "::1%a..b", "fe80::1%" + "x" * 56])
def test_no_host_that_a_claim_may_have_costs_the_others_that_are_remembered(
    tmp_path: Path, host: str
) -> None:
    save_addresses(tmp_path, [SavedAddress((host, 0)), SavedAddress(("10.0.0.1", 7401))])
    assert saved_addresses(tmp_path) == [SavedAddress(("10.0.0.1", 7401))]
    assert source_address(host) is None


def test_no_claim_ends_a_node(tmp_path: Path) -> None:
    """Nodes of tests end at any mistake of ours, also at those that others survive."""
    forger, count = Forger(random.Random(1)), scaled(10, 40)
    with (
        running_mesh(tmp_path, ("ada",), {"ada": ("--no-render",)}) as nodes,
        nodes["ada"].connect() as client,
    ):
        eve = invited(nodes["ada"], "eve")
        claims = (replace(forger.make(Claim), boot=Boot(1), left=False) for _ in range(400))
        fitting = [claim for claim in claims if len(encode_record(claim)) < MAX_CLAIM - 20][:count]
        assert len(fitting) == count
        for number, claim in enumerate(fitting):
            name = f"eve{number}"
            with line(eve, nodes["ada"]) as open_line:
                open_line.say(Bulletin((sign_claim(replace(claim, name=name, incarnation=number), eve),), ()))
                wait_for(client, lambda status, name=name: any(one.name == name for one in status.nodes))
            assert client.sites().sites
        assert name in does(nodes["ada"], "nodes")
