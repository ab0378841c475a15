"""Keeps the mesh's port open on the router while the node runs, if the owner allows it. See docs/design/port-mapping.md."""

from __future__ import annotations

import random
from collections.abc import AsyncGenerator, Callable, Sequence
from contextlib import aclosing, suppress
from dataclasses import replace
from ipaddress import IPv4Address
from pathlib import Path

import trio

from mesh.config.answers import AnswerNotSaved
from mesh.config.port_mapping import SavedMapping, read_mapping, save_mapping
from mesh.config.values import write_endpoint
from mesh.errors import MeshError
from mesh.lazy.dataclasses import dataclass
from mesh.net.portmap.gateway import (
    ExternalPortTaken,
    Gateway,
    PortForwarder,
    RouterError,
    RouterSilent,
    find_gateway,
    is_public,
)
from mesh.net.portmap.natpmp import NatPmp
from mesh.node.loading import load_module
from mesh.wire.effects import Address

MAX_LEASE_SECONDS = 3600
RENEW_SECONDS = 300.0
"""Much shorter than a lease, because a router forgets its mappings when it restarts."""
MIN_PAUSE_SECONDS = 5.0
_SPARE_PORTS = range(20_000, 60_000)
_LISTEN_EVERYWHERE = (
    "Stop the node, and remove any `host` under [listen] in mesh.toml. "
    "Then run `mesh join --reset`, which forgets saved options such as --listen and --loopback."
)


class CannotOpenPort(MeshError):
    """The port cannot be opened: {reason}. There are three other ways to connect. {@alternative:(1)} Let your friend open a
    port: your friend {@friend-invites:creates the mesh and runs `mesh invite --internet --role artist`}, and you join.
    {@alternative:(2)} If your provider gives you a public address, forward TCP port {port} to {host} in your router's
    settings, and {@invite-at-public:run `mesh invite --at PUBLIC_ADDRESS:{port}`}. {@alternative:(3)} Put both machines on a
    VPN such as Tailscale or WireGuard, and {@invite-at-vpn:run `mesh invite --at VPN_ADDRESS:{port}`}."""

    kind = "CannotOpenPort"


class PortNotServed(MeshError):
    """The port cannot be opened: {reason}. {remedy}"""

    kind = "PortNotServed"


@dataclass(frozen=True, slots=True)
class _Mapped:
    gateway: Gateway
    forwarder: PortForwarder
    address: Address


class PortMapping:
    def __init__(
        self, home: Path, mesh: bytes, hosts: Sequence[str], port: int, warn: Callable[[str], None]
    ) -> None:
        """The node of the mesh with the fingerprint `mesh` listens on `port` of the addresses `hosts`."""
        self._home = home
        self._mesh = mesh.hex()
        self.hosts = hosts
        self.port = port
        self._warn = warn
        self._saved = read_mapping(home, self._mesh)
        self._mapped: _Mapped | None = None
        """Kept after a failed renewal, because the router may still have the mapping."""
        self.problem = ""
        """Why the last renewal or removal failed."""
        self._is_running = False
        self._lock = trio.Lock()
        self._pause = trio.CancelScope()
        """The wait for the next renewal."""

    @property
    def enabled(self) -> bool:
        return self._saved is not None

    @property
    def address(self) -> Address | None:
        """The public TCP address that the router forwards to this node."""
        return self._mapped.address if self._mapped and not self.problem else None

    @property
    def protocol(self) -> str:
        return self._mapped.forwarder.name if self._mapped and not self.problem else ""

    def listens_on(self, host: str) -> bool:
        return host in self.hosts or ("::" if ":" in host else "0.0.0.0") in self.hosts

    async def is_allowed_here(self) -> bool:
        """Return whether the owner's permission covers the network that this machine is on now."""
        gateway = await trio.to_thread.run_sync(find_gateway)
        return self._saved is not None and (gateway is None or gateway.host == self._saved.gateway)

    async def run(self, task_status: trio.TaskStatus[None] = trio.TASK_STATUS_IGNORED) -> None:
        """Renew the mapping until cancelled, and then remove it."""
        self._is_running = True
        task_status.started()
        backoff = MIN_PAUSE_SECONDS
        try:
            while True:
                self._pause = trio.CancelScope()
                await self.renew()
                if self.enabled and self.problem:
                    self._pause.deadline = trio.current_time() + backoff
                    backoff = min(2 * backoff, RENEW_SECONDS)
                else:
                    backoff = MIN_PAUSE_SECONDS
                with self._pause:
                    await trio.sleep_forever()
        finally:
            self._is_running = False
            with trio.CancelScope(shield=True):
                async with self._lock:
                    await self._remove()

    async def open(self) -> None:
        """Open the port, and save the permission if that works. Raises CannotOpenPort, PortNotServed, AnswerNotSaved."""
        async with self._lock:
            if not self._is_running:
                raise PortNotServed(
                    reason="this node runs only for one command", remedy="Start one with `mesh join`."
                )
            try:
                await self._map(required_port=None)
            except CannotOpenPort as error:
                if self.enabled:
                    self._report(str(error.details["reason"]))
                    self._pause.cancel()  # starts the retries
                raise
            except AnswerNotSaved:
                await self._remove()
                raise

    async def close(self) -> None:
        """Remove the mapping, and forget the permission. Raises AnswerNotSaved."""
        with trio.CancelScope(shield=True):  # otherwise the next start might open the port again
            async with self._lock:
                self._saved = None
                await self._remove()
                await trio.to_thread.run_sync(save_mapping, self._home, None)

    async def renew(self) -> None:
        """This never moves to another external port, because invited machines would not find it."""
        async with self._lock:
            if self._saved is None:
                return
            if not await self.is_allowed_here():
                self._report("this machine is now behind another router")
                return
            try:
                await self._map(required_port=self._saved.port)
            except (CannotOpenPort, PortNotServed) as error:
                self._report(str(error.details["reason"]))

    def _report(self, problem: str) -> None:
        if problem != self.problem:
            self._warn(f"the port for machines on the internet is not open: {problem}; see `mesh port`")
        self.problem = problem

    async def _map(self, required_port: int | None) -> None:
        gateway = await trio.to_thread.run_sync(find_gateway)
        if gateway is None:
            reason = "this machine is not connected to an IPv4 router"
            raise CannotOpenPort(reason=reason, port=self.port, host="this machine")
        if not self.listens_on(gateway.local_host):
            reason = f"this node listens only on {', '.join(self.hosts)}, which the router cannot reach"
            raise PortNotServed(reason=reason, remedy=_LISTEN_EVERYWHERE)
        refusal = "answers neither UPnP nor NAT-PMP, which you may be able to turn on in its settings"
        async with aclosing(_forwarders(gateway)) as forwarders:
            async for forwarder in forwarders:
                try:
                    await self._map_with(gateway, forwarder, required_port)
                except RouterSilent:
                    continue
                except RouterError as error:
                    refusal = str(error)
                except trio.TooSlowError:
                    refusal = f"stopped answering {forwarder.name}"
                else:
                    return
        reason = f"the router at {gateway.host} {refusal}"
        raise CannotOpenPort(reason=reason, port=self.port, host=gateway.local_host)

    async def _map_with(self, gateway: Gateway, forwarder: PortForwarder, required_port: int | None) -> None:
        with trio.fail_after(4 * gateway.timeout):
            host = _public_host(await forwarder.external_host())
        with trio.CancelScope(shield=True):  # a mapping that is not recorded would never be removed
            try:
                with trio.fail_after(3 * gateway.timeout):
                    port, seconds = await self._lease(forwarder, required_port)
            except RouterSilent:
                raise RouterError(f"stopped answering {forwarder.name}") from None
            self._mapped = _Mapped(gateway, forwarder, (host, port))
            self.problem = ""
            pause = max(MIN_PAUSE_SECONDS, min(seconds / 2, RENEW_SECONDS))
            self._pause.deadline = trio.current_time() + pause
            await self._save(SavedMapping(self._mesh, gateway.host, host, port))

    async def _lease(self, forwarder: PortForwarder, required_port: int | None) -> tuple[int, float]:
        """Return the external port and the duration that the router has granted."""
        ports = [self._saved.port if self._saved else self.port]
        if required_port is None:
            ports += random.sample(_SPARE_PORTS, 3)
        for port in ports:
            try:
                lease = await forwarder.add(self.port, port)
            except ExternalPortTaken:
                continue
            is_too_long = lease.seconds > MAX_LEASE_SECONDS
            if not is_too_long and required_port in (None, lease.external_port):
                return lease.external_port, lease.seconds
            await forwarder.remove(self.port, lease.external_port)
            if is_too_long:
                raise RouterError("would keep the port open for more than an hour after this machine is gone")
        raise RouterError(f"refused port {ports[0]}, which is in use or not allowed")

    async def _save(self, mapping: SavedMapping) -> None:
        before = self._saved
        if mapping == before:
            return
        try:
            await trio.to_thread.run_sync(save_mapping, self._home, mapping)
        except AnswerNotSaved:
            # A new public host is saved only to report it once, which is no reason to close the port.
            if before is None or replace(before, host=mapping.host) != mapping:
                raise
        self._saved = mapping
        if before and (before.host, before.port) != (mapping.host, mapping.port):
            address = write_endpoint((mapping.host, mapping.port))
            self._warn(
                f"this machine's public address is now {address}; if a machine on the internet does not reconnect, "
                f"give it a new invite or restart it with `mesh join --at {address}`"
            )

    async def _remove(self) -> None:
        mapped, self._mapped = self._mapped, None
        self.problem = ""
        if mapped is None:
            return
        if mapped.gateway == await trio.to_thread.run_sync(find_gateway):
            with suppress(RouterError), trio.move_on_after(2 * mapped.gateway.timeout):
                await mapped.forwarder.remove(self.port, mapped.address[1])
                return
        self.problem = (
            "the router has not confirmed that the port is closed, but the lease ends within an hour"
        )
        self._warn(self.problem)


async def _forwarders(gateway: Gateway) -> AsyncGenerator[PortForwarder, None]:
    yield NatPmp(gateway)
    await load_module("mesh.net.portmap.upnp")
    from mesh.net.portmap.upnp import Upnp

    yield Upnp(gateway)


def _public_host(reported: str) -> str:
    """Check the outer address that a router reports. Raises RouterError."""
    behind = "behind your provider's NAT or another router"
    try:
        address = IPv4Address(reported)
    except ValueError:
        address = IPv4Address(0)
    if address.is_unspecified:  # miniupnpd also hides a private address
        raise RouterError(f"has no public address, so it is offline or {behind}")
    if not is_public(reported):
        raise RouterError(f"is itself {behind} (its outer address {address} is not public)")
    return reported
