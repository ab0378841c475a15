"""Tunnels connections through an HTTP proxy (CONNECT, RFC 9110, section 9.3.6), for sites that require
one."""

from __future__ import annotations

import base64
from http import HTTPStatus

import h11
import trio

from mesh.config.values import Proxy, write_endpoint
from mesh.net.transport.websocket import Broken
from mesh.wire.effects import Address

_MAX_RESPONSE = 16 << 10


async def tunnel(plain: trio.SocketStream, proxy: Proxy, to: Address) -> None:
    """Ask the proxy at the other end of `plain` to connect to `to`. Raises Broken."""
    connection = h11.Connection(h11.CLIENT, max_incomplete_event_size=_MAX_RESPONSE)
    target = write_endpoint(to)
    headers = [("Host", target)]
    if proxy.login:
        headers.append(("Proxy-Authorization", "Basic " + base64.b64encode(proxy.login.encode()).decode()))
    try:
        asked = connection.send(h11.Request(method="CONNECT", target=target, headers=headers))
    except (h11.LocalProtocolError, UnicodeError):  # a member can advertise any address
        raise Broken(f"{target!r} is not a valid address to request from a proxy") from None
    assert asked is not None, "a request is bytes"
    try:
        await plain.send_all(asked)
        while (event := connection.next_event()) is h11.NEED_DATA or isinstance(
            event, h11.InformationalResponse
        ):
            if event is h11.NEED_DATA:
                connection.receive_data(await plain.receive_some(_MAX_RESPONSE))
    except (trio.BrokenResourceError, h11.RemoteProtocolError) as error:
        raise Broken(f"{proxy.host} is not an HTTP proxy that supports CONNECT: {error}") from None
    if not isinstance(event, h11.Response) or event.status_code // 100 != 2:
        status = event.status_code if isinstance(event, h11.Response) else "unknown"
        if status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED and proxy.login:
            raise Broken(f"the proxy {proxy.host} rejects this user name and password (status 407)")
        if status == HTTPStatus.PROXY_AUTHENTICATION_REQUIRED:
            raise Broken(
                f"the proxy {proxy.host} requires a login, with status 407: write it as http://USER:PASSWORD@HOST:PORT"
            )
        raise Broken(f"the proxy {proxy.host} refuses to connect to {target}, with status {status}")
