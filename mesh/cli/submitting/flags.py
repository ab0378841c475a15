"""The parsed options of submit."""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import dataclass, replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

import click

from mesh.api.terms import JobTerms
from mesh.cli.jobs.collect import existing_policy
from mesh.cli.jobs.progressive import read_progressive
from mesh.cli.options.look import read_look
from mesh.cli.options.terms import read_terms
from mesh.engines.protocol import Existing
from mesh.errors import Mistakes
from mesh.jobs.results.outputs import Format
from mesh.model.frames import parse_frames
from mesh.model.look import Look

if TYPE_CHECKING:
    from mesh.jobs.inputs.checkouts.working_copies import Checkout


REPOSITORY_OPTIONS = ("git", "svn", "rev")


@dataclass(frozen=True, slots=True)
class SubmitFlags:
    """The options of one command, which apply to each of its scenes."""

    frames: tuple[int, ...] | None
    resolution: tuple[int, int] | None
    engine: str | None
    name: str
    wait_for_files: bool
    allow_missing: bool
    allow_outside: bool
    extra: tuple[str, ...]
    detach: bool
    """The command exits once the jobs are submitted. --deliver implies this."""
    deliver: bool
    scene_output: bool
    terms: JobTerms
    output: str | None
    formats: tuple[Format, ...]
    look: Look
    existing: Existing
    as_json: bool
    given: Mapping[str, Any]
    """All parameters as click parsed them, including the renderer's own options."""
    folder: Path
    """Where relative paths in the renderer's options and in --with start."""
    checkout: Checkout | None = None
    """The working copy that holds the scenes, once they are checked out."""
    may_guess: bool = True
    """Whether git or svn may be run in the scene's folder, to find out about the user's working copy."""
    confined_to: Path | None = None
    """If set, the jobs can read and write only inside this folder."""

    @property
    def readable(self) -> Path | None:
        """The only folder that the jobs can read, if they are confined."""
        return self.checkout.root if self.confined_to and self.checkout else self.confined_to

    @property
    def snapshot(self) -> Path | None:
        return self.given.get("snapshot")

    @property
    def checks_out(self) -> bool:
        return any(self.given.get(name) is not None for name in REPOSITORY_OPTIONS)

    @property
    def detach_flag(self) -> str:
        """The option that made the command detach, for messages."""
        return "--deliver" if self.deliver else "--detach"


def read_flags(given: dict[str, Any], mistakes: Mistakes) -> SubmitFlags:
    """Parse the options. An invalid one is added to `mistakes` and replaced by a default, so that checking can continue."""
    frames, look, existing, progressive = None, Look(), Existing.SKIP, None
    with mistakes:
        progressive = read_progressive(given)
    with mistakes:
        frames = None if given["frames"] is None else parse_frames(given["frames"])
    with mistakes:
        look = read_look(given)
    with mistakes:
        existing = existing_policy(given["overwrite"], given["skip_existing"])
    with mistakes:
        if given.get("scene_output") and (given["output"] is not None or given["wait_for_files"]):
            raise click.UsageError("--scene-output cannot be used with -o or --wait-for-files.")
    return SubmitFlags(
        frames=frames,
        resolution=given["resolution"],
        engine=given["engine"],
        name=given["name"],
        wait_for_files=given["wait_for_files"],
        allow_missing=given["allow_missing"],
        allow_outside=given["allow_outside"],
        detach=given["detach"] or bool(given.get("deliver")),
        deliver=bool(given.get("deliver")),
        scene_output=bool(given.get("scene_output")),
        terms=replace(read_terms(given), unlisted=bool(given.get("unlisted")), progressive=progressive),
        extra=given.get("extra", ()),
        output=given["output"],
        formats=given["formats"],
        look=look,
        existing=existing,
        as_json=given["as_json"],
        given=given,
        folder=Path.cwd(),
    )
