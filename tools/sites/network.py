"""Several sites on one computer: separate networks behind routers, with slow links between them.

    with Sites([Site("paris", 4, Inbound.FORWARDED), Site("home", 1)], rate="50mbit", rtt=0.04) as sites:
        subprocess.run([*sites.within("home/1"), "ping", sites.outside("paris/1")])

Each site has a switch and a router. The routers are connected to a namespace that stands for the internet.
"""

from __future__ import annotations

import shlex
import subprocess
from collections.abc import Sequence
from contextlib import ExitStack
from dataclasses import dataclass
from enum import StrEnum
from pathlib import Path
from types import TracebackType

from tools.harness.namespaces import BURST, Machine, connect
from tools.sites import cable, proxy

FIRST_PORT = 7401
"""The port of each site's first node. Further nodes count up from it."""


class Inbound(StrEnum):
    """Which connections a site accepts from outside."""

    CLOSED = "closed"
    """None, as at home. The router translates addresses, and admits only replies."""
    FORWARDED = "forwarded"
    """The router translates addresses, and forwards port 7401 to the first node, 7402 to the second, and so on."""
    WEB = "web"
    """The router forwards only TCP port 443, to the first node."""
    OPEN = "open"
    """All. Each node has an address that other sites can reach, as in a cloud or with a VPN between sites."""


class Outbound(StrEnum):
    """Which outgoing traffic a NAT router allows. It silently drops the rest."""

    ALL = "all"
    WEB = "web"
    """Only TCP to port 443, as in a hotel."""
    GATEWAY = "gateway"
    """Only traffic from the site's first machine."""
    PROXY = "proxy"
    """None, but the router runs an HTTP proxy."""


_OUTBOUND_RULES = {
    Outbound.ALL: "accept",
    Outbound.WEB: f"tcp dport {proxy.WEB_PORT} accept",
    Outbound.GATEWAY: "ip saddr 192.168.1.1 accept",
    Outbound.PROXY: "drop",
}


@dataclass(frozen=True, slots=True)
class Site:
    path: str
    """Such as `paris/floor2`. Its machines are `paris/floor2/1` and so on."""
    nodes: int
    inbound: Inbound = Inbound.CLOSED
    rate: str = ""
    """The rate of its uplink in each direction, in the syntax of `tc`. If empty, the common rate of `Sites` applies."""
    outbound: Outbound = Outbound.ALL


class Sites:
    """The networks, without nodes. Leaving the context kills their processes and removes them. Raises as `Machine` does."""

    def __init__(self, sites: Sequence[Site], rate: str = "", rtt: float = 0.0) -> None:
        """`rate` is the default for each uplink, or empty for no limit. `rtt` is the round trip between sites in seconds."""
        self.sites = tuple(sites)
        self._rate = rate
        self._rtt = rtt
        self._machines: dict[str, Machine] = {}
        self._numbers = {site.path: number for number, site in enumerate(self.sites, start=1)}
        self._stack = ExitStack()

    def __enter__(self) -> Sites:
        with ExitStack() as stack:
            self._internet = self._machine(stack)
            ends = []
            for site in self.sites:
                router = self._machine(stack)
                self._build_inside(site, router, stack)
                ends.append(self._build_line(site, router))
                if site.outbound is Outbound.PROXY:
                    stack.enter_context(proxy.serving(router))
            stack.enter_context(cable.lay([(one, other, self._rtt / 4) for one, other in ends]))
            self._stack = stack.pop_all()
        return self

    def __exit__(
        self, kind: type[BaseException] | None, error: BaseException | None, trace: TracebackType | None
    ) -> None:
        self._stack.close()

    @property
    def machines(self) -> tuple[str, ...]:
        return tuple(self._machines)

    def site_of(self, machine: str) -> Site:
        return self.sites[self._numbers[machine.rpartition("/")[0]] - 1]

    def address(self, machine: str) -> str:
        """Return the address at which machines of the same site reach `machine`."""
        return f"{self._network(self.site_of(machine))}.{machine.rpartition('/')[2]}"

    def port(self, machine: str) -> int:
        """Return the port on which the machine's node must listen to match its router's port forwarding."""
        return FIRST_PORT - 1 + int(machine.rpartition("/")[2])

    def outside(self, machine: str) -> str:
        """Return the address at which other sites reach `machine`, if its site admits them."""
        site = self.site_of(machine)
        return self.address(machine) if site.inbound is Inbound.OPEN else self._public(site)

    def door(self, machine: str) -> str:
        """Return the HOST:PORT that machines of other sites pass to `--at`."""
        port = proxy.WEB_PORT if self.site_of(machine).inbound is Inbound.WEB else self.port(machine)
        return f"{self.outside(machine)}:{port}"

    def environment(self, machine: str) -> dict[str, str]:
        """Return the machine's proxy variables, which are empty unless its site has a proxy."""
        site = self.site_of(machine)
        if site.outbound is not Outbound.PROXY:
            return {}
        return {"https_proxy": f"http://{self._network(site)}.254:{proxy.PORT}"}

    def within(self, machine: str) -> tuple[str, ...]:
        """Return a prefix that runs a command on `machine`. It does not fork, so the command keeps the process id."""
        return self._machines[machine].within

    def received(self, site: str) -> int:
        """Return the bytes that a site has received. TCP is counted before segmentation, with one header for many
        segments.
        """
        with self._internet.entered():
            lines = Path("/proc/thread-self/net/dev").read_text().splitlines()
        counters = next(line for line in lines if line.strip().startswith(f"{self._line(site)}:"))
        return int(counters.split(":")[1].split()[8])

    def cut_off(self, site: str) -> None:
        """Take the site's uplink down."""
        subprocess.run(["sh", "-ec", self.to_cut_off(site)], check=True)

    def heal(self, site: str) -> None:
        subprocess.run(["sh", "-ec", self.to_heal(site)], check=True)

    def to_cut_off(self, site: str) -> str:
        """Return a shell script that takes the site's uplink down."""
        return self._in_internet(("link", "set", self._line(site), "down"))

    def to_heal(self, site: str) -> str:
        """Return a shell script that brings the site's uplink up, and restores the routes that it lost when it went down."""
        routes = self._routes(self.sites[self._numbers[site] - 1])
        return self._in_internet(("link", "set", self._line(site), "up"), *routes)

    def _in_internet(self, *commands: Sequence[str]) -> str:
        return "\n".join(shlex.join((*self._internet.within, "ip", *command)) for command in commands)

    # --- building -----------------------------------------------------------------------------------

    def _machine(self, stack: ExitStack) -> Machine:
        machine = Machine()
        stack.callback(machine.close)
        return machine

    def _build_inside(self, site: Site, router: Machine, stack: ExitStack) -> None:
        network = self._network(site)
        router.ip("link", "add", "lan", "type", "bridge")
        router.ip("address", "add", f"{network}.254/24", "dev", "lan")
        router.ip("link", "set", "lan", "up")
        for number in range(1, site.nodes + 1):
            name = f"{site.path}/{number}"
            machine = self._machines[name] = self._machine(stack)
            connect(router, f"node{number}", machine)
            router.ip("link", "set", f"node{number}", "master", "lan")
            machine.ip("address", "add", f"{self.address(name)}/24", "broadcast", "+", "dev", "eth0")
            machine.ip("link", "set", "eth0", "up")
            # Use Linux's default congestion control, whatever this computer is configured with.
            machine.ip("route", "add", "default", "via", f"{network}.254", "congctl", "cubic")

    def _build_line(self, site: Site, router: Machine) -> tuple[int, int]:
        """Set up the uplink from the router to the internet, and return the two ends of its cable."""
        name, rate = self._line(site.path), site.rate or self._rate
        ends = cable.plug(router, "line"), cable.plug(self._internet, name)
        router.ip("address", "add", self._public(site), "dev", "line")
        router.ip("route", "add", "default", "dev", "line")
        for route in self._routes(site):
            self._internet.ip(*route)
        for machine, device in ((router, "line"), (self._internet, name)):
            with machine.entered():
                Path("/proc/sys/net/ipv4/ip_forward").write_text("1")
            if rate:
                limit = ("tbf", "rate", rate, "burst", BURST, "latency", "100ms")
                machine.run("tc", "qdisc", "add", "dev", device, "root", *limit, package="iproute2")
        if site.inbound is not Inbound.OPEN:
            router.run("nft", "-f", "-", package="nftables", text=self._rules(site))
        return ends

    def _routes(self, site: Site) -> list[tuple[str, ...]]:
        """Return the arguments of the `ip` commands that give the internet its routes to a site."""
        inside = [f"{self._network(site)}.0/24"] if site.inbound is Inbound.OPEN else []
        line = self._line(site.path)
        return [("route", "replace", addresses, "dev", line) for addresses in (self._public(site), *inside)]

    def _rules(self, site: Site) -> str:
        forwarded = [f"{site.path}/{number}" for number in range(1, site.nodes + 1)]
        if site.inbound is not Inbound.FORWARDED:
            forwarded = []
        forwarding = "\n".join(
            f'iifname "line" {protocol} dport {self.port(name)} dnat to {self.address(name)}'
            for name in forwarded
            for protocol in ("tcp", "udp")
        )
        if site.inbound is Inbound.WEB:
            forwarding = (
                f'iifname "line" tcp dport {proxy.WEB_PORT} dnat to {self._network(site)}.1:{FIRST_PORT}'
            )
        return f"""
            table ip router {{
                chain out {{
                    type nat hook postrouting priority srcnat;
                    oifname "line" masquerade
                }}
                chain in {{
                    type nat hook prerouting priority dstnat;
                    {forwarding}
                }}
                chain through {{
                    type filter hook forward priority filter; policy drop;
                    iifname "lan" oifname "lan" accept
                    iifname "lan" {_OUTBOUND_RULES[site.outbound]}
                    ct state established,related accept
                    ct status dnat accept
                }}
            }}"""

    def _line(self, site: str) -> str:
        return f"line{self._numbers[site]}"

    def _public(self, site: Site) -> str:
        return f"203.0.113.{self._numbers[site.path]}"

    def _network(self, site: Site) -> str:
        """Return the first three bytes of a site's addresses. All NAT sites use the same, as most consumer routers do."""
        return f"10.78.{self._numbers[site.path]}" if site.inbound is Inbound.OPEN else "192.168.1"
