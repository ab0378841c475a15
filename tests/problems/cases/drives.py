"""Drives and watched folders of the submitter."""

from __future__ import annotations

import errno
import os
from unittest.mock import patch

from mesh.model.problems.kinds import drives as kinds
from mesh.model.problems.problem import SubjectKind
from tests.problems.cases.deliveries import render_onto_troubled_drive
from tests.problems.drives import begin, new_drive
from tests.problems.job_steps import wait_for_problem
from tests.problems.lab import Lab, until
from tests.problems.machine_steps import during
from tests.problems.registry import Situation, case
from tests.problems.watcher import JOB_FILE, watch


@case(kinds.absent)
def a_drive_is_unplugged(lab: Lab) -> Situation:
    _, mount, plug_in = render_onto_troubled_drive(lab, "is unplugged")
    return Situation(mount, otherwise=plug_in)


@case(kinds.swapped)
def a_drive_is_swapped(lab: Lab) -> Situation:
    _, mount, swap_back = render_onto_troubled_drive(lab, "is swapped")
    return Situation(mount, otherwise=swap_back)


@case(kinds.silent)
def a_drive_hangs(lab: Lab) -> Situation:
    _, mount, recover = render_onto_troubled_drive(lab, "hangs")
    return Situation(mount, otherwise=recover)


def _troubled_folder(lab: Lab) -> str:
    """Return the ID of the folder. Its problem must not reveal where it is."""

    def find():
        problems = lab.client().problems()
        return next((found for found in problems if found.subject.kind == SubjectKind.WATCHED_FOLDER), None)

    problem = until(find, lab.client().problems)
    assert str(lab.farm.root) not in repr(problem)
    return problem.subject.id


@case(kinds.folder_unreadable)
def a_watched_folder_is_missing(lab: Lab) -> Situation:
    folder = lab.folder / "queue"
    watch(lab, folder)
    return Situation(_troubled_folder(lab), otherwise=folder.mkdir)


@case(kinds.folder_silent)
def the_server_of_a_watched_folder_hangs(lab: Lab) -> Situation:
    drive = new_drive(lab)
    watch(lab, drive.mount)
    recover = begin(lab, drive.troubled("hangs"))
    return Situation(_troubled_folder(lab), otherwise=recover)


@case(kinds.folder_restarting)
def a_watcher_exits(lab: Lab) -> Situation:
    repaired = lab.folder / "repaired"
    watch(lab, lab.folder, starts=repaired.exists)
    return Situation(_troubled_folder(lab), otherwise=repaired.touch)


@case(kinds.files_refused)
def a_watched_job_file_has_a_typing_error(lab: Lab) -> Situation:
    file = lab.folder / "shot.toml"
    file.write_text(JOB_FILE.replace("frames", "frmaes"))
    (lab.folder / "scene.txt").write_text("1")
    watch(lab, lab.folder)
    folder = _troubled_folder(lab)
    assert "frmaes" in wait_for_problem(lab, folder, kinds.files_refused.name).sentence
    return Situation(folder, otherwise=lambda: file.write_text(JOB_FILE))


@case(kinds.file_inaccessible)
def a_watched_folder_is_read_only(lab: Lab) -> Situation:
    (lab.folder / "shot.toml").write_text(JOB_FILE)
    (lab.folder / "scene.txt").write_text("1")
    read_only = OSError(errno.EROFS, os.strerror(errno.EROFS))
    allow = during(lab, patch("mesh.services.watching.attempt.take_claim", side_effect=read_only))
    watch(lab, lab.folder)
    return Situation(_troubled_folder(lab), otherwise=allow)
