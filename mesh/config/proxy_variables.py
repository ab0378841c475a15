"""The proxy that `https_proxy` and `no_proxy` specify for all programs on this machine."""

from __future__ import annotations

import logging
import os
import re
from functools import cache
from ipaddress import IPv4Network, IPv6Network, ip_address, ip_network
from urllib.parse import unquote, urlsplit

from mesh.config.values import NO_PROXY, Proxies, Proxy, read_endpoint, write_endpoint

logger = logging.getLogger(__name__)

_HTTP_PORT = 80
_Bypass = tuple[IPv4Network | IPv6Network | str, int | None]
"""A network, or a domain with its subdomains, or `*`; and the port, if the entry is limited to one."""


def environment_proxies(address: tuple[str, int] | None) -> Proxies:
    """Return the routes to try: direct, and through the proxy unless `no_proxy` lists the address.

    The proxy comes first for port 443, because many proxies allow only that port.
    """
    proxy = _proxy(_variable("https_proxy"))
    if proxy is None or address is None:
        return NO_PROXY
    if any(_matches(bypass, address) for bypass in _bypasses(_variable("no_proxy"))):
        return NO_PROXY
    return (proxy, None) if address[1] == 443 else (None, proxy)


def _variable(name: str) -> str:
    """Quotes are removed, because `set` in cmd.exe and Docker's env files keep them in the value."""
    return (os.environ.get(name) or os.environ.get(name.upper(), "")).strip(" \t\r\n\"'")


# The two parsers are cached so that each problem is logged once.
@cache
def _proxy(text: str) -> Proxy | None:
    if not text:
        return None
    scheme, _, rest = text.partition("://") if "://" in text else ("http", "", text)
    login, _, location = rest.rpartition("@")
    if scheme.lower() != "http":
        logger.warning("https_proxy is ignored: only http:// proxies are supported, not %s://", scheme)
        return None
    try:
        url = urlsplit(f"//{location}")
        endpoint = read_endpoint(write_endpoint((url.hostname or "", url.port or _HTTP_PORT)))
    except ValueError:
        logger.warning(
            "https_proxy is ignored: it does not have the form http://[USER[:PASSWORD]@]HOST[:PORT]"
        )
        return None
    return Proxy(*endpoint, unquote(login if ":" in login or not login else f"{login}:"))


@cache
def _bypasses(text: str) -> tuple[_Bypass, ...]:
    found = []
    for entry in re.findall(r"[^\s,;]+", text):
        try:
            found.append(_bypass(entry))
        except ValueError:
            logger.warning(
                "%r in no_proxy is ignored: write a host, a domain, an address or a range such as 10.0.0.0/8",
                entry,
            )
    return tuple(found)


def _bypass(entry: str) -> _Bypass:
    """Raises ValueError."""
    with_port = re.fullmatch(r"(\[.*\]|[^:]*):(\d+)", entry)
    host, port = (with_port[1], int(with_port[2])) if with_port else (entry, None)
    if host == "*":
        return host, port
    try:
        return ip_network(host.strip("[]"), strict=False), port
    except ValueError:
        return read_endpoint(host.removeprefix("*.").strip("."))[0].lower(), port


def _matches(bypass: _Bypass, address: tuple[str, int]) -> bool:
    (pattern, port), host = bypass, address[0].lower().rstrip(".")
    if port not in (None, address[1]):
        return False
    if isinstance(pattern, str):
        return pattern in ("*", host) or host.endswith(f".{pattern}")
    try:
        return ip_address(host) in pattern
    except ValueError:  # a host name, which is not resolved for this
        return False
