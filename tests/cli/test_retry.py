"""What retry says it does, by what there was to try again."""

from __future__ import annotations

from dataclasses import replace

import pytest

from mesh.model.problems.kinds.job_data import frames_offline
from mesh.model.status import JobState
from mesh.model.status_problems import ref_of
from mesh.ui.job_outcomes import _again
from tests.support.statuses import job_status


@pytest.mark.parametrize(
    ("failed", "words"),
    [
        (0, "has no failed frames, and no longer waits for offline nodes."),
        (1, "is retrying 1 failed frame."),
        (3, "is retrying 3 failed frames."),
    ],
)
def test_retry_says_what_is_tried_again(failed: int, words: str) -> None:
    assert _again(job_status(state=JobState.FAILED, frames_failed=failed)) == words


def test_retry_mentions_offline_nodes_if_the_job_waited_for_them() -> None:
    job = job_status(frames_failed=1)
    offline = frames_offline(ref_of(job), count=2, machines="rack", away_seconds=60)
    assert _again(replace(job, problems=(offline,))).endswith(", and no longer waits for offline nodes.")
