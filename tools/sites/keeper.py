"""The process that holds the sites. `up` starts it as process 1 of new PID and mount namespaces.

When it ends, the kernel ends everything else in there, so nothing has to be cleaned up. The machines store their
files in `/run`, which is a private tmpfs.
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
"""The parent of all machines' folders, as seen inside the mount namespace."""
ENTER = "enter"
"""A script in each machine's folder, which runs its arguments on that machine."""
CUT, HEAL = "cut", "heal"
"""Scripts in each site's folder, which disconnect and reconnect the site."""
_PATIENCE = 60.0


def keep(sites: Sequence[Site], rate: str, rtt: float, *, with_nodes: bool) -> NoReturn:
    """Build the sites, start the nodes if `with_nodes`, print a summary, and keep running in the background."""
    subprocess.run(["mount", "-t", "tmpfs", "tmpfs", "/run"], check=True)
    if all(site.inbound is Inbound.CLOSED for site in sites):
        sites = [replace(sites[0], inbound=Inbound.FORWARDED), *sites[1:]]
    with Sites(sites, rate, rtt) as network:
        for machine in network.machines:
            _write_enter_script(network, machine)
        for site in sites:
            folder, says = ROOM / site.path, f"\necho The line of {site.path} is"
            _write_program(folder / CUT, f"{network.to_cut_off(site.path)}{says} dead.")
            _write_program(folder / HEAL, f"{network.to_heal(site.path)}{says} up.")
        if with_nodes:
            _print(f"Starting {plural(len(network.machines), 'node')}.")
            with joined(network, ROOM) as nodes:
                missing = unseen(nodes, _PATIENCE)
                for machine, others in missing.items():
                    _print(f"{name_of(machine)} does not see {', '.join(map(name_of, others))}.")
                _print_summary(network)
                _detach()
        _print_summary(network)
        _detach()


def _write_enter_script(network: Sites, machine: str) -> None:
    enter = ROOM / machine / ENTER
    enter.parent.mkdir(parents=True)
    within = shlex.join((*network.within(machine), "env", f"MESH_HOME={enter.parent}"))
    _write_program(enter, f'exec {within} "$@"')


def _write_program(file: Path, lines: str) -> None:
    file.write_text(f"#!/bin/sh -e\n{lines}\n")
    file.chmod(0o755)


def _print_summary(network: Sites) -> None:
    """Print each site's machines and how they can be reached, and the commands to try next."""
    for site in network.sites:
        machines = [candidate for candidate in network.machines if network.site_of(candidate) == site]
        inside = f"{machines[0]} to {site.nodes}" if site.nodes > 1 else machines[0]
        ports = f" on ports {network.port(machines[0])} and up" if site.inbound is Inbound.FORWARDED else ""
        if site.inbound is Inbound.WEB:
            ports = " on port 443"
        reached = (
            "nobody gets in from outside"
            if site.inbound is Inbound.CLOSED
            else f"others reach it at {network.outside(machines[0])}{ports}"
        )
        _print(f"{inside}: {reached}.")
    _print(
        f"Look at it with `python -m tools.sites run {network.machines[-1]} mesh status`; end it with `python -m tools.sites down`."
    )


def _print(sentence: str) -> None:
    print(sentence, flush=True)


def _detach() -> NoReturn:
    """Print an empty line, which makes `up` return. Then reap the orphans that process 1 of a namespace inherits."""
    _print("")
    with open(os.devnull, "r+b") as nothing:
        os.dup2(nothing.fileno(), sys.stdout.fileno())
        os.dup2(nothing.fileno(), sys.stderr.fileno())
    while True:
        os.wait()
