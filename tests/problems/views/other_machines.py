"""Every machine gives the same reason why no machine renders a job. Only the fixes may differ."""

from mesh.model.problems.kinds import job_data, job_machines
from tests.problems.lab import until

_KINDS = {
    kind.name
    for kind in (
        job_machines.no_machine,
        job_machines.too_large,
        job_machines.machines_do_not_render,
        job_machines.machines_held,
        job_machines.machines_drained,
        job_machines.build_gone,
        job_machines.template_missing,
        job_machines.renderer_missing,
        job_machines.machines_lack_software,
        job_data.scene_lost,
    )
}


def _has(client, problem):
    return (problem.kind, problem.subject) in [(found.kind, found.subject) for found in client.problems()]


def _clients(lab, problem):
    return map(lab.client, lab.running) if problem.kind in _KINDS else ()


def shows(lab, _machine, problem):
    for client in _clients(lab, problem):
        until(lambda client=client: _has(client, problem), client.problems)
        if problem.kind == job_machines.no_machine.name:
            assert problem.sentence in [found.sentence for found in client.problems()]


def lacks(lab, _machine, problem):
    for client in _clients(lab, problem):
        until(lambda client=client: not _has(client, problem), client.problems)
