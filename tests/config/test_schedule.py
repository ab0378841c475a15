"""Schedules as people type them, across midnight and daylight saving."""

from datetime import datetime
from zoneinfo import ZoneInfo

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from mesh.config.schedule_text import read_schedule
from tests.support.soak import examples

STUDIO = "Mon-Fri 19:00-08:00, Sat-Sun"
BERLIN = ZoneInfo("Europe/Berlin")


def at(text, fold=0):
    return datetime.fromisoformat(text).replace(tzinfo=BERLIN, fold=fold).timestamp()


@pytest.mark.parametrize(
    "typed",
    [
        STUDIO,
        "mon–fri 7pm–8am; sat, sun",
        "Monday to Friday 19-8, Saturday and Sunday",
        "weekdays 19.00 - 08.00, weekends",
        "Mo-Fr: 19h-8h, Sa/Su all day",
        "MON-FRI 1900-0800 SAT-SUN",
        "19:00-08:00 Mon-Fri, Sat-Sun",
        "\ufeff“Mon\u2011Fri\u00a019:00−08:00，Sat & Sun”",
        "Mon,Tue,Wed,Thurs,Fri from 7:00 p.m. until 8 a.m.\r\nSat-Sun 00:00-24:00,",
        ["Mon-Fri 19:00:00-08:00:00", "Sat-Sun"],
    ],
)
def test_a_schedule_is_read_however_it_is_typed(typed):
    assert str(read_schedule(typed)) == STUDIO


@pytest.mark.parametrize(
    ("typed", "meant"),
    [
        ("19:00-07:00", "daily 19:00-07:00"),
        ("19:00-07:00, Sun", "daily 19:00-07:00, Sun"),
        ("Sat-Sun, Mon-Fri 19:00-08:00", "Sat-Sun; Mon-Fri 19:00-08:00"),
        ("Sat-Sun Mon-Fri 19:00-08:00", "Sat-Sun; Mon-Fri 19:00-08:00"),
        ("weekends and weekdays 19-8", "Sat-Sun; Mon-Fri 19:00-08:00"),
        ("19-8 and weekends", "daily 19:00-08:00, Sat-Sun"),
        ("Sat-Sun\rWed 12:00-13:30", "Sat-Sun; Wed 12:00-13:30"),
        ("Mon Wed Fri 18-23", "Mon/Wed/Fri 18:00-23:00"),
        ("Sat, Sun 10-18", "Sat-Sun 10:00-18:00"),
        ("Fri-Mon noon-midnight", "Mon/Fri-Sun 12:00-24:00"),
        ("Mon 12:00-13:00, 19:00-08:00", "Mon 12:00-13:00, Mon 19:00-08:00"),
        ("Fri 19:00 - Mon 8:00", "Fri 19:00-Mon 08:00"),
        ("Mon 12am-12:30pm", "Mon 00:00-12:30"),
        ("always", "None"),
        (" ", "None"),
    ],
)
def test_other_schedules_mean_what_they_say(typed, meant):
    assert str(read_schedule(typed)) == meant
    assert meant == "None" or read_schedule(meant) == read_schedule(typed)


@pytest.mark.parametrize(
    ("typed", "hint"),
    [
        ("Mon-Fri 9-5", "09:00-17:00"),
        ("Mon 7-11pm", "one meaning"),
        ("Mon-Wed, Fri 19:00-08:00", "Mon-Wed/Fri"),
        ("19:00-08:00 Mon, Wed", "days before"),
        ("Mon 25:00-08:00", "not 25:00"),
        ("Mon 19:60-20:00", "not 19:60"),
        ("Mon 08:00-08:00", "whole day"),
        ("Mon-Fry 19:00-08:00", "'-fry"),
        ("Mon 19:00", "'19:00'"),
        ("Mon 19:00-08:00 UTC", "'utc'"),
        (",", "days and hours"),
        ("Mon," * 100, "at most"),
        (19, "days and hours"),
    ],
)
def test_an_unclear_schedule_is_refused_with_a_hint(typed, hint):
    with pytest.raises(ValueError, match=hint):
        read_schedule(typed)


WORDS = [
    "Mon",
    "fri",
    "Sun",
    "weekends",
    "-",
    "-",
    ",",
    ";",
    " ",
    "19:00",
    "08:00",
    "24:00",
    "7",
    "123",
    "pm",
    "noon",
]


@settings(max_examples=examples(100))
@given(st.lists(st.sampled_from(WORDS), max_size=10).map("".join))
def test_any_text_is_refused_or_printed_in_a_form_that_means_the_same(text):
    try:
        schedule = read_schedule(text)
    except ValueError:
        return
    assert schedule is None or read_schedule(str(schedule))._minutes == schedule._minutes


@pytest.mark.parametrize(
    ("text", "now", "covered", "change"),
    [
        (STUDIO, "2030-01-08 18:59:59", False, "2030-01-08 19:00"),
        (STUDIO, "2030-01-08 19:00", True, "2030-01-09 08:00"),
        (STUDIO, "2030-01-11 19:00", True, "2030-01-14 08:00"),  # from Friday evening to Monday morning
        ("Mon-Fri 19:00-08:00", "2030-01-12 07:00", True, "2030-01-12 08:00"),
        ("Mon-Fri 19:00-08:00", "2030-01-12 08:00", False, "2030-01-14 19:00"),
        ("Sun 22:00-06:00", "2030-01-07 05:00", True, "2030-01-07 06:00"),
        ("19:00-08:00", "2030-03-30 19:00", True, "2030-03-31 08:00"),  # a night of twelve hours
        ("19:00-08:00", "2030-10-26 19:00", True, "2030-10-27 08:00"),  # and one of fourteen
        ("Sun 02:30-04:00", "2030-03-31 01:00", False, "2030-03-31 03:00"),  # 02:30 is skipped
        ("Sun 02:00-02:30", "2030-03-25 01:00", False, "2030-04-07 02:00"),
    ],
)
def test_a_schedule_follows_the_wall_clock(text, now, covered, change):
    schedule = read_schedule(text)
    assert schedule.covers(at(now), BERLIN) is covered
    assert schedule.next_change(at(now), BERLIN) == at(change)


def test_a_repeated_hour_counts_twice():
    schedule = read_schedule("Sun 02:00-02:30")
    assert schedule.next_change(at("2030-10-27 02:45"), BERLIN) == at("2030-10-27 02:00", fold=1)
