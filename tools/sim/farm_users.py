"""Scenarios with many users, one of whom floods the farm. The reference is each user's weight."""

from __future__ import annotations

import random
from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import dataclass, replace
from itertools import pairwise

from mesh.model.ids import JobId
from mesh.model.policy import JobPolicy
from mesh.sched.config import SchedConfig
from mesh.sched.fairness.turns import LOAD_SHARE
from mesh.sched.notifications import UnitStarted
from tools.sim.farm import Farm, begin, farm, job_id, manifest
from tools.sim.log import Log

Figures = dict[str, float]

HOUR = 3600.0
TOLERANCE = 0.1
QUIET = SchedConfig(
    pulse_seconds=4 * HOUR,
    pulse_max_seconds=4 * HOUR,
    roll_call_seconds=4 * HOUR,
    lease_seconds=48 * HOUR,
    settle_seconds=8 * HOUR,
    progress_seconds=48 * HOUR,
    notice_seconds=48 * HOUR,
    audit_share=0.0,
)
"""No node fails here, so the timers that detect failures are slowed down to make a day affordable. Turns,
starvation and stealing keep their real times."""


@dataclass(frozen=True, slots=True)
class User:
    name: str
    machine: int
    jobs: int = 1
    priority: int = 1
    frame_seconds: float = 600.0


def machine_time(
    seed: int,
    nodes: int,
    users: Sequence[User],
    seconds: float,
    config: SchedConfig = QUIET,
    log: Log | None = None,
    check_every: int = 10**9,
) -> list[float]:
    """Let the users submit in this order, and return the fraction of the farm's time that each one gets.

    No job can finish in that time. Frames vary by a fifth, so that the machines do not stay in step.
    """
    user_of_job: dict[JobId, User] = {}

    def frame_seconds(_host: int, job: JobId, frame: int) -> float:
        return user_of_job[job].frame_seconds * random.Random(job + b"%d %d" % (seed, frame)).uniform(
            0.8, 1.2
        )

    sim_farm = farm(
        seed, nodes, config=config, bucket_seconds=frame_seconds, log=log, check_every=check_every
    )
    sim_farm.world.steps = 1
    begin(sim_farm)
    for user in users:
        frames = int(2 * nodes * seconds / user.frame_seconds / user.jobs) + 4 * nodes
        for number in range(user.jobs):
            shot = manifest(f"{user.name} {user.machine} {number} {seed}", frames, buckets=1)
            user_of_job[job_id(shot)] = user
            shot = replace(shot, submitter=f"{user.name}@lab")
            sim_farm.submit(user.machine, shot, JobPolicy(priority=user.priority))
        sim_farm.simulation.run(sim_farm.simulation.now + 1.0)
    # The first user had the farm alone, and those frames are finished first.
    sim_farm.simulation.run(sim_farm.simulation.now + 1.2 * users[0].frame_seconds)
    before = dict(sim_farm.world.spent)
    sim_farm.simulation.run(sim_farm.simulation.now + seconds)
    spent: dict[User, float] = dict.fromkeys(users, 0.0)
    for job, total in sim_farm.world.spent.items():
        spent[user_of_job[job]] += total - before.get(job, 0.0)
    return [spent[user] / (nodes * seconds) for user in users]


def expected_time(users: Sequence[User]) -> list[float]:
    """A name weighs as much as its highest priority, and its machines divide that by their priorities."""
    weights, points = Counter[str](), Counter[str]()
    for user in users:
        weights[user.name] = max(weights[user.name], user.priority)
        points[user.name] += user.priority
    return [weights[user.name] / weights.total() * user.priority / points[user.name] for user in users]


def _check(users: Sequence[User], got: Sequence[float]) -> Figures:
    ratios = [time / due for time, due in zip(got, expected_time(users), strict=True)]
    figures = {"least": min(ratios), "most": max(ratios), "first": ratios[0], "busy": sum(got)}
    assert all(abs(ratio - 1) <= TOLERANCE for ratio in ratios), f"{figures}: {ratios} of the dues of {users}"
    assert sum(got) >= 0.99, f"the farm was busy for only {sum(got):.1%} of the time"
    return figures


def _school(nodes: int) -> list[User]:
    others = (User(f"student{number}", number % nodes) for number in range(1, 3 * nodes // 2))
    return [User("flood", 0, jobs=10 * nodes), *others]


def school_day(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """There are three users for every two machines, and frames take ten minutes. One user submits ten jobs
    for each machine. Over a day, each user gets an equal share. The full size has 20 machines."""
    users = _school(nodes)
    return _check(users, machine_time(seed, nodes, users, 24 * HOUR, QUIET, log, check_every))


def drawn_users(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Users differ in priority, number of jobs and length of frames, and some share a name."""
    rng = random.Random(f"{seed}/users")
    places = [(name, machine) for name in "abcde" for machine in range(nodes)]
    users = [
        User(name, machine, rng.choice((1, 1, 3, 10)), rng.choice((1, 1, 2)), rng.choice((200, 600, 1200)))
        for name, machine in rng.sample(places, rng.randint(3, 6))
    ]
    # The cap on one user's share is not part of the reference.
    config = replace(QUIET, job_share=1.0)
    return _check(users, machine_time(seed, nodes, users, 48 * HOUR, config, log, check_every))


LOAD_SECONDS = 8.0
SHORT_FRAME_SECONDS = 2.0


def slow_loading_farm(
    seed: int, nodes: int, floods: Sequence[int], log: Log | None = None, check_every: int = 10**9
) -> Farm:
    """Return a farm whose scenes load slowly. Each number in `floods` is one user's count of endless jobs."""
    sim_farm = farm(seed, nodes, config=QUIET, log=log, check_every=check_every)
    world = sim_farm.world
    world.bucket_seconds = lambda *_: SHORT_FRAME_SECONDS * sim_farm.rng.uniform(0.8, 1.2)
    world.opening_seconds, world.steps = lambda _host: LOAD_SECONDS, 0
    begin(sim_farm)
    for user, jobs in enumerate(floods):
        for number in range(jobs):
            submit_as(sim_farm, f"flood{user}", f"shot{number}", 4000)
    return sim_farm


def submit_as(sim_farm: Farm, user: str, name: str, frames: int) -> JobId:
    shot = manifest(f"{user} {name}", frames, buckets=1)
    return sim_farm.submit(0, replace(shot, submitter=f"{user}@lab"))


def short_job_seconds(sim_farm: Farm, user: str) -> float:
    """Submit three frames, and return how long they take."""
    job = submit_as(sim_farm, user, f"short {sim_farm.simulation.now}", 3)
    return sim_farm.run_until_done(job, HOUR)


def loading_share(sim_farm: Farm, seconds: float) -> float:
    """Run the farm, and return the fraction of its time that goes into loading scenes."""
    before = sim_farm.world.loading
    sim_farm.simulation.run(sim_farm.simulation.now + seconds)
    return (sim_farm.world.loading - before) / (seconds * len(sim_farm.hosts))


def longest_pause(sim_farm: Farm, job: JobId) -> float:
    """Return the longest time since its first frame in which no frame of the job began."""
    notices = sim_farm.notifications(UnitStarted)
    starts = [at for at, _, started in notices if isinstance(started, UnitStarted) and started.job == job]
    return max(later - earlier for earlier, later in pairwise([*starts, sim_farm.simulation.now]))


def newcomers(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Users flood the farm with scenes that load slowly. Loading takes little of the time, and
    still a newcomer's three frames wait only for the frames that have begun."""
    rng = random.Random(f"{seed}/newcomers")
    floods = [rng.choice((1, 2, 3)) for _ in range(rng.randint(1, 3 * nodes))]
    sim_farm = slow_loading_farm(seed, nodes, floods, log, check_every)
    simulation = sim_farm.simulation
    sim_farm.world.open_scenes = rng.choice((1, 2, 2))
    simulation.run(200.0)
    loading = loading_share(sim_farm, 900.0)
    # Long turns cost 5 %, and the rule against starvation adds its loads.
    assert loading <= 0.1, f"loading takes {loading:.1%} with floods of {floods} jobs"
    waits = []
    for number in range(4):
        simulation.run(simulation.now + rng.uniform(30.0, 100.0))
        waits.append(short_job_seconds(sim_farm, f"newcomer{number % 2}"))
    assert max(waits) <= 45.0, f"three frames took {waits} s beside floods of {floods} jobs"
    return {"loading": loading, "seconds": max(waits)}


def share_beside_short_jobs(sim_farm: Farm, users: int, pause: float, seconds: float) -> tuple[float, float]:
    """Return the seconds that the only job of a farm of one node gets, and those that it is due, while each of
    `users` submits ten frames `pause` seconds after the last ones were done. Its own loads count as its time."""
    simulation, jobs = sim_farm.simulation, sim_farm.scheduler(0)._core.jobs
    ((film, rendered),) = sim_farm.world.spent.items()
    loads, end, due = jobs[film].work.loads, simulation.now + seconds, 0.0
    submits_at = {f"student{number}": simulation.now + 7.0 * number for number in range(users)}
    waiting: dict[str, JobId] = {}
    while simulation.now < end:
        for user in [user for user, at in submits_at.items() if at <= simulation.now]:
            waiting[user] = submit_as(sim_farm, user, f"test {submits_at.pop(user)}", 10)
        simulation.run(simulation.now + SHORT_FRAME_SECONDS)
        due += SHORT_FRAME_SECONDS / (1 + len(waiting))
        for user in [user for user, job in waiting.items() if sim_farm.is_done_anywhere(job)]:
            del waiting[user]
            submits_at[user] = simulation.now + pause
    loading = (jobs[film].work.loads - loads) * LOAD_SECONDS
    return sim_farm.world.spent[film] - rendered + loading, due


def short_jobs(seed: int, nodes: int, log: Log | None, check_every: int) -> Figures:
    """Several users keep submitting short jobs to one node. A long job gets its share, apart from a turn that
    it may still be owed."""
    assert nodes == 1, "the reference is the share of one node"
    rng = random.Random(f"{seed}/short jobs")
    users, pause = rng.randint(3, 6), rng.choice((0.0, 30.0, 60.0))
    sim_farm = slow_loading_farm(seed, 1, [1], log, check_every)
    sim_farm.simulation.run(200.0)
    got, due = share_beside_short_jobs(sim_farm, users, pause, HOUR / 2)
    limit = (1 - TOLERANCE) * due - LOAD_SECONDS / LOAD_SHARE
    assert got >= limit, (
        f"the long job got {got:.0f} s of {due:.0f} s beside {users} users who pause {pause} s"
    )
    return {"share": got / due}


STORIES: dict[str, tuple[int, Callable[[int, int, Log | None, int], Figures]]] = {
    "farm-school-day": (4, school_day),
    "farm-users": (3, drawn_users),
    "farm-newcomers": (1, newcomers),
    "farm-short-jobs": (1, short_jobs),
}
"""By name: the default number of nodes, and the scenario."""
