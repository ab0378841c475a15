"""Delivered files that were deleted are a problem until they are restored."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

from mesh.model.delivery import DeliveryState
from mesh.model.status import JobState
from mesh.ui.delivered import delivered_cell
from tests.support.desk import Desk
from tests.support.statuses import job_status


def test_the_problem_ends_with_each_restore_without_another_check(tmp_path: Path) -> None:
    desk = Desk(tmp_path)
    job = desk.submit(1, desk.destination())
    desk.render(b"a")
    desk.wait()
    done = job_status("shot", 1, 1, job=job.hex(), state=JobState.DONE, delivery=DeliveryState.DELIVERED)

    for _ in range(2):
        (desk.out / "1.png").unlink()
        desk.call(desk.deliveries._missing.check, job)
        missing = desk.deliveries.describe(done)
        assert [problem.kind for problem in missing.problems] == ["delivery-files-missing"]
        assert delivered_cell(missing) == "1/1 missing"
        assert delivered_cell(replace(missing, movie=Mock(state=JobState.DONE))) == "file missing"

        desk.call(desk.deliveries.deliver, job, desk.destination())
        desk.wait()
        assert desk.files() == {"1.png": b"a"}
        assert desk.deliveries.describe(done).problems == ()
