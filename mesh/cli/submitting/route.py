"""What `mesh submit` adds to `plan_and_submit`: typed options, messages, questions, and a node if none is running."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from contextlib import AbstractContextManager, ExitStack, contextmanager, nullcontext
from functools import cache, partial
from pathlib import Path

import click

from mesh.cli.following.waiting import CommandNode, report_left
from mesh.cli.jobs.collect import nothing_to_write
from mesh.cli.local.consent import before_submitting
from mesh.cli.options.spec import typed_spec
from mesh.cli.shared.common import telling
from mesh.cli.shared.misuse import print_error, slips
from mesh.cli.shared.solo import any_node, is_farm_member
from mesh.cli.submitting.command import TYPED, SubmitCommand
from mesh.cli.submitting.farm import NO_ANSWER, find_farm
from mesh.cli.submitting.finishing import awaited_job, finish_and_summarize
from mesh.cli.submitting.interrupted import PerhapsSubmitted, end_line_of_ctrl_c
from mesh.cli.submitting.planning import detach_flag, print_notes, require_node
from mesh.cli.submitting.sent_request import SentRequest
from mesh.cli.submitting.storing import storing_progress
from mesh.control.client import Client
from mesh.errors import ExitCode, MeshError
from mesh.jobs.files.sending import Progress
from mesh.jobs.planning.caller import Caller
from mesh.jobs.planning.plan import PlannedJob
from mesh.jobs.planning.planner import Planner
from mesh.jobs.planning.submitting import PlanSubmission
from mesh.jobs.planning.whole import SubmitRoute, plan_and_submit
from mesh.model.words import harmless
from mesh.system import processes

_MANY = 10


class FarmUnreachable(MeshError):
    """{flag} leaves the job to the mesh, but no node is running on this machine and no other machine answers. Start this
    machine's node with `mesh join`, which keeps the job until they are back."""

    exit_code = ExitCode.NO_MESH


class CommandRoute(SubmitRoute):
    def __init__(self, caller: Caller, files: Sequence[Path], job_options: list[str] | None) -> None:
        """`files` are job files if there are `job_options`, the words beside them. Otherwise they are scenes."""
        super().__init__(caller)
        self._files, self._job_options = files, job_options
        self._context = click.get_current_context()
        self._request = SentRequest(self._context.meta[TYPED])
        self._connection = ExitStack()
        """It outlasts the submission, because a temporary node must run until the frames are written."""
        self._node: CommandNode | None = None
        self._submission: PlanSubmission | None = None
        self._job_count = 0

    def submit_and_finish(self) -> ExitCode:
        """Submit the request, follow its jobs or detach from them, and print the summary. Raises NodeIsNeeded."""
        try:
            with self._connection:
                submitted = plan_and_submit(self)
                code = finish_and_summarize(self._request, submitted, self._node)
        except KeyboardInterrupt:  # while jobs are being followed, `wait_for_jobs` handles it
            if self._submission is None or not self._submission.may_exist:
                raise
            end_line_of_ctrl_c()
            raise PerhapsSubmitted() from None
        except MeshError as error:
            if not self._request.summary:
                raise
            print_error(error)
            code = error.exit_code
        # Like any other error, the summary of a request that has not succeeded goes to standard error.
        for line in self._request.summary:
            click.echo(harmless(line), err=code is not ExitCode.DONE)
        return code

    def plan(self, planner: Planner) -> list[PlannedJob]:
        mistakes = slips()
        if self._job_options is None:
            plan = planner.together(planner.plan(typed_spec(*self._files), mistakes), mistakes)
        else:
            from mesh.jobs.planning.job_files import plan_job_files

            command = self._context.command
            assert isinstance(command, SubmitCommand)
            overrides = cache(partial(command.overrides, self._context, self._job_options))
            plan = plan_job_files(planner, self._files, overrides, mistakes)
        mistakes.tell()
        return plan

    def review(self, plan: Sequence[PlannedJob]) -> None:
        """Print the plan's notes, and ask for the permission to run its programs. Raises NodeIsNeeded."""
        unfinished = [job for job in plan if job.update and (job.has_work or job.update.stays_stale)]
        if unfinished and not self.caller.is_dry_run:
            require_node(unfinished[0].spec)
        needed = [job for job in plan if job.update is None or job.has_work]
        print_notes((note for job in needed for note in job.notes), names_jobs=len(plan) > 1)
        if self.caller.is_dry_run:
            return
        for name in dict.fromkeys(job.scene.engine.name for job in needed if job.scene.engine.runs_programs):
            before_submitting(name)
        for job in plan:
            if not (job.frames or job.update):
                nothing_to_write(None, job.pattern, job.spec.as_json)
        self._request.begin(plan)

    def connect(self, plan: Sequence[PlannedJob]) -> Client:
        """Raises FarmUnreachable, and the errors of `any_node`."""
        jobs = [job for job in plan if job.frames or job.update]
        self._job_count = len(jobs)
        client, is_temporary = self._connection.enter_context(any_node(self.caller.paths))
        in_farm = is_temporary and is_farm_member(self.caller.paths)
        if in_farm:
            _join_farm(client, jobs)
        self._node = CommandNode(client, is_temporary, in_farm)
        return client

    @contextmanager
    def sending(self, submission: PlanSubmission) -> Iterator[None]:
        self._submission = submission
        try:
            with (
                telling(f"Submitting {self._job_count} jobs.") if self._job_count > _MANY else nullcontext(),
                processes.interrupt_on_terminate(),
            ):
                yield
        except BaseException:
            report_left([awaited_job(job) for job in submission.jobs if not job.planned.update])
            raise

    def storing(self) -> AbstractContextManager[Progress]:
        return storing_progress()


def _join_farm(client: Client, jobs: Sequence[PlannedJob]) -> None:
    """Have a member's temporary node find the other machines. Raises FarmUnreachable if a job is to be left with them."""
    if find_farm(client, [name for job in jobs for name in job.spec.after]):
        return
    for job in jobs:
        if job.spec.detaches:
            raise FarmUnreachable(flag=detach_flag(job.spec))
    click.echo(NO_ANSWER, err=True)
