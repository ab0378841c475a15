"""A member that asks for more than a node has of memory, sockets or time."""

from __future__ import annotations

import socket
from collections.abc import Iterator
from contextlib import ExitStack

import pytest

from mesh.net.links.connection import MAX_BUNDLE
from mesh.net.relaying.rendezvous import CALL, HERE, MAX_STREAMS
from mesh.net.transport.websocket import HungUp
from mesh.wire.blocks import BlockRequest
from mesh.wire.relays import CALL_SIZE, CallThrough
from tests.security.attacker import invited, line
from tests.security.people import PATIENCE, address_of
from tools.harness.processes import NodeProcess, running_mesh


@pytest.fixture(scope="module")
def ada(tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with running_mesh(tmp_path_factory.mktemp("floods"), ("ada",)) as nodes:
        yield nodes["ada"]


def test_one_frame_has_only_so_many_messages(ada: NodeProcess) -> None:
    with line(invited(ada, "eve"), ada) as eve:
        eve.say(*[BlockRequest(())] * MAX_BUNDLE)
        with pytest.raises(HungUp):
            eve.say(*[BlockRequest(())] * (MAX_BUNDLE + 1))


def test_one_call_holds_only_so_many_sockets(ada: NodeProcess) -> None:
    mallory, call, answers = invited(ada, "mallory"), bytes(CALL_SIZE), []
    with ExitStack() as stack:
        deaf = invited(ada, "deaf")
        stack.enter_context(line(deaf, ada)).say(BlockRequest(()))  # so that its connection stands
        stack.enter_context(line(mallory, ada)).say(CallThrough(call, deaf.node_id, 0))
        for _ in range(MAX_STREAMS + 1):
            stream = stack.enter_context(socket.create_connection(address_of(ada), PATIENCE))
            stream.sendall(CALL + call)
            answers.append(stream.recv(len(HERE)))

    assert answers == [*[HERE] * MAX_STREAMS, b""]
