"""A log of keyed records: what it makes of damaged lines, and how often it is read."""

import gc
import weakref

import pytest

from mesh.jobs.results import line_log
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
def test_a_damaged_line_hides_no_record(tmp_path, damage):
    log = LineLog(tmp_path / "log")
    log.append([("a", [1])])
    with log.path.open("ab") as file:
        file.write(damage)
    log.append([("a", [2])])
    assert list(log.read().names()) == ["a"]
    assert list(log.newest_first("a")) == [[2], [1]]


def test_a_record_whose_key_is_damaged_counts_as_absent(tmp_path):
    log = LineLog(tmp_path / "log")
    log.append([("a", [1])])
    log.path.write_bytes(log.path.read_bytes().replace(b'"a"', b'"a"x'))
    assert list(log.read().newest_first("a")) == []


@pytest.mark.parametrize("added", [0, 1, 2], ids=["shorter", "as long", "longer"])
def test_a_log_that_was_restored_has_none_of_its_lost_records(tmp_path, added):
    log = LineLog(tmp_path / "log")
    log.append([("old", [number]) for number in range(100)])
    backup = log.path.read_bytes()
    log.append([("a", ["lost"])])
    log.read()
    log.read()  # most reads of a running node find nothing new
    log.path.write_bytes(backup)
    log.append([("a", ["next"])] * added)
    assert list(log.read().newest_first("a")) == [["next"]] * added
    assert len(list(log.newest_first("old"))) == 100


def test_a_log_that_was_recreated_with_the_same_end_is_read_again(tmp_path):
    log = LineLog(tmp_path / "log")
    for first in ("lost", "next"):
        log.path.unlink(missing_ok=True)
        log.append([("a", [first]), *(("old", [number]) for number in range(100))])
        assert list(log.read().newest_first("a")) == [[first]]


def test_a_deleted_log_is_empty(tmp_path):
    log = LineLog(tmp_path / "log")
    log.append([("a", [1])])
    assert log.read()
    log.path.unlink()
    assert not log.read()


def test_a_line_that_is_being_written_counts_once_it_is_whole(tmp_path):
    log = LineLog(tmp_path / "log")
    log.append([("a", [1])])
    whole = log.path.read_bytes()
    log.path.write_bytes(whole[:-3])
    assert list(log.read().newest_first("a")) == []
    log.path.write_bytes(whole)
    assert list(log.read().newest_first("a")) == [[1]]


def test_a_log_that_has_grown_beyond_the_limit_is_not_taken_for_replaced(tmp_path, monkeypatch):
    monkeypatch.setattr(line_log, "_MAX_BYTES", 100)
    log = LineLog(tmp_path / "log")
    log.append([("a", [1])])
    log.read()
    log.append([("b", [number]) for number in range(100)])
    assert next(log.read().newest_first("b")) == [99]
    assert list(log.read().newest_first("a")) == [[1]]


def test_a_log_that_is_still_in_use_takes_in_each_line_once(tmp_path, monkeypatch):
    taken, take_in = [], LineLog._take_in
    monkeypatch.setattr(LineLog, "_take_in", lambda log, lines: (taken.append(lines), take_in(log, lines)))
    log = log_at(tmp_path / "log")
    for number in range(40):
        log.append([("a", [number])])
        _read_other_logs(tmp_path)
        log_at(tmp_path / "log").read()
    assert b"".join(taken) == log.path.read_bytes()
    assert list(log.newest_first("a")) == [[number] for number in reversed(range(40))]


def test_a_log_that_nobody_uses_leaves_the_memory(tmp_path):
    log = weakref.ref(log_at(tmp_path / "log"))
    _read_other_logs(tmp_path)
    gc.collect()
    assert log() is None
