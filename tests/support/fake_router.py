"""A home router on loopback, which speaks NAT-PMP and UPnP and forwards nothing. Never dial its public address."""

import re
import socket
import struct
import threading
from collections.abc import Callable
from contextlib import ExitStack, contextmanager, suppress
from dataclasses import dataclass, field
from http.server import BaseHTTPRequestHandler
from socketserver import BaseRequestHandler, TCPServer, UDPServer

import pytest

from mesh.net.portmap.gateway import TEST_GATEWAY

PUBLIC = "203.0.113.7"
_COUNT = b"How many datagrams came before this one?"
_KEY = ("RemoteHost", "ExternalPort", "Protocol")
_ENTRY = ("InternalPort", "InternalClient", "Enabled", "PortMappingDescription", "LeaseDuration")
_ACTIONS = {
    "GetExternalIPAddress": {"out": ("ExternalIPAddress",)},
    "AddPortMapping": {"in": _KEY + _ENTRY},
    "DeletePortMapping": {"in": _KEY},
    "GetSpecificPortMappingEntry": {"in": _KEY, "out": _ENTRY},
}
_TYPES = {"ExternalPort": "ui2", "InternalPort": "ui2", "Enabled": "boolean", "LeaseDuration": "ui4"}


def _tags(**contents):
    return "".join(f"<{name}>{content}</{name}>" for name, content in contents.items())


def _service_description():
    actions = ""
    for action, directions in _ACTIONS.items():
        arguments = "".join(
            _tags(argument=_tags(name=f"New{name}", direction=direction, relatedStateVariable=name))
            for direction, names in directions.items()
            for name in names
        )
        actions += _tags(action=_tags(name=action, argumentList=arguments))
    variables = "".join(
        _tags(stateVariable=_tags(name=name, dataType=_TYPES.get(name, "string")))
        for name in (*_KEY, *_ENTRY, "ExternalIPAddress")
    )
    content = _tags(actionList=actions, serviceStateTable=variables)
    return f'<scpd xmlns="urn:schemas-upnp-org:service-1-0">{content}</scpd>'


def _envelope(body):
    return f'<s:Envelope xmlns:s="http://schemas.xmlsoap.org/soap/envelope/"><s:Body>{body}</s:Body></s:Envelope>'


def _fault(code):
    detail = f'<UPnPError xmlns="urn:schemas-upnp-org:control-1-0">{_tags(errorCode=code)}</UPnPError>'
    return 500, _envelope(f"<s:Fault>{_tags(detail=detail)}</s:Fault>")


@dataclass
class FakeRouter:
    protocols: tuple = ("NAT-PMP", "UPnP")
    outer: str = PUBLIC
    refusal: int = 0
    """The error code with which it refuses mappings."""
    forced_seconds: int | None = None
    services: tuple = ("WANIPConnection:1",)
    """Only the last one is online. `-of-` and a name tell two of the same type apart."""
    manufacturer: str = "Acme"
    identity: str = "uuid:1"
    limited_lease_error: int = 0
    """The error code for any lease but a permanent one: 725 on a MikroTik, and 402 on an Arris."""
    refuses_renewals: bool = False
    """Whether it reports a conflict even with the caller's own mapping."""
    ignores_removals: bool = False
    """Whether it reports success, and keeps the mapping."""
    service_description: str | None = None
    """Replaces the description of every UPnP service."""
    icons: str = ""
    on_add: Callable = lambda: None
    """Called just before it stores a mapping."""
    description: str | None = None
    """Replaces the description of the UPnP device."""
    breaks_down: bool = False
    """Whether its answers are unreadable once it has a mapping."""
    mappings: dict = field(default_factory=dict)
    """The host, port and seconds of each external port."""
    location: str = ""
    udp_port: int = 0
    _datagrams: int = 0

    @property
    def requests(self):
        """The number of datagrams sent to it. A search is several, and ends at the first answer, so others may be queued."""
        with socket.socket(type=socket.SOCK_DGRAM) as udp:
            udp.settimeout(60)
            udp.sendto(_COUNT, ("127.0.0.1", self.udp_port))
            return int(udp.recv(64))

    def answer_datagram(self, request):
        """A protocol that is off gets an answer without content, so that no test waits for a timeout."""
        if request == _COUNT:
            return str(self._datagrams).encode()
        self._datagrams += 1
        if request.startswith(b"M-SEARCH"):
            found = f"HTTP/1.1 200 OK\r\nLocation: {self.location}\r\n\r\n"
            return found.encode() if "UPnP" in self.protocols else b"?"
        if "NAT-PMP" not in self.protocols:
            return b"?"
        if request == b"\0\0":
            return struct.pack("!BBHI", 0, 128, 0, 1) + socket.inet_aton(self.outer)
        operation, port, external, seconds = struct.unpack("!xB2xHHI", request)
        assert operation == 2, "only TCP is mapped"
        if not self.refusal:
            others = self.mappings.items()
            self.mappings = {key: entry for key, entry in others if entry[:2] != ("127.0.0.1", port)}
            while external in self.mappings:
                external += 1
            if seconds:
                seconds = self._add(external, "127.0.0.1", port, seconds)
        if self.breaks_down and self.mappings:
            return b"?"
        return struct.pack("!BBHIHHI", 0, 130, self.refusal, 1, port, external, seconds)

    def _add(self, external, host, port, seconds):
        self.on_add()
        granted = seconds if self.forced_seconds is None else self.forced_seconds
        self.mappings[external] = host, port, granted
        return granted

    def describe(self, path):
        if path != "/device" and self.service_description is not None:
            return 200, self.service_description
        if path != "/device":
            return (200, _service_description()) if path.startswith("/WAN") else (404, "")
        services = ""
        for name in self.services:
            kind, url = f"urn:schemas-upnp-org:service:{name}", f"/{name}"
            services += _tags(
                service=_tags(
                    serviceType=kind.partition("-of-")[0], serviceId=name, SCPDURL=url, controlURL=url
                )
            )
        device = _tags(
            device=_tags(
                manufacturer=self.manufacturer, UDN=self.identity, iconList=self.icons, serviceList=services
            )
        )
        return 200, self.description or f'<root xmlns="urn:schemas-upnp-org:device-1-0">{device}</root>'

    def call(self, path, body):
        """Like some real routers, this lets a caller overwrite and delete the mappings of others."""
        action, given = re.search(r"<u:(\w+)", body)[1], dict(re.findall(r"<New(\w+)>([^<]*)", body))
        external, result = int(given.get("ExternalPort", 0)), ""
        if path != f"/{self.services[-1]}":
            return _fault(501)
        if self.breaks_down and self.mappings:
            return 200, "x" * 1_000_000
        if action == "GetExternalIPAddress":
            result = _tags(NewExternalIPAddress=self.outer)
        elif self.refusal:
            return _fault(self.refusal)
        elif action == "AddPortMapping":
            if self.limited_lease_error and int(given["LeaseDuration"]):
                return _fault(self.limited_lease_error)
            if self.refuses_renewals and external in self.mappings:
                return _fault(718)
            self._add(
                external, given["InternalClient"], int(given["InternalPort"]), int(given["LeaseDuration"])
            )
        elif external not in self.mappings:
            return _fault(714)
        elif action == "DeletePortMapping":
            if not self.ignores_removals:
                del self.mappings[external]
        else:
            host, port, seconds = self.mappings[external]
            result = _tags(NewInternalClient=host, NewInternalPort=port, NewLeaseDuration=seconds)
        return 200, _envelope(f"<{action}Response>{result}</{action}Response>")


class _Datagrams(BaseRequestHandler):
    def handle(self):
        request, udp = self.request
        udp.sendto(self.server.router.answer_datagram(request), self.client_address)


class _Http(BaseHTTPRequestHandler):
    def do_GET(self):
        self._send(*self.server.router.describe(self.path))

    def do_POST(self):
        body = self.rfile.read(int(self.headers["Content-Length"]))
        self._send(*self.server.router.call(self.path, body.decode()))

    def _send(self, status, text):
        with suppress(ConnectionError):
            self.wfile.write(f"HTTP/1.0 {status} Status\r\n\r\n{text}".encode())


@contextmanager
def fake_router(**behaviour):
    """Make a `FakeRouter` the gateway of this process, and of those that it starts."""
    router = FakeRouter(**behaviour)
    with ExitStack() as stack:
        udp = stack.enter_context(UDPServer(("127.0.0.1", 0), _Datagrams))
        http = stack.enter_context(TCPServer(("127.0.0.1", 0), _Http))
        router.location = f"http://127.0.0.1:{http.server_address[1]}/device"
        router.udp_port = udp.server_address[1]
        for server in (udp, http):
            server.router = router
            threading.Thread(target=server.serve_forever, args=(0.02,), daemon=True).start()
            stack.callback(server.shutdown)
        stack.enter_context(pytest.MonkeyPatch.context()).setenv(TEST_GATEWAY, str(router.udp_port))
        yield router
