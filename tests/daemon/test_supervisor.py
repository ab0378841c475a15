"""The supervisor, in virtual time."""

from __future__ import annotations

from itertools import pairwise
from unittest.mock import MagicMock, Mock

import pytest
import trio
import trio.testing

from mesh.config.watch import WatchConfig
from mesh.daemon.supervisor import Service, supervise
from mesh.model.doctor import Severity, passed
from mesh.model.problems.problem import FARM
from mesh.node.doctor.findings import merged
from mesh.node.errors import HomeUnwritable, ServiceDown
from mesh.node.monitoring.event_log import EventLog
from mesh.node.monitoring.internal_errors import STRICT
from mesh.node.monitoring.service_health import SHOWN_SECONDS, ServiceHealth
from mesh.node.monitoring.service_tasks import ServiceTasks
from mesh.services.watching.service import FolderWatch


@pytest.fixture(autouse=True)
def _as_in_production(monkeypatch):
    monkeypatch.delenv(STRICT)


def supervised(service, *waits):
    """Return the doctor's results after each wait, and the texts of the events."""
    log = EventLog()
    health = ServiceHealth(log, trio.current_time)

    async def main():
        results = []
        async with trio.open_nursery() as nursery:
            await nursery.start(supervise, service, health)
            for seconds in waits:
                await trio.sleep(seconds)
                results += merged([passed("services", "")], health.problems(FARM))
            nursery.cancel_scope.cancel()
        return results

    results = trio.run(main, clock=trio.testing.MockClock(autojump_threshold=0))
    return results, [event.text for event in log.after(0)]


def test_the_pause_doubles_up_to_a_minute_and_is_short_again_after_a_long_run():
    starts = []

    async def run():
        starts.append(trio.current_time())
        await trio.sleep(300 if len(starts) == 9 else 0)
        raise KeyError

    _, events = supervised(Service("tests", run), 485.5)
    assert [later - earlier for earlier, later in pairwise(starts)] == [1, 2, 4, 8, 16, 32, 60, 60, 301]
    assert len(events) == 1, "the same failure is not logged again and again"


def test_the_doctor_shows_a_problem_then_a_warning_and_then_nothing():
    failures = [HomeUnwritable(home="/data", reason="it is gone")]

    async def run(task_status):
        if failures:
            raise failures.pop()
        task_status.started()
        await trio.sleep_forever()

    results, _ = supervised(Service("tests", run), 0.5, 1, SHOWN_SECONDS)
    assert [one.severity for one in results] == [Severity.PROBLEM, Severity.WARNING, Severity.OK]
    assert "/data: it is gone" in results[0].message


def test_a_service_that_returns_is_not_run_again():
    runs = []

    async def run():
        runs.append(1)

    results, _ = supervised(Service("tests", run), 100)
    assert (runs, results[0].severity) == ([1], Severity.OK)


def test_a_required_service_stops_the_node_only_if_it_has_never_started():
    async def never(task_status):
        raise KeyError

    async def once(task_status):
        task_status.started()
        await trio.sleep(1)
        raise KeyError

    with pytest.RaisesGroup(KeyError):
        supervised(Service("tests", never, required=True))
    assert supervised(Service("tests", once, required=True), 1.5)[0][0].severity is Severity.PROBLEM


def test_in_strict_mode_a_bug_is_raised(monkeypatch):
    monkeypatch.setenv(STRICT, "1")

    async def run():
        raise KeyError

    with pytest.RaisesGroup(KeyError, flatten_subgroups=True):
        supervised(Service("tests", run), 1)


def test_a_task_cannot_be_started_before_a_run_or_after_it():
    tasks = ServiceTasks("tests")

    async def main():
        for _ in range(2):
            with pytest.raises(ServiceDown, match="service for tests is not running"):
                tasks.start_soon(trio.sleep, 0)
            async with tasks.running():
                tasks.start_soon(trio.sleep, 0)

    trio.run(main)


def test_a_folder_whose_watcher_cannot_be_killed_is_shown_as_down_and_gets_no_second_one(monkeypatch):
    child = MagicMock(exited=trio.sleep_forever)
    child.__enter__.return_value = child
    child.__exit__.return_value = None
    child.lines.side_effect = trio.TooSlowError
    start = Mock(return_value=child)
    monkeypatch.setattr("mesh.services.watching.service.Child", start)

    results, _ = supervised(Service("tests", FolderWatch(WatchConfig("/share"), Mock(), Mock()).run), 3600)
    assert (results[0].severity, start.call_count) == (Severity.PROBLEM, 1)
    assert "/share is not being watched, because it has not answered" in results[0].message
