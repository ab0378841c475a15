"""A reserved port can be used, and is given out only once."""

import socket
import subprocess
import sys
from pathlib import Path

from tools.harness.ports import free_port


def test_a_port_is_reserved_even_before_anything_listens_on_it():
    first, second = free_port(), free_port()
    program = "from tools.harness.ports import free_port; print(free_port())"
    in_another_process = int(
        subprocess.check_output((sys.executable, "-c", program), cwd=Path(__file__).parents[2])
    )

    assert len({first, second, in_another_process}) == 3


def test_a_reserved_port_can_be_bound_for_tcp_and_udp():
    address = ("127.0.0.1", free_port())

    with socket.create_server(address), socket.socket(type=socket.SOCK_DGRAM) as datagrams:
        datagrams.bind(address)
