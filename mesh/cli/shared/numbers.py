"""Numeric option types that describe their range in words, and reject the `nan` and `inf` that click accepts."""

from __future__ import annotations

from typing import Any

import click

from mesh.jobs.spec.values import FiniteNumber, WholeNumber, in_words


class _InWords(click.ParamType[Any]):
    """Formats the range for help texts and error messages."""

    min: Any
    max: Any
    min_open: bool

    def get_metavar(self, param: click.Parameter, ctx: click.Context) -> str | None:
        return "N" if isinstance(param, click.Option) else super().get_metavar(param, ctx)

    def _describe_range(self) -> str:
        return in_words(self.min, self.max, self.min_open)


class Whole(_InWords, click.IntRange):
    """A whole number in a range."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        try:
            return WholeNumber(self.min, self.max)(str(value))
        except ValueError as error:
            self.fail(str(error), param, ctx)


class Finite(_InWords, click.FloatRange):
    """A finite number in a range."""

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> float:
        try:
            return FiniteNumber(self.min, self.max, self.min_open)(str(value))
        except ValueError as error:
            self.fail(str(error), param, ctx)
