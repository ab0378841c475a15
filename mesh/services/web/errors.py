"""Errors of the web server. Those that refuse a request have their own HTTP status."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class WebRefusal(MeshError):
    """The request was refused: {reason}."""

    kind = "WebRefusal"
    status = 403


class NotLoggedIn(WebRefusal):
    """You are not logged in. Run `mesh web` on the node's machine, or ask its owner for a login link."""

    kind = "NotLoggedIn"
    status = 401


class BadLoginLink(NotLoggedIn):
    """This login link has expired, was revoked, was already used or is incomplete. Ask for a new one, or run `mesh web` on
    the node's machine."""

    kind = "BadLoginLink"


class RoleTooLow(WebRefusal):
    """You need the role {needed} to {action}, and you have the role {role}. Ask an admin for a link with that role."""

    kind = "RoleTooLow"


class NotAllowedOnWeb(WebRefusal):
    """A web request may not {action}. Use the command line, or ask the node's owner to add "{permission}" to `allow` under
    [web] in mesh.toml."""

    kind = "NotAllowedOnWeb"


class TooManyRequests(WebRefusal):
    """There were too many {what}. Try again in {seconds} s."""

    kind = "TooManyRequests"
    status = 429


class UploadTooLarge(WebRefusal):
    """This node accepts uploads of up to {megabytes:,g} MB. Use `mesh submit`, or ask the node's owner to raise
    `max_upload` under [web] in mesh.toml."""

    kind = "UploadTooLarge"
    status = 413

    def __init__(self, limit: int) -> None:
        super().__init__(megabytes=limit / 1e6)


class NotShared(MeshError):
    """This node does not serve its web page to other machines. Run `mesh web sharing on` on its machine, or set `listen`
    under [web] in {file}."""

    kind = "NotShared"


class SharingIsConfigured(MeshError):
    """Sharing cannot be turned off here, because {file} sets `listen` under [web]. Remove that line, and restart the node."""

    kind = "SharingIsConfigured"


class CannotServeWeb(MeshError):
    """The web page cannot be served: {reason}. Check [web] in {file}, and restart the node."""

    kind = "CannotServeWeb"


class NoWebAuthority(MeshError):
    """This node has not made a certificate, because [web] in {file} sets `certificate` or turns `tls` off."""

    kind = "NoWebAuthority"


class UnknownWebLink(MeshError):
    """No valid login link has the ID {text!r}. `mesh web links` lists them."""

    kind = "UnknownWebLink"
    exit_code = ExitCode.USAGE


class TooManyWebLinks(MeshError):
    """This node already has {limit} login links. Revoke some with `mesh web revoke`."""

    kind = "TooManyWebLinks"
