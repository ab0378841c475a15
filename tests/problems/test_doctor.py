"""What `mesh doctor` lists from other machines, and its exit code."""

from __future__ import annotations

import errno
import json
import os
from unittest.mock import patch

from tests.problems.job_steps import wait_for_problem
from tests.problems.lab import linux_only, new_lab
from tests.problems.machine_steps import edit_settings, id_of, refuse_writes, restart_with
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


def test_a_full_disk_is_listed_once_with_its_folder(tmp_path):
    with new_lab(tmp_path) as lab:
        restart_with(lab, RACK, "[notify]\nmin_free = '900000 GB'")
        rack, home = id_of(lab, RACK), lab.farm.nodes[RACK].home
        wait_for_problem(lab, rack, "machine-disk-low", RACK)
        refuse_writes(lab, RACK, errno.ENOSPC)
        wait_for_problem(lab, rack, "machine-disk-full")
        own = [problem.kind for problem in lab.client(RACK).problems() if problem.subject.id == rack]
        assert own == ["machine-disk-full"]

        def write_error(folder):
            return os.strerror(errno.ENOSPC) if folder.is_relative_to(home) else ""

        with patch("mesh.node.doctor.local._write_error", write_error):
            for machine in (DESK, RACK):
                _, found = findings(lab, machine, "disk")
                (message,) = [result["message"] for result in found if result["machine"] == RACK]
                assert str(home) in message
