"""The table of problems, and the fixes."""

from __future__ import annotations

import json
import shlex
import sys

import pytest

from mesh.api.convert import from_json, to_json
from mesh.model.ids import JobId
from mesh.model.problems.actions import JobRef, frames_option, job_command
from mesh.model.problems.fix import FixRole
from mesh.model.problems.kind import MAX_SHORT
from mesh.model.problems.kinds import job_controls, job_dependencies, job_machines, job_results, network
from mesh.model.problems.problem import Problem, ProblemSubject, worst_first
from mesh.model.problems.table import all_kinds, areas

JOB, OTHER = JobRef(JobId(b"a" * 32), "comp"), JobRef(JobId(b"b" * 32), "a very long name " * 4)


def test_each_kind_has_its_own_name_and_a_description():
    assert len(all_kinds()) == sum(map(len, areas().values())) > 0
    assert all(kind.words.__doc__ for kind in all_kinds().values())


@pytest.mark.parametrize(
    "problem",
    [
        job_dependencies.after_failed(JOB, before=OTHER, failed=1),
        job_machines.machines_do_not_render(JOB, machines=("desk", "laptop")),
    ],
)
def test_a_client_reads_the_problem_that_the_node_made(problem):
    assert from_json(Problem, json.loads(json.dumps(to_json(problem)))) == problem


def test_a_kind_and_a_subject_of_a_later_release_are_read():
    sent = to_json(job_controls.paused(JOB)) | {"kind": "new", "topic": "new"}
    sent["subject"]["kind"] = "licence"
    assert from_json(Problem, sent).sentence == "it is paused"


def test_a_long_name_does_not_push_the_point_out_of_the_short_form():
    short = job_dependencies.after_cancelled(JOB, before=OTHER).short
    assert short.startswith("Waits for cancelled job") and len(short) <= MAX_SHORT


def test_what_cannot_pass_comes_first_and_routine_last():
    paused, failed = job_controls.paused(JOB), job_results.frames_failed(JOB, count=1)
    stuck = job_dependencies.after_cancelled(JOB, before=OTHER)
    assert worst_first([paused, failed, stuck]) == (stuck, failed, paused)


def test_a_machine_without_the_right_gets_no_button_and_learns_where_to_go():
    (fix,) = job_controls.paused(JobRef(JOB.id, "comp", where="desk or an admin node")).fixes
    assert (fix.allowed, fix.request) == (False, None)
    assert fix.proposal == f"resume it with: mesh resume {JOB.short} (on desk or an admin node)"


def test_only_an_admins_login_gets_a_button_for_another_machines_job():
    assert JOB.retry().role is FixRole.ARTIST
    assert JobRef(JOB.id, "comp", is_own=False).retry().role is FixRole.ADMIN


@pytest.mark.skipif(sys.platform == "win32", reason="its shells quote differently")
def test_an_argument_stays_one_word():
    fix = JOB.switch_build("4.5 it's $new").offer("Switch")
    assert shlex.split(fix.command) == ["mesh", "resubmit", JOB.short, "--build", "4.5 it's $new"]


def test_a_site_without_its_only_relay_names_that_machine_and_then_a_new_invite():
    site = ProblemSubject("site", "berlin", "berlin")
    start, invite = network.lacks_relay(site, machines=("ada", "rack"), relays=("rack",)).fixes
    assert start.text.startswith("Start the node on rack.")
    assert "address has changed, run `mesh invite --internet`" in invite.text


@pytest.mark.parametrize(("frames", "words"), [("1-3", ["--frames", "1-3"]), ("-3", ["--frames=-3"])])
def test_an_error_proposes_its_command_with_the_short_id(frames, words):
    command = job_command("rerender", JOB.id, *frames_option(frames))
    assert command.split() == ["mesh", "rerender", JOB.short, *words]
