"""`mesh doctor` lists every problem that is not routine, once."""

from mesh.model.doctor import Severity
from mesh.model.ids import short
from mesh.model.problems.kinds import machines, services, templates
from mesh.model.problems.problem import SubjectKind
from tests.problems.matching import without_amounts

_WITH_DETAILS = (
    machines.disk_low.name,
    machines.engine_unusable.name,
    templates.refused.name,
    services.notifications_failing.name,
)
"""The doctor's own probe reports these, with paths that other views may not show."""


def _results(lab, machine, problem):
    is_machine = problem.subject.kind == SubjectKind.MACHINE
    results = lab.client(machine).doctor(() if is_machine else (machine,)).results
    if is_machine:
        results = [result for result in results if result.machine == problem.subject.name]
    elif problem.subject.kind == SubjectKind.JOB:
        label = f"{problem.subject.name} ({short(bytes.fromhex(problem.subject.id))}): "
        results = [result for result in results if result.message.startswith(label)]
    elif problem.subject.kind != SubjectKind.FARM:
        results = [result for result in results if result.message.startswith(f"{problem.subject.name}: ")]
    return [result for result in results if result.kind == problem.kind]


def shows(lab, machine, problem):
    results = _results(lab, machine, problem)
    if problem.is_routine:
        assert not results
        return
    if problem.kind not in _WITH_DETAILS:
        sentence = without_amounts(problem.sentence).lower().rstrip(".")
        results = [result for result in results if sentence in without_amounts(result.message).lower()]
        assert all(fix.command in result.fix for result in results for fix in problem.fixes), results
    assert len(results) == 1, results
    assert not results[0].reported_by
    if problem.subject.kind == SubjectKind.JOB:
        assert results[0].severity is Severity.WARNING


def lacks(lab, machine, problem):
    assert not _results(lab, machine, problem)
