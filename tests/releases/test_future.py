"""Real nodes of this release in a farm with those of a later one (`tests/support/future_release.py`)."""

from __future__ import annotations

from contextlib import ExitStack

from mesh import __version__
from mesh.control.bodies import JobAction
from mesh.engines.sleep import Options, Sleep
from mesh.model.features import SUPPORTED, feature_names
from mesh.model.status import JobState
from mesh.model.traits import Picture
from tests.security.people import does, ended, is_over, job_once, log_of, make_admin, submit, told, types
from tests.support import future_release
from tests.support.real_nodes import wait_for
from tools.harness.jobs import engine_parts
from tools.harness.processes import LOOPBACK, start_node, wait_for_members

PARTS = engine_parts(Sleep(), Picture(8, 8, 16, files=("*.0.txt",)), Options(milliseconds=1))


def act(node, job, action):
    with node.connect() as client:
        client.act(job, action)


def test_a_farm_of_this_release_and_a_later_one(tmp_path):
    with ExitStack() as stack:

        def start(name, *arguments, code=None, later=False):
            program = future_release.__name__ if later else "mesh.cli"
            node = start_node(name, tmp_path / name, *LOOPBACK, *arguments, code=code, program=program)
            stack.callback(node.end)
            return node

        first = start("first", "--found", "--no-render", later=True)
        with first.connect() as client:
            code = client.invite(2, 1.0)
        today = start("today", code=code)
        wait_for_members(today, 2)
        make_admin(first, today, "today")

        # Nodes show each other's releases and features.
        _, ours, theirs = (" ".join(row.split()) for row in does(today, "nodes").splitlines())
        assert (f" {__version__} " in ours, " 9.0.0 " in theirs) == (True, True)
        assert "rerender" not in ours + theirs  # the list would be too wide with them
        features = " ".join(does(today, "nodes", "first").split())
        assert f" {', '.join(feature_names(SUPPORTED))}, feature-60 " in features

        # A new field that needs no feature keeps no node from rendering.
        noted = submit(first, b"scene", PARTS, frames=2, category="noted")
        assert job_once(today, noted, is_over).state is JobState.DONE

        # A job that needs the new feature waits for a node that has it, and this release does not guess at its results.
        later = submit(first, b"scene", PARTS, frames=2, category="later")
        job_once(today, later, lambda job: "feature feature-60, which no render machine has" in job.waiting)
        job_once(
            first, later, lambda job: "needs the feature later, which no render machine has" in job.waiting
        )
        for command in (("collect", later, "-o", str(tmp_path / "frames")), ("resubmit", later)):
            refused = types(today, *command)
            assert refused.returncode != 0
            assert "needs feature-60" in refused.stderr

        act(first, later, JobAction.PAUSE)
        does(first, "rotate-key")
        told(today, "changed shot in a way that needs a newer release (later)")
        told(today, "changed the mesh in a way that needs a newer release (later)")

        # The next node of the later release learns all of this from our disk alone, and every signature holds.
        first.end()
        today.end()
        today = start("today")
        second = start("second", "--no-render", code=code, later=True)
        assert job_once(second, later, lambda job: job.state is JobState.PAUSED).order == "later"
        told(second, "changed the mesh in a way that needs a newer release (later)")
        assert "changed shot in a way that needs a newer release (later)" in log_of(second)

        # Cancels and removals cross in both directions.
        act(today, later, JobAction.CANCEL)
        job_once(second, later, lambda job: job.state is JobState.CANCELLED)
        ours = submit(today, b"scene", PARTS, paused=True)
        first = start("first", later=True)
        job_once(first, ours)
        act(first, ours, JobAction.CANCEL)
        job_once(today, ours, lambda job: job.state is JobState.CANCELLED)
        with today.connect() as client:
            client.remove("second")
        assert "removed" in ended(second)
        with first.connect() as client:
            wait_for(client, lambda status: "second" not in [node.name for node in status.nodes])
            client.remove("today")
        assert "removed" in ended(today)
        assert not [node.name for node in (first, second, today) if "connection closed" in node.log()]
