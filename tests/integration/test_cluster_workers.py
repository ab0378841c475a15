"""Cluster workers beside an ordinary node, with which they share a host and a home folder."""

import http.client
import os
import signal
from contextlib import ExitStack, closing, suppress

import psutil
import pytest

from mesh.identity.invites import new_code
from mesh.model.status import NodeState
from tests.integration.test_commands import mesh_command
from tests.integration.test_processes import check_every_pixel, submit_naps
from tests.support.real_nodes import PATIENCE, is_done, job_in, wait_for
from tools.harness.ports import free_port
from tools.harness.processes import LOOPBACK, start_node

FRAMES = 12
CODE = str(new_code(bytes(32)))


def status_of(port, path):
    with closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
        connection.request("GET", path)
        return connection.getresponse().status


def test_workers_share_a_home_hand_over_on_sigterm_and_exit_when_idle(tmp_path):
    home, scratch, invite, port = tmp_path / "home", tmp_path / "scratch", tmp_path / "invite", free_port()
    home.mkdir()
    scratch.mkdir()
    (home / "mesh.toml").write_text(
        f"slots = 0\nthreads = 9\n[listen]\nport = {port}\n[control]\nport = {free_port()}\n"
        f"[cache]\nfolder = '{tmp_path / 'cache'}'\n"
        "[engines.command.copy]\nrun = ['/bin/cp', '{scene}', '{output}']\noutput = '.txt'\n"
    )
    allocation = {"TMPDIR": str(scratch), "SLURM_CPUS_ON_NODE": "1", "SLURM_MEM_PER_NODE": "3072"}
    with ExitStack() as stack:

        def start(name, *flags, **variables):
            variables["PATH"] = "/nowhere"  # or each worker would probe Blender
            node = start_node(name, home, "--loopback", *flags, environment=variables)
            stack.callback(node.end)
            return node

        def workers(status):
            return [one for one in status.nodes if one.state is NodeState.ALIVE and not one.is_me]

        # Given an ordinary node with a job, and two workers with its settings and one invite,
        ada = start("ada", "--create", "--exclusive")
        client = stack.enter_context(ada.connect())
        code = mesh_command(home, "pools", "invite", "cluster").stdout.strip()
        invite.touch(0o600)
        invite.write_text(code)
        job, health = submit_naps(client, tmp_path, frames=FRAMES, milliseconds=1000), free_port()
        worker = ("w", "--cluster-worker", "--at", f"127.0.0.1:{port}")
        first = start(*worker, "--code-file", str(invite), "--health", str(health), **allocation)
        second = start(*worker, "--exit-when-idle", "4s", MESH_INVITE=code, **allocation)

        # each has its own name and port, its allotted resources, and the shared templates.
        both = workers(
            wait_for(client, lambda status: sum(bool(one.activities) for one in workers(status)) == 2)
        )
        assert len({one.name for one in both}) == len({one.address for one in both}) == 2
        assert {(one.slots, one.memory_bytes, one.pool) for one in both} == {(1, 3 * 2**30, "cluster")}
        wait_for(client, lambda status: sum("copy" in str(one.engines) for one in workers(status)) == 2)
        assert [status_of(health, path) for path in ("/healthz", "/readyz", "/metrics")] == [200, 200, 404]
        children = psutil.Process(second.process.pid).children(recursive=True)
        for child in children:
            with suppress(psutil.NoSuchProcess):
                assert code not in str(child.as_dict(["environ", "cmdline"]))

        # When every process of one worker gets SIGTERM, as under Slurm,
        wait_for(client, lambda status: job_in(status, job).frames_done)
        for child in psutil.Process(first.process.pid).children(recursive=True):
            with suppress(psutil.NoSuchProcess):
                child.terminate()
        os.kill(first.process.pid, signal.SIGTERM)

        # the other finishes the job and exits, and all frames outlive both.
        wait_for(client, is_done(job))
        assert (first.process.wait(PATIENCE), second.process.wait(PATIENCE)) == (0, 0)
        check_every_pixel(client, job, FRAMES)
        assert client.attempts(job).attempts == ()
        assert not list(scratch.iterdir())
        assert children and code not in ada.log()


def test_a_job_is_accepted_for_a_pool_without_workers_until_the_pool_is_revoked(tmp_path):
    home, scene = tmp_path / "home", tmp_path / "scene.txt"
    home.mkdir()
    scene.write_text("a scene")
    (home / "mesh.toml").write_text(
        "[engines.command.copy]\nrun = ['/bin/cp', '{scene}', '{output}']\noutput = '.txt'\n"
    )
    submit = ("submit", str(scene), "--engine", "command", "--template", "copy", "--detach")
    ada = start_node("ada", home, *LOOPBACK, "--create", "--no-render", environment={"PATH": "/nowhere"})
    try:
        with ada.connect() as client:
            client.pool_invite("campus")
            wait_for(client, lambda status: "copy" in str(status.offline_renderers))
            done = mesh_command(home, *submit)
            assert done.returncode == 0, done.stderr

            client.revoke_pool("campus")
            status = wait_for(client, lambda status: "revoked the worker pool campus" in str(status.events))
            assert not status.offline_renderers
    finally:
        ada.end()


def test_an_ordinary_node_exits_when_idle_and_is_not_ready_alone(tmp_path):
    health = free_port()
    flags = ("--create", "--no-render", "--exit-when-idle", "3s", "--health", str(health))
    ada = start_node("ada", tmp_path, *LOOPBACK, *flags)
    try:
        with ada.connect() as client:
            job = submit_naps(client, tmp_path, frames=1, milliseconds=1)
            assert (status_of(health, "/healthz"), status_of(health, "/readyz")) == (200, 503)
            client.act(job, "cancel")
        assert ada.process.wait(PATIENCE) == 0
        assert "has been idle" in ada.log() and ada.paths.identity.exists()
    finally:
        ada.end()


@pytest.mark.parametrize(
    ("words", "message"),
    [
        ("", "needs an invite code"),
        (CODE, "never takes it as an argument"),
        ("--code-file {}/public", "chmod 600"),
        ("--code-file {}/missing", "cannot be read"),
        ("--create", "remove --create"),
        ("--exit-when-idle soon", "--exit-when-idle"),
        ("--health everywhere", "HOST:PORT"),
    ],
    ids=range(7),
)
def test_a_worker_refuses_bad_options_and_writes_nothing(tmp_path, words, message):
    (tmp_path / "public").write_text(CODE)
    (tmp_path / "public").chmod(0o644)

    done = mesh_command(
        tmp_path / "home", "join", "--cluster-worker", "--loopback", *words.format(tmp_path).split()
    )

    assert done.returncode and message in done.stderr and CODE not in done.stderr
    assert not (tmp_path / "home").exists()
