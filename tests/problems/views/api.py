"""The control API: the list of problems, the status, and the job itself."""

from mesh.model.problems.problem import SubjectKind, Topic
from mesh.model.status_problems import problem_of, ref_of
from tests.problems.matching import same


def _lists(lab, machine, problem):
    client = lab.client(machine)
    status = client.status()
    yield client.problems()
    yield status.all_problems
    if problem.subject.kind != SubjectKind.JOB:
        yield client.farm_status().problems
    elif any(job.job == problem.subject.id for job in status.jobs):
        yield client.job(problem.subject.id).status.problems


def shows(lab, machine, problem):
    for problems in _lists(lab, machine, problem):
        assert any(same(found, problem) for found in problems), problems
    if problem.topic in (Topic.WAITING, Topic.DELIVERY, Topic.OUTDATED):
        job = lab.client(machine).job(problem.subject.id).status
        if job.submitter_node:
            assert ref_of(job).is_own == (job.submitter_node == lab.client(machine).status().me)
        holder = (job.movie or job) if problem.topic == Topic.WAITING else job
        assert getattr(holder, problem.topic) == problem_of(job, problem.topic).message


def lacks(lab, machine, problem):
    for problems in _lists(lab, machine, problem):
        assert (problem.kind, problem.subject) not in [(found.kind, found.subject) for found in problems]
