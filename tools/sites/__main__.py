"""Runs a mesh of real nodes at several sites on one computer. Each site has its own router.

    up paris:4 berlin:4 home:1 --uplink 50mbit --rtt 40ms
    run berlin/2 mesh status    run any command on any machine
    cut berlin                  disconnect a site
    heal berlin                 reconnect it
    down

A site is PATH:NODES. By default it accepts no connections from outside, like a home network. With :forwarded, its
router forwards ports 7401, 7402 and so on to its nodes. With :web, it forwards only TCP port 443, to the first node.
With :open, the nodes have addresses that all others can reach. If no site has any of these, the first is :forwarded.

Everything lives in memory and in the namespaces of one process (`tools/sites/keeper.py`), so nothing is left once
that process has ended, for whatever reason. Needs root, iproute2 and nftables.
"""

from __future__ import annotations

import argparse
import os
import re
import subprocess
import sys
from pathlib import Path

import psutil

from mesh.errors import ExitCode, MeshError
from tools.harness.namespaces import NeedsRoot
from tools.sites.keeper import CUT, ENTER, HEAL, ROOM, keep
from tools.sites.network import Inbound, Site

_KEEPER = (sys.executable, "-m", "tools.sites", "keep")


class SitesAreUp(MeshError):
    """Sites are already running. Stop them with `python -m tools.sites down`."""


class NoSites(MeshError):
    """No sites are running. Create some with `python -m tools.sites up paris:2 home:1`."""


class NotThere(MeshError):
    """There is no {kind} {name}. There are: {names}."""

    exit_code = ExitCode.USAGE


def read_site(text: str) -> Site:
    """Parse a site such as `paris/floor2:4` or `paris:4:open`. Raises ArgumentTypeError."""
    match = re.fullmatch(rf"([A-Za-z0-9._/-]+):(\d{{1,2}})(?::({'|'.join(Inbound)}))?", text)
    if match is None or not int(match[2]):
        raise argparse.ArgumentTypeError(f"{text!r} is not like paris:4, paris/floor2:4 or paris:4:open")
    return Site(match[1], int(match[2]), Inbound(match[3] or Inbound.CLOSED))


def read_seconds(text: str) -> float:
    """Parse a duration such as `40ms` or `0.2s`. Raises ArgumentTypeError."""
    match = re.fullmatch(r"(\d+(?:\.\d+)?)(ms|s)", text)
    if match is None:
        raise argparse.ArgumentTypeError(f"{text!r} is not like 40ms or 0.2s")
    return float(match[1]) / (1000 if match[2] == "ms" else 1)


def find_keeper() -> psutil.Process | None:
    """Return the keeper process that this installation's Python runs. Other installations may have their own."""
    for process in psutil.process_iter(["cmdline"]):
        if tuple(process.info["cmdline"] or ())[: len(_KEEPER)] == _KEEPER:
            return process
    return None


def up(arguments: list[str]) -> int:
    """Start the keeper, and return once the mesh is up. The keeper keeps running. Raises SitesAreUp."""
    if find_keeper() is not None:
        raise SitesAreUp()
    apart = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc")
    keeper = subprocess.Popen(
        [*apart, *_KEEPER, *arguments],
        stdin=subprocess.DEVNULL,
        stdout=subprocess.PIPE,
        stderr=subprocess.STDOUT,
        text=True,
        start_new_session=True,
    )
    assert keeper.stdout is not None
    try:
        for line in keeper.stdout:
            if line == "\n":
                return 0
            print(line, end="", flush=True)
    except BaseException:
        keeper.kill()
        raise
    return keeper.wait()


def run(kind: str, name: str, program: str, *arguments: str) -> int:
    """Replace this process with a script that the keeper wrote for a machine or a site. Raises NoSites, NotThere."""
    keeper = find_keeper()
    if keeper is None:
        raise NoSites()
    room = Path(f"/proc/{keeper.pid}/root{ROOM}")
    names = sorted(str(file.parent.relative_to(room)) for file in room.rglob(program) if file.is_file())
    if name not in names:
        raise NotThere(kind=kind, name=name, names=", ".join(names))
    path = os.pathsep.join((str(Path(sys.executable).parent), os.environ.get("PATH", os.defpath)))
    there = ("nsenter", f"--target={keeper.pid}", "--mount", "--pid", f"--wdns={Path.cwd()}")
    command = (*there, str(ROOM / name / program), *arguments)
    os.execvpe(command[0], command, {**os.environ, "PATH": path})


def down() -> int:
    """Raises NoSites."""
    keeper = find_keeper()
    if keeper is None:
        raise NoSites()
    keeper.kill()  # this also ends every process in its PID namespace
    keeper.wait()
    return 0


def _parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="python -m tools.sites",
        description=__doc__,
        formatter_class=argparse.RawDescriptionHelpFormatter,
    )
    commands = parser.add_subparsers(dest="command", required=True, metavar="{up,run,cut,heal,down}")
    starting = commands.add_parser("up", help="Create the sites, and start a mesh of nodes on them.")
    for making in (starting, commands.add_parser("keep")):  # `up` runs `keep` with the same arguments
        making.add_argument("sites", nargs="+", type=read_site, metavar="PATH:NODES[:forwarded|:open]")
        making.add_argument(
            "--uplink", default="", metavar="RATE", help="The rate of each site's uplink, such as 50mbit."
        )
        making.add_argument(
            "--rtt",
            type=read_seconds,
            default=0.0,
            metavar="TIME",
            help="The round-trip time between sites, such as 40ms.",
        )
        making.add_argument("--no-nodes", action="store_true", help="Create only the networks.")
    running = commands.add_parser("run", help="Run a command on a machine, or a shell if you give none.")
    running.add_argument("machine", metavar="SITE/N")
    running.add_argument("line", nargs=argparse.REMAINDER, metavar="COMMAND")
    for name, does in ((CUT, "Disconnect a site."), (HEAL, "Reconnect a site.")):
        commands.add_parser(name, help=does).add_argument("site", metavar="SITE")
    commands.add_parser("down", help="Stop all nodes, and remove the sites.")
    return parser


def main() -> int:
    arguments = _parser().parse_args()
    try:
        if os.geteuid() != 0:
            raise NeedsRoot()
        match arguments.command:
            case "up":
                return up(sys.argv[2:])
            case "run":
                return run("machine", arguments.machine, ENTER, *(arguments.line or ["bash"]))
            case "cut" | "heal":
                return run("site", arguments.site, arguments.command)
            case "down":
                return down()
            case _:
                keep(arguments.sites, arguments.uplink, arguments.rtt, with_nodes=not arguments.no_nodes)
    except MeshError as error:
        print(f"sites: {error}", file=sys.stderr)
        return error.exit_code


if __name__ == "__main__":
    sys.exit(main())
