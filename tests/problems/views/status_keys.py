"""The view with keys, on 80 columns. Its button is the key `x`. It gets a whole status, because the feed needs a real socket."""

import time
from unittest.mock import patch

from mesh.ui.problems import OUTLOOKS
from mesh.ui.status import keys
from mesh.ui.status.actions import runnable_fixes
from mesh.ui.status.drawing import draw
from mesh.ui.status.farm import snapshot_of
from mesh.ui.status.state import ViewState
from tests.problems.matching import without_amounts

_WIDTH, _HEIGHT = 80, 50


def _opened(lab, machine, problem):
    """Open the list of problems, and filter it."""
    state = ViewState(snapshot_of(lab.client(machine).status(), time.time()))
    for key in f"P/{problem.kind} {problem.subject.name}\n":
        keys.press(state, key)
    return state


def _lines(state):
    return [line.plain for line in draw(state, _WIDTH, _HEIGHT)]


def _has_sentence(state, problem):
    """Spaces are left out, because a long word is wrapped anywhere."""
    text = without_amounts(" ".join(" ".join(_lines(state)).split())).replace(" ", "")
    return without_amounts(problem.sentence).replace(" ", "") in text


def shows(lab, machine, problem):
    state = _opened(lab, machine, problem)
    lines = _lines(state)
    assert _has_sentence(state, problem), lines
    assert any(OUTLOOKS[problem.outlook] in line for line in lines), lines
    for fix in problem.fixes:
        if len(fix.command) < _WIDTH - 1:
            assert any(fix.command in line for line in lines), lines


def lacks(lab, machine, problem):
    state = _opened(lab, machine, problem)
    selected = state.screen.problems(state.farm)
    assert (problem.kind, problem.subject) not in [(found.kind, found.subject) for found in selected]


def press(lab, machine, problem, fix):
    state = _opened(lab, machine, problem)
    fixes = runnable_fixes(state.screen.problems(state.farm))
    for key in "xy" if len(fixes) == 1 else f"x{fixes.index(fix) + 1}\ny":
        keys.press(state, key)
    (action,) = state.outbox
    with patch("mesh.ui.status.actions.post_fix", return_value=()) as post_fix:
        action.perform(lab.client(machine))
    _client, request = post_fix.call_args.args
    return request.path, request.body
