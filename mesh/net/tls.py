"""TLS streams between nodes: who is at the other end is known before the first byte of a message."""

from __future__ import annotations

import ssl
from collections.abc import AsyncIterator
from contextlib import asynccontextmanager, closing

import trio

from mesh.config.values import Proxy
from mesh.identity.errors import Untrusted
from mesh.identity.identity import peer_of
from mesh.model.ids import NodeId, short
from mesh.net.proxy import tunnel
from mesh.net.tls_stream import TlsStream
from mesh.net.websocket import HANDSHAKE_SECONDS, Broken, Refused
from mesh.wire.effects import Address

CONNECT_SECONDS = 10.0


@asynccontextmanager
async def connected(
    address: Address, context: ssl.SSLContext, proxy: Proxy | None = None
) -> AsyncIterator[tuple[TlsStream, bytes]]:
    """A stream to whoever listens at `address`, and its certificate (DER). Raises Refused, Broken."""
    stream, certificate = await shaken(await dial(address, proxy), context)
    with closing(stream):
        yield stream, certificate


@asynccontextmanager
async def accepted(
    plain: trio.SocketStream, context: ssl.SSLContext
) -> AsyncIterator[tuple[TlsStream, bytes | None]]:
    """The server's end of `plain`, and the client's certificate (DER) if it showed one. Raises Broken."""
    stream = await _shake(plain, context, server_side=True)
    with closing(stream):
        yield stream, stream.certificate


async def dial(address: Address, proxy: Proxy | None = None) -> trio.SocketStream:
    """A stream without TLS to whoever listens at `address`, through `proxy` if there is one. Raises Refused, Broken."""
    if proxy is None:
        return await _dial(address)
    try:
        plain = await _dial((proxy.host, proxy.port))
    except Refused as error:  # says nothing of who is behind it
        raise Broken(f"the proxy {proxy.host} does not answer: {error}") from None
    try:
        with trio.fail_after(CONNECT_SECONDS):
            await tunnel(plain, proxy, address)
    except BaseException as error:
        plain.socket.close()
        if isinstance(error, trio.TooSlowError):
            raise Broken(f"the proxy {proxy.host} does not answer for {CONNECT_SECONDS:g} s") from None
        raise
    return plain


async def _dial(address: Address) -> trio.SocketStream:
    try:
        with trio.fail_after(CONNECT_SECONDS):
            return await trio.open_tcp_stream(*address)
    except trio.TooSlowError:
        raise Broken(f"no answer for {CONNECT_SECONDS:g} s") from None
    except ValueError as error:
        raise Broken(f"{address[0]!r} is no name of a host") from error
    except OSError as error:
        kind = Refused if _is_refusal(error) else Broken
        raise kind(error.strerror or str(error)) from None


def _is_refusal(error: OSError) -> bool:
    """trio tries every address of a host, and tells what came of each in the cause."""
    causes = error.__cause__
    tries = causes.exceptions if isinstance(causes, ExceptionGroup) else (error,)
    return all(isinstance(each, ConnectionRefusedError) for each in tries)


async def shaken(plain: trio.SocketStream, context: ssl.SSLContext) -> tuple[TlsStream, bytes]:
    """The client's end of `plain`, and the other's certificate (DER). Closes it and raises Broken where there is none."""
    stream = await _shake(plain, context, server_side=False)
    if stream.certificate is None:
        stream.close()
        raise Broken("it showed no certificate")
    return stream, stream.certificate


async def _shake(plain: trio.SocketStream, context: ssl.SSLContext, *, server_side: bool) -> TlsStream:
    """Takes `plain` over. Raises Broken, with all closed."""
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
            raise Broken("the connection ended before it had said a word") from None
        raise


def check_peer(certificate: bytes, wanted: NodeId | None = None) -> NodeId:
    """Whose certificate this is. Raises Broken when it is not a node's, or not that of `wanted`."""
    try:
        node = peer_of(certificate)
    except Untrusted as error:
        raise Broken(str(error)) from None
    if wanted is not None and node != wanted:
        raise Broken(f"node {short(node)} answers there instead of {short(wanted)}")
    return node
