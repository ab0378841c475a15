from types import SimpleNamespace

import pytest

from mesh.jobs.results import polling


@pytest.mark.parametrize(("jobs", "pause"), [(1, 0.1), (30, 0.3), (2000, 0.5)])
def test_a_farm_with_many_jobs_is_polled_less_often(monkeypatch, jobs, pause):
    status, slept = SimpleNamespace(revision=1, jobs=range(jobs)), []
    monkeypatch.setattr(polling, "time", SimpleNamespace(monotonic=lambda: 0.0, sleep=slept.append))

    polling.Poller(SimpleNamespace(status=lambda: status, wait_status=lambda *_: status)).wait(1.0)

    assert slept == [pytest.approx(pause)]
