"""Marks a test of the right behaviour as failing for now. It fails the run as soon as it passes."""

import pytest


class KnownFault(AssertionError):
    """Only this counts as the expected failure, so a test whose preparation breaks still fails."""


known_fault = pytest.mark.xfail(strict=True, raises=KnownFault)


def expect(is_right: object, found: object = "") -> None:
    if not is_right:
        raise KnownFault(found)
