"""A member that is no admin sends a real node orders."""

from dataclasses import replace

from mesh.node.membership.order_authority import OrderAuthority
from mesh.orders.authority import signed
from mesh.wire.orders import MachineOrder, OrderKind, OrdersNews
from tests.security.attacker import invited, keys_of, now_ms, says
from tools.harness.processes import running_mesh


def test_only_an_admin_s_order_is_obeyed_and_none_changes_the_sandbox(tmp_path):
    with running_mesh(tmp_path, ("ada",)) as nodes, nodes["ada"].connect() as client:
        ada = nodes["ada"]
        admin, artist = keys_of(ada), invited(ada, "artist")
        drain = MachineOrder(OrderKind.DRAIN, admin.node_id, admin.public_key, 1, now_ms())

        def send(signer, order):
            says(artist, ada, OrdersNews((signed(order, OrderAuthority(signer, trust=None)),)))
            return client.machines()[0]

        assert not send(artist, replace(drain, author=artist.public_key)).drained
        assert not send(artist, drain).drained
        assert not send(
            admin, replace(drain, kind=OrderKind.SET, setting="unconfined", value="true")
        ).overrides
        assert "set unconfined to true on ada (refused)" in str(client.log())
        assert send(admin, drain).drained
