"""An admin's roster without the rest of its node. It creates invites, and admits the machines that present one."""

from __future__ import annotations

import random
from collections.abc import Sequence
from contextlib import AbstractAsyncContextManager

from mesh.identity.certificates import is_signed, raw_public
from mesh.identity.identity import Identity
from mesh.identity.invites import InviteCode, new_code
from mesh.identity.roles import Role
from mesh.model.ids import NodeId, short
from mesh.net.transport.websocket import WebSocket
from mesh.node.membership.admission import Admission
from mesh.node.membership.local_member import kept_statements, root_of
from mesh.node.membership.statements import invitation
from mesh.node.membership.trust import Trust
from mesh.roster.roster import PublishStatement, Roster, RosterConfig
from mesh.wire.admission import Peer
from mesh.wire.roster import Statement


def _nobody(node: NodeId, _path: str) -> AbstractAsyncContextManager[WebSocket]:
    raise AssertionError(f"there is no other admin to talk to, not even {short(node)}")


class Office:
    def __init__(self, identity: Identity, peers: Sequence[Peer] = ()) -> None:
        self.identity = identity
        root = root_of(identity)
        self.roster = Roster(
            RosterConfig(), root, kept_statements(identity), lambda: (), is_signed, random.Random(0)
        )
        self.trust = Trust(root, lambda: self.roster.standing)
        self.admitting = Admission(lambda: identity, self.roster, self.say, tuple, _nobody, lambda: peers)

    def say(self, statement: Statement, *rest: Statement) -> None:
        self.roster.handle(PublishStatement(statement, rest), 0.0)

    def invite(self, role: Role, uses: int, until_ms: int) -> InviteCode:
        code = new_code(self.identity.fingerprint)
        self.say(invitation(self.identity, raw_public(code.key().public_key()), role, uses, until_ms))
        return code
