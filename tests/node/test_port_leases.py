"""Long leases need the owner's consent, and no mapping is forgotten before its router has confirmed the removal."""

import json
import time
from dataclasses import replace
from pathlib import Path

import pytest
import trio
from click.testing import CliRunner

from mesh.cli.local.port import port as port_command
from mesh.config.answers import AnswerNotSaved
from mesh.net.portmap.gateway import find_gateway
from mesh.node.network.router import access, records
from mesh.node.network.router.port_mapping import CannotOpenPort, PortMapping
from mesh.node.network.router.records import MappingRecords
from tests.support.port_mappings import (
    MESH,
    NEIGHBOURS,
    OURS,
    PORT,
    in_trio,
    only_upnp,
    problem_kinds,
    router,
    running,
)

__all__ = ["router"]

DAY = 86_400
MIKROTIK = {"limited_lease_error": 725}


def recorded_ports(home):
    return [record.forward.external_port for record in MappingRecords(home).other_than(None)]


async def crash_with_open_port(home, router):
    """Leave the router and the data folder as they are while the port is open."""
    async with running(home) as mapping:
        await mapping.open(accept_long_lease=True)
        table, files = dict(router.mappings), {file: file.read_bytes() for file in home.iterdir()}
    router.mappings.update(table)
    for file, content in files.items():
        Path.write_bytes(file, content)


@only_upnp
@pytest.mark.parametrize(
    ("behaviour", "seconds"),
    [
        pytest.param({"forced_seconds": DAY}, DAY, id="Technicolor"),
        pytest.param(MIKROTIK, 0, id="MikroTik"),
        pytest.param({"limited_lease_error": 402}, 0, id="Arris"),
        pytest.param({"forced_seconds": 0, "refuses_renewals": True}, 0, id="silently permanent"),
    ],
)
@in_trio
async def test_a_long_lease_is_used_from_the_owner_s_consent_until_the_port_is_closed(
    tmp_path, router, behaviour, seconds
):
    vars(router).update(behaviour)
    async with running(tmp_path) as mapping:
        with pytest.raises(CannotOpenPort, match="mesh port open --accept-long-lease"):
            await mapping.open()
        assert (problem_kinds(mapping), router.mappings) == (["port-lease-too-long"], {})
        await mapping.open(accept_long_lease=True)
        await mapping.renew()
        assert (problem_kinds(mapping), router.mappings) == ([], {PORT: ("127.0.0.1", PORT, seconds)})
    assert (router.mappings, recorded_ports(tmp_path)) == ({}, [])
    async with running(tmp_path) as mapping:
        assert mapping.address and list(router.mappings) == [PORT]
        await mapping.close()
        with pytest.raises(CannotOpenPort):
            await mapping.open()


@in_trio
async def test_a_short_lease_is_preferred_even_with_consent(tmp_path, router):
    async with running(tmp_path) as mapping:
        await mapping.open(accept_long_lease=True)
        assert router.mappings == {PORT: OURS}


@in_trio
async def test_a_router_whose_leases_become_long_is_not_asked_again_and_again(tmp_path, router):
    async with running(tmp_path) as mapping:
        await mapping.open()
        router.forced_seconds = DAY
        await mapping.renew()
        requests = router.requests
        await mapping.renew()
        assert (problem_kinds(mapping), router.mappings) == (["port-lease-too-long"], {})
        assert router.requests == requests


@in_trio
async def test_a_mapping_is_on_disk_before_the_router_has_it(tmp_path, router):
    seen = []
    router.on_add = lambda: seen.append(recorded_ports(tmp_path))
    async with running(tmp_path) as mapping:
        await mapping.open()
    assert seen == [[PORT]]


@in_trio
async def test_a_mapping_that_cannot_be_recorded_is_not_requested(tmp_path, router):
    added = []
    router.on_add = lambda: added.append(True)
    async with running(tmp_path / "missing") as mapping:
        with pytest.raises(AnswerNotSaved):
            await mapping.open()
    assert not added


@in_trio
async def test_renewals_do_not_write(tmp_path, router, monkeypatch):
    async with running(tmp_path) as mapping:
        await mapping.open()
        with monkeypatch.context() as patch:
            patch.setattr(records, "replace_json", None)
            await mapping.renew()


@pytest.mark.parametrize("router", ["NAT-PMP"], indirect=True)
@in_trio
async def test_a_mapping_whose_answer_was_lost_is_a_problem_until_it_is_removed(tmp_path, router):
    def answer_nothing():
        router.protocols = ()

    router.breaks_down, router.on_add = True, answer_nothing
    async with running(tmp_path) as mapping:
        with pytest.raises(CannotOpenPort):
            await mapping.open()
        assert router.mappings and problem_kinds(mapping) == ["port-left-open"]
        router.protocols = ("NAT-PMP",)
        await mapping.renew()
        assert (router.mappings, problem_kinds(mapping)) == ({}, [])


@in_trio
async def test_after_a_crash_even_a_node_for_one_command_removes_the_mapping(tmp_path, router):
    await crash_with_open_port(tmp_path, router)
    mapping = PortMapping(tmp_path, MESH, ("0.0.0.0",), PORT + 1, print, lambda: None)
    await mapping.renew()
    assert (router.mappings, recorded_ports(tmp_path)) == ({}, [])


@only_upnp
@in_trio
async def test_after_a_crash_the_node_s_own_permanent_mapping_is_not_taken_for_the_owner_s(tmp_path, router):
    vars(router).update(MIKROTIK)
    await crash_with_open_port(tmp_path, router)
    router.ignores_removals = True
    async with running(tmp_path) as mapping:
        assert (mapping.address[1], problem_kinds(mapping)) == (PORT, [])


@only_upnp
@in_trio
async def test_a_recorded_port_that_another_machine_has_got_is_left_alone(tmp_path, router):
    await crash_with_open_port(tmp_path, router)
    router.mappings[PORT] = NEIGHBOURS
    await MappingRecords(tmp_path).remove_all()
    assert (router.mappings, recorded_ports(tmp_path)) == ({PORT: NEIGHBOURS}, [])


@only_upnp
@pytest.mark.parametrize(
    "obstacle", [{"refusal": 501}, {"protocols": ()}, {"ignores_removals": True}, {"identity": "uuid:cafe"}]
)
@in_trio
async def test_an_unconfirmed_removal_is_a_problem_across_restarts(tmp_path, router, obstacle):
    vars(router).update(MIKROTIK)
    usual = {name: getattr(router, name) for name in obstacle}
    async with running(tmp_path) as mapping:
        await mapping.open(accept_long_lease=True)
        vars(router).update(obstacle)
        await mapping.close()
    async with running(tmp_path, mesh=b"another") as mapping:
        assert router.mappings and problem_kinds(mapping) == ["port-left-open"]
        vars(router).update(usual)
        await mapping.renew()
        assert (router.mappings, problem_kinds(mapping), recorded_ports(tmp_path)) == ({}, [], [])


@in_trio
async def test_another_network_s_router_is_not_asked_and_a_limited_lease_ends_by_itself(
    tmp_path, router, monkeypatch
):
    async with running(tmp_path) as mapping:
        await mapping.open()
        monkeypatch.setattr(access, "find_gateway", lambda: replace(find_gateway(), host="127.0.0.2"))
        requests, later = router.requests, time.time() + 3600
        await mapping.renew()
        assert problem_kinds(mapping) == ["port-not-open", "port-closing"]
        monkeypatch.setattr(time, "time", lambda: later)
        await mapping.renew()
        assert (problem_kinds(mapping), router.requests) == (["port-not-open"], requests)


@only_upnp
@in_trio
async def test_a_stop_during_the_request_removes_the_mapping(tmp_path, router):
    token = trio.lowlevel.current_trio_token()
    with trio.CancelScope() as node:
        router.on_add = lambda: trio.from_thread.run_sync(node.cancel, trio_token=token)
        async with running(tmp_path) as mapping:
            await mapping.open()
            await trio.sleep_forever()
    assert (router.mappings, recorded_ports(tmp_path)) == ({}, [])


@only_upnp
@in_trio
async def test_a_damaged_record_does_not_hide_the_others(tmp_path, router):
    await crash_with_open_port(tmp_path, router)
    file = trio.Path(tmp_path / "router-mappings.json")
    (entry,) = json.loads(await file.read_text())
    damaged = [
        None,
        [],
        {},
        entry | {"lease_seconds": "x"},
        entry | {"forward": entry["forward"] | {"port": 0}},
    ]
    await file.write_text(json.dumps([*damaged, entry]))
    assert recorded_ports(tmp_path) == [PORT]
    for text in ("", "7", "[" * 100_000):
        await file.write_text(text)
        assert recorded_ports(tmp_path) == []


@only_upnp
@in_trio
async def test_the_consent_does_not_hold_for_another_router_with_the_same_address(tmp_path, router):
    vars(router).update(MIKROTIK)
    async with running(tmp_path) as mapping:
        await mapping.open(accept_long_lease=True)
    at_home, router.identity = router.identity, "uuid:cafe"
    async with running(tmp_path) as mapping:
        assert (problem_kinds(mapping), router.mappings) == (["port-lease-too-long"], {})
    router.identity = at_home
    async with running(tmp_path) as mapping:
        assert mapping.address


def close_after_an_upgrade(home):
    saved = {"mesh": MESH.hex(), "gateway": "127.0.0.1", "host": "203.0.113.7", "port": PORT}
    (home / "port-mapping.json").write_text(json.dumps(saved))
    return (
        CliRunner()
        .invoke(port_command, ["close"], env={"MESH_HOME": str(home)}, catch_exceptions=False)
        .stdout
    )


@pytest.mark.parametrize(("entry", "left"), [(OURS, {}), (NEIGHBOURS, {PORT: NEIGHBOURS})])
def test_closing_removes_what_the_previous_release_has_left(tmp_path, router, entry, left):
    router.mappings[PORT] = entry

    assert "not confirmed" not in close_after_an_upgrade(tmp_path)
    assert (router.mappings, recorded_ports(tmp_path)) == (left, [])


def test_a_mapping_of_the_previous_release_is_remembered_while_the_router_is_silent(tmp_path, router):
    router.protocols = ()

    assert "not confirmed" in close_after_an_upgrade(tmp_path)
    assert recorded_ports(tmp_path) == [PORT]


_FILES_OF_0_6_0 = {
    "port-mapping.json": """{"mesh": "6d657368", "gateway": "127.0.0.1", "host": "203.0.113.7", "port": 7401,
        "long_lease_connection": "91e06d005b942d4c"}""",
    "router-mappings.json": """[{"lease_seconds": null, "expires_at": null, "failure": "", "forward": {"protocol": "UPnP",
        "gateway": "127.0.0.1", "connection": "91e06d005b942d4c", "external_port": 7401, "host": "127.0.0.1", "port": 7401}}]""",
}


@only_upnp
@in_trio
async def test_the_consent_and_the_mapping_that_0_6_0_has_stored_still_hold(tmp_path, router):
    for name, content in _FILES_OF_0_6_0.items():
        (tmp_path / name).write_text(content)
    vars(router).update(MIKROTIK, mappings={PORT: ("127.0.0.1", PORT, 0)})
    assert recorded_ports(tmp_path) == [PORT]
    async with running(tmp_path) as mapping:
        assert (mapping.address[1], problem_kinds(mapping)) == (PORT, [])
    assert router.mappings == {}
