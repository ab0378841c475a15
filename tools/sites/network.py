"""Several sites on one computer: networks of their own behind routers, with slow lines between them.

    with Sites([Site("paris", 4, Inbound.FORWARDED), Site("home", 1)], rate="50mbit", rtt=0.04) as sites:
        subprocess.run([*sites.within("home/1"), "ping", sites.outside("paris/1")])

Each site is a switch and a router; the routers meet in a namespace that is the internet.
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
"""Of the first node of each site; the next has the next."""


class Inbound(StrEnum):
    """Who gets into a site from outside."""

    CLOSED = "closed"
    """Nobody, as at home: the router translates addresses, and lets in what answers."""
    FORWARDED = "forwarded"
    """The same, but the router hands connections to its own port 7401 on to the first node, to 7402 to the second ..."""
    WEB = "web"
    """The router hands on TCP port 443 to the first node, and nothing else."""
    OPEN = "open"
    """Everybody: each node has an address that is known outside, as in a cloud or with a VPN between sites."""


class Outbound(StrEnum):
    """What a router that translates addresses lets out. The rest it drops without a word."""

    ALL = "all"
    WEB = "web"
    """TCP to port 443, as in a hotel."""
    GATEWAY = "gateway"
    """What its first machine sends."""
    PROXY = "proxy"
    """Nothing, but it is an HTTP proxy."""


_LET_OUT = {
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
    """Of its line, both ways, as `tc` writes it; empty for that of all sites."""
    outbound: Outbound = Outbound.ALL


class Sites:
    """The networks alone. To be entered; leaving kills what runs in them and removes them. Raises as `Machine` does."""

    def __init__(self, sites: Sequence[Site], rate: str = "", rtt: float = 0.0) -> None:
        """`rate` is that of every line, none for as fast as it goes; `rtt` the seconds there and back between two sites."""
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
        """Where machines of its own site reach it."""
        return f"{self._network(self.site_of(machine))}.{machine.rpartition('/')[2]}"

    def port(self, machine: str) -> int:
        """Where a node is to listen, so that routers know where to hand on what."""
        return FIRST_PORT - 1 + int(machine.rpartition("/")[2])

    def outside(self, machine: str) -> str:
        """Where machines of other sites reach it, if they can."""
        site = self.site_of(machine)
        return self.address(machine) if site.inbound is Inbound.OPEN else self._public(site)

    def door(self, machine: str) -> str:
        """What machines of other sites say after `--at`."""
        port = proxy.WEB_PORT if self.site_of(machine).inbound is Inbound.WEB else self.port(machine)
        return f"{self.outside(machine)}:{port}"

    def environment(self, machine: str) -> dict[str, str]:
        """What all programs there are told of their network."""
        site = self.site_of(machine)
        if site.outbound is not Outbound.PROXY:
            return {}
        return {"https_proxy": f"http://{self._network(site)}.254:{proxy.PORT}"}

    def within(self, machine: str) -> tuple[str, ...]:
        """What to put before a command that is to run on a machine; the process stays the same one."""
        return self._machines[machine].within

    def received(self, site: str) -> int:
        """Bytes that have come into a site so far. TCP's segments are counted before they are cut, with one head for many."""
        with self._internet.entered():
            lines = Path("/proc/thread-self/net/dev").read_text().splitlines()
        counters = next(line for line in lines if line.strip().startswith(f"{self._line(site)}:"))
        return int(counters.split(":")[1].split()[8])

    def cut_off(self, site: str) -> None:
        """From now on its line is dead."""
        subprocess.run(["sh", "-ec", self.to_cut_off(site)], check=True)

    def heal(self, site: str) -> None:
        subprocess.run(["sh", "-ec", self.to_heal(site)], check=True)

    def to_cut_off(self, site: str) -> str:
        """What a shell has to do for that."""
        return self._in_internet(("link", "set", self._line(site), "down"))

    def to_heal(self, site: str) -> str:
        """What a shell has to do for that: a line that was down has lost its routes."""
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
            # With Linux's usual congestion control, whatever this computer has chosen for itself.
            machine.ip("route", "add", "default", "via", f"{network}.254", "congctl", "cubic")

    def _build_line(self, site: Site, router: Machine) -> tuple[int, int]:
        """From the router to the internet."""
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
        """What to tell `ip`, so that the internet knows the way to a site."""
        inside = [f"{self._network(site)}.0/24"] if site.inbound is Inbound.OPEN else []
        line = self._line(site.path)
        return [("route", "replace", addresses, "dev", line) for addresses in (self._public(site), *inside)]

    def _rules(self, site: Site) -> str:
        forwarded = [f"{site.path}/{number}" for number in range(1, site.nodes + 1)]
        if site.inbound is not Inbound.FORWARDED:
            forwarded = []
        ways = "\n".join(
            f'iifname "line" {protocol} dport {self.port(name)} dnat to {self.address(name)}'
            for name in forwarded
            for protocol in ("tcp", "udp")
        )
        if site.inbound is Inbound.WEB:
            ways = f'iifname "line" tcp dport {proxy.WEB_PORT} dnat to {self._network(site)}.1:{FIRST_PORT}'
        return f"""
            table ip router {{
                chain out {{
                    type nat hook postrouting priority srcnat;
                    oifname "line" masquerade
                }}
                chain in {{
                    type nat hook prerouting priority dstnat;
                    {ways}
                }}
                chain through {{
                    type filter hook forward priority filter; policy drop;
                    iifname "lan" oifname "lan" accept
                    iifname "lan" {_LET_OUT[site.outbound]}
                    ct state established,related accept
                    ct status dnat accept
                }}
            }}"""

    def _line(self, site: str) -> str:
        return f"line{self._numbers[site]}"

    def _public(self, site: Site) -> str:
        return f"203.0.113.{self._numbers[site.path]}"

    def _network(self, site: Site) -> str:
        """Behind routers that translate it is the same everywhere, as with most that are sold."""
        return f"10.78.{self._numbers[site.path]}" if site.inbound is Inbound.OPEN else "192.168.1"
