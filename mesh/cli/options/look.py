"""The options of submit and collect that control how frames are written: the look of PNGs and the precision of EXRs."""

from __future__ import annotations

import importlib.util
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Any, TypeVar

import click

from mesh.cli.shared.completers import complete_files, one_of
from mesh.cli.shared.numbers import Finite
from mesh.cli.shared.printed import look_words
from mesh.cli.shared.volume_paths import translate_paths
from mesh.engines.output.writer_client import WriterClient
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
    """Add the options of a command that writes frames: those of `view_options`, and --exr-bits."""
    exr_bits = click.option(
        "--exr-bits",
        type=click.Choice([depth.value for depth in Depth]),
        default=Depth.HALF.value,
        show_default=True,
        help="Bits per colour channel in EXRs. Distances, positions and IDs always have 32.",
    )
    return view_options(exr_bits(command), "PNGs")


def view_options(command: Command, images: str = "frames") -> Command:
    """Add --view, --exposure, --denoise, --ocio and --display. `images` is what their help says that they change."""
    for decorate in (
        click.option(
            "--display",
            default="",
            metavar="NAME",
            help="The OpenColorIO display to use with --ocio. Default: the configuration's default.",
        ),
        click.option(
            "--ocio",
            metavar="CONFIG",
            callback=translate_paths,
            shell_complete=complete_files,
            help="Take --view from this OpenColorIO configuration: a file, or a built-in one such as ocio://default.",
        ),
        click.option("--denoise", is_flag=True, help=f"Denoise the {images}. The EXRs stay as rendered."),
        click.option(
            "--exposure",
            type=Stops(),
            metavar="STOPS|auto",
            default=Metering.NEEDED,
            show_default=False,
            help=f"Brighten or darken the {images} by this many stops. `auto` chooses one exposure for the whole job. "
            f"Default: 0, or auto if the {images} would be white or black.",
        ),
        click.option(
            "--view",
            metavar="|".join(View),
            shell_complete=one_of(*View),
            help=f"The view transform (tone mapping) for {images}.  [default: {View.AGX.value}]",
        ),
    ):
        command = decorate(command)
    return command


def read_look(options: dict[str, Any]) -> Look:
    """Build a Look from the options above. A look that cannot be applied is refused now rather than at the first frame.
    Raises DenoiserMissing or WriterRefused."""
    view, config, display = options["view"], options["ocio"], options["display"]
    denoise, depth = options["denoise"], Depth(options.get("exr_bits", Depth.HALF))
    asked = options["exposure"]
    exposure, metering = (0.0, asked) if isinstance(asked, Metering) else (asked, Metering.NEVER)
    if denoise and importlib.util.find_spec("pyoidn") is None:
        raise DenoiserMissing()
    if config is None:
        if display:
            raise click.UsageError("--display requires --ocio.")
        if view not in (None, *View):
            raise click.BadParameter(
                f"{view!r} is not one of {', '.join(View)}; other views require --ocio", param_hint="--view"
            )
        return Look(View(view or View.AGX), exposure, denoise, depth, metering=metering)
    if not config.startswith(_SHIPPED) and not Path(config).is_file():
        raise click.BadParameter(
            f"there is no file {config!r}; specify an existing file or ocio://default", param_hint="--ocio"
        )
    look = Look(View.AGX, exposure, denoise, depth, OcioView(config, display, view or ""), metering)
    with WriterClient() as writer:
        writer.check(look)
    return look


def check_look(look: Look, files: Sequence[str]) -> None:
    """Raise click.UsageError if a look is requested for `files` that the renderer writes itself."""
    if files and look != Look():
        endings = listed(file.removeprefix("*") for file in files)
        raise click.UsageError(
            f"{' '.join(look_words(look))} cannot change the {endings} files that this renderer writes itself. "
            "Change the setting in the scene, or with an option listed by `mesh submit SCENE --help`, and submit again"
        )
