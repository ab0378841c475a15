"""The identity, settings and pending jobs of release b57ee70 are migrated, with the same ids and no more rights."""

import json
import shutil
import time
from datetime import timedelta

import pytest
from cryptography.hazmat.primitives.asymmetric.ed25519 import Ed25519PrivateKey

from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.engines.builtin.settings import Options
from mesh.engines.options import unpack as unpack_options
from mesh.identity import renewal
from mesh.identity.certificates import der, node_id_of, raw_public, utc_now
from mesh.identity.errors import AuthorityBroken, IdentityBroken, IdentityExpired, NoMeshHere
from mesh.identity.folder import load, own_key
from mesh.identity.keys import key_pem, load_key
from mesh.identity.roles import Role
from mesh.identity.warrants import make_warrant
from mesh.migration import format1_identity
from mesh.migration.format1_pending import migrate_pending
from mesh.migration.formats import migrated_from_format1
from mesh.migration.upgrade import upgrade_identity
from mesh.net.discovery.saved import saved_addresses
from mesh.node.membership import statements
from mesh.node.membership.local_member import root_of
from mesh.node.membership.trust import Trust
from mesh.roster.inviting import open_invites
from mesh.roster.standing import evaluate
from mesh.services.requests.store import RequestShelf
from tests.support.recorded_farms import contents, states_during
from tools.harness.office import Office
from tools.releases.folders import MISSING_SCENE, unpack


class OldFarm:
    def __init__(self, folder):
        self.folder = folder
        self.ids = {node["name"]: bytes.fromhex(node["node"]) for node in unpack("b57ee70", folder)["nodes"]}

    def paths(self, node):
        return Paths(self.folder / node, self.folder / node)

    def upgraded(self, node):
        upgrade_identity(self.paths(node))
        return load(self.paths(node).identity)


@pytest.fixture
def farm(tmp_path):
    return OldFarm(tmp_path)


def role_seen(trust, identity):
    return trust.role(identity.public_key, identity.warrant, time.time())


def without_roster(member):
    root = root_of(member)
    standing = evaluate(root, {})
    return Trust(root, lambda: standing, member.format1_issuer)


@pytest.mark.parametrize(("node", "role"), [("founder", Role.ADMIN), ("member1", Role.ARTIST)])
def test_a_node_keeps_its_id_name_rights_mesh_keys_and_peers(farm, node, role):
    paths = farm.paths(node)
    old = contents(paths.identity)
    peers = tuple(map(tuple, json.loads((paths.home / "peers.json").read_text())))

    identity = farm.upgraded(node)

    assert (identity.node_id, identity.node_name, identity.role) == (farm.ids[node], node, role)
    assert (paths.identity / "gossip.json").read_bytes() == old["gossip.json"]
    assert tuple(entry.address for entry in saved_addresses(paths.identity)) == peers != ()
    assert migrated_from_format1(paths.home)
    assert old.pop("root.key", None) == contents(paths.identity).get("root.key")
    assert contents(paths.home / "format-1" / "identity") == old, "all is kept, but the root key only once"


def test_the_founder_knows_its_members_its_open_invite_and_its_old_mesh_keys(farm):
    office, member = Office(farm.upgraded("founder")), farm.upgraded("member1")

    standing = office.roster.standing
    assert standing.admitted.keys() == set(farm.ids.values())
    assert set(standing.issuers.values()) == {farm.ids["founder"]}
    (invite,) = open_invites(standing, time.time_ns() // 1_000_000)
    assert (invite.role, invite.uses, standing.uses(invite.subject)) == ("artist", 3, 2)
    assert role_seen(office.trust, member) is Role.ARTIST
    assert office.trust.belongs(der(member.certificate))
    assert office.trust.is_mesh_key(member.gossip_keys[0])


def test_members_trust_each_other_before_their_founder_is_upgraded(farm):
    one, other = farm.upgraded("member1"), farm.upgraded("member2")

    assert role_seen(without_roster(one), other) is Role.ARTIST
    assert without_roster(one).is_mesh_key(other.gossip_keys[0])


def test_an_old_warrant_serves_only_its_owner_and_only_in_its_own_form(farm):
    trust, member = Office(farm.upgraded("founder")).trust, farm.upgraded("member1")
    stranger = raw_public(Ed25519PrivateKey.generate().public_key())
    as_worker = make_warrant(load(farm.paths("founder").identity).node_key, stranger, Role.WORKER, 2**40)
    by_member = make_warrant(member.node_key, stranger, Role.ARTIST, 2**40)

    assert trust.role(stranger, as_worker, 0) is Role.WORKER
    for warrant in (member.warrant, b"m" + as_worker[1:], by_member, b"m" + by_member[1:]):
        assert trust.role(stranger, warrant, 0) is None
    assert trust.role(member.public_key, b"a" + member.warrant[1:], 0) is None


def test_a_member_that_poses_as_founder_is_not_migrated(farm):
    folder = farm.paths("member1").identity
    for name in ("issuer.key", "root.key"):
        shutil.copy(folder / "node.key", folder / name)
    shutil.copy(farm.paths("founder").identity / "issuer.crt", folder)

    with pytest.raises(AuthorityBroken, match="the key of another mesh"):
        farm.upgraded("member1")


def test_ending_the_founders_right_ends_its_old_key_but_keeps_the_members(farm):
    founder, member = farm.upgraded("founder"), farm.upgraded("member1")
    office = Office(founder)
    trust = Trust(root_of(founder), lambda: office.roster.standing, member.format1_issuer)
    old_key = load_key(farm.paths("founder").home / "format-1" / "identity" / "issuer.key")
    stranger = raw_public(Ed25519PrivateKey.generate().public_key())
    forged = make_warrant(old_key, stranger, Role.ARTIST, 2**40)
    assert trust.role(stranger, forged, 0) is Role.ARTIST

    office.say(*statements.removal(founder, founder.node_id, "founder", office.roster.statements))

    assert trust.role(stranger, forged, 0) is None
    assert role_seen(trust, member) is Role.ARTIST


@pytest.mark.parametrize("invites", [None, b"[[damaged"])
def test_a_member_is_renewed_and_entered_by_name_even_if_the_list_of_invites_is_lost(farm, invites):
    if invites is not None:
        (farm.paths("founder").identity / "invites.json").write_bytes(invites)
    office, member = Office(farm.upgraded("founder")), farm.upgraded("member1")

    assert office.admitting.may_renew(der(member.certificate))
    renewed = renewal.renew_for(office.identity, der(member.certificate), utc_now())
    renewal.check_renewal(member, *renewed, utc_now())

    assert office.roster.standing.admitted[member.node_id].name == "member1"
    member = member.with_certificate(*renewed)
    assert (member.format1_issuer, role_seen(office.trust, member)) == (None, Role.ARTIST)


def test_a_newer_certificate_that_the_roster_does_not_list_is_still_not_renewed(farm):
    office = Office(farm.upgraded("founder"))
    secret = office.identity.issue(raw_public(Ed25519PrivateKey.generate().public_key()), "x", Role.ARTIST)

    assert not office.admitting.may_renew(der(secret))


@pytest.mark.parametrize("node", ["founder", "member1"])
def test_a_migration_that_is_killed_at_any_step_is_completed_at_the_next_start(farm, node):
    old = contents(farm.paths(node).identity)
    old_jobs = contents(farm.paths(node).pending)
    root_key = old.pop("root.key", None)
    shutil.rmtree(farm.paths(node).home / "blocks")

    def migrate(paths):
        upgrade_identity(paths)
        migrate_pending(paths.pending, paths.home / "format-1")

    interrupted = states_during(lambda: migrate(farm.paths(node)), farm.paths(node).home)

    assert len(interrupted) > 20
    for step, home in enumerate(interrupted):
        paths = Paths(home, home)
        migrate(paths)
        identity = load(paths.identity)
        assert identity.node_id == farm.ids[node], step
        assert saved_addresses(paths.identity), step
        assert contents(paths.identity).get("root.key") == root_key, step
        assert not [name for name in contents(home / "format-1") if "root.key" in name], step
        assert contents(home / "format-1" / "identity") == old, step
        assert contents(home / "format-1" / "pending") == old_jobs, step
        assert len(list(RequestShelf(paths.pending, pytest.fail).stored())) == len(old_jobs), step
        if identity.can_issue:
            assert Office(identity).roster.standing.admitted.keys() == set(farm.ids.values()), step


def test_a_member_whose_certificate_has_expired_keeps_its_id_for_its_next_join(farm, monkeypatch):
    later = utc_now() + timedelta(days=365 * 31)
    monkeypatch.setattr(format1_identity, "utc_now", lambda: later)
    paths = farm.paths("member1")

    upgrade_identity(paths)

    with pytest.raises(IdentityExpired):
        load(paths.identity, later)
    assert node_id_of(raw_public(own_key(paths.identity).public_key())) == farm.ids["member1"]


@pytest.mark.parametrize(
    ("node", "file", "error"),
    [("founder", "root.key", AuthorityBroken), ("member1", "gossip.json", IdentityBroken)],
)
def test_a_damaged_identity_is_left_as_it_is_until_the_user_replaces_it(farm, node, file, error):
    paths = farm.paths(node)
    (paths.identity / file).unlink()
    before, old = contents(paths.home), contents(paths.identity)

    with pytest.raises(error, match=file):
        upgrade_identity(paths)
    assert contents(paths.home) == before

    upgrade_identity(paths, replaceable=True)
    with pytest.raises(NoMeshHere):
        load(paths.identity)
    assert contents(paths.home / "format-1" / "identity") == old
    assert node_id_of(raw_public(own_key(paths.identity).public_key())) == farm.ids[node]


def test_a_key_that_03456bd_made_in_a_members_folder_gives_way_to_the_members_own(farm):
    stray = key_pem(own_key(farm.paths("member1").identity))

    assert farm.upgraded("member1").node_id == farm.ids["member1"]
    assert (farm.paths("member1").home / "format-1" / "identity.key").read_bytes() == stray


def test_a_founder_to_which_03456bd_gave_a_new_identity_keeps_that(farm):
    paths = farm.paths("founder")
    made_by_loading_unmigrated = load(paths.identity).node_id

    assert farm.upgraded("founder").node_id == made_by_loading_unmigrated != farm.ids["founder"]
    assert not migrated_from_format1(paths.home)


def test_going_back_to_the_old_files_and_upgrading_again_keeps_both_backups(farm):
    paths = farm.paths("member1")
    old = contents(paths.identity)
    farm.upgraded("member1")
    shutil.rmtree(paths.identity)
    shutil.copytree(paths.home / "format-1" / "identity", paths.identity)

    assert farm.upgraded("member1").node_id == farm.ids["member1"]
    assert (
        contents(paths.home / "format-1" / "identity.1")
        == contents(paths.home / "format-1" / "identity")
        == old
    )


def test_the_key_of_a_join_that_did_not_complete_is_kept(farm):
    paths = farm.paths("member1")
    paths.identity.rename(paths.home / "identity.joining")

    upgrade_identity(paths)

    assert node_id_of(raw_public(own_key(paths.identity).public_key())) == farm.ids["member1"]


def test_a_job_that_waits_for_its_files_keeps_its_settings(farm):
    paths = farm.paths("founder")

    migrate_pending(paths.pending, paths.home / "format-1")

    (record,) = RequestShelf(paths.pending, pytest.fail).stored()
    request = record.body
    assert (request.name, request.scene, request.frames, request.size) == (
        "waiting",
        MISSING_SCENE,
        (1, 2),
        (32, 18),
    )
    assert unpack_options(Options, request.options, request.engine) == Options(samples=4, turntable=True)


def test_a_number_of_slots_that_b57ee70_allowed_still_means_a_node_that_renders(tmp_path):
    (tmp_path / "mesh.toml").write_text("slots = 4\n")

    assert load_config(tmp_path / "mesh.toml").slots == 1
