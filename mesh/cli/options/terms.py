"""The scheduling options of submit, some of which edit shares."""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import replace
from typing import Any, TypeVar

import click

from mesh.api.terms import JobTerms
from mesh.cli.shared.completers import complete_jobs, complete_nodes, complete_sites, complete_tags, list_of
from mesh.cli.shared.numbers import Whole
from mesh.config.values import read_memory
from mesh.model.policy import FrameOrder

Command = TypeVar("Command", bound=Callable[..., Any])

ANYWHERE = "any"


class NameList(click.ParamType[tuple[str, ...]]):
    """A comma-separated list of names. The word `nothing` on its own stands for an empty list."""

    def __init__(self, name: str, nothing: str = "") -> None:
        self.name = name
        self._nothing = nothing

    def convert(
        self, value: Any, param: click.Parameter | None, ctx: click.Context | None
    ) -> tuple[str, ...]:
        if isinstance(value, tuple):
            return value
        names = tuple(dict.fromkeys(part.strip() for part in value.split(",")))
        if names == (self._nothing,):
            return ()
        if "" in names:
            self.fail(f"{value!r} contains an empty name; separate the names with single commas", param, ctx)
        if self._nothing in names:
            self.fail(f"{self._nothing!r} cannot be combined with other names", param, ctx)
        return names


class Memory(click.ParamType[int]):
    """`16 GB`."""

    name = "SIZE"

    def convert(self, value: Any, param: click.Parameter | None, ctx: click.Context | None) -> int:
        if isinstance(value, int):
            return value
        try:
            return int(read_memory(value))
        except ValueError as error:
            self.fail(f"{value!r} is not {error}", param, ctx)


PRIORITY = Whole(1, 1000)
NODES = NameList("any|local|NODE,...", ANYWHERE)
TAGS = NameList("A,B")
AFTER = NameList("none|JOB,...", "none")

PRIORITY_HELP = "The job's relative share of the nodes. A job with priority 2 gets twice as many nodes as one with priority 1."
CATEGORY_HELP = "Put the job in this category. All categories that have work get equal shares of the mesh."


def terms_options(command: Command) -> Command:
    """The `machine_options`, and --chunk, --order, --after and --paused."""
    for decorate in (
        click.option("--paused", is_flag=True, help="Submit the job paused. Start it with `mesh resume`."),
        click.option(
            "--after",
            type=NameList("JOB,..."),
            shell_complete=list_of(complete_jobs),
            default=(),
            help="Start only after these jobs are done, with no failed frames.",
        ),
        click.option(
            "--order",
            type=click.Choice([order.value for order in FrameOrder]),
            default=FrameOrder.FORWARD.value,
            show_default=True,
            help="The order in which frames are rendered. first-last-middle and scattered give an early preview of the whole animation.",
        ),
        click.option(
            "--chunk",
            type=Whole(0),
            default=0,
            metavar="FRAMES",
            help="Assign at most this many frames to a node at a time. Default: chosen automatically.",
        ),
    ):
        command = decorate(command)
    return machine_options(command)


def machine_options(command: Command) -> Command:
    """--priority, --category, --tags, --site, --on and --memory."""
    for decorate in (
        click.option(
            "--memory",
            type=Memory(),
            default=0,
            help="Render only on nodes with at least this much memory, such as 16GB.",
        ),
        click.option(
            "--on",
            type=NODES,
            metavar=NODES.name,
            shell_complete=list_of(complete_nodes, "any", "local"),
            default=(),
            help="Render only on these nodes. `local` is this machine. Default: any.",
        ),
        click.option(
            "--site",
            metavar="PATH",
            shell_complete=complete_sites,
            default="",
            help="Render only on nodes at this site, such as paris/floor2. Other nodes cannot download the scene, but can collect "
            "the frames. Each node declares its own site.",
        ),
        click.option(
            "--tags",
            type=TAGS,
            shell_complete=list_of(complete_tags),
            default=(),
            help="Render only on nodes that have all of these tags.",
        ),
        click.option("--category", default="", metavar="NAME", help=CATEGORY_HELP),
        click.option(
            "--priority",
            type=PRIORITY,
            default=1,
            show_default=True,
            metavar="N",
            help=PRIORITY_HELP,
        ),
    ):
        command = decorate(command)
    return command


def read_terms(options: dict[str, Any]) -> JobTerms:
    """Build the job's scheduling terms from the options above."""
    return replace(
        read_machine_terms(options),
        chunk=options["chunk"],
        order=FrameOrder(options["order"]),
        after=options["after"],
        paused=options["paused"],
    )


def read_machine_terms(options: dict[str, Any]) -> JobTerms:
    return JobTerms(
        priority=options["priority"],
        category=options["category"],
        tags=options["tags"],
        on=options["on"],
        site=options["site"],
        memory_bytes=options["memory"],
    )
