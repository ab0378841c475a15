"""How frames are written, as options of submit and collect: the look of PNGs, and the EXRs' precision."""

from __future__ import annotations

import importlib.util
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, TypeVar

import click

from mesh.cli.numbers import Finite
from mesh.cli.printed import look_words
from mesh.engines.writer_client import WriterClient
from mesh.model.look import MOST_STOPS, DenoiserMissing, Depth, Look, Metering, OcioView, View
from mesh.model.words import listed

Command = TypeVar("Command", bound=Callable[..., Any])

_SHIPPED = "ocio://"


class Stops(click.ParamType[float | Metering]):
    """A number, or `auto`."""

    name = "STOPS|auto"

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> float | Metering:
        if isinstance(value, Metering):
            return value
        if isinstance(value, str) and value.strip().lower() == "auto":
            return Metering.ALWAYS
        return float(Finite(-MOST_STOPS, MOST_STOPS).convert(value, param, ctx))


def look_options(command: Command) -> Command:
    """--view, --exposure, --denoise, --ocio, --display and --exr-bits."""
    for decorate in (
        click.option(
            "--exr-bits",
            type=click.Choice([depth.value for depth in Depth]),
            default=Depth.HALF.value,
            show_default=True,
            help="Of the EXRs' colours; distances, positions and ids always have 32.",
        ),
        click.option("--display", default="", metavar="NAME", help="Of --ocio. Default: its own choice."),
        click.option(
            "--ocio",
            metavar="CONFIG",
            help="Take --view from an OpenColorIO file, or from one that comes along, as ocio://default.",
        ),
        click.option("--denoise", is_flag=True, help="Clean the PNGs; the EXRs stay as rendered."),
        click.option(
            "--exposure",
            type=Stops(),
            metavar="STOPS|auto",
            default=Metering.NEEDED,
            show_default=False,
            help="Brighten or darken the PNGs; `auto` finds what suits the whole job. Default: 0, or auto where they would be white or black.",
        ),
        click.option(
            "--view",
            metavar="|".join(View),
            help=f"Tone mapping of the PNGs.  [default: {View.AGX.value}]",
        ),
    ):
        command = decorate(command)
    return command


def read_look(options: dict[str, Any]) -> Look:
    """What the options above were given. What cannot be had is refused now rather than at the first frame: raises
    DenoiserMissing, WriterRefused."""
    view, config, display = options["view"], options["ocio"], options["display"]
    denoise, depth = options["denoise"], Depth(options["exr_bits"])
    asked = options["exposure"]
    exposure, metering = (0.0, asked) if isinstance(asked, Metering) else (asked, Metering.NEVER)
    if denoise and importlib.util.find_spec("pyoidn") is None:
        raise DenoiserMissing()
    if config is None:
        if display:
            raise click.UsageError("--display belongs to --ocio.")
        if view not in (None, *View):
            raise click.BadParameter(
                f"{view!r} is not one of {', '.join(View)}; others come with --ocio", param_hint="--view"
            )
        return Look(View(view or View.AGX), exposure, denoise, depth, metering=metering)
    if not config.startswith(_SHIPPED) and not Path(config).is_file():
        raise click.BadParameter(
            f"there is no file {config!r}; give one, or ocio://default", param_hint="--ocio"
        )
    look = Look(View.AGX, exposure, denoise, depth, OcioView(config, display, view or ""), metering)
    with WriterClient() as writer:
        writer.check(look)
    return look


def check_look(look: Look, files: Sequence[str]) -> None:
    """Raises click.UsageError for a look of `files` that the renderer has written itself."""
    if files and look != Look():
        endings = listed(file.removeprefix("*") for file in files)
        raise click.UsageError(
            f"{' '.join(look_words(look))} cannot change the {endings} files that this renderer writes itself: "
            "set that in the scene, or by an option that `mesh submit SCENE --help` lists, and submit it anew"
        )
