"""What can be wrong with this machine's identity or with an invite, as a person reads it."""

from __future__ import annotations

from mesh.errors import ExitCode, MeshError


class NoMeshHere(MeshError):
    """This machine is in no mesh yet: {folder} does not exist. Run `mesh join` to found or join one."""

    kind = "NoMeshHere"
    exit_code = ExitCode.NO_MESH


class AlreadyInMesh(MeshError):
    """This machine is in the mesh {name}, and `mesh join` alone goes on in it. To run a second node here, set MESH_HOME to
    another folder. To give that mesh up, whose other machines may need this one to let more in, remove {folder} first."""

    kind = "AlreadyInMesh"


class IdentityExposed(MeshError):
    """{path} holds secrets, but other users of this machine may reach it (mode {mode}). Run
    `chmod {wanted} {path}`; if you do not trust them, remove identity and identity.key in the data folder after that, and
    join the mesh again with a new invite."""

    kind = "IdentityExposed"


class IdentityBroken(MeshError):
    """{path} cannot be used: {reason}. Restore it from a backup, or join the mesh again: run `mesh invite` on an admin's
    machine, and here `mesh join --code`, which asks for what that prints."""

    kind = "IdentityBroken"


class AuthorityBroken(MeshError):
    """{path} cannot be used: {reason}. This machine founded its mesh and lets others in, so restore that file from a backup.
    Where there is none, `mesh join --found` makes another mesh here, which the others join with new invites."""

    kind = "AuthorityBroken"


class KeyBroken(MeshError):
    """{path}, the key of this node, cannot be used: {reason}. Restore it from a backup, or join the mesh again as a new
    node: run `mesh invite` on an admin's machine, and here `mesh join --code`, which asks for what that prints."""

    kind = "KeyBroken"


class RootKeyBroken(MeshError):
    """{path}, the root key of this mesh, cannot be used: {reason}. Without it nobody can be made an admin. Remove that file, and
    bring the key back with `mesh root import FILE` from what `mesh root export` wrote; where there is nothing of that kind, found
    a new mesh while this one still runs."""

    kind = "RootKeyBroken"


class IdentityExpired(MeshError):
    """This node's certificate in {path} expired on {when}: for the month before that it was off, or reached no node that
    renews certificates. If this machine's clock is right, join the mesh again: run `mesh invite` on an admin's machine, and
    here `mesh join --code`, which asks for what that prints."""

    kind = "IdentityExpired"


class ClockBehind(MeshError):
    """This node's certificate in {path} is valid from {when} on, and this machine's clock says {now}. Set
    the clock."""

    kind = "ClockBehind"


class NotIssuer(MeshError):
    """This machine is no admin of the mesh. Run the command on one that is, as `mesh nodes` tells; or have this one made
    an admin there, with `mesh grant NODE admin`."""

    kind = "NotIssuer"


class RootKeyAway(MeshError):
    """Only the root key makes admins, and it is not on this machine. Run the command on the machine that founded the mesh;
    or, where the key was taken into a safe, bring it here with `mesh root import FILE`."""

    kind = "RootKeyAway"


class NotRootKey(MeshError):
    """That is not the root key of this mesh: {reason}. Take the file that `mesh root export` wrote, and the passphrase
    that was given there."""

    kind = "NotRootKey"


class BadInviteCode(MeshError):
    """The invite code is not right: {reason}. It is nine groups of five letters and digits; copy it again
    from where `mesh invite` printed it."""

    kind = "BadInviteCode"
    exit_code = ExitCode.USAGE


class NotInvited(MeshError):
    """The mesh does not know this invite. Check the code, or ask for a new one (`mesh invite`)."""

    kind = "NotInvited"


class InviteExpired(MeshError):
    """This invite has expired. Ask for a new one (`mesh invite`)."""

    kind = "InviteExpired"


class InviteSpent(MeshError):
    """This invite has been used as often as it may be. Ask for a new one (`mesh invite`)."""

    kind = "InviteSpent"


class Untrusted(Exception):
    """A certificate or chain that this mesh does not vouch for. Met by connections, not by people."""
