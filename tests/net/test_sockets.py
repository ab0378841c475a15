"""How bytes are handed to TLS and to TCP, so that a link stays full and little is copied."""

from __future__ import annotations

import socket
from pathlib import Path

import pytest
import trio
from hypothesis import given, strategies

from mesh.net.transport import tuning
from mesh.net.transport.tls_stream import _RECORD, _in_records


@given(
    strategies.lists(strategies.integers(0, 3 * _RECORD) | strategies.sampled_from((9, _RECORD - 9, _RECORD)))
)
def test_pieces_go_out_unchanged_and_in_full_records_but_for_the_last(sizes: list[int]) -> None:
    pieces = [bytes(range(number % 5, 251)) * 200 for number in range(len(sizes))]
    pieces = [piece[:size] for piece, size in zip(pieces, sizes, strict=True)]
    runs = list(_in_records(pieces))
    assert b"".join(runs) == b"".join(pieces)
    assert all(len(run) % _RECORD == 0 for run in runs[:-1])
    copies = [run for run in runs if not any(run.obj is piece for piece in pieces)]
    assert max(map(len, copies)) <= _RECORD


@pytest.mark.parametrize(("long_line", "chosen"), [(0.0, b"bbr"), (60.0, b"reno")])
def test_only_a_long_line_gets_another_congestion_control(
    monkeypatch: pytest.MonkeyPatch, long_line: float, chosen: bytes
) -> None:
    allowed = Path("/proc/sys/net/ipv4/tcp_allowed_congestion_control")
    if not allowed.exists() or "bbr" not in allowed.read_text():
        pytest.skip("this system lets no ordinary user choose BBR")
    monkeypatch.setattr(tuning, "LONG_LINE", long_line)
    monkeypatch.delattr(socket, "TCP_NOTSENT_LOWAT", raising=False)  # as in portable builds of Python
    with (
        socket.create_server(("127.0.0.1", 0)) as server,
        socket.create_connection(server.getsockname()) as end,
    ):
        end.setsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, b"reno")
        tuning.tune(trio.SocketStream(trio.socket.from_stdlib_socket(end)))
        assert end.getsockopt(socket.IPPROTO_TCP, socket.TCP_CONGESTION, 16).rstrip(b"\0") == chosen
