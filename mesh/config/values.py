"""How a setting's value is written, in TOML and on the command line: a reader for each kind of value.

A reader turns what somebody wrote into the field's type, or raises ValueError with what is allowed instead.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import dataclass, field
from datetime import time
from enum import StrEnum
from typing import Any
from urllib.parse import unquote

from mesh.model.bounds import HOST_FORM

DEFAULT_PORT = 7401
Reader = Callable[[object], Any]


def text(pattern: str, allowed: str) -> Reader:
    compiled = re.compile(pattern)

    def read(value: object) -> str:
        if not isinstance(value, str) or compiled.fullmatch(value) is None:
            raise ValueError(allowed)
        return value

    return read


def integer(low: int, high: int) -> Reader:
    def read(value: object) -> int:
        if not isinstance(value, int) or isinstance(value, bool) or not low <= value <= high:
            raise ValueError(f"a whole number from {low} to {high}")
        return value

    return read


def number(low: float, high: float) -> Reader:
    def read(value: object) -> float:
        if not isinstance(value, int | float) or isinstance(value, bool) or not low <= value <= high:
            raise ValueError(f"a number from {low:g} to {high:g}")
        return float(value)

    return read


def choice(*names: str) -> Reader:
    def read(value: object) -> str:
        if value not in names:
            raise ValueError("one of " + ", ".join(names))
        return str(value)

    return read


def one_of(kind: type[StrEnum]) -> Reader:
    def read(value: object) -> StrEnum:
        try:
            return kind(str(value))
        except ValueError as error:
            raise ValueError("one of " + ", ".join(kind)) from error

    return read


def tuple_of(read_one: Reader) -> Reader:
    def read(value: object) -> tuple[Any, ...]:
        items = value.split(",") if isinstance(value, str) else value
        if not isinstance(items, list | tuple):
            raise ValueError("a list")
        return tuple(
            read_one(item.strip() if isinstance(item, str) else item) for item in items if item != ""
        )

    return read


def tables(value: object) -> Mapping[str, Mapping[str, object]]:
    if not isinstance(value, dict) or not all(isinstance(table, dict) for table in value.values()):
        raise ValueError("a table for each engine, as docs/renderers.md has them")
    return value


def flag(value: object) -> bool:
    if not isinstance(value, bool):
        raise ValueError("true or false")
    return value


_UNITS = {"": 1, "k": 1000, "m": 1000**2, "g": 1000**3, "t": 1000**4}
_UNITS |= {f"{letter}i": 1024**power for power, letter in enumerate("kmgt", start=1)}
_SIZE = re.compile(r"(\d+(?:\.\d+)?)\s*([kmgt]?i?)b?", re.IGNORECASE)


def size(low: int, allowed: str) -> Reader:
    """Bytes, `low` at the least: `20 GB`, `20 GiB`, or a bare number."""

    def read(value: object) -> int:
        match = _SIZE.fullmatch(str(value).strip())
        if match is None or isinstance(value, bool) or match[2].lower() not in _UNITS:
            raise ValueError(allowed)
        amount = int(float(match[1]) * _UNITS[match[2].lower()])
        if amount < low:
            raise ValueError(allowed)
        return amount

    return read


_RATE = re.compile(r"(\d+(?:\.\d+)?)\s*([kKmMgG]?)(?:([bB]it|bps)|(B))(?:/s)?")
LEAST_RATE = 8000
"""Bytes a second: slower, a block would take minutes."""


def read_rate(value: object) -> int:
    """Bytes a second, of `20 Mbit/s` or `2.5 MB/s`. Raises ValueError."""
    match = _RATE.fullmatch(str(value).strip())
    rate = 0 if match is None else int(float(match[1]) * _UNITS[match[2].lower()] / (8 if match[3] else 1))
    if rate < LEAST_RATE:
        raise ValueError("a rate such as 20 Mbit/s or 2.5 MB/s, 64 kbit/s or more")
    return rate


_DAY = 24 * 60


@dataclass(frozen=True, slots=True)
class Hours:
    """A part of every day, by this machine's clock; where it ends before it starts, it goes on across midnight."""

    start: int
    """Minutes after midnight, as is `stop`."""
    stop: int

    def seconds_until(self, now: time) -> float:
        """How long until it starts; 0 within it."""
        minute = now.hour * 60 + now.minute
        if (minute - self.start) % _DAY < (self.stop - self.start) % _DAY:
            return 0.0
        return (self.start - minute) % _DAY * 60 - now.second

    def __str__(self) -> str:
        return "-".join(f"{minute // 60:02}:{minute % 60:02}" for minute in (self.start, self.stop))


_HOURS = re.compile(r"(\d\d?):(\d\d)\s*-\s*(\d\d?):(\d\d)")


def read_hours(value: object) -> Hours:
    """`19:00-07:00`. Raises ValueError."""
    match = _HOURS.fullmatch(str(value).strip())
    if match is not None:
        start, stop = (int(match[hour]) * 60 + int(match[hour + 1]) for hour in (1, 3))
        if max(start, stop) <= _DAY and max(int(match[2]), int(match[4])) < 60 and (stop - start) % _DAY:
            return Hours(start % _DAY, stop % _DAY)
    raise ValueError("two times of a day, such as 19:00-07:00; without it, the link is used at all hours")


@dataclass(frozen=True, slots=True)
class Proxy:
    """An HTTP proxy that connects to other machines for us (RFC 9110, 9.3.6)."""

    host: str
    port: int
    login: str = field(default="", repr=False)
    """`USER:PASSWORD`, where it wants one."""


Proxies = tuple[Proxy | None, ...]
"""Through which an address is tried, in turn; None for through none."""
NO_PROXY: Proxies = (None,)


def read_proxy(value: object) -> Proxy:
    """`http://HOST:PORT`, or `http://USER:PASSWORD@HOST:PORT`. Raises ValueError."""
    match = re.fullmatch(r"http://(?:([^\s/@:]+:[^\s/@]*)@)?([^\s/@]+:\d+)/?", str(value))
    if match is None:
        raise ValueError("the address of an HTTP proxy, such as http://proxy.example.com:3128")
    return Proxy(*read_endpoint(match[2]), unquote(match[1] or ""))


def usual_proxies(address: tuple[str, int] | None) -> Proxies:
    """Straight, and through the proxy that the environment names for all programs, unless `no_proxy` excepts the address.
    The proxy comes first for port 443, which is the only one that most of them connect to."""
    named = os.environ.get("https_proxy") or os.environ.get("HTTPS_PROXY")
    if not named or address is None:
        return NO_PROXY
    from urllib.request import proxy_bypass  # slow to load, and few machines have a proxy

    try:
        proxy = read_proxy(named if "://" in named else f"http://{named}")
    except ValueError:  # of another kind, and meant for other programs
        return NO_PROXY
    if proxy_bypass(address[0]):
        return NO_PROXY
    return (proxy, None) if address[1] == 443 else (None, proxy)


def read_endpoint(value: object) -> tuple[str, int]:
    """`HOST`, `HOST:PORT` or `[IPV6]:PORT`; the port is 7401 where none is given. Raises ValueError."""
    match = re.fullmatch(r"(?:\[([^\[\]]+)\]|([^:\[\]]+))(?::(\d{1,5}))?", str(value))
    host, port = (match[1] or match[2], int(match[3] or DEFAULT_PORT)) if match else ("", 0)
    with suppress(UnicodeError):
        host = host if host.isascii() else host.encode("idna").decode()
    if not re.fullmatch(HOST_FORM, host) or not 0 < port < 65536:
        raise ValueError("HOST or HOST:PORT, such as 192.168.1.20:7401")
    return host, port


def write_endpoint(address: tuple[str, int]) -> str:
    """What `read_endpoint` reads."""
    host, port = address
    return f"[{host}]:{port}" if ":" in host else f"{host}:{port}"


read_memory = size(1, "a size such as 16 GB")
"""Bytes of `16 GB`, `512 MiB` and the like. Raises ValueError."""
