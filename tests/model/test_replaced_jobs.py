"""A paused job whose files another job has taken over is not only told to resume, which would write nothing."""

from mesh.model.delivery import DeliveryState
from mesh.model.problems.kinds.job_controls import paused
from mesh.model.problems.problem import Topic
from mesh.model.status import JobState
from mesh.model.status_problems import ref_of, with_problem, without_obsolete_problems
from tests.support.statuses import job_status


def paused_job(delivery, **fields):
    job = job_status("hall", state=JobState.PAUSED, delivery=delivery, **fields)
    return without_obsolete_problems(with_problem(job, Topic.WAITING, paused(ref_of(job))))


def commands(job):
    (problem,) = job.problems
    return [fix.command.replace(job.short, "JOB") for fix in problem.fixes]


def test_the_machine_that_writes_its_frames_can_take_the_files_back():
    job = paused_job(DeliveryState.REPLACED, destination="/film/hall.#.exr")
    assert job.waiting.startswith("it is paused, and another job has taken over its files; ")
    assert commands(job) == ["mesh cancel JOB", "mesh collect JOB --deliver --overwrite", "mesh resume JOB"]
    assert "/film" not in repr(job.problems)
    assert without_obsolete_problems(job) == job


def test_another_machine_cannot():
    assert commands(paused_job(DeliveryState.REPLACED)) == ["mesh cancel JOB", "mesh resume JOB"]


def test_a_job_that_has_its_files_is_only_resumed():
    assert commands(paused_job(DeliveryState.NONE)) == ["mesh resume JOB"]
