"""Jobs that wait for other jobs."""

from __future__ import annotations

import shutil
import time
from dataclasses import replace
from pathlib import Path
from unittest.mock import patch

from mesh.engines.options import pack
from mesh.engines.sleep import Options, Sleep, Sleeping
from mesh.model.ids import JobId
from mesh.model.inputs import Inputs
from mesh.model.lineage import STATE_BYTES
from mesh.model.problems.kinds import job_dependencies as kinds
from mesh.model.status import JobState
from mesh.model.traits import Traits
from tests.problems.job_steps import (
    SLEEP_PICTURE,
    for_good,
    lose_offers,
    shrink_disks,
    status_of,
    submit_sleeping,
    wait_for_problem,
)
from tests.problems.lab import Lab, until
from tests.problems.machine_steps import restart
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK


@case(kinds.after_running)
def after_a_running_job(lab: Lab) -> Situation:
    lab.break_frames(1)
    first = lab.submit(frames="1", hangs=True)
    second = lab.submit("--after", first)
    return Situation(second, otherwise=lambda: lab.mesh("edit", second, "--after", "none"))


@case(kinds.after_waiting)
def after_a_job_that_starts_later(lab: Lab) -> Situation:
    first = lab.submit("--start-at", time.strftime("%H:%M", time.localtime(time.time() + 7200)))
    return Situation(lab.submit("--after", first))


@case(kinds.after_paused)
def after_a_paused_job(lab: Lab) -> Situation:
    return Situation(lab.submit("--after", lab.submit("--paused")))


@case(kinds.after_blocked)
def after_a_job_that_no_machine_can_render(lab: Lab) -> Situation:
    first = lab.submit("--paused")
    lab.mesh("edit", first, "--tags", "gpu")
    lab.mesh("resume", first)
    return Situation(lab.submit("--after", first))


@case(kinds.after_blocked)
def third_in_a_chain_whose_first_is_cancelled(lab: Lab) -> Situation:
    first = lab.submit("--paused")
    third = lab.submit("--after", lab.submit("--after", first))
    lab.mesh("cancel", first)
    return Situation(third)


@case(kinds.after_failed)
def after_a_failed_job(lab: Lab) -> Situation:
    lab.break_frames(2)
    first = lab.submit("--paused")
    second = lab.submit("--after", first)
    lab.mesh("resume", first)
    return Situation(second, prepare=lab.break_frames)


@case(kinds.after_cancelled)
def after_a_paused_and_a_cancelled_job(lab: Lab) -> Situation:
    paused, cancelled = lab.submit("--paused"), lab.submit("--paused")
    job = lab.submit("--after", f"{paused},{cancelled}")
    lab.mesh("cancel", cancelled)
    return Situation(job)


def _update(lab: Lab, submit: tuple[object, ...]) -> None:
    """Change the scene of a shot, and submit its next version."""
    Path(str(submit[1])).write_text("2")
    lab.mesh(*submit, "--update")


@case(kinds.after_old_version)
def after_a_failed_job_whose_scene_was_repaired(lab: Lab) -> Situation:
    lab.break_frames(2)
    first, submit = lab.submit("--paused"), lab.last_submit
    second = lab.submit("--after", first)
    lab.mesh("resume", first)
    lab.wait_for_state(first, JobState.FAILED)
    lab.break_frames()
    _update(lab, submit)
    wait_for_problem(lab, second, kinds.after_old_version.name, DESK)
    until(lambda: status_of(lab, second).problems[0].facts["is_done"], lab.client().jobs)
    return Situation(second)


@case(kinds.after_old_version)
def after_a_paused_job_and_a_cancelled_version(lab: Lab) -> Situation:
    paused, first, submit = lab.submit("--paused"), lab.submit("--paused"), lab.last_submit
    job = lab.submit("--after", f"{paused},{first}")
    lab.mesh("cancel", first)
    _update(lab, submit)
    problem = wait_for_problem(lab, job, kinds.after_old_version.name, DESK)
    assert problem.fixes[0].request.body == {"after": [paused, problem.facts["newer"]]}
    until(lambda: status_of(lab, job).problems[0].facts["is_done"], lab.client().jobs)
    return Situation(job)


@case(kinds.input_failed)
def a_frame_of_a_movies_shot_fails(lab: Lab) -> Situation:
    lab.break_frames(2)
    movie_file = lab.farm.new_folder("local") / "shot.mp4"
    shot = lab.submit("--movie", movie_file, "--fps", 24)
    lab.wait_for_state(shot, JobState.FAILED)
    (movie,) = lab.client().job(shot).movies
    return Situation(movie.job, prepare=lab.break_frames)


@case(kinds.replaced_input_failed)
def a_failed_shot_is_submitted_again_with_its_movie(lab: Lab) -> Situation:
    lab.break_frames(2)
    movie_options = ("--movie", lab.farm.new_folder("local") / "shot.mp4", "--fps", 24)
    shot = lab.submit(*movie_options)
    lab.wait_for_state(shot, JobState.FAILED)
    (movie,) = lab.client().job(shot).movies
    lab.break_frames()
    Path(lab.last_submit[1]).write_text("2")
    lab.mesh(*lab.last_submit, *movie_options, "--overwrite")
    return Situation(movie.job)


@case(kinds.after_unknown)
def the_job_before_never_reaches_the_machine(lab: Lab) -> Situation:
    arrive = lose_offers(lab, "shot1")
    job = lab.submit("--after", lab.submit("--paused"))
    return Situation(job, seen_on=RACK, otherwise=arrive)


@case(kinds.input_rendered_again)
def a_movie_is_made_of_frames_that_were_deleted(lab: Lab) -> Situation:
    shrink_disks(lab, desk=1000, rack=1000)  # tiny frames are never evicted
    shot = lab.submit(frames="1", hangs=True)
    until(lambda: status_of(lab, shot).delivery == "delivered", lab.client().jobs)
    time.sleep(6)  # virtual time, in which the caches evict the delivered frame
    shutil.rmtree(lab.folder / "out")
    lab.break_frames(1)
    lab.mesh("encode", shot, "--fps", 24, "-o", lab.farm.new_folder("local") / "shot.mp4", "--detach")
    (movie,) = (job for job in lab.client().jobs() if job.movie)

    def render() -> None:
        lab.break_frames()
        restart(lab, RACK)  # ends the attempt that hangs

    return Situation(movie.job, otherwise=render)


def _bake_and_shot(lab: Lab, **fields) -> tuple[str, str]:
    """Return a paused bake, and a shot that waits for its frames."""
    bake = submit_sleeping(lab, "bake", **fields)
    shot = submit_sleeping(
        lab, "shot", inputs=Inputs(JobId(bytes.fromhex(bake)), (1, 2), SLEEP_PICTURE, window=0)
    )
    lab.mesh("resume", shot)
    return bake, shot


@case(kinds.input_pending)
def a_shot_waits_for_its_bake(lab: Lab) -> Situation:
    bake, shot = _bake_and_shot(lab)
    lab.mesh("edit", bake, "--start-at", time.strftime("%H:%M", time.localtime(time.time() + 7200)))
    lab.mesh("resume", bake)
    return Situation(shot, otherwise=lambda: lab.mesh("edit", bake, "--start-at", "now"))


@case(kinds.input_paused)
def the_shot_of_a_movie_is_paused(lab: Lab) -> Situation:
    shot = lab.submit("--movie", lab.farm.new_folder("local") / "shot.mp4", "--fps", 24, "--paused")
    (movie,) = lab.client().job(shot).movies
    return Situation(movie.job)


@case(kinds.input_blocked)
def no_machine_can_render_a_bake(lab: Lab) -> Situation:
    bake, shot = _bake_and_shot(lab)
    lab.mesh("edit", bake, "--tags", "gpu")
    lab.mesh("resume", bake)
    return Situation(shot)


@case(kinds.input_cancelled)
def a_bake_is_cancelled_while_its_submitter_is_off(lab: Lab) -> Situation:
    """The submitter would cancel the shot by itself."""
    bake, shot = _bake_and_shot(lab)
    lab.stop(DESK)
    lab.mesh("cancel", bake, on=RACK)
    return Situation(shot, seen_on=RACK)


@case(kinds.input_mixed)
def the_runs_of_a_bake_disagree_while_its_submitter_is_off(lab: Lab) -> Situation:
    """The submitter would bake it again by itself."""
    render, states = Sleeping.render, [b"a", b"b"]

    def with_lineage(session, unit, control):
        state = states.pop() if states else b"c"
        return replace(render(session, unit, control), lineage=state * 2 * STATE_BYTES)

    for_good(lab, patch.object(Sleeping, "render", with_lineage))
    chained = Traits(in_order=True, chained=True)
    for_good(
        lab, patch.object(Sleep, "traits", lambda _engine, options: chained if options.seed else Traits())
    )
    bake, shot = _bake_and_shot(lab, traits=chained, options=pack(Options(seed=1)))
    lab.stop(DESK)
    lab.mesh("resume", bake, on=RACK)
    lab.wait_for_state(bake, JobState.DONE, on=RACK)
    return Situation(shot, seen_on=RACK)


@case(kinds.input_unknown)
def the_shot_of_a_movie_never_reaches_the_machine(lab: Lab) -> Situation:
    arrive = lose_offers(lab, "shot1")
    shot = lab.submit("--movie", lab.farm.new_folder("local") / "shot.mp4", "--fps", 24)
    (movie,) = lab.client().job(shot).movies
    return Situation(movie.job, seen_on=RACK, otherwise=arrive)
