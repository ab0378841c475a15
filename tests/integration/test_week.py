"""Weeks of a studio on real nodes: every route and every kind of failure once. `tests/week/test_weeks.py` has their combinations."""

from __future__ import annotations

import sys

import pytest

from tests.week.farm import running_farm
from tests.week.machine import generate, replay

pytestmark = pytest.mark.skipif(sys.platform != "linux", reason="the nodes and commands are forked")

WEEKS = {
    "routes": """
        start(disk="shared")
        submit(route="command", mode="wait", movie=True)
        submit(route="job file", existing="overwrite", edited=True)
        submit(route="add-on", folder="final")
        submit(route="page")
        submit(route="watched folder", existing="overwrite", edited=True)
        submit_on_other_machine(existing="overwrite")""",
    "failures": """
        start(disk="direct")
        set_failing_frames(frames=(2,))
        submit(route="command", mode="wait")
        submit_with_controls(folder="final", frame_timeout=3)
        retry(job=0)
        submit(route="command", mode="wait", existing="overwrite", paused=True)
        restart(kill=True)
        resume(job=2)""",
}


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    with running_farm(tmp_path_factory.mktemp("week")) as running:
        yield running


@pytest.mark.parametrize("name", WEEKS)
def test_a_week_keeps_the_rules(farm, name):
    replay(farm, WEEKS[name], always_lists=False)


def test_a_generated_week_keeps_the_rules(farm):
    generate(farm, [100], steps=12, always_lists=False)


def test_a_film_with_a_package_is_brought_up_to_date(farm):
    week = """
        start(disk="local", film=True, package=True)
        update(only="hall")
        edit(name="chair")
        update(only="hall")
        delete_file(path="hall-imf")
        update(only="hall")"""
    replay(farm, week, always_lists=False)
