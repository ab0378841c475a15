"""What people said of this machine at earlier joins: it counts until they say otherwise.

It is in the data folder, for `mesh.toml` is the user's own: options go before that file, and this time's before earlier ones.
"""

from __future__ import annotations

import json
import logging
from collections.abc import Mapping
from typing import Any

import click
from click.core import ParameterSource

from mesh.blocks.record_file import RecordFile
from mesh.config.paths import Paths
from mesh.migration.formats import check_formats
from mesh.system import commands

logger = logging.getLogger(__name__)

_KEPT = (
    "name",
    "site",
    "relay",
    "tags",
    "threads",
    "no_render",
    "exclusive",
    "listen",
    "port",
    "advertise",
    "no_discovery",
    "loopback",
)
"""The options of `mesh join` that tell what this machine is, and where; not those about one start."""


def settings_of(options: Mapping[str, Any]) -> dict[str, object]:
    """Translate those options into settings by dotted name. A setting that they leave alone is None."""
    option = options.get
    return {
        "name": option("name"),
        "site.path": option("site"),
        "site.relay": option("relay"),
        "tags": option("tags"),
        "threads": option("threads"),
        "slots": 0 if option("no_render") else None,
        "exclusive": option("exclusive") or None,
        "listen.host": "127.0.0.1" if option("loopback") else option("listen"),
        "listen.port": option("port"),
        "listen.advertise": option("advertise"),
        "discovery.enabled": False if option("no_discovery") else None,
        "discovery.loopback_only": option("loopback") or None,
    }


def saved_settings(paths: Paths) -> dict[str, object]:
    """Return the settings that the next `mesh join` takes from its saved options."""
    return settings_of(_read(paths))


def recall(ctx: click.Context, _option: click.Parameter, reset: bool) -> None:
    """Callback of the option that is read before all others: makes their defaults of what was said earlier, unless it is
    to be forgotten."""
    if ctx.params.get("cluster_worker") is True:  # the saved options are the ordinary node's
        return
    check_formats(Paths.locate().home)
    ctx.default_map = {} if reset else _read(Paths.locate())


def recalled(ctx: click.Context) -> str:
    """The options that count because they were given earlier, as people type them; empty where there are none."""
    words = []
    for option in ctx.command.params:
        if option.name and ctx.get_parameter_source(option.name) is ParameterSource.DEFAULT_MAP:
            value = ctx.params[option.name]
            if value is False:  # another option has withdrawn it
                continue
            words += [option.opts[0]] if value is True else [option.opts[0], str(value)]
    return commands.join(words)


def remember(ctx: click.Context, paths: Paths) -> None:
    """Keeps what counts now for later joins. On a disk that is full they do without."""
    said = {name: value for name in _KEPT if (value := ctx.params[name]) is not None and value is not False}
    if said == _read(paths):
        return
    try:
        _file(paths).write(said)
    except OSError as error:
        logger.warning("The options of this join cannot be saved in %s: %s.", paths.home, error.strerror)


def _file(paths: Paths) -> RecordFile[object]:
    return RecordFile(paths.home / "join.json", lambda said: json.dumps(said).encode(), json.loads)


def _read(paths: Paths) -> dict[str, Any]:
    """Nothing where the file is missing or damaged."""
    said = _file(paths).read_if_intact()
    return {name: said[name] for name in _KEPT if name in said} if isinstance(said, dict) else {}
