"""What `mesh doctor` lists from other machines, and its exit code."""

from __future__ import annotations

import json

from tests.problems.lab import linux_only, new_lab
from tests.problems.machine_steps import edit_settings
from tests.week.model import DESK, RACK

pytestmark = linux_only


def findings(lab, machine, check):
    done = lab.run(machine, "doctor", "--json")
    results = json.loads(done.stdout)["results"]
    return done.returncode, [result for result in results if result["fix"] and result["check"] == check]


def test_a_job_is_listed_once_and_is_only_a_warning(tmp_path):
    with new_lab(tmp_path) as lab:
        lab.submit("--memory", "900 GB")
        for machine in (DESK, RACK):
            code, (found,) = findings(lab, machine, "jobs")
            assert (code, found["machine"], found["kind"]) == (0, machine, "job-too-large")


def test_a_mistake_in_a_template_is_listed_once_and_its_reason_stays_on_its_machine(tmp_path):
    with new_lab(tmp_path) as lab:
        edit_settings(lab, RACK, last="[engines.command.copy]\nrun = 'cp --token s3cret'\noutput = '.png'")
        code, (own,) = findings(lab, RACK, "settings")
        assert (code, "s3cret" in own["message"], own["reported_by"]) == (1, True, "")
        code, (other,) = findings(lab, DESK, "settings")
        assert (code, other["machine"], other["reported_by"]) == (1, RACK, RACK)
        assert "engines.command.copy.run" in other["message"]
        assert "s3cret" not in str(other) + str(lab.client(RACK).problems())
