"""Members of a mesh with keys and certificates of their own."""

from __future__ import annotations

from pathlib import Path

from mesh.identity.certificates import Role, raw_public
from mesh.identity.folder import complete_join, own_key
from mesh.identity.identity import Identity
from mesh.node.membership.local_member import kept_statements, root_of
from mesh.node.membership.rights import NodeRights
from mesh.node.membership.trust import Trust
from mesh.roster.standing import evaluate, name_of
from mesh.wire.codec import encode_record
from mesh.wire.roster import RosterRecord


def roster_of(founder: Identity) -> bytes:
    """What a joiner is given."""
    return encode_record(RosterRecord(kept_statements(founder)))


def trust_of(identity: Identity) -> Trust:
    """What a node trusts that has heard of nothing since it joined."""
    root = root_of(identity)
    standing = evaluate(root, {name_of(one): one for one in kept_statements(identity)})
    return Trust(root, lambda: standing)


def rights_of(identity: Identity) -> NodeRights:
    return NodeRights(lambda: identity, trust_of(identity))


def member(folder: Path, founder: Identity, name: str, role: Role = Role.ARTIST) -> Identity:
    key = own_key(folder / name)
    certificate = founder.issue(raw_public(key.public_key()), name, role)
    return complete_join(
        folder / name,
        key,
        certificate,
        founder.own_issuer or founder.issuer,
        founder.root,
        founder.gossip_keys,
        roster_of(founder),
    )
