"""Where a node listens: on an address that does not exist yet, and on the loopback port."""

from __future__ import annotations

import json
import logging

import pytest
import trio
import trio.testing

from mesh.config.paths import Paths
from mesh.config.settings import ControlConfig, ListenConfig, NodeConfig
from mesh.daemon import main as daemon
from mesh.daemon.main import listening
from mesh.migration.formats import FORMATS_FILE
from mesh.net.errors import NoSuchAddress
from mesh.net.transport.endpoint import Endpoint, open_endpoint
from mesh.server.control_socket import serves_loopback

NOT_YET = ListenConfig(host="198.51.100.7", port=0)


def test_who_sits_at_the_terminal_is_told_at_once() -> None:
    with pytest.raises(NoSuchAddress, match=r"198\.51\.100\.7 is not currently an address of this machine"):
        trio.run(listening, NodeConfig(listen=NOT_YET))


def test_a_service_waits_for_its_address_and_says_so_once(
    monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    tries = []

    async def open_later(host: str, port: int) -> Endpoint:
        tries.append(host)
        return await open_endpoint("127.0.0.1" if len(tries) > 3 else host, port)

    async def test() -> None:
        endpoint = await listening(NodeConfig(listen=NOT_YET, headless=True))
        await endpoint.aclose()

    monkeypatch.setattr(daemon, "open_endpoint", open_later)
    with caplog.at_level(logging.WARNING):
        trio.run(test, clock=trio.testing.MockClock(autojump_threshold=0))
    assert len(tries) == 4
    assert [record.getMessage().split()[0] for record in caplog.records] == [NOT_YET.host]


@pytest.mark.parametrize(
    ("control", "migrated_from", "expected"),
    [
        (ControlConfig(), None, False),
        (ControlConfig(port=7480), None, True),
        (ControlConfig(), 1, True),
        (ControlConfig(tcp=False), 1, False),
        (ControlConfig(port=7480, tcp=False), None, False),
    ],
)
def test_the_loopback_port_is_on_only_by_request_or_after_b57ee70(control, migrated_from, expected, tmp_path):
    (tmp_path / FORMATS_FILE).write_text(json.dumps({"formats": {}, "migrated_from": migrated_from}))
    assert serves_loopback(NodeConfig(control=control), Paths(tmp_path, tmp_path)) is expected
