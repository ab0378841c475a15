"""A renderer's output is divided among its units, and a long one keeps its start and its end."""

import pytest

from mesh.config.settings import MAX_LOG_SIZE
from mesh.engines.hosting.unit_output import BoundedLog, OutputSplitter
from mesh.engines.protocol import SCENE_OPENED, log_mark
from mesh.model.words import size

LIMIT = 64_000


@pytest.mark.parametrize("chunk", [1, 7, 1000])
def test_each_unit_gets_the_opening_and_its_own_lines_however_the_pipe_cuts_them(chunk):
    stream = b"open\n%bone\n%btw\x1eo\n%bcrash\x1e" % (log_mark(SCENE_OPENED), log_mark(1), log_mark(2))
    splitter = OutputSplitter()
    outputs = [splitter.expect(attempt) for attempt in (1, 2, 3)]

    printed = b"".join(splitter.feed(stream[at : at + chunk]) for at in range(0, len(stream), chunk))
    assert printed == b"open\none\ntw\x1eo\ncrash"
    assert [output.complete.is_set() for output in outputs] == [True, True, False]

    splitter.finish()
    assert [output.text(LIMIT) for output in outputs] == [
        b"open\none\n",
        b"open\ntw\x1eo\n",
        b"open\ncrash\x1e",
    ]


def test_the_next_scene_does_not_get_the_lines_of_the_one_before():
    splitter = OutputSplitter()
    output = splitter.expect(2)
    splitter.feed(b"old\n%bone\n%bnew\n%btwo\n%b" % tuple(map(log_mark, (SCENE_OPENED, 1, SCENE_OPENED, 2))))
    assert output.text(LIMIT) == b"new\ntwo\n"


@pytest.mark.parametrize("limit", [LIMIT, MAX_LOG_SIZE])
def test_a_long_log_keeps_its_start_and_its_end_and_says_what_is_missing(limit):
    lines = [b"%099d\n" % number for number in range(50_000)]
    log = BoundedLog()
    for line in lines:
        log.add(line)

    text = log.abridged(limit)

    start, notice, end = text.split(b"\n\n")
    kept_first, kept_last = start.count(b"\n") + 1, end.count(b"\n")
    assert (start + b"\n", end) == (b"".join(lines[:kept_first]), b"".join(lines[-kept_last:]))
    assert f"{size(100 * (len(lines) - kept_first - kept_last))} left out" in notice.decode()
    assert limit - 400 < len(text) <= limit


def test_a_long_opening_and_one_endless_line_stay_within_the_limit():
    splitter = OutputSplitter()
    first, second = splitter.expect(1), splitter.expect(2)
    splitter.feed(b"o" * LIMIT + log_mark(SCENE_OPENED) + b"x" * LIMIT + log_mark(1) + log_mark(2))
    assert LIMIT - 400 < len(first.text(LIMIT)) <= LIMIT
    assert len(second.text(MAX_LOG_SIZE)) <= 16 << 10


def test_the_end_of_a_log_has_the_opening_but_nothing_of_other_units() -> None:
    splitter = OutputSplitter()
    first, silent, running = map(splitter.expect, (1, 2, 3))
    splitter.feed(b"opened\n" + log_mark(SCENE_OPENED) + b"one\n" + log_mark(1) + log_mark(2) + b"three\n")
    assert splitter.tail_so_far(first) == "opened\none\n"
    assert splitter.tail_so_far(silent) == "opened\n"
    assert splitter.tail_so_far(running) == "opened\nthree\n"
