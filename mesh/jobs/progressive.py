"""Checks a request for a progressive still, and chooses its total number of samples."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any, TypeVar

from mesh.engines.contract import Engine
from mesh.errors import ExitCode, MeshError, marked
from mesh.model.progressive import (
    DEFAULT_SAMPLES,
    MAX_SYNC_INTERVAL,
    MAX_TIME_LIMIT,
    MIN_SYNC_INTERVAL,
    Progressive,
)

Options = TypeVar("Options")


class BadProgressive(MeshError):
    """The job cannot be rendered progressively: {reason}."""

    kind = "BadProgressive"
    exit_code = ExitCode.USAGE


def with_default_total(options: Options, limits: Progressive | None, *, has_samples: bool) -> Options:
    """A still with a limit needs samples to spare, so it gets DEFAULT_SAMPLES unless the user `has_samples` of their own."""
    if (
        limits is None
        or has_samples
        or not (limits.time_limit or limits.noise_limit)
        or not hasattr(options, "samples")
    ):
        return options
    return replace(options, samples=DEFAULT_SAMPLES)  # type: ignore[type-var]  # options are dataclasses


def check_limits(limits: Progressive) -> None:
    """Raises BadProgressive."""
    for name, value, low, high in (
        ("time limit in seconds", limits.time_limit, 0, MAX_TIME_LIMIT),
        ("noise limit", limits.noise_limit, 0, 1),
        ("sync interval in seconds", limits.sync_interval, MIN_SYNC_INTERVAL, MAX_SYNC_INTERVAL),
    ):
        if not low <= value <= high:
            raise BadProgressive(reason=f"its {name} must be from {low} to {high:.0f}, not {value:g}")


def check_engine(engine: Engine[Any]) -> None:
    """Raises BadProgressive."""
    if not engine.sums_samples:
        raise BadProgressive(
            reason=marked(
                "the renderer {name} does not support that. Submit it without --progressive", name=engine.name
            )
        )


def check_single_frame(frames: Sequence[int]) -> None:
    """Raises BadProgressive."""
    if len(frames) > 1:
        raise BadProgressive(
            reason=marked(
                "it has {count} frames. Choose one{@one-frame:, for example with --frames={frame}}",
                count=len(frames),
                frame=frames[0],
            )
        )
