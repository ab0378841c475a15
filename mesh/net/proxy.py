"""Streams through an HTTP proxy (CONNECT, RFC 9110, section 9.3.6), for sites that have no other way out."""

from __future__ import annotations

import base64
from http import HTTPStatus

import h11
import trio

from mesh.config.values import Proxy, write_endpoint
from mesh.net.websocket import Broken
from mesh.wire.effects import Address

_MOST_ANSWER = 16 << 10


async def tunnel(plain: trio.SocketStream, proxy: Proxy, to: Address) -> None:
    """Has the proxy at the other end of `plain` connect it with `to`. Raises Broken."""
    connection = h11.Connection(h11.CLIENT, max_incomplete_event_size=_MOST_ANSWER)
    target = write_endpoint(to)
    headers = [("Host", target)]
    if proxy.login:
        headers.append(("Proxy-Authorization", "Basic " + base64.b64encode(proxy.login.encode()).decode()))
    try:
        asked = connection.send(h11.Request(method="CONNECT", target=target, headers=headers))
    except (h11.LocalProtocolError, UnicodeError):  # any member may name an address
        raise Broken(f"{target!r} is no address that a proxy can be asked for") from None
    assert asked is not None, "a request is bytes"
    try:
        await plain.send_all(asked)
        while (event := connection.next_event()) is h11.NEED_DATA or isinstance(
            event, h11.InformationalResponse
        ):
            if event is h11.NEED_DATA:
                connection.receive_data(await plain.receive_some(_MOST_ANSWER))
    except (trio.BrokenResourceError, h11.RemoteProtocolError) as error:
        raise Broken(f"{proxy.host} is no HTTP proxy that connects to others: {error}") from None
    if not isinstance(event, h11.Response) or event.status_code // 100 != 2:
        status = event.status_code if isinstance(event, h11.Response) else "an odd answer"
        if status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED and proxy.login:
            raise Broken(f"the proxy {proxy.host} does not take this user and password, with 407")
        if status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
            raise Broken(
                f"the proxy {proxy.host} wants a login, with 407: write it as http://USER:PASSWORD@HOST:PORT"
            )
        raise Broken(f"the proxy {proxy.host} refuses to connect to {target}, with {status}")
