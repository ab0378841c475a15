"""A log of keyed records: what it makes of damaged lines, and how often it is read."""

import gc
import weakref

import pytest

from mesh.jobs.results.line_log import LineLog, log_at


def _read_other_logs(folder):
    for number in range(log_at.cache_info().maxsize):
        log_at(folder / f"other{number}").read()


@pytest.mark.parametrize("key", ["a.png", "", 'ä\t"\n\\.png', "\udcff.png", "😀.png"])
def test_records_are_found_by_their_key(tmp_path, key):
    LineLog(tmp_path / "log").append([(key, [1]), ("other", [2]), (key, [3])])
    log = LineLog(tmp_path / "log").read()
    assert list(log.names()) == [key, "other"]
    assert list(log.newest_first(key)) == [[3], [1]]


@pytest.mark.parametrize(
    "damage",
    [b'"a', b'"a"', b'"a"\t', b'"a"\t00000000[9]', b'"a"x\t[9]', b"\xff\t[9]", b"7\t[9]", b"[" * 100_000],
    ids=lambda damage: repr(damage[:20]),
)
def test_a_damaged_line_hides_no_record_and_adds_no_name(tmp_path, damage):
    log = LineLog(tmp_path / "log")
    log.append([("a", [1])])
    with log.path.open("ab") as file:
        file.write(damage)
    log.append([("a", [2])])
    assert list(log.read().names()) == ["a"]
    assert list(log.newest_first("a")) == [[2], [1]]


def test_a_log_that_is_still_in_use_is_not_read_from_its_start_again(tmp_path):
    LineLog(tmp_path / "log").append([("a", [1])])
    log = log_at(tmp_path / "log").read()
    _read_other_logs(tmp_path)
    LineLog(tmp_path / "log").append([("a", [2])])
    assert log_at(tmp_path / "log") is log
    assert list(log.read().newest_first("a")) == [[2], [1]]


def test_a_log_that_nobody_uses_leaves_the_memory(tmp_path):
    log = weakref.ref(log_at(tmp_path / "log"))
    _read_other_logs(tmp_path)
    gc.collect()
    assert log() is None
