"""The process that sites live in, until it ends: `up` starts it as the first of a PID namespace with mounts of its own.

So the kernel ends all that runs there together with it, and nothing has to be cleaned up. What the machines keep is in `/run`,
which is memory of their own.
"""

from __future__ import annotations

import os
import shlex
import subprocess
import sys
from collections.abc import Sequence
from dataclasses import replace
from pathlib import Path
from typing import NoReturn

from mesh.model.words import plural
from tools.sites.network import Inbound, Site, Sites
from tools.sites.nodes import joined, name_of, unseen

ROOM = Path("/run/mesh")
"""Folders of all machines, as they see it themselves."""
ENTER = "enter"
"""In the folder of each: a program that runs its arguments there."""
CUT, HEAL = "cut", "heal"
"""In the folder of each site: programs that do so to its line."""
_PATIENCE = 60.0


def keep(sites: Sequence[Site], rate: str, rtt: float, *, with_nodes: bool) -> NoReturn:
    """Builds it all, says so, closes its output and goes on."""
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
    if all(site.inbound is Inbound.CLOSED for site in sites):
        sites = [replace(sites[0], inbound=Inbound.FORWARDED), *sites[1:]]
    with Sites(sites, rate, rtt) as network:
        for machine in network.machines:
            _write_entrance(network, machine)
        for site in sites:
            folder, says = ROOM / site.path, f"\necho The line of {site.path} is"
            _write_program(folder / CUT, f"{network.to_cut_off(site.path)}{says} dead.")
            _write_program(folder / HEAL, f"{network.to_heal(site.path)}{says} up.")
        if with_nodes:
            _say(f"Starting {plural(len(network.machines), 'node')}.")
            with joined(network, ROOM) as nodes:
                missing = unseen(nodes, _PATIENCE)
                for machine, others in missing.items():
                    _say(f"{name_of(machine)} does not see {', '.join(map(name_of, others))}.")
                _tell(network)
                _stay()
        _tell(network)
        _stay()


def _write_entrance(network: Sites, machine: str) -> None:
    enter = ROOM / machine / ENTER
    enter.parent.mkdir(parents=True)
    within = shlex.join((*network.within(machine), "env", f"MESH_HOME={enter.parent}"))
    _write_program(enter, f'exec {within} "$@"')


def _write_program(file: Path, lines: str) -> None:
    file.write_text(f"#!/bin/sh -e\n{lines}\n")
    file.chmod(0o755)


def _tell(network: Sites) -> None:
    """What there is, and what to do with it."""
    for site in network.sites:
        machines = [one for one in network.machines if network.site_of(one) == site]
        inside = f"{machines[0]} to {site.nodes}" if site.nodes > 1 else machines[0]
        ports = f" on ports {network.port(machines[0])} and up" if site.inbound is Inbound.FORWARDED else ""
        if site.inbound is Inbound.WEB:
            ports = " on port 443"
        reached = (
            "nobody gets in from outside"
            if site.inbound is Inbound.CLOSED
            else f"others reach it at {network.outside(machines[0])}{ports}"
        )
        _say(f"{inside}: {reached}.")
    _say(
        f"Look at it with `python -m tools.sites run {network.machines[-1]} mesh status`; end it with `python -m tools.sites down`."
    )


def _say(sentence: str) -> None:
    print(sentence, flush=True)


def _stay() -> NoReturn:
    """Tells whoever started this by an empty line that all is said, and then looks after the processes that end here: the
    first of a namespace inherits them."""
    _say("")
    with open(os.devnull, "r+b") as nothing:
        os.dup2(nothing.fileno(), sys.stdout.fileno())
        os.dup2(nothing.fileno(), sys.stderr.fileno())
    while True:
        os.wait()
