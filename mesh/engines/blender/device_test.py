"""Renders a tiny frame on each device of each Blender, for `mesh engines test` and `mesh doctor`."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping

from mesh.engines.blender.builds import (
    DRAWS,
    BuildLocation,
    Found,
    blocked_devices,
    known,
    look,
    prober_for,
    usable_cards,
)
from mesh.engines.device_result import DeviceResult

_SECONDS = 1800.0
"""The time limit for one device, which includes compiling its kernels."""
_CACHE = "device-test"


def render_test_frames(
    settings: Mapping[str, object], build: str, tell: Callable[[str], None]
) -> Iterator[DeviceResult]:
    """Detect each Blender's devices again, because drivers may have changed, and test them. Raises BadConfig."""
    tell("Looking for the devices of each Blender. This starts each one several times, and can take minutes.")
    looked = look(settings, refresh=lambda known: known.version.startswith(build))
    for found in looked:
        if not found.version.startswith(build):
            continue
        if found.problem:
            yield DeviceResult("blender", found.program, "cpu", "", ok=False, error=found.problem)
            continue
        for device, name in _devices(found, settings):
            tell(f"Rendering with Blender {found.version} on {device}.")
            yield _render(found.program, found.version, settings, device, name)
        for kind, name, message in blocked_devices(found, looked, settings):
            yield DeviceResult("blender", found.version, kind, name, ok=False, error=message)


def render_on_cpu(settings: Mapping[str, object], seconds: float) -> DeviceResult | None:
    """Test the newest Blender that is offered. Returns None if there is none, or it takes too long. Raises BadConfig."""
    if not (builds := known(settings)):
        return None
    result = _render(
        BuildLocation.read(builds[0].place).program, builds[0].name, settings, "cpu", "", seconds
    )
    return result if result.ok or result.seconds < round(seconds, 1) else None


def _devices(found: Found, settings: Mapping[str, object]) -> Iterator[tuple[str, str]]:
    yield "cpu", ""
    yield from usable_cards(found, settings).items()
    if DRAWS in found.can:
        yield DRAWS, ""


def _render(
    program: str,
    version: str,
    settings: Mapping[str, object],
    device: str,
    name: str,
    seconds: float = _SECONDS,
) -> DeviceResult:
    prober, question = prober_for(program, settings), {"test_frame": {"device": device}}
    (answer,) = prober.ask(question, gpu=device != "cpu", cache_name=_CACHE, seconds=seconds).values()
    return DeviceResult(
        *("blender", version, device, name or answer.value or ""),
        ok=not answer.error,
        seconds=round(answer.seconds, 1),
        error=answer.error,
        log=answer.log if answer.error else (),
    )
