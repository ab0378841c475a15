"""Who was removed is out, and who is let in may do what his role says: tried on real nodes."""

from __future__ import annotations

import stat
from pathlib import Path

import pytest
import trio

from mesh.api.bodies.core import JobAction
from mesh.api.terms import JobChange
from mesh.model.status import JobState
from mesh.net.links.acceptor import ADMIN_PATH, REACHABILITY_PATH
from mesh.net.transport.websocket import NodeRemoved
from mesh.system.linux.sandbox import confinement
from mesh.wire.jobs import MAX_REPLACED
from tests.integration.test_processes import submit_naps
from tests.security.people import CONTROL, address_of, does, ended, knocks, log_of, make_admin, steal, types
from tests.support.real_nodes import job_in, wait_for
from tools.harness.processes import LOOPBACK, running_mesh, start_node, wait_for_members


def test_a_removed_machine_is_out_hears_why_and_comes_back_only_as_a_new_one(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada", "eve", "carl")) as nodes:
        ada, eve, carl = nodes.values()
        thief = steal(eve, tmp_path / "stolen")
        # when an admin removes it
        does(ada, "remove", "eve")
        # then it ends, and says who did that
        assert "An admin on ada removed this machine" in ended(eve)
        with carl.connect() as client:
            wait_for(client, lambda status: [one.name for one in status.nodes] == ["carl", "ada"])
        assert "ada removed eve from the mesh" in does(carl, "log")
        # and its keys open no door any more, not even that for new certificates
        for path in (CONTROL, REACHABILITY_PATH, ADMIN_PATH):
            for node in (ada, carl):
                with pytest.raises(NodeRemoved):
                    knocks(thief, address_of(node), path)
        # and starting it again does not help
        again = types(eve, "join", "--headless", *LOOPBACK)
        assert again.returncode != 0
        assert "removed this machine" in again.stderr
        # but a new invite does, for another node of that name
        code = does(ada, "invite").strip()
        back = start_node("eve", eve.home, *LOOPBACK, code=code)
        try:
            wait_for_members(back, 3)
            with back.connect() as client:
                assert client.status().me != thief.node_id.hex()
        finally:
            back.end()


def test_the_code_that_a_removed_machine_came_with_lets_nobody_in(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada",)) as nodes:
        code = does(nodes["ada"], "invite", "--uses", "5").strip()
        eve = start_node("eve", tmp_path / "eve", *LOOPBACK, code=code)
        wait_for_members(eve, 2)
        does(nodes["ada"], "remove", "eve")
        ended(eve)
        host, port = address_of(nodes["ada"])
        anew = start_node("eve", tmp_path / "anew", *LOOPBACK, "--at", f"{host}:{port}", code=code)
        assert "does not know this invite" in ended(anew)


def test_a_removal_while_a_machine_was_off_counts_when_it_comes_back(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada", "eve")) as nodes:
        nodes["eve"].end()
        does(nodes["ada"], "remove", "eve")
        back = start_node("eve", nodes["eve"].home, *LOOPBACK)
        assert "An admin on ada removed this machine" in ended(back)


def test_an_admin_whom_another_removed_is_removed_beyond_dispute_by_the_root_key(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada", "eve", "bob")) as nodes:
        ada, eve, bob = nodes.values()
        make_admin(ada, eve, "eve")
        make_admin(ada, bob, "bob")
        proposed = types(bob, "remove", "eve").stderr.partition("run: mesh ")[2].split()
        with ada.connect() as client:
            wait_for(client, lambda status: len(status.nodes) == 2)

        again = types(ada, *proposed)

        assert (again.returncode, again.stderr) == (0, "")
        assert "the root key on ada removed eve" in does(ada, "log")


def test_the_last_root_key_is_thrown_out_only_on_purpose(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada", "bob")) as nodes:
        ada, bob = nodes.values()
        make_admin(ada, bob, "bob")
        # given the founder's machine, which nobody needs any more
        refused = types(bob, "remove", "ada")
        assert "ada has the only known copy of the root key" in refused.stderr
        # when he does what the refusal says
        file, passphrase = str(tmp_path / "root.pem"), "correct horse battery staple\n"
        assert "mesh root export FILE" in refused.stderr
        does(ada, "root", "export", file, answer=passphrase)
        assert "mesh root import FILE" in refused.stderr
        does(bob, "root", "import", file, answer=passphrase)
        does(bob, "remove", "ada")
        # then it is out, and there are new admins to be had
        assert "An admin on bob removed this machine" in ended(ada)


def test_with_the_founder_s_machine_burnt_another_admin_does_all_that_it_did(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada", "bob", "carl")) as nodes:
        ada, bob, carl = nodes.values()
        with ada.connect() as client:
            job = submit_naps(client, tmp_path, frames=4000, milliseconds=500)
            wait_for(client, lambda status: (one := job_in(status, job)) is not None and one.durable)
        assert "no admin" in types(carl, "invite").stderr
        # given another admin
        make_admin(ada, carl, "carl")
        ada.kill()
        # when it steers the job of who is gone
        does(carl, "cancel", "naps")
        with bob.connect() as client:
            wait_for(client, lambda status: job_in(status, job).state is JobState.CANCELLED)  # type: ignore[union-attr]
        # and lets in a renderer, which knocks at somebody else's door
        code = does(carl, "invite", "--role", "worker").strip()
        host, port = address_of(bob)
        dan = start_node("dan", tmp_path / "dan", *LOOPBACK, "--at", f"{host}:{port}", code=code)
        try:
            with dan.connect() as client:
                wait_for(client, lambda status: {"bob", "carl"} <= {one.name for one in status.nodes})
            # then that one renders, and submits nothing
            refused = types(dan, "submit", str(tmp_path / "nothing.glb"))
            assert refused.returncode != 0
            with dan.connect() as client, pytest.raises(Exception, match="only renders"):
                submit_naps(client, tmp_path, frames=1, milliseconds=1)
            # and the admin removes whom it let in
            does(carl, "remove", "dan")
            assert "An admin on carl removed this machine" in ended(dan)
        finally:
            dan.end()


def test_a_revoked_admin_stays_a_member_and_a_withdrawn_invite_lets_nobody_in(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada", "bob")) as nodes:
        ada, bob = nodes.values()
        make_admin(ada, bob, "bob")
        code = does(bob, "invite").strip()
        with ada.connect() as client:  # a revocation keeps only the invites that its author knows
            wait_for(client, lambda _: any(one.by == "bob" for one in client.invites()))
        # when it is an admin no more
        does(ada, "revoke", "bob")
        with bob.connect() as client:
            wait_for(client, lambda status: [one.role for one in status.nodes] == ["artist", "admin"])
        assert "no admin" in types(bob, "invite").stderr
        # then what it did before counts, until somebody takes that back
        assert "bob" in does(ada, "invites")
        does(ada, "invites", "--withdraw", "all")
        host, port = address_of(bob)
        refused = start_node("eve", tmp_path / "eve", *LOOPBACK, "--at", f"{host}:{port}", code=code)
        assert "does not know this invite" in ended(refused)
        # and nobody is without an admin
        assert "the only admin" in types(ada, "revoke", "ada").stderr


def test_a_copied_data_folder_is_told_on_both_machines(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada", "bob")) as nodes:
        steal(nodes["bob"], tmp_path / "copy")
        copy = start_node("bob", tmp_path / "copy", *LOOPBACK)
        try:
            for one in (nodes["bob"], copy):
                with one.connect() as client:
                    told = wait_for(
                        client, lambda status: "identity-clash" in {event.kind for event in status.events}
                    )
                text = next(event.text for event in told.events if event.kind == "identity-clash")
                assert "remove identity and identity.key" in text
        finally:
            copy.end()


def test_a_code_is_in_no_process_list_and_a_data_folder_open_to_nobody(tmp_path: Path) -> None:
    # given folders that others may read, as people and installers make them
    blocks = tmp_path / "large disk"
    for folder in (tmp_path / "ada", blocks):
        folder.mkdir()
        folder.chmod(0o755)
    (tmp_path / "ada" / "mesh.toml").write_text(f'[cache]\nfolder = "{blocks}"\n')
    with running_mesh(tmp_path, ("ada",)) as nodes:
        assert [stat.S_IMODE(one.stat().st_mode) for one in (nodes["ada"].home, blocks)] == [0o700] * 2
        assert str(confinement()) in does(nodes["ada"], "nodes", "ada")
        code = does(nodes["ada"], "invite").strip()
        bob = start_node("bob", tmp_path / "bob", *LOOPBACK, code=code, may_fork=False)
        try:
            wait_for_members(bob, 2)
            for file in ("cmdline", "environ"):
                assert code.encode() not in Path(f"/proc/{bob.process.pid}/{file}").read_bytes()
        finally:
            bob.end()
        # when the code is given as an argument, it is visible, and the user is warned
        code = does(nodes["ada"], "invite").strip()
        cleo = start_node("cleo", tmp_path / "cleo", *LOOPBACK, code, may_fork=False)
        try:
            wait_for_members(cleo, 2)
            assert code.encode() in Path(f"/proc/{cleo.process.pid}/cmdline").read_bytes()
            assert "other users of this machine can read" in cleo.log()
        finally:
            cleo.end()


def test_silent_strangers_from_one_address_keep_no_other_out(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada",)) as nodes:
        host, port = address_of(nodes["ada"])
        code = does(nodes["ada"], "invite").strip()

        async def crowd() -> None:
            async with trio.open_nursery() as nursery:
                streams = [
                    await trio.open_tcp_stream(host, port, local_address="127.0.0.2") for _ in range(200)
                ]
                bob = start_node("bob", tmp_path / "bob", *LOOPBACK, "--at", f"{host}:{port}", code=code)
                try:
                    await trio.to_thread.run_sync(wait_for_members, bob, 2)
                finally:
                    await trio.to_thread.run_sync(bob.end)
                for stream in streams:
                    nursery.start_soon(stream.aclose)

        trio.run(crowd)


def test_the_log_tells_of_edits_that_others_have_replaced_also_after_a_start(tmp_path: Path) -> None:
    with running_mesh(tmp_path, ("ada",)) as nodes, nodes["ada"].connect() as client:
        job = submit_naps(client, tmp_path, frames=1000, milliseconds=1000)
        for priority in range(2, 2 * MAX_REPLACED):
            client.change(job, JobChange(priority=priority))
        for action in (JobAction.PAUSE, JobAction.RESUME, JobAction.CANCEL):
            client.act(job, action)
    again = start_node("ada", nodes["ada"].home, *LOOPBACK)
    try:
        log = log_of(again)
    finally:
        again.end()
    assert log.index("ada paused naps") < log.index("ada resumed naps") < log.index("ada cancelled naps")
    assert log.count("priority") == MAX_REPLACED
