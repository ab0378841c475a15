"""Provokes a problem, checks that all views agree, runs each fix as its user would, and sees the problem go."""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterator
from contextlib import ExitStack, chdir
from functools import partial
from itertools import count
from pathlib import Path

from mesh.api.convert import to_json
from mesh.control.fixes import post_fix
from mesh.model.problems.fix import Fix, FixRole
from mesh.model.problems.kind import MAX_SHORT
from mesh.model.problems.problem import Problem
from tests.problems.job_steps import find_problem, wait_for_problem
from tests.problems.lab import Lab, new_lab, until
from tests.problems.registry import Case, Situation, views_of
from tests.week.model import RACK

Way = Callable[[Lab, Situation, Problem], object]


def check(case: Case, root: Path) -> None:
    folders = _new_folders(root)
    with chdir(next(folders)), ExitStack() as stack:
        lab = stack.enter_context(new_lab(next(folders)))
        situation, problem = _provoke(lab, case)
        _check_words(problem)
        for view in views_of(situation):
            view.shows(lab, situation.seen_on, problem)
        for fix in problem.fixes:
            if fix.role is FixRole.VIEWER:
                assert _type_command(lab, situation, fix).strip(), f"{fix.command} shows nothing"
            elif fix.action in situation.workarounds:
                _type_command(lab, situation, fix)
                assert situation.workarounds[fix.action](), f"{fix.command} has not helped"
        ways = list(_ways_out(situation, problem))
        assert ways, "the problem has no fix to run, so its case needs `otherwise`"
        for index, way in enumerate(ways):
            if index:
                if lab.is_spent:
                    stack.close()
                    lab = stack.enter_context(new_lab(next(folders)))
                else:
                    lab.reset()
                situation, problem = _provoke(lab, case)
            way(lab, situation, problem)
            until(partial(_is_gone, lab, situation, problem.kind), lab.client(situation.seen_on).problems)
        for view in views_of(situation):
            view.lacks(lab, situation.seen_on, problem)


def _new_folders(root: Path) -> Iterator[Path]:
    for number in count():
        (root / str(number)).mkdir()
        yield root / str(number)


def _provoke(lab: Lab, case: Case) -> tuple[Situation, Problem]:
    situation = case.provoke(lab)
    return situation, wait_for_problem(lab, situation.subject, case.kind, situation.seen_on)


def _is_gone(lab: Lab, situation: Situation, kind: str) -> bool:
    return find_problem(lab, situation.subject, kind, situation.seen_on) is None


def _check_words(problem: Problem) -> None:
    assert 0 < len(problem.short) <= MAX_SHORT
    assert problem.subject.name
    if not problem.kind.startswith("reported-"):  # their sentence is an older node's whole message
        assert not any(fix.command and fix.command in problem.sentence for fix in problem.fixes)
        assert problem.fixes or not problem.needs_person, "it does not say what the person should do"
    if problem.kind.startswith("job-"):
        assert not re.search(r"`|\bmesh |\s--", problem.sentence), "commands and options belong in fixes"
    for fix in problem.fixes:
        assert fix.allowed or not fix.request
        assert fix.allowed or fix.where or not fix.command, "it does not say who can run it"
        assert fix.label or not fix.request


def _ways_out(situation: Situation, problem: Problem) -> Iterator[Way]:
    """A way finds its fix by position, because each is tried on a problem that was provoked for it."""
    for index, fix in enumerate(problem.fixes):
        if fix.action in situation.workarounds:
            continue
        if fix.command and fix.role is not FixRole.VIEWER:
            yield partial(_by_command, index)
        if fix.request:
            yield partial(_by_button, index)
    if situation.otherwise:
        yield lambda _lab, situation, _problem: situation.otherwise()


def _by_command(index: int, lab: Lab, situation: Situation, problem: Problem) -> None:
    situation.prepare()
    _type_command(lab, situation, problem.fixes[index])


def _by_button(index: int, lab: Lab, situation: Situation, problem: Problem) -> None:
    """The buttons of all views must send the same request, so the node needs to carry it out only once."""
    fix = problem.fixes[index]
    for view in views_of(situation):
        if hasattr(view, "press") and (sent := view.press(lab, situation.seen_on, problem, fix)):
            assert sent == (fix.request.path, to_json(fix.request.body)), view.__name__
    situation.prepare()
    assert not post_fix(lab.client(situation.seen_on), fix.request)


def _type_command(lab: Lab, situation: Situation, fix: Fix) -> str:
    program, *words = shlex.split(fix.command)
    assert program == "mesh"
    words = [situation.values[word] if word == fix.asks else word for word in words]
    if fix.role is FixRole.VIEWER:  # a check such as `mesh doctor` exits with 1 if it finds the problem
        done = lab.run(_machine_for(lab, situation, fix), *words)
        assert done.returncode in (0, 1), done.stderr
        return done.stdout
    return lab.mesh(*words, on=_machine_for(lab, situation, fix))


def _machine_for(lab: Lab, situation: Situation, fix: Fix) -> str:
    if fix.allowed:
        return situation.seen_on
    first = fix.where.split(" or ")[0]
    return first if first in lab.farm.nodes else RACK
