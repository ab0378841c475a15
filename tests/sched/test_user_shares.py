"""The farm is divided among users first, and an admin can cap what the other members ask for."""

from __future__ import annotations

from collections import Counter
from dataclasses import replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.model.caps import NO_CAPS, MemberCaps
from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import JobId, NodeId
from mesh.model.live_status import LiveNotice, SessionNumber, category_checksum
from mesh.model.policy import JobPolicy
from mesh.node.status.job_context import JobContext
from mesh.sched.config import SchedConfig
from mesh.sched.events import EditJobRegister, SetCaps
from mesh.sched.fairness.allotment import allot
from mesh.sched.fairness.balance import Balance
from mesh.sched.fairness.shares import Demand, fair_shares
from mesh.sched.notifications import UnitStarted
from mesh.wire.effects import Render
from mesh.wire.jobs import EditName
from mesh.wire.ledger import Hint, JobSummary
from tests.support.sched_bench import ME, A, B, Bench
from tests.support.waits import wait_message
from tools.sim.farm import begin, farm, manifest
from tools.sim.farm_users import (
    HOUR,
    QUIET,
    TOLERANCE,
    User,
    loading_share,
    longest_pause,
    machine_time,
    share_beside_short_jobs,
    short_job_seconds,
    slow_loading_farm,
    submit_as,
)


def demands_of(*rows):
    """Each row is a user, a machine, a priority and the nodes that the job can use."""
    return [
        Demand(JobId(b"%d" % number), priority, "", max_nodes, user, machine.encode())
        for number, (user, machine, priority, max_nodes) in enumerate(rows)
    ]


@pytest.mark.parametrize(
    ("rows", "expected"),
    [
        ([("ann", "x", 1, 99)] * 3 + [("ben", "y", 1, 99)], [2, 2, 2, 6]),
        ([("ann", "x", 2, 99), ("ben", "y", 1, 99)], [8, 4]),
        ([("ann", "x", 3, 99), ("ann", "x", 1, 99), ("ben", "y", 3, 99)], [4.5, 1.5, 6]),
        ([("ann", "x", 9, 0), ("ann", "x", 1, 99), ("ben", "y", 1, 99)], [0, 6, 6]),
        ([("ann", "x", 1, 2), ("ben", "y", 1, 99)], [2, 10]),
        ([("lab", "x", 1, 99)] * 2 + [("lab", "y", 1, 99), ("ben", "z", 1, 99)], [1.5, 1.5, 3, 6]),
        ([("ann", "x", 100, 9)] * 2 + [("ben", "y", 1, 9)], [4.5, 4.5, 3]),
        ([("ann", "x", 100, 9)] * 2 + [("ben", "y", 1, 1)], [5.5, 5.5, 1]),
    ],
    ids=["flood", "priority", "highest", "cannot-run", "unused", "one-name", "cap", "cap-unused"],
)
def test_twelve_nodes_are_divided_by_user_then_machine_then_job(rows, expected):
    assert list(fair_shares(demands_of(*rows), 12, user_cap=9).values()) == pytest.approx(expected)


@given(
    st.lists(
        st.tuples(st.sampled_from("abc"), st.integers(1, 5), st.sampled_from("xy")), min_size=1, max_size=5
    )
)
def test_more_jobs_of_the_same_kind_take_nothing_from_other_users(rows):
    def by_user(rows):
        demands = [Demand(JobId(b"%d" % at), row[1], row[2], 99, row[0]) for at, row in enumerate(rows)]
        shares = fair_shares(demands, 20)
        return [sum(shares[demand.job] for demand in demands if demand.user == user) for user in "abc"]

    assert by_user(rows + rows[:1] * 7) == pytest.approx(by_user(rows), abs=1e-6)


def test_users_who_need_the_same_few_nodes_divide_those():
    nodes = tuple(NodeId(bytes([number]) * 32) for number in range(8))
    demands = demands_of(*[("ann", "x", 1, 2)] * 4, ("ben", "y", 1, 2), ("cy", "z", 1, 8))
    able = {demand.job: nodes[: int(demand.max_nodes)] for demand in demands}
    parts = allot(demands, fair_shares(demands, 8), able, b"")
    assert sum(parts[node].get(demands[4].job, 0) for node in nodes[:2]) == pytest.approx(1)
    assert all(sum(here.values()) <= 1 + 1e-6 for here in parts.values())


def test_a_user_who_had_no_work_for_a_night_does_not_take_the_next_day():
    balance, ann, ben = Balance(), ("ann",), ("ben",)
    balance.set_weights({ann: (1, 0), ben: (1, 0)})
    for _ in range(60):
        balance.pass_over([ben], ann, kept=10)
        balance.charge(ann, 600)
    balance.charge(ben, 1200)
    assert balance.order(600)[0] == ann


def test_a_debt_outlives_its_account_and_is_written_off_in_time():
    balance, ann, ben = Balance(), ("ann",), ("ben",)
    balance.set_weights({ann: (1, 0), ben: (1, 0)})
    balance.charge(ben, 100)
    balance.set_weights({ann: (1, 0)})
    assert balance.owed((), apart_from=()) == 50
    balance.charge(ann, 600)
    assert balance.owed((), apart_from=()) == 0


def minutes_until_served(balance, newcomer, other):
    balance.set_weights({other: (1, 0), newcomer: (1, 0)})
    minutes = 0
    while balance.order(0)[0] != newcomer:
        balance.charge(other, 60)
        minutes += 1
    return minutes


def test_a_newcomer_does_not_repay_a_long_frame_that_another_user_had_an_hour_ago():
    balance, ann, ben = Balance(), ("ann",), ("ben",)
    balance.set_weights({ann: (1, 0), ben: (1, 0)})
    balance.charge(ben, 4 * HOUR)
    balance.set_weights({ann: (1, 0)})
    for _ in range(60):
        balance.charge(ann, 60)
    assert minutes_until_served(balance, ("cy",), ann) <= 11


def test_a_long_job_keeps_its_share_beside_a_stream_of_long_stills():
    balance, ann, minutes = Balance(), ("ann",), 0
    for number in range(40):
        student = (f"student{number}",)
        minutes += minutes_until_served(balance, student, ann)
        for _ in range(60):
            balance.charge(student, 60)
        balance.set_weights({ann: (1, 0)})
    assert minutes / (minutes + 40 * 60) > 0.4


def test_a_user_s_debt_is_repaid_by_the_machine_that_caused_it():
    balance, slow, quick, ben = Balance(), ("ann", "slow"), ("ann", "quick"), ("ben", "desk")
    balance.set_weights({slow: (1, 0), quick: (0, 0), ben: (1, 0)})
    balance.charge(slow, 1200)  # Half of this frame is more than it was due.
    balance.set_weights({slow: (0, 0), quick: (1, 0), ben: (1, 0)})
    balance.charge(ben, 1200)  # Now the other machine was due half, and got nothing.
    balance.set_weights({slow: (1, 0), quick: (1, 0), ben: (2, 0)})
    balance.charge(quick, 1100)
    assert balance.order(0).index(quick) < balance.order(0).index(slow)


def shot(user, name, frames=400):
    return replace(manifest(name, frames=frames, buckets=1), submitter=f"{user}@desk")


def seconds_by_user(bench, users, frame_seconds, count):
    spent = Counter()
    for number in range(count):
        # The next unit may already be queued in the engine.
        render = [effect for effect in bench.effects if isinstance(effect, Render)][number]
        spent[users[render.job]] += frame_seconds[users[render.job]]
        bench.wait(frame_seconds[users[render.job]])
        bench.finish(render, bytes([number]))
    return {user: seconds / spent.total() for user, seconds in spent.items()}


@pytest.mark.parametrize(("by_user", "bens"), [(True, 1 / 2), (False, 1 / 6)])
def test_a_flood_of_starved_jobs_takes_nothing_from_another_user(by_user, bens):
    bench = Bench(config=replace(QUIET, shares_by_user=by_user, starved_seconds=30.0))
    users = {bench.submit(shot("ann", f"ann{number}")): "ann" for number in range(5)}
    users[bench.submit(shot("ben", "ben"))] = "ben"
    assert seconds_by_user(bench, users, {"ann": 60, "ben": 60}, 48)["ben"] == pytest.approx(bens, abs=0.05)


def test_long_frames_get_a_user_no_more_time():
    bench = Bench(config=QUIET)
    users = {bench.submit(shot(user, user)): user for user in ("ann", "ben")}
    assert seconds_by_user(bench, users, {"ann": 150, "ben": 30}, 60)["ben"] == pytest.approx(0.5, abs=0.08)


def test_the_farm_is_as_busy_as_with_shares_by_job():
    users = [User("ann", 0, jobs=5), User("ben", 1), User("cy", 2)]
    by_user, by_job = (
        machine_time(1, 3, users, 6 * HOUR, replace(QUIET, shares_by_user=choice)) for choice in (True, False)
    )
    assert sum(by_user) >= sum(by_job) - 0.005
    assert by_user[0] < 0.37
    assert by_job[0] > 0.6


def test_no_user_is_left_to_the_nodes_of_an_earlier_release():
    made = farm(1, 4, config=QUIET, bucket_seconds=lambda *_: 60.0)
    made.infos[1:] = [replace(info, features=SUPPORTED & ~Feature.LONG_RUNNING) for info in made.infos[1:]]
    begin(made)
    jobs = {made.submit(0, shot(user, user)) for user in ("ann", "ben")}
    made.simulation.run(3.0)
    assert set(made.scheduler(0).views._blockers.jobs_due_here()) == jobs


@pytest.mark.parametrize("is_displaced", [True, False], ids=["displaced", "old"])
def test_a_turn_is_not_lost_because_the_hints_about_its_job_are_gone(is_displaced):
    bench = Bench(config=QUIET)
    bench.peer(A)
    bench.peer(B)
    anns, bens = (bench.offered(shot(user, user), by=A) for user in ("ann", "ben"))
    hints, job = bench.machine._components.work_hints, bench.machine._core.jobs[anns]
    bench.hear(A, JobSummary(anns, 0, 0, False, (), (Hint(anns, B, 8),)))
    assert hints.is_informed(job)
    if is_displaced:
        bench.hear(A, JobSummary(bens, 0, 0, False, (), (Hint(bens, B, 8),)))
    else:
        bench.wait(2.0)
    assert not hints.is_informed(job)


def test_users_get_their_turns_on_nodes_that_keep_no_ledger_of_their_jobs():
    users = [User(name, number % 5) for number, name in enumerate("abcdef")]
    got = machine_time(1, 5, users, 6 * HOUR, replace(QUIET, keepers=1))
    assert [time * len(users) for time in got] == pytest.approx([1] * len(users), abs=TOLERANCE)


# --- scenes that load slowly ----------------------------------------------------------------------------


@pytest.mark.parametrize("floods", [[3, 1], [1, 1, 1]], ids=["two-floods", "three-floods"])
def test_a_newcomer_does_not_wait_for_the_end_of_a_long_turn(floods):
    made = slow_loading_farm(1, 1, floods)
    for _ in range(3):
        made.simulation.run(made.simulation.now + 200.0)
        assert short_job_seconds(made, "ben") < 40


def test_the_number_of_one_user_s_jobs_does_not_lengthen_another_user_s_wait():
    made = slow_loading_farm(1, 1, [10])
    bens = submit_as(made, "ben", "film", 4000)
    made.simulation.run(900.0)  # Most of the ten jobs starve after 600 s.
    assert longest_pause(made, bens) < 40
    assert made.scheduler(0)._core.jobs[bens].work.loads <= 2


def test_two_users_take_long_turns_if_only_one_scene_fits_into_memory():
    made = slow_loading_farm(1, 1, [2, 2])
    made.world.open_scenes = 1
    made.simulation.run(200.0)
    assert loading_share(made, 900.0) < 0.07


def test_a_series_of_short_jobs_is_not_a_series_of_first_turns():
    made = slow_loading_farm(1, 1, [1, 1])
    made.simulation.run(400.0)
    while made.simulation.now < 1300.0:
        short_job_seconds(made, "ben")
    floods = sum(sorted(made.world.spent.values())[-2:])
    assert floods > 0.6 * made.simulation.now


def test_a_stream_of_newcomers_does_not_starve_a_long_job():
    made = slow_loading_farm(1, 1, [1])
    made.simulation.run(200.0)
    ((film, before),) = made.world.spent.items()
    for number in range(40):  # Each takes 28 s, so they could fill the node.
        submit_as(made, f"student{number}", "test", 10)
        made.simulation.run(made.simulation.now + 28.0)
    assert made.world.spent[film] - before > 100.0


@pytest.mark.parametrize("users", [3, 6])
def test_a_long_job_gets_its_share_beside_a_stream_of_short_jobs(users):
    made = slow_loading_farm(1, 1, [1])
    made.simulation.run(200.0)
    got, due = share_beside_short_jobs(made, users, pause=60.0, seconds=2000.0)
    assert got / due > 1 - TOLERANCE


def test_an_early_first_turn_does_not_cost_its_user_a_round():
    made = slow_loading_farm(1, 1, [1, 1, 1])
    made.simulation.run(300.0)
    bens = submit_as(made, "ben", "film", 4000)
    made.simulation.run(1200.0)
    assert longest_pause(made, bens) < 3.5 * 160  # Three other users have turns of 160 s.


# --- queues ---------------------------------------------------------------------------------------------


def queued(rows, *, by_user=True):
    """Return how one node divides 24 frames among the jobs of one user.

    Each row is a job's letter, its machine, whether it is queued in order, and its request.
    """
    made = farm(1, 2, config=replace(QUIET, shares_by_user=by_user), bucket_seconds=lambda *_: 60.0)
    begin(made)
    names = {}
    for number, (name, machine, in_order, request) in enumerate(rows):
        job = made.submit(
            machine, replace(shot("lab", name), submitted_ms=number), JobPolicy(on=(made.node(0),))
        )
        names[job] = name
        edit = EditJobRegister(job, EditName.QUEUE, number=int(in_order), words=(request,) if request else ())
        made.simulation.deliver(made.hosts[machine], edit)
    made.simulation.run(made.simulation.now + 24 * 60 - 30)
    frames = Counter(names[started.job] for _, _, started in made.notifications(UnitStarted))
    return {name: count for name, count in frames.items() if count > 1}  # a waiting job gets a test frame


def test_a_class_with_one_name_does_not_queue_behind_one_student():
    rows = [("a", 0, True, ""), ("b", 0, True, ""), ("c", 1, True, "")]
    assert queued(rows) == pytest.approx({"a": 12, "c": 12}, abs=2)
    assert queued(rows, by_user=False) == pytest.approx({"a": 24}, abs=2)


def test_the_jobs_of_one_request_stay_in_one_queue_whichever_machine_submitted_them():
    film = [("a", 0, False, "film"), ("b", 1, False, "film")]
    assert queued(film) == pytest.approx({"a": 24}, abs=2)
    # The waiting shot lends its own share, and no more.
    assert queued([*film, ("c", 1, False, "")]) == pytest.approx({"a": 18, "c": 6}, abs=2)


# --- views ----------------------------------------------------------------------------------------------


def reason(bench, job):
    views = bench.machine.views
    return wait_message(JobContext({ME: "desk"}.__getitem__, views.job), views.job(job))


def test_a_waiting_job_is_compared_with_the_other_user_and_not_with_the_running_job():
    bench = Bench()
    bench.submit(shot("ann", "running"))
    waiting = bench.submit(shot("ben", "waiting"))
    assert reason(bench, waiting).endswith(
        "users take turns, which can last minutes if scenes load slowly, and a running frame is finished first"
    )
    bench.submit(shot("ann", "urgent"), JobPolicy(priority=4))
    assert reason(bench, waiting).endswith("--priority 4")
    bench.submit(shot("ben", "as urgent"), JobPolicy(priority=4))
    assert "--priority" not in reason(bench, waiting)


def test_the_time_left_includes_the_turns_of_other_users():
    bench = Bench(config=QUIET)
    users = {bench.submit(shot(user, user, frames=20)): user for user in ("ann", "ben", "cy")}
    seconds_by_user(bench, users, dict.fromkeys(users.values(), 600), 6)
    # The bench reports one second for each frame.
    assert max(bench.machine.views.job(job).eta or 0 for job in users) == pytest.approx(3 * 18, rel=0.1)


@pytest.mark.parametrize(("nodes", "users"), [(2, "abc"), (3, "ab")])
def test_the_time_left_comes_true_whether_or_not_it_is_the_user_s_turn(nodes, users):
    made = farm(1, nodes, config=QUIET, bucket_seconds=lambda *_: 60.0)
    begin(made)
    frames = 60 * nodes // len(users)
    jobs = [made.submit(0, shot(user, user, frames)) for user in users]
    end, ratios = made.simulation.now + HOUR, []
    for minute in range(10, 40):
        made.simulation.run(end - HOUR + 60 * minute + 30)
        etas = (made.scheduler(0).views.job(job).eta for job in jobs)
        ratios += [eta / (end - made.simulation.now) for eta in etas if eta is not None]
    assert len(ratios) >= 60
    assert ratios == pytest.approx([1] * len(ratios), abs=0.15)


# --- caps -----------------------------------------------------------------------------------------------


def terms(bench, job):
    view = bench.machine.views.job(job)
    return view.priority, view.category, len(view.cap_warnings)


def test_caps_apply_to_running_jobs_and_later_edits_until_they_are_lifted():
    bench = Bench()
    job = bench.submit(shot("ann", "ann"), JobPolicy(priority=9, category="mine"))
    bench.tell(SetCaps(MemberCaps(2, ("year1",), frozenset({A}))))
    assert terms(bench, job) == (2, "", 2)
    bench.tell(EditJobRegister(job, EditName.PRIORITY, number=50))
    bench.tell(EditJobRegister(job, EditName.CATEGORY, words=("year1",)))
    assert terms(bench, job) == (2, "year1", 1)
    bench.tell(SetCaps(NO_CAPS))
    assert terms(bench, job) == (50, "year1", 0)


def test_what_an_admin_asks_for_is_not_capped():
    caps = MemberCaps(2, (), frozenset({A}))
    assert (caps.priority(9, A), caps.category("rush", A)) == (9, "rush")
    assert (caps.priority(9, B), caps.category("rush", B)) == (2, "")


def test_a_capped_priority_gets_no_more_time():
    bench = Bench(config=QUIET)
    bench.tell(SetCaps(MemberCaps(1)))
    users = {
        bench.submit(shot("ann", "ann"), JobPolicy(priority=9)): "ann",
        bench.submit(shot("ben", "ben")): "ben",
    }
    assert seconds_by_user(bench, users, {"ann": 60, "ben": 60}, 20)["ben"] == pytest.approx(0.5, abs=0.06)


def test_a_live_view_has_its_users_share_within_the_caps():
    made = farm(1, 8, config=SchedConfig(), bucket_seconds=lambda *_: 60.0)
    begin(made)
    for number in range(5):
        made.submit(0, shot("ann", f"ann{number}"))
    made.simulation.run(2.0)
    made.simulation.deliver(made.hosts[1], SetCaps(MemberCaps(1)))
    made.simulation.run(2.1)
    share = made.scheduler(1).views.live_share(shot("ben", "view"), JobPolicy(priority=9), (), ())
    assert share.due == 4
    assert share.cap_warnings == ("the farm: an admin has limited priorities to 1, so 9 counts as 1",)


@pytest.mark.parametrize(
    ("admins", "priority", "category", "due"),
    [((), 3, "", 3), ((), 1, "mine", 3), ((0,), 3, "", 2)],
    ids=["priority", "category", "admin"],
)
def test_the_caps_apply_to_the_live_views_of_other_members(admins, priority, category, due):
    made = farm(1, 12, config=SchedConfig())
    begin(made)
    caps = MemberCaps(1, (), frozenset(map(made.node, admins)))
    made.simulation.deliver(made.hosts[1], SetCaps(caps))
    made.simulation.run(made.simulation.now + 0.1)
    rival = LiveNotice(SessionNumber(1), "rival", priority, category_checksum(category), 12, at_rest=False)
    others = [
        (made.node(node), replace(rival, priority=1, category=category_checksum(""))) for node in (2, 3)
    ]
    rivals = [(made.node(0), rival), *others]
    views = made.scheduler(1).views
    assert views.live_share(shot("ben", "view"), JobPolicy(), (), rivals).due == due


def test_the_warning_about_an_ignored_category_names_the_allowed_ones():
    (warning,) = MemberCaps(categories=("year1", "year2")).warnings((1, A), ("Year2", A))
    assert warning.endswith("the category Year2, so it is ignored (allowed: year1, year2)")
