"""Turns the fields of a spec into the records that the node and the collector take. Each function raises BadSpec."""

from __future__ import annotations

import importlib.util
import os
from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import fields, replace
from pathlib import Path
from typing import Any

from mesh.api.terms import JobTerms
from mesh.engines.output.writer_client import WriterClient
from mesh.engines.protocol import Existing
from mesh.errors import marked
from mesh.jobs.spec import values
from mesh.jobs.spec.job_spec import SOURCE_FIELDS, SUBTITLE_FIELDS, BadSpec, JobSpec, is_built_in_config
from mesh.jobs.spec.options import FIELDS
from mesh.media.description import SourceOverrides
from mesh.media.subtitles.request import SubtitleRequest
from mesh.model.controls import CONTROL_OPTIONS
from mesh.model.look import DenoiserMissing, Look, Metering, OcioView, View
from mesh.model.progressive import Progressive
from mesh.model.start_time import absolute_start
from mesh.model.words import listed

_LIMITS = ("time_limit", "noise_limit", "sync_interval")
_TERMS = (
    *("priority", "category", "tags", "on", "chunk", "order", "after", "paused", "site"),
    *("destination", "unlisted", "source", "ticket", "mix_builds", "in_order", "queued_with"),
    *CONTROL_OPTIONS,
)
"""The fields that `JobSpec` and `JobTerms` have in common."""


def terms_of(spec: JobSpec) -> JobTerms:
    limits = {name: value for name in _LIMITS if (value := getattr(spec, name)) is not None}
    if limits and not spec.progressive:
        raise BadSpec(
            reason=marked("--{limits} needs --progressive.", limits=next(iter(limits)).replace("_", "-"))
        )
    with suppress(ValueError):  # the node reports it with the other terms
        spec = replace(spec, start_at=absolute_start(spec.start_at))
    return JobTerms(
        memory_bytes=spec.memory,
        progressive=Progressive(**limits) if spec.progressive else None,
        **{name: getattr(spec, name) for name in _TERMS},
    )


def with_terms(spec: JobSpec, terms: JobTerms) -> JobSpec:
    """The reverse of `terms_of`, for the released interfaces that take terms."""
    limits = {name: getattr(terms.progressive, name) for name in _LIMITS} if terms.progressive else {}
    common = {name: getattr(terms, name) for name in _TERMS}
    return replace(spec, memory=terms.memory_bytes, progressive=bool(limits), **limits, **common)


def existing_of(spec: JobSpec) -> Existing:
    if spec.overwrite and spec.skip_existing:
        raise BadSpec(reason=marked("--overwrite and --skip-existing cannot be used together."))
    if spec.update and (spec.overwrite or spec.skip_existing or spec.destination):
        raise BadSpec(
            reason=marked(
                "--update cannot be used with {which}.",
                which="a `destination`" if spec.destination else "--overwrite or --skip-existing",
            )
        )
    if spec.overwrite or spec.update:
        return Existing.OVERWRITE
    return Existing.SKIP if spec.skip_existing else Existing.REFUSE


def look_of(spec: JobSpec) -> Look:
    """A look that cannot be applied is refused now, and not at the first frame. Also raises DenoiserMissing and WriterRefused."""
    view, config = spec.view, spec.ocio
    stops, metering = values.metering_of(spec.exposure)
    if spec.denoise and importlib.util.find_spec("pyoidn") is None:
        raise DenoiserMissing()
    if config is None:
        if spec.display:
            raise BadSpec(reason=marked("--display requires --ocio."))
        if view not in (None, *View):
            raise BadSpec(
                reason=marked(
                    "--view: {view!r} is not one of {views}; other views require --ocio.",
                    view=view,
                    views=", ".join(View),
                )
            )
        return Look(View(view or View.AGX), stops, spec.denoise, spec.exr_bits, metering=metering)
    if not is_built_in_config("ocio", config) and not Path(config).is_file():
        raise BadSpec(
            reason=marked(
                "--ocio: there is no file {config!r}; specify an existing file or ocio://default.",
                config=config,
            )
        )
    look = Look(
        View.AGX, stops, spec.denoise, spec.exr_bits, OcioView(config, spec.display, view or ""), metering
    )
    with WriterClient() as writer:
        writer.check(look)
    return look


def overrides_of(spec: JobSpec) -> SourceOverrides:
    return read_overrides({name: getattr(spec, name) for name in SOURCE_FIELDS})


def read_overrides(given: Mapping[str, Any]) -> SourceOverrides:
    """`given` has the values of options by their names, such as `source_layer`."""
    values = {one.name: given.get(f"source_{one.name}") for one in fields(SourceOverrides)}
    return SourceOverrides(**{name: value for name, value in values.items() if value is not None})


def given_options(spec: JobSpec, names: Sequence[str]) -> Iterator[tuple[str, str]]:
    """Yield the flag and the text of each of these fields that is set, with absolute paths."""
    for key in (FIELDS[name] for name in names):
        if (value := getattr(spec, key.name)) != key.default:
            for one in value if key.repeats else (value,):
                yield key.flag, os.path.abspath(one) if key.path else str(one)


def check_look(look: Look, files: Sequence[str]) -> None:
    """Refuse a look for `files` that the renderer writes itself."""
    if files and look != Look():
        endings = listed(file.removeprefix("*") for file in files)
        raise BadSpec(
            reason=marked(
                "{look_words} cannot change the {endings} files that this renderer writes itself. Change the "
                "setting in the scene, or with an option listed by `mesh submit SCENE --help`, and submit again.",
                look_words=" ".join(look_words(look)),
                endings=endings,
            )
        )


def look_words(look: Look) -> list[str]:
    """Return the options that give this look."""
    words, default = [], Look()
    if look.ocio is not None:
        words += ["--ocio", look.ocio.config]
        words += ["--display", look.ocio.display] if look.ocio.display else []
        words += ["--view", look.ocio.view] if look.ocio.view else []
    elif look.view is not default.view:
        words += ["--view", look.view.value]
    if look.metering is not Metering.NEEDED:
        words += ["--exposure", "auto" if look.metering is Metering.ALWAYS else f"{look.exposure:g}"]
    words += ["--denoise"] if look.denoise else []
    return words + (["--exr-bits", look.depth.value] if look.depth is not default.depth else [])


def subtitles_of(spec: JobSpec) -> SubtitleRequest:
    return SubtitleRequest.of({name: getattr(spec, name) for name in SUBTITLE_FIELDS})
