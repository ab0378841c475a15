"""Opens TLS streams between nodes. The peer is authenticated before any message is exchanged."""

from __future__ import annotations

import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing

import trio

from mesh.config.values import Proxy
from mesh.identity.errors import Untrusted
from mesh.identity.identity import peer_of
from mesh.model.ids import NodeId, short
from mesh.net.transport.proxy import tunnel
from mesh.net.transport.tls_stream import TlsStream
from mesh.net.transport.websocket import HANDSHAKE_SECONDS, Broken, Refused
from mesh.wire.effects import Address

CONNECT_SECONDS = 10.0


@asynccontextmanager
async def connected(
    address: Address, context: ssl.SSLContext, proxy: Proxy | None = None
) -> AsyncIterator[tuple[TlsStream, bytes]]:
    """Connect to `address`, and yield the stream and the peer's certificate (DER). Raises Refused or
    Broken."""
    stream, certificate = await client_handshake(await dial(address, proxy), context)
    with closing(stream):
        yield stream, certificate


@asynccontextmanager
async def accepted(
    plain: trio.SocketStream, context: ssl.SSLContext
) -> AsyncIterator[tuple[TlsStream, bytes | None]]:
    """Run the server handshake, and yield the stream and the client's certificate (DER), if any. Raises
    Broken."""
    stream = await _handshake(plain, context, server_side=True)
    with closing(stream):
        yield stream, stream.certificate


async def dial(address: Address, proxy: Proxy | None = None) -> trio.SocketStream:
    """Open a plain TCP stream to `address`, through `proxy` if given. Raises Refused or Broken."""
    if proxy is None:
        return await _dial(address)
    try:
        plain = await _dial((proxy.host, proxy.port))
    except Refused as error:  # the proxy refused, so the target may well be running
        raise Broken(f"the proxy {proxy.host} does not answer: {error}") from None
    try:
        with trio.fail_after(CONNECT_SECONDS):
            await tunnel(plain, proxy, address)
    except BaseException as error:
        plain.socket.close()
        if isinstance(error, trio.TooSlowError):
            raise Broken(f"the proxy {proxy.host} did not answer within {CONNECT_SECONDS:g} s") from None
        raise
    return plain


async def _dial(address: Address) -> trio.SocketStream:
    try:
        with trio.fail_after(CONNECT_SECONDS):
            return await trio.open_tcp_stream(*address)
    except trio.TooSlowError:
        raise Broken(f"no answer for {CONNECT_SECONDS:g} s") from None
    except ValueError as error:
        raise Broken(f"{address[0]!r} is not a valid host name") from error
    except OSError as error:
        kind = Refused if _is_refusal(error) else Broken
        raise kind(error.strerror or str(error)) from None


def _is_refusal(error: OSError) -> bool:
    """Return whether every address of the host refused. trio lists the attempts in the error's cause."""
    causes = error.__cause__
    tries = causes.exceptions if isinstance(causes, ExceptionGroup) else (error,)
    return all(isinstance(each, ConnectionRefusedError) for each in tries)


async def client_handshake(plain: trio.SocketStream, context: ssl.SSLContext) -> tuple[TlsStream, bytes]:
    """Run the client handshake, and return the stream and the server's certificate (DER). Raises Broken."""
    stream = await _handshake(plain, context, server_side=False)
    if stream.certificate is None:
        stream.close()
        raise Broken("it presented no certificate")
    return stream, stream.certificate


async def _handshake(plain: trio.SocketStream, context: ssl.SSLContext, *, server_side: bool) -> TlsStream:
    """Take over `plain` and run the handshake. On failure, closes the socket and raises Broken."""
    stream = None
    try:
        stream = TlsStream(plain, context, server_side=server_side)
        with trio.fail_after(HANDSHAKE_SECONDS):
            await stream.do_handshake()
        return stream
    except BaseException as error:
        if stream is not None:
            stream.close()
        if isinstance(error, trio.TooSlowError):
            raise Broken(f"no TLS handshake within {HANDSHAKE_SECONDS:g} s") from None
        if isinstance(error, trio.BrokenResourceError):
            cause = error.__cause__
            if isinstance(cause, ssl.SSLError) and cause.reason and not isinstance(cause, ssl.SSLEOFError):
                raise Broken(f"the TLS handshake failed: {cause.reason}") from None
            raise Broken("the connection closed during the TLS handshake") from None
        raise


def check_peer(certificate: bytes, wanted: NodeId | None = None) -> NodeId:
    """Return the node that owns `certificate`. Raises Broken if it is not a node, or not `wanted`."""
    try:
        node = peer_of(certificate)
    except Untrusted as error:
        raise Broken(str(error)) from None
    if wanted is not None and node != wanted:
        raise Broken(f"node {short(node)} answered instead of {short(wanted)}")
    return node
