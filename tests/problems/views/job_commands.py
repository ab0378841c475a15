"""`mesh jobs --json` and `mesh show --json`."""

from mesh.api.convert import from_json
from mesh.model.problems.problem import SubjectKind
from mesh.model.status import JobStatus
from tests.problems.matching import same


def _lists(lab, machine, problem):
    if problem.subject.kind != SubjectKind.JOB:
        return
    job = problem.subject.id
    listed = [status for status in lab.json("jobs", on=machine) if status["job"] == job]
    yield [found for status in listed for found in from_json(JobStatus, status).problems]
    if listed:
        yield from_json(JobStatus, lab.json("show", job, on=machine)["status"]).problems


def shows(lab, machine, problem):
    for problems in _lists(lab, machine, problem):
        assert any(same(found, problem) for found in problems), problems


def lacks(lab, machine, problem):
    for problems in _lists(lab, machine, problem):
        assert problem.kind not in [found.kind for found in problems]
