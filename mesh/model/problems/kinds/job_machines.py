"""Jobs that lack machines."""

# The subject and the facts go into the problem, even if the words do not use them.
# ruff: noqa: ARG001

from __future__ import annotations

from dataclasses import replace

from mesh.model.problems.actions import JobRef, look_at
from mesh.model.problems.fix import Action, Fix, Remedy, advice
from mesh.model.problems.kind import Words, kind
from mesh.model.problems.problem import Outlook, Problem, Topic
from mesh.model.words import listed


@kind("job-no-machine", Outlook.NEEDS_PERSON, Topic.WAITING)
def no_machine(job: JobRef, remedy: Remedy, *, reasons: str) -> Words:
    """No online machine meets the job's requirements."""
    sentence = f"no online node can render it: {reasons}"
    fixes = (*remedy.fixes, advice("Start a machine that can render it"))
    return Words("No machine can render it", sentence, fixes, f"{sentence}; start one that can{remedy.words}")


@kind("job-too-large", Outlook.NEVER, Topic.WAITING)
def too_large(job: JobRef, remedy: Remedy, *, reasons: str, memory_bytes: int) -> Words:
    """The job needs more memory than any machine has."""
    sentence = f"no online node can render it: {reasons}"
    smaller = advice("Add a machine with more memory, or submit a version that needs less")
    fixes = (smaller, job.cancel().offer("Cancel it"))
    return Words(
        "Too large for every machine", sentence, fixes, f"{sentence}; start one that can{remedy.words}"
    )


@kind("job-machines-off", Outlook.NEEDS_PERSON, Topic.WAITING)
def machines_off(job: JobRef, remedy: Remedy, *, reasons: str, machines: str) -> Words:
    """Only machines that are off can render the job."""
    sentence = f"no online node can render it: {reasons}; it continues when {machines} is back"
    fixes = (advice(f"Start {machines}"), *remedy.fixes)
    return Words(f"Waiting for {machines}", sentence, fixes, sentence + remedy.words)


@kind("job-machines-removed", Outlook.NEVER, Topic.WAITING)
def machines_removed(job: JobRef) -> Words:
    """The job is restricted to machines that were removed from the farm."""
    sentence = "it may run only on nodes that were removed from the mesh"
    return Words("Its machines were removed", sentence, (job.lift("on").offer("Allow other nodes"),))


@kind("job-machines-do-not-render", Outlook.NEEDS_PERSON, Topic.WAITING)
def machines_do_not_render(job: JobRef, *, machines: tuple[str, ...]) -> Words:
    """The job is restricted to machines that only submit and collect."""
    verb = "renders" if len(machines) == 1 else "render"
    sentence = f"it may run only on {listed(machines)}, which {verb} nothing"
    allow = job.lift("on").offer("Allow other nodes")
    message = f"{sentence} (mesh join --no-render); {allow.proposal}"
    return Words("Its machines do not render", sentence, (allow,), message)


@kind("job-machines-held", Outlook.PASSES, Topic.WAITING, is_routine=True)
def machines_held(job: JobRef, remedy: Remedy, *, holds: str) -> Words:
    """The machines that can render the job are in use, or outside their hours."""
    return _held("Waiting for a free machine", holds, remedy)


@kind("job-machines-drained", Outlook.NEEDS_PERSON, Topic.WAITING)
def machines_drained(job: JobRef, remedy: Remedy, resume: Action | None, *, holds: str) -> Words:
    """Somebody has drained the machines that can render the job, or has marked them as busy without an end."""
    words = _held("Its machines are set not to render", holds, remedy)
    fix = resume.offer("Let them render again") if resume else advice("Ask their users to free them")
    return replace(words, fixes=(fix, *words.fixes))


def _held(short: str, holds: str, remedy: Remedy) -> Words:
    sentence = f"{holds}; the job continues when a node is available"
    details = look_at("machine", "list").offer("See when they render again")
    return Words(
        short, sentence, (*remedy.fixes, details), f"{sentence} (see `{details.command}`){remedy.words}"
    )


@kind("job-build-gone", Outlook.NEVER, Topic.WAITING)
def build_gone(job: JobRef, *, build: str) -> Words:
    """The machines have another build of the renderer than the one that the job was submitted for."""
    sentence = f"the renderer has changed since it was submitted, and no online node has {build} any more"
    return Words("The renderer has changed", sentence, (job.resubmit().offer("Render it again"),))


@kind("job-needs-newer-release", Outlook.NEEDS_PERSON, Topic.WAITING)
def needs_newer_release(job: JobRef, *, features: str, newer: str) -> Words:
    """The job uses a feature that the releases of all render machines lack."""
    sentence = f"it needs {features}, which no render node has"
    upgrade = advice(f"Upgrade one to the release that {newer} runs")
    details = look_at("nodes").offer("See the releases")
    message = f"{sentence}; {upgrade.proposal} (`{details.command}` shows the releases)"
    return Words("The machines need an upgrade", sentence, (upgrade, details), message)


@kind("job-machines-lack-software", Outlook.PASSES, Topic.MACHINES)
def machines_lack_software(
    job: JobRef, fixes: tuple[Fix, ...], *, able: int, total: int, reasons: str
) -> Words:
    """The job renders, but more machines would join if they had its Blender."""
    message = ". ".join((reasons, *(fix.sentence for fix in fixes)))
    return Words(f"Only {able} of {total} machines can render it", reasons, fixes, message)


@kind("job-disks-full", Outlook.NEEDS_PERSON, Topic.WAITING)
def disks_full(job: JobRef, *, machines: str, count: int) -> Words:
    """The machines that can render the job have no disk space."""
    sentence = _no_space(machines, count)
    free = advice("Free some there, or collect or delete finished jobs")
    details = look_at("jobs").offer("See the jobs")
    message = f"{sentence}; {free.proposal} (see `{details.command}`)"
    return Words(f"No disk space on {machines}", sentence, (free, details), message)


@kind("job-disks-full-uncollected", Outlook.NEEDS_PERSON, Topic.WAITING)
def disks_full_uncollected(
    job: JobRef, deliver: Action, *, machines: str, count: int, submitter: str
) -> Words:
    """The machines' disks are full, and no machine writes the job's finished frames to a folder."""
    sentence = _no_space(machines, count)
    write = deliver.offer(f"Have {submitter} write the finished ones")
    message = f"{sentence}; free some there, or have {submitter} write the finished ones, by running there: {write.command}"
    return Words(
        f"No disk space on {machines}", sentence, (write, advice("Free some disk space there")), message
    )


@kind("job-disks-full-delivering", Outlook.PASSES, Topic.WAITING)
def disks_full_delivering(job: JobRef, *, machines: str, count: int, cause: Problem | None) -> Words:
    """The machines' disks are full until the finished frames are delivered. A delivery that is held is a problem of its own."""
    sentence = f"{_no_space(machines, count)} until the finished ones are delivered"
    message = f"{sentence}; {cause.message}" if cause else sentence
    return Words("Disks full until frames are delivered", sentence, message=message)


def _no_space(machines: str, count: int) -> str:
    return f"{machines} {'has' if count == 1 else 'have'} no disk space for more frames"


@kind("job-site-unreachable", Outlook.PASSES, Topic.WAITING)
def site_unreachable(job: JobRef, *, sites: str) -> Words:
    """The job is restricted to a site that this machine cannot reach."""
    return Words(f"Cannot reach {sites}", f"{sites} is unreachable; the job continues when that site is back")


@kind("job-outside-transfer-hours", Outlook.PASSES, Topic.WAITING, is_routine=True)
def outside_transfer_hours(job: JobRef, *, sites: str) -> Words:
    """The scene may not cross a link at this hour. `sites` is empty for this site's own link."""
    link = f"the link to {sites}" if sites else "this site's link"
    sentence = f"{link} is outside its transfer hours"
    details = look_at("sites", where=f"a machine at {sites}" if sites else "").offer("See when they begin")
    message = f"{sentence}; `{details.command}`{' there' if sites else ''} shows when they begin"
    return Words("Waiting for transfer hours", sentence, (details,), message)
