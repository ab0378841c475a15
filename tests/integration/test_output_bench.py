"""The benchmark `output` runs on real nodes. Its times are not checked here."""

from __future__ import annotations

import argparse
import sys

import pytest

from tests.support.soak import scaled
from tools.bench import output


@pytest.mark.skipif(sys.platform != "linux", reason="it reads Linux's processor clocks")
def test_the_output_benchmark_measures_its_cases(tmp_path) -> None:
    parser = argparse.ArgumentParser()
    output.add_options(parser)
    # With smaller frames, the caches of `flow` would be below the lowest limit that a node accepts.
    words = "--alone --runs 1 --sizes 0.05 --frame-mb 6 --busy 0 --idle-seconds 0.2 --cases processor"
    more = scaled([], ["flow", "behind", "idle", "job-file"])

    cases = output.run(parser.parse_args([*words.split(), *more, f"--folder={tmp_path}"]))

    assert [case.case for case in cases[:2]] == [
        "0.006 GB of results: the submitter's node",
        "0.006 GB of results: the renderer's node",
    ]
    assert all(case.ours > 0 for case in cases[:2])
    assert not list(tmp_path.iterdir())
