"""The TLS certificate of the shared port: the owner's own, or one that the node makes.

Browsers reject Ed25519 anywhere in a chain, so the mesh's root cannot sign it. The node makes a P-256 authority, signs one
certificate with it, and discards the authority's key. Trusting that authority therefore trusts nothing but this page.
"""

from __future__ import annotations

import ssl
from collections.abc import Callable, Collection
from contextlib import suppress
from datetime import timedelta
from ipaddress import ip_address
from pathlib import Path
from typing import Self

from cryptography import x509
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives.asymmetric import ec
from cryptography.hazmat.primitives.serialization import Encoding, NoEncryption, PrivateFormat
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

from mesh.identity.certificates import BACKDATED, key_usage, pem, utc_now
from mesh.identity.files import make_private_folder, write_private
from mesh.model.bounds import cut_to_bytes
from mesh.system.changes import FileVersion, version_of

LIFE = timedelta(days=820)
"""Apple's systems reject server certificates that are valid for more than 825 days."""


class OwnersCertificate:
    """It is read again when its files change, so a renewal needs no restart."""

    def __init__(self, certificate: str, key: str, warn: Callable[[str], None]) -> None:
        """Raises ValueError."""
        self._files = (Path(certificate).expanduser(), Path(key or certificate).expanduser())
        self._warn = warn
        self._changed = self._versions()
        self.is_stale = False
        """The last change of its files could not be loaded."""
        self._context = _server_context(*self._files)

    def context(self) -> ssl.SSLContext:
        if (changed := self._versions()) != self._changed:
            self._changed = changed
            try:
                self._context = _server_context(*self._files)
                self.is_stale = False
            except ValueError as error:
                self.is_stale = True
                self._warn(f"The web page keeps its previous certificate: {error}.")
        return self._context

    def _versions(self) -> list[FileVersion] | None:
        with suppress(OSError):
            return [version_of(file.stat()) for file in self._files]
        return None


class GeneratedCertificate:
    """It is replaced only when it expires, or no longer covers the host in login links."""

    is_stale = False

    def __init__(self, folder: Path, node_name: str, host: Callable[[], str], names: Collection[str]) -> None:
        """Raises OSError."""
        self._file = folder / "certificate.pem"
        self._node_name = node_name
        self._host = host
        self._names = names
        try:
            self._load()
        except (OSError, ValueError):
            self._replace()

    @property
    def authority(self) -> str:
        return pem(self._authority).decode()

    @property
    def fingerprint(self) -> str:
        return self._leaf.fingerprint(hashes.SHA256()).hex(":").upper()

    def context(self) -> ssl.SSLContext:
        return self._context

    @property
    def is_outdated(self) -> bool:
        covered = self._leaf.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
        return _general_name(self._host()) not in covered or self._leaf.not_valid_after_utc < utc_now()

    def current(self) -> Self:
        """Replace the certificate if it is outdated. This blocks."""
        if self.is_outdated:
            with suppress(OSError):  # on a full disk, the old certificate is better than none
                self._replace()
        return self

    def _load(self) -> None:
        self._leaf, self._authority = x509.load_pem_x509_certificates(self._file.read_bytes())
        self._context = _server_context(self._file, self._file)

    def _replace(self) -> None:
        names = {self._host(), "127.0.0.1", *filter(str.isascii, self._names)}
        make_private_folder(self._file.parent)
        write_private(self._file, _generate(self._node_name, sorted(names)))
        self._load()


def _server_context(certificate: Path, key: Path) -> ssl.SSLContext:
    """Raises ValueError."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.minimum_version = ssl.TLSVersion.TLSv1_2
    files = " and ".join(dict.fromkeys(map(str, (certificate, key))))
    try:
        context.load_cert_chain(certificate, key, password="")  # never prompt
    except ssl.SSLError as error:
        raise ValueError(f"{files} must hold a PEM certificate and its unencrypted key") from error
    except OSError as error:
        raise ValueError(f"{files} cannot be read: {error.strerror}") from error
    return context


def _general_name(name: str) -> x509.GeneralName:
    try:
        return x509.IPAddress(ip_address(name.partition("%")[0]))
    except ValueError:
        return x509.DNSName(name)


def _generate(node_name: str, names: list[str]) -> bytes:
    """Return the server's key, its certificate and the authority's certificate, as one PEM file."""
    authority_key, key = ec.generate_private_key(ec.SECP256R1()), ec.generate_private_key(ec.SECP256R1())
    now, short_name = utc_now(), cut_to_bytes(node_name, 24)
    # Browsers look an authority up by its name, so no two may share one.
    issuer = _common_name(f"Render mesh on {short_name} {x509.random_serial_number() % 16**8:08x}")

    def sign(subject: x509.Name, public: ec.EllipticCurvePublicKey, *extensions: x509.ExtensionType) -> bytes:
        is_authority = subject == issuer
        builder = (
            x509.CertificateBuilder(issuer, subject, public, x509.random_serial_number())
            .not_valid_before(now - BACKDATED)
            .not_valid_after(now + LIFE)
            .add_extension(x509.BasicConstraints(is_authority, 0 if is_authority else None), critical=True)
            .add_extension(key_usage(signs_certificates=is_authority), critical=True)
        )
        for extension in (
            x509.SubjectKeyIdentifier.from_public_key(public),
            x509.AuthorityKeyIdentifier.from_issuer_public_key(authority_key.public_key()),
            *extensions,
        ):
            builder = builder.add_extension(extension, critical=False)
        return pem(builder.sign(authority_key, hashes.SHA256()))

    leaf = sign(
        _common_name(short_name),
        key.public_key(),
        x509.SubjectAlternativeName(map(_general_name, names)),
        x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH]),
    )
    private = key.private_bytes(Encoding.PEM, PrivateFormat.PKCS8, NoEncryption())
    return private + leaf + sign(issuer, authority_key.public_key())


def _common_name(text: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, text)])
