"""Nodes reach others through an HTTP proxy, where that is the only way out."""

from __future__ import annotations

import socket
from functools import partial
from pathlib import Path

import pytest
import trio

from mesh.config.settings import LinkConfig, SiteConfig
from mesh.config.values import Proxy
from mesh.net.services.reachability import ReachabilityEndpoint, look
from mesh.net.transport.tls import dial
from mesh.net.transport.websocket import Broken
from mesh.sites.dial_routes import Directions
from tests.support.clocks import IdleClock
from tests.support.net_nodes import control, make_mesh, network, run

DEAD = Proxy("127.0.0.1", 1)


async def serve_proxy(seen: list[bytes], answer: bytes, client: trio.SocketStream) -> None:
    """Connects one client to whom it names, if `answer` is a good one."""
    request = b""
    while not request.endswith(b"\r\n\r\n"):
        request += await client.receive_some(1)
    seen.append(request)
    await client.send_all(answer)
    if b" 200 " not in answer:
        return
    host, port = request.split()[1].decode().split(":")
    server = await trio.open_tcp_stream(host, int(port))

    async def copy(source: trio.SocketStream, to: trio.SocketStream) -> None:
        while data := await source.receive_some():
            await to.send_all(data)
        nursery.cancel_scope.cancel()

    async with server, trio.open_nursery() as nursery:
        nursery.start_soon(copy, client, server)
        nursery.start_soon(copy, server, client)


def test_a_node_is_reached_through_a_proxy_that_wants_a_password(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    seen: list[bytes] = []

    async def test() -> None:
        async with trio.open_nursery() as nursery, network() as net:
            (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
            serve = partial(serve_proxy, seen, b"HTTP/1.1 200 Connection established\r\n\r\n")
            nursery.start_soon(trio.serve_listeners, serve, [listener])
            proxy = Proxy("127.0.0.1", listener.socket.getsockname()[1], "ann:secret")
            bob = await net.start(bob_identity)
            ann = await net.start(
                ann_identity,
                directions=lambda _node: Directions((bob.address,), proxies=lambda _address: (proxy,)),
            )

            ann.links.send(bob.id, control(1))

            assert await bob.inbox.receive() == (ann.id, control(1))
            assert seen[0].startswith(f"CONNECT 127.0.0.1:{bob.endpoint.port} HTTP/1.1\r\n".encode())
            assert b"Basic YW5uOnNlY3JldA==" in seen[0]
            nursery.cancel_scope.cancel()

    run(test)


@pytest.mark.parametrize(
    ("answer", "reason"),
    [
        (
            b"HTTP/1.1 407 Proxy Authentication Required\r\n\r\n",
            "requires a login, with status 407",
        ),
        (b"HTTP/1.1 403 Forbidden\r\n\r\n", "refuses to connect to 127.0.0.1:1, with status 403"),
        (b"SSH-2.0-OpenSSH\r\n\r\n", "is not an HTTP proxy"),
    ],
)
def test_a_proxy_that_does_not_connect_is_named(answer: bytes, reason: str) -> None:
    async def test() -> None:
        async with trio.open_nursery() as nursery:
            (listener,) = await trio.open_tcp_listeners(0, host="127.0.0.1")
            nursery.start_soon(trio.serve_listeners, partial(serve_proxy, [], answer), [listener])
            with pytest.raises(Broken, match=reason):
                await dial(("127.0.0.1", 1), Proxy("127.0.0.1", listener.socket.getsockname()[1]))
            nursery.cancel_scope.cancel()

    run(test)


def test_a_dead_proxy_costs_its_own_link_and_no_other(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    site = SiteConfig(links=(LinkConfig(("paris", 443), proxy=DEAD), LinkConfig(("berlin", 443))))
    assert [site.proxies_to(link.url) for link in site.links] == [(DEAD,), (None,)]

    async def test() -> None:
        async with network() as net:
            bob = await net.start(bob_identity)
            directions = Directions((bob.address,), proxies=site.proxies_to)
            ann = await net.start(ann_identity, directions=lambda _node: directions)
            assert await ann.links.reach(bob.id) is None

    run(test)


def test_a_node_is_dialled_back_in_the_way_that_it_would_be_dialled(tmp_path: Path) -> None:
    ann_identity, bob_identity = make_mesh(tmp_path, "ann", "bob")
    reachability_endpoint = ReachabilityEndpoint(
        lambda: ann_identity, lambda *_: None, lambda _node: Directions(proxies=lambda _address: (DEAD,))
    )

    async def test() -> None:
        async with network() as net:
            ann, bob = (
                await net.start(ann_identity, reachability_endpoint=reachability_endpoint),
                await net.start(bob_identity),
            )
            seen, _ = await look(ann.id, ann.address, bob_identity.client_context(), bob.endpoint.port, ())
            assert seen.dialled == ("", 0)

    run(test)


@pytest.mark.parametrize("host", ["a b", "é", "a\r\nb"])
def test_an_address_that_is_none_is_a_way_that_fails(host: str) -> None:
    with socket.create_server(("127.0.0.1", 0)) as proxy, pytest.raises(Broken, match="not a valid address"):
        trio.run(dial, (host, 1), Proxy(*proxy.getsockname()), clock=IdleClock())


@pytest.mark.parametrize(
    ("named", "host", "ways"),
    [
        ("http://127.0.0.1:1", "paris", (None, DEAD)),
        ("127.0.0.1:1", "paris", (None, DEAD)),
        ("http://127.0.0.1:1", "render.inside", (None,)),
        ("socks5://127.0.0.1:1", "paris", (None,)),
    ],
)
def test_without_links_the_proxy_of_other_programs_is_tried(
    named: str, host: str, ways: tuple[Proxy | None, ...], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setenv("https_proxy", named)
    monkeypatch.setenv("no_proxy", ".inside")
    assert SiteConfig().proxies_to((host, 7401)) == ways
    assert SiteConfig().proxies_to((host, 443)) == ways[::-1]
    assert SiteConfig(links=(LinkConfig((host, 443)),)).proxies_to((host, 443)) == (None,)
