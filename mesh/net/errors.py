"""What can go wrong between machines, as a person reads it."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class PortInUse(MeshError):
    """Port {port} of {host} is taken by another program, perhaps by another node. Choose another one with
    `--port`, or `port` under [listen] in mesh.toml, where 0 takes any free one."""

    kind = "PortInUse"


class CannotListen(MeshError):
    """This machine cannot listen on {host}, port {port}: {reason}. Set others with
    `--listen` and `--port`, or `host` and `port` under [listen] in mesh.toml."""

    kind = "CannotListen"


class NoSuchAddress(MeshError):
    """{host} is no address of this machine now. Set another with `--listen`, or with `host` under [listen] in mesh.toml. A
    service, started with `mesh join --headless`, waits for it."""

    kind = "NoSuchAddress"


class CannotReach(MeshError):
    """{where} could not be reached: {reason}. Check that a node runs there, that its router hands this TCP port on to it,
    and that firewalls let it through; where only an HTTP proxy leads out, name it as http://HOST:PORT in the
    variable https_proxy, or as `proxy` of a link where mesh.toml has links. SOCKS is not spoken."""

    kind = "CannotReach"
    exit_code = ExitCode.NO_MESH


class NoMeshHeard(MeshError):
    """No node of the mesh this code is for was heard within {seconds:g} seconds. Tried: {tried}. Check that a
    node runs on the same network and that no firewall stops UDP port {port}, or name one with
    `--at HOST:PORT`."""

    kind = "NoMeshHeard"
    exit_code = ExitCode.NO_MESH


class WrongMesh(MeshError):
    """{where} belongs to another mesh than the one this code is for. Check the address, or ask for an
    invite of that mesh."""

    kind = "WrongMesh"


class DoorBusy(MeshError):
    """{where} has had too many tries to join just now. Wait a minute and try again."""

    kind = "DoorBusy"


class NoIssuerInReach(MeshError):
    """{where} cannot admit anybody now, since no admin's machine is in reach of it. Start one, such as that on which the
    invite was made, and try again; only a machine with the root key lets in admins."""

    kind = "NoIssuerInReach"
