"""Builds the commands that messages suggest. They repeat the user's options, quoted for a shell."""

from __future__ import annotations

from collections.abc import Iterator, Sequence

from mesh.engines.protocol import Existing
from mesh.jobs.results.outputs import Format
from mesh.model.look import Look, Metering
from mesh.model.status import JobStatus
from mesh.system import commands

_DEFAULT = Look()
_FLAGS = {Existing.REFUSE: (), Existing.SKIP: ("--skip-existing",), Existing.OVERWRITE: ("--overwrite",)}


def collect_command(
    job: str, output: str | None, formats: Sequence[Format], look: Look, existing: Existing = Existing.REFUSE
) -> str:
    """The command that fetches the frames of `job` with the same destination and look. `output` and `formats` are the user's
    -o and --format, and `existing` specifies what happens to existing files."""
    words = ["mesh", "collect", job]
    if output:
        words += ["-o", output]
    if formats:
        words += ["--format", ",".join(formats)]
    words += look_words(look)
    words += _FLAGS[existing]
    return commands.join(words)


def steering_command(action: str, job: JobStatus) -> str:
    """The command that applies `action` to a job, and the node to run it on if this one may not."""
    return f"mesh {action} {job.short}" + (f" (on {job.steered_on})" if job.steered_on else "")


def look_words(look: Look) -> Iterator[str]:
    if look.ocio is not None:
        yield from ("--ocio", look.ocio.config)
        if look.ocio.display:
            yield from ("--display", look.ocio.display)
        if look.ocio.view:
            yield from ("--view", look.ocio.view)
    elif look.view is not _DEFAULT.view:
        yield from ("--view", look.view.value)
    if look.metering is Metering.ALWAYS:
        yield from ("--exposure", "auto")
    elif look.metering is Metering.NEVER:
        yield from ("--exposure", f"{look.exposure:g}")
    if look.denoise:
        yield "--denoise"
    if look.depth is not _DEFAULT.depth:
        yield from ("--exr-bits", look.depth.value)
