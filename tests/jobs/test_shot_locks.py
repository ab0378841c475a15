"""Which updates wait for each other."""

import errno
import os
import zlib
from unittest.mock import Mock

import pytest

from mesh.jobs.planning import shot_locks
from mesh.jobs.planning.shot_locks import locked_shots
from mesh.system import locks

pytest_plugins = ("tests.support.cli_fixtures",)

FILM = [f"sh{number:04}" for number in range(2000)]


class Waits(Exception):
    pass


@pytest.fixture(autouse=True)
def without_waiting(home, monkeypatch):
    home.recipes.mkdir(parents=True)
    monkeypatch.setattr(shot_locks, "time", Mock(sleep=Mock(side_effect=Waits)))


def must_wait(home, *names):
    try:
        with locked_shots(home, names):
            return False
    except Waits:
        return True


def test_a_film_holds_up_only_the_updates_of_its_own_shots(home):
    with locked_shots(home, FILM), locked_shots(home, ["teaser"]):
        assert must_wait(home, "poster", FILM[-1])
        assert must_wait(home, "teaser")
        assert not must_wait(home, "poster")
    assert not must_wait(home, *FILM, "teaser")
    assert len(list(home.recipes.glob("shot-holder-*"))) == 3, "free files are used again"


@pytest.mark.parametrize("is_first", [True, False])
def test_an_update_on_a_full_disk_still_takes_turns(home, monkeypatch, is_first):
    full = Mock(side_effect=OSError(errno.ENOSPC, "full"))
    write_note = locks.write_note
    monkeypatch.setattr(locks, "write_note", full if is_first else write_note)
    with locked_shots(home, ["teaser"]):
        monkeypatch.setattr(locks, "write_note", write_note if is_first else full)
        assert must_wait(home, "teaser")


def test_an_update_takes_turns_with_a_node_of_0_5_0(home):
    theirs = locks.open_lock(home.recipes / f"shot-lock-{zlib.crc32(b'teaser') % 64}")
    with locked_shots(home, ["teaser"]):
        assert not locks.try_acquire(theirs)
    assert locks.try_acquire(theirs)
    assert must_wait(home, "teaser")
    os.close(theirs)
