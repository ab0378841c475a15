"""The addresses under which one port is reached, and the checks that a request is meant for them."""

from __future__ import annotations

import socket
from ipaddress import ip_address
from urllib.parse import urlsplit

import trio
from starlette.datastructures import Headers

from mesh.config.settings import ANY_ADDRESS
from mesh.config.values import write_endpoint
from mesh.services.web.certificates import GeneratedCertificate, OwnersCertificate
from mesh.services.web.errors import WebRefusal
from mesh.services.web.host import WebHost

LOOPBACK = "127.0.0.1"
_WILDCARDS = (ANY_ADDRESS, "0.0.0.0", "::")
_DEFAULT_PORTS = {"http": ":80", "https": ":443"}


class WebSite:
    def __init__(self, host: WebHost, address: tuple[str, int], *, shared: bool) -> None:
        """Raises OSError or ValueError if the settings or the certificate cannot be used."""
        config = host.config
        self.shared = shared
        self.cookie_name = f"mesh-{host.node.hex()[:12]}{'' if shared else '-local'}"
        """Browsers do not separate cookies by port, so each node and port has its own name."""
        self._host = host
        self._address = address
        self._public = urlsplit(config.url if shared else "")
        self._names = {"localhost"}
        self.tls: GeneratedCertificate | OwnersCertificate | None = None
        self._renewing = trio.Lock()
        if not shared:
            return
        machine = socket.gethostname().lower()
        self._names |= {
            machine,
            f"{machine.partition('.')[0]}.local",
            address[0].lower(),
            self._name().lower(),
        }
        self._names -= set(_WILDCARDS)
        if not config.tls and not config.url:
            raise ValueError("`tls = false` needs `url`, the address of the reverse proxy that provides TLS")
        if config.key and not config.certificate:
            raise ValueError("`key` needs `certificate`")
        if config.tls and config.certificate:
            self.tls = OwnersCertificate(config.certificate, config.key, host.warn)
        elif config.tls:
            self.tls = GeneratedCertificate(host.folder, host.name, self._name, self._names)

    def _name(self) -> str:
        """The host in login links."""
        bound = self._address[0]
        return self._public.hostname or (self._host.address() if bound in _WILDCARDS else bound)

    @property
    def url(self) -> str:
        scheme = "https" if self.tls else "http"
        return self._public.geturl() or f"{scheme}://{write_endpoint((self._name(), self._address[1]))}/"

    async def own_certificate(self) -> GeneratedCertificate | None:
        """The certificate, if the node made it. It is replaced first if that is due."""
        if not isinstance(self.tls, GeneratedCertificate):
            return None
        if self.tls.is_outdated or self._renewing.locked():
            async with self._renewing:
                await trio.to_thread.run_sync(self.tls.current)
        return self.tls

    def local_path(self, path: str) -> str:
        """Remove the sub-path, if the reverse proxy has not."""
        prefix = self._public.path
        return path[len(prefix) - 1 :] if prefix and path.startswith(prefix) else path

    def client(self, peer: str, headers: Headers) -> str:
        """The address that rate limits apply to. A reverse proxy appends it to X-Forwarded-For."""
        if self._public.netloc and (self.tls is None or is_loopback(peer)):
            return headers.get("x-forwarded-for", peer).rpartition(",")[2].strip()[:64]
        return peer

    def check_host(self, headers: Headers) -> None:
        """Raises WebRefusal for a name that another site may have pointed at this machine (DNS rebinding)."""
        try:
            name = urlsplit(f"//{headers.get('host', '')}").hostname or ""
            if name not in self._names:
                ip_address(name)
        except ValueError:
            raise WebRefusal(
                reason="this node does not know the name in the address. Its owner can set `url` under [web] in mesh.toml"
            ) from None

    def check_origin(self, headers: Headers) -> None:
        """Raises WebRefusal if a browser sent the request for another site, or for another port of this machine."""
        direct = _origin("https" if self.tls else "http", headers.get("host", ""))
        is_own = headers.get("origin", direct) in (direct, self._public_origin())
        if not is_own or headers.get("sec-fetch-site", "none") not in ("none", "same-origin"):
            raise WebRefusal(
                reason="it comes from another web site. Behind a reverse proxy, set `url` under [web] in mesh.toml"
            )

    def cookie(self, value: str, seconds: float, headers: Headers) -> str:
        """The Set-Cookie header that answers a request with these headers."""
        is_public = bool(self._public.netloc) and headers.get("origin") in (None, self._public_origin())
        is_secure = self._public.scheme == "https" if is_public else self.tls is not None
        return (
            f"{self.cookie_name}={value}; Max-Age={int(seconds) + 1 if value else 0}; "
            f"Path={self._public.path if is_public else '/'}; HttpOnly; SameSite=Strict{'; Secure' * is_secure}"
        )

    def _public_origin(self) -> str | None:
        return _origin(self._public.scheme, self._public.netloc) if self._public.netloc else None


def _origin(scheme: str, host: str) -> str:
    return f"{scheme}://{host.lower().removesuffix(_DEFAULT_PORTS[scheme])}"


def is_loopback(peer: str) -> bool:
    return peer.startswith("127.") or peer == "::1"
