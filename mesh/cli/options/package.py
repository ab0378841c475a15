"""The options of `mesh package`, and the request that they describe."""

from __future__ import annotations

import re
from collections.abc import Iterable
from datetime import datetime
from pathlib import Path
from typing import Any

import click

from mesh.cli.options.spec import typed_spec
from mesh.cli.shared.volume_paths import VolumePath
from mesh.jobs.kinds.package.request import PackageRequest
from mesh.jobs.spec.parts import look_of
from mesh.media.settings import parse_rate
from mesh.packages import standards
from mesh.packages.frame_format import ColorModel, FrameFit, SourceGamma
from mesh.packages.settings import DCP_CONTAINERS, DcpSettings, ImfSettings, PackageMetadata

_PATH = VolumePath(path_type=Path)
_CHANNELS = {"stereo": 2, "5.1": 6}
_KINDS = dict.fromkeys((*standards.DCP_CONTENT_KINDS, *standards.IMF_CONTENT_KINDS))
_DCP_ONLY = ("container", "source_gamma")
_IMF_ONLY = ("color", "bits", "lossless", "main_level", "sub_level")


def _one_of(words: Iterable[object]) -> click.Choice[str]:
    return click.Choice([str(word) for word in words], case_sensitive=False)


def _option(flags: str, help_text: str, **details: Any) -> click.Option:
    return click.Option(flags.split(), help=help_text, **details)


SECTIONS = {
    "Package": (
        _option("--dcp", "Write a cinema package (SMPTE DCP) to this folder.", type=_PATH, metavar="DIR"),
        _option(
            "--imf",
            "Write a broadcast package (IMF Application 2E) to this folder.",
            type=_PATH,
            metavar="DIR",
        ),
        _option(
            "--frames", "Package only this range, such as 1-48. Default: all.", default="", metavar="SET"
        ),
        _option("--fps", "The frame rate. Default: that of the job or the movie.", metavar="RATE"),
        _option(
            "--reel-length --segment-length",
            "Start a new reel or segment after this many frames.",
            type=int,
            metavar="N",
        ),
        _option(
            "--reel-starts --segment-starts",
            "Start a new reel or segment at these frames, such as 1441,2881.",
            metavar="LIST",
        ),
        _option(
            "--supplement-to",
            "Package only what differs from this earlier package.",
            type=_PATH,
            metavar="DIR",
        ),
        _option(
            "--original",
            "A package that the earlier one refers to, if that is a supplement too. Repeatable.",
            type=_PATH,
            metavar="DIR",
            multiple=True,
        ),
        _option("--overwrite", "Replace the package if it already exists.", is_flag=True),
        _option("--json", "Print progress as one JSON object per line, for scripts.", is_flag=True),
    ),
    "Picture": (
        _option(
            "--resolution",
            "2k or 4k for a DCP, and WIDTHxHEIGHT for IMF. Default: from the source.",
            metavar="SIZE",
        ),
        _option(
            "--fit",
            "For a source of another size: scale and pad (the default), scale and crop, or only pad.",
            type=_one_of(FrameFit),
        ),
        _option(
            "--bit-rate",
            "The Mbit/s that no frame may exceed. Default: 200, or 800 for IMF wider than 2048 pixels.",
            type=int,
            metavar="MBITS",
        ),
    ),
    "DCP picture": (
        _option(
            "--container",
            "The shape of the picture. Default: the nearest to the source.",
            type=_one_of(DCP_CONTAINERS),
        ),
        _option(
            "--source-gamma",
            "The display that the source was made for. Default: 2.4.",
            type=_one_of(SourceGamma),
        ),
    ),
    "IMF picture": (
        _option(
            "--color",
            "RGB 4:4:4 (the default) or YCbCr 4:2:2.",
            type=_one_of((ColorModel.RGB, ColorModel.YCBCR)),
        ),
        _option("--bits", "Bits per component. Default: 10.", type=_one_of((10, 12))),
        _option("--lossless", "Compress without loss, and without a bit rate limit.", is_flag=True),
        _option(
            "--main-level", "The JPEG 2000 main level. Default: the lowest possible.", type=int, metavar="N"
        ),
        _option("--sub-level", "The JPEG 2000 sub level, which limits the bit rate.", type=int, metavar="N"),
    ),
    "Sound": (
        _option(
            "--sound",
            "A mono, stereo or 5.1 file as long as the frames. Repeat it for several IMF tracks. Default: the movie's sound.",
            type=_PATH,
            metavar="FILE",
            multiple=True,
        ),
        _option(
            "--language",
            "The spoken language, such as en. Repeat it for each --sound.",
            metavar="TAG",
            multiple=True,
        ),
        _option(
            "--channels", "The channels of each track. Default: those of its file.", type=_one_of(_CHANNELS)
        ),
    ),
    "Metadata": (
        _option("--title", "Default: the name of the source.", metavar="TEXT"),
        _option("--issuer", "The person or company that issues the package.", metavar="TEXT"),
        _option(
            "--issue-date", "Such as 2026-03-01 or 2026-03-01T12:00+01:00. Default: now.", metavar="DATE"
        ),
        _option("--content-kind", f"One of {', '.join(_KINDS)}. Default: short.", metavar="KIND"),
        _option(
            "--version-label", "A name for this version. Default: the title and the date.", metavar="TEXT"
        ),
        _option("--annotation", "A note for the recipient.", metavar="TEXT"),
    ),
}


def read_request(source: str, given: dict[str, Any]) -> PackageRequest:
    """Raises click.UsageError and BadFrameRate. The request itself is checked later."""
    if (given["dcp"] is None) == (given["imf"] is None):
        raise click.UsageError("Specify either --dcp DIR or --imf DIR.")
    other, foreign = ("--dcp", _DCP_ONLY) if given["imf"] else ("--imf", _IMF_ONLY)
    if name := next((one for one in foreign if given[one] is not None and given[one] is not False), None):
        raise click.UsageError(f"--{name.replace('_', '-')} applies only to {other}.")
    texts = {name: given[name] for name in ("title", "issuer", "content_kind", "version_label", "annotation")}
    return PackageRequest(
        source,
        given["dcp"] or given["imf"],
        _imf_settings(given) if given["imf"] else _dcp_settings(given),
        PackageMetadata(issue_date=_date(given["issue_date"]), **texts),
        frames=given["frames"],
        rate=None if given["fps"] is None else parse_rate(given["fps"]),
        sounds=given["sound"],
        languages=given["language"],
        channels=_CHANNELS.get(given["channels"]),
        reel_length=given["reel_length"],
        reel_starts=_frame_list(given["reel_starts"]),
        supplement_to=given["supplement_to"],
        originals=given["original"],
        look=look_of(typed_spec()),
        overwrite=given["overwrite"],
    )


def _dcp_settings(given: dict[str, Any]) -> DcpSettings:
    return DcpSettings(
        resolution=given["resolution"] and given["resolution"].lower(),
        container=given["container"],
        fit=given["fit"] and FrameFit(given["fit"]),
        gamma=given["source_gamma"] and SourceGamma(given["source_gamma"]),
        megabits=given["bit_rate"],
    )


def _imf_settings(given: dict[str, Any]) -> ImfSettings:
    size = re.fullmatch(r"([1-9][0-9]{0,4})[xX]([1-9][0-9]{0,4})", given["resolution"] or "")
    if given["resolution"] is not None and size is None:
        raise click.BadParameter("IMF takes a size such as 1920x1080", param_hint="--resolution")
    return ImfSettings(
        size=(int(size[1]), int(size[2])) if size else None,
        fit=given["fit"] and FrameFit(given["fit"]),
        color=given["color"] and ColorModel(given["color"]),
        bits=given["bits"] and int(given["bits"]),
        lossless=given["lossless"] or None,
        main_level=given["main_level"],
        sub_level=given["sub_level"],
        megabits=given["bit_rate"],
    )


def _date(text: str | None) -> datetime | None:
    try:
        return None if text is None else datetime.fromisoformat(text).astimezone()
    except (ValueError, OverflowError):
        problem = f"{text!r} is not a date such as 2026-03-01 or 2026-03-01T12:00+01:00"
        raise click.BadParameter(problem, param_hint="--issue-date") from None


def _frame_list(text: str | None) -> tuple[int, ...]:
    try:
        return () if text is None else tuple(int(one) for one in text.split(","))
    except ValueError:
        problem = f"{text!r} is not a list of frame numbers such as 1441,2881"
        raise click.BadParameter(problem, param_hint="--reel-starts") from None
