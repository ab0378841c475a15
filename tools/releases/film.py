"""The part of a recorded farm that 0.4.0 added: receipts, recipes, a queue, a waiting update and evicted frames."""

from __future__ import annotations

import subprocess
from dataclasses import replace
from typing import Any

from tools.releases.farm import NODES, Farm, digests, wait
from tools.releases.pipeline_checks import Check, OpenedFarm
from tools.releases.studio import FOLDER, NAME

_FILM = FOLDER / "film"
_TEMPLATE = '[engines.command.script]\nrun = ["sh", "{scene}", "{output}"]\noutput = ".bin"\n'
_NOISE = 'head -c 100000 /dev/urandom >"$1"\n'
"""A frame that is rendered again has other bytes."""
_ENDLESS = "exec sleep 3600\n"
_QUEUED = "second", "first"
"""In their order. Jobs show their places only while they can run."""
_JOB_FILES = {
    "evicted": {"evicted": ""},
    "expired": {"expired": ""},
    "night": {
        "first": 'tags = ["night"]',
        "second": 'tags = ["night"]',
        "ungraded": 'tags = ["night"]',
        "graded": 'after = ["ungraded"]',
    },
}
"""The shots of each job file, with their own keys. No machine has the tag."""
_EVICT = """
import pathlib, sys
from mesh.blocks.store import BlockStore
for folder in sys.argv[1:]:
    with BlockStore(pathlib.Path(folder), 1 << 40) as store:
        store.give_back(1 << 40)
"""


def set_up(farm: Farm) -> None:
    """Add to the studio's project, which must be mounted, and to the nodes' settings."""
    _FILM.mkdir()
    for file, shots in _JOB_FILES.items():
        text = 'template = "script"\nresolution = "8x8"\nframes = "1-2"\nupdate = true\n'
        for shot, keys in shots.items():
            (_FILM / f"{shot}.sh").write_text(_ENDLESS if shot in _QUEUED else _NOISE)
            text += f'[[job]]\nfile = "{shot}.sh"\noutput = "{shot}/"\n{keys}\n'
        (_FILM / f"{file}.toml").write_text(text)
    for node in NODES:
        with (farm.folder / node / "mesh.toml").open("a") as settings:
            settings.write(_TEMPLATE)


def play(farm: Farm) -> dict[str, Any]:
    """Use each feature once, and return what the checks compare with."""
    for line in (
        "submit evicted.toml",
        "submit expired.toml",
        "delete expired",
        "submit night.toml --deliver",
        "edit second --first",
    ):
        replace(farm, cwd=_FILM).mesh(NODES[0], *line.split())
    (_FILM / "expired/expired.0002.bin").write_text("retouched")
    return {name: digests(_FILM / name) for name in ("evicted", "expired")}


def evict(farm: Farm) -> None:
    """Have the release evict all that it may from the stopped nodes. Filling their caches would make the record too large."""
    caches = [farm.folder / node / "blocks" for node in NODES]
    frame = (farm.folder / NAME / "film/evicted/evicted.0001.bin").read_bytes()

    def is_cached() -> bool:
        return any(
            frame in file.read_bytes() for cache in caches for file in cache.rglob("*") if file.is_file()
        )

    assert is_cached(), "the frame cannot be found in any cache"
    subprocess.run((farm.python, "-P", "-c", _EVICT, *caches), check=True)
    assert not is_cached(), "a node has not released the frame"


def evicted_frames_are_read_from_their_files(farm: OpenedFarm) -> None:
    farm.run(f"collect evicted -o {_FILM}/again/", NODES[1])

    assert digests(_FILM / "again") == farm.facts["film"]["evicted"]


def receipts_and_recipes_outlive_their_job(farm: OpenedFarm) -> None:
    update, before = f"submit {_FILM}/expired.toml", farm.facts["film"]["expired"]
    assert farm.run(update) == "expired: up to date\n"
    assert digests(_FILM / "expired") == before

    (_FILM / "expired.sh").write_text('echo new >"$1"\n')

    (shot,) = farm.ask(f"{update} --dry-run")["shots"]
    assert (shot["reason"], shot["frames"], shot["stays_stale"]) == ("expired.sh changed", "1", True), shot


def a_queue_keeps_its_order_and_its_waiting_update(farm: OpenedFarm) -> None:
    for name in _QUEUED:
        farm.mesh(NODES[0], "edit", name, "--tags", "")
    places = [farm.job(name)["queue"]["place"] for name in _QUEUED]
    assert places == [1, 2], places
    for name in _QUEUED:
        farm.run(f"cancel {name}")
    assert farm.job("graded")["state"] == "waiting"

    farm.mesh(NODES[0], "edit", "ungraded", "--tags", "")

    wait("the waiting update", lambda: farm.job("graded")["verdict"] == "current")
    assert len(digests(_FILM / "graded")) == 2


CHECKS: list[Check] = [
    evicted_frames_are_read_from_their_files,
    receipts_and_recipes_outlive_their_job,
    a_queue_keeps_its_order_and_its_waiting_update,
]
