"""The benchmarks say which programs they lack before they start."""

from __future__ import annotations

import importlib

import pytest

from tools.bench.__main__ import main, names
from tools.bench.output import longest_lag
from tools.bench.peers.installed import PEERS, report_missing
from tools.bench.report import cost


@pytest.fixture(autouse=True)
def no_programs(monkeypatch: pytest.MonkeyPatch, tmp_path) -> None:
    monkeypatch.setenv("PATH", str(tmp_path))


def test_a_benchmark_that_lacks_a_program_does_not_start(monkeypatch, capsys) -> None:
    monkeypatch.setattr(importlib, "import_module", pytest.fail)
    assert main(["wan", "--json"]) == 2
    assert (
        "iperf3 is not installed, so this benchmark cannot run. Install it with: apt install iperf3"
        in capsys.readouterr().err
    )


def test_a_case_is_printed_as_soon_as_it_is_measured(capsys) -> None:
    cost("a frame", 2, 3, "Blender", "s")
    assert capsys.readouterr() == ("", "a frame: 2 s, Blender 3, ratio 1.50\n")


def test_a_benchmark_runs_without_optional_programs_and_names_them(capsys) -> None:
    assert report_missing("project")
    assert [line.split()[0] for line in capsys.readouterr().err.splitlines()][:2] == ["rsync", "restic"]
    assert set(PEERS) <= set(names())


@pytest.mark.parametrize(
    ("samples", "seconds"),
    [
        ([(0, 0, 0), (1, 5, 5), (2, 9, 9)], 0),
        ([(0, 2, 0), (1, 4, 1), (2, 6, 2), (5, 6, 3), (6, 6, 6)], 4),
        ([(0, 0, 1), (1, 3, 0), (9, 3, 0)], 8),
    ],
)
def test_delivery_is_as_far_behind_as_its_oldest_unwritten_frame(samples, seconds) -> None:
    assert longest_lag(samples) == seconds
