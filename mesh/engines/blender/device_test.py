"""Renders a tiny frame on each device of each Blender, for `mesh engines test`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from mesh.engines.blender.builds import DRAWS, Found, look, prober_for, usable_cards
from mesh.engines.device_result import DeviceResult

_SECONDS = 1800.0
"""The time limit for one device, which includes compiling its kernels."""
_CACHE = "device-test"


def render_test_frames(
    settings: Mapping[str, object], build: str, tell: Callable[[str], None]
) -> Iterator[DeviceResult]:
    """Detect each Blender's devices again, because drivers may have changed, and test them. Raises BadConfig."""
    tell("Looking for the devices of each Blender. This starts each one several times, and can take minutes.")
    for found in look(settings, refresh=lambda known: known.version.startswith(build)):
        if not found.version.startswith(build):
            continue
        if found.problem:
            yield DeviceResult("blender", found.program, "cpu", "", ok=False, error=found.problem)
            continue
        for device, name in _devices(found, settings):
            tell(f"Rendering with Blender {found.version} on {device}.")
            yield _render(found, settings, device, name)
        for kind, name, _ in found.blocked:
            yield DeviceResult(
                "blender", found.version, kind, name, ok=False, error="It works only outside the sandbox."
            )


def _devices(found: Found, settings: Mapping[str, object]) -> Iterator[tuple[str, str]]:
    yield "cpu", ""
    yield from usable_cards(found, settings).items()
    if DRAWS in found.can:
        yield DRAWS, ""


def _render(found: Found, settings: Mapping[str, object], device: str, name: str) -> DeviceResult:
    prober, question = prober_for(found.program, settings), {"test_frame": {"device": device}}
    (answer,) = prober.ask(question, gpu=device != "cpu", cache_name=_CACHE, seconds=_SECONDS).values()
    return DeviceResult(
        *("blender", found.version, device, name or answer.value or ""),
        ok=not answer.error,
        seconds=round(answer.seconds, 1),
        error=answer.error,
        log=answer.log if answer.error else (),
    )
