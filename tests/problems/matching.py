"""Compares what two views have read at different moments."""

import re
from dataclasses import replace

from mesh.model.problems.problem import Problem


def without_amounts(text: str) -> str:
    """Durations and percentages change between two looks."""
    return re.sub(r"\d+ (s\b|%)|\d+(:\d\d)+\b", "#", text)


def same(first: Problem, second: Problem) -> bool:
    return _steady(first) == _steady(second)


def _steady(problem: Problem) -> Problem:
    sentence, message = without_amounts(problem.sentence), without_amounts(problem.message)
    return replace(problem, sentence=sentence, message=message, facts=dict.fromkeys(problem.facts))
