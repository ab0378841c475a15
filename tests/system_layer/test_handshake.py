"""The handshake of the control channel on Windows, which needs no Windows call."""

from __future__ import annotations

import socket
from dataclasses import replace

import pytest
import trio

from mesh.system.confined import Confined
from mesh.system.windows.handshake import ControlPort


def meet(**client_believes: str) -> tuple[bool, bool]:
    """Return whether the node admits a client, and whether the client accepts the node."""

    async def main() -> tuple[bool, bool]:
        (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
        node = ControlPort.new(listener.socket.getsockname()[1])
        client = replace(ControlPort.decode(node.encode()), **client_believes)
        accepted = []

        def connect() -> None:
            with socket.socket() as connection:
                try:
                    client.connect(connection)
                except ConnectionRefusedError:
                    return
                accepted.append(True)

        async with listener, trio.open_nursery() as nursery:
            nursery.start_soon(trio.to_thread.run_sync, connect)
            async with await listener.accept() as stream:
                admitted = await node.admit(stream)
        return admitted, bool(accepted)

    return trio.run(main)


def test_both_ends_must_know_their_secret() -> None:
    assert meet() == (True, True)
    assert meet(client="0" * 64) == (False, False)
    assert meet(server="0" * 64) == (True, False), "another program has the port"


@pytest.mark.parametrize(
    "content", [b"", b"\xff", b"[]", b'{"port": 1}', b'{"port": 1, "client": "", "server": ""}']
)
def test_a_damaged_file_means_that_there_is_no_node(content: bytes) -> None:
    with pytest.raises(ConnectionRefusedError):
        ControlPort.decode(content)


def test_other_nodes_learn_that_renderers_are_restricted_but_not_confined() -> None:
    heard = Confined.from_byte(Confined(0, seccomp=False, restricted=True).to_byte())
    assert heard.restricted and not heard.whole
    assert not Confined.from_byte(Confined(0, seccomp=True, wrapped=True).to_byte()).restricted
