"""The part of a recorded farm that 0.6.0 added: versions of shots, a preview, a draft, baselines, package keys and a failed delivery command.

Every node also saves its uptime, its clock's history and the others' certificates, and makes review pictures.
Port mappings and cloud runs need a router and a provider, so `tests/node/test_port_leases.py` and `messages.py` record them.
"""

from __future__ import annotations

import json
from dataclasses import replace
from typing import Any

from PIL import Image

from tools.releases.farm import NODES, Farm, digests, wait
from tools.releases.pipeline_checks import Check, OpenedFarm
from tools.releases.studio import FOLDER

_TAKES = FOLDER / "takes"
_FILM = _TAKES / "takes.toml"
_JOB_FILE = 'file = "take.gltf"\nresolution = "32x18"\nsamples = 4\nframes = "1-2"\noutput = "take/"\n'
_FINAL = "submit final.gltf --resolution 32x18 --samples 4 --frames 1-2 -o final/ --format png --update"
_DRAFT = "submit final.gltf --resolution 16x9 --samples 1 --frames 1-2 -o final/ --format exr --update"
_SCRIPT = "--template script --resolution 8x8 --frames 1"
_CINEMA_FRAMES, _GREY = 24, 128
_FAILS_FOR_ONE_JOB = 'test "$MESH_JOB_NAME" != unpublished && '


def set_up(farm: Farm) -> None:
    """Add to the studio's project, which must be mounted, and to the delivery command of `pipeline.py`."""
    for folder in ("grey", "guarded"):
        (_TAKES / folder).mkdir(parents=True)
    _FILM.write_text(_JOB_FILE)
    for frame in range(_CINEMA_FRAMES):
        Image.new("RGB", (37, 20), (_GREY,) * 3).save(_TAKES / f"grey/grey.{frame + 1:04}.png")
    for name in ("guarded", "unpublished"):
        (_TAKES / f"{name}.sh").write_text('echo frame >"$1"\n')
    (_TAKES / "guarded/guarded.0001.bin").write_text("in the way")
    settings = farm.folder / NODES[0] / "mesh.toml"
    settings.write_text(settings.read_text().replace("command = '", f"command = '{_FAILS_FOR_ONE_JOB}"))


def _save_take(height: float, name: str = "take") -> None:
    scene = json.loads((FOLDER / "inbox/watched.gltf").read_text())
    scene["nodes"][0]["scale"] = [1, height, 1]
    (_TAKES / f"{name}.gltf").write_text(json.dumps(scene))


def play(farm: Farm) -> dict[str, Any]:
    """Use each feature once, and return what the checks compare with."""
    farm = replace(farm, cwd=_TAKES)

    def run(line: str) -> None:
        farm.mesh(NODES[0], *line.split())

    for height in (1, 2):
        _save_take(height)
        run(f"submit {_FILM} --update")
    _save_take(3)
    run(f"submit {_FILM} --update --preview")
    _save_take(2)
    (shot,) = farm.ask(NODES[0], "shots", str(_FILM))
    for version in shot["versions"]:
        run(f"delete {' '.join(version['jobs'])}")

    _save_take(5, "final")
    for line in (_FINAL, _DRAFT, _FINAL):
        run(line)

    run(f"submit guarded.sh {_SCRIPT} -o guarded/ --overwrite --paused --deliver")
    run(f"submit unpublished.sh {_SCRIPT} -o unpublished/")
    run("package grey --dcp grey_dcp --fps 24 --encrypt")
    wait("the failed command", lambda: bool(farm.ask(NODES[0], "show", "unpublished")["status"]["problems"]))
    return {"take": digests(_TAKES / "take")}


def a_shot_keeps_its_versions_after_its_jobs_are_gone(farm: OpenedFarm) -> None:
    def versions() -> list[tuple[int, str, str]]:
        (shot,) = farm.ask(f"shots {_FILM}")
        assert shot["state"] == "up-to-date", shot
        return [(version["number"], version["reason"], version["held"]) for version in shot["versions"]]

    assert versions()[-1] == (2, "take.gltf changed", "1-2")
    assert digests(_TAKES / "take") == farm.facts["shots"]["take"]

    _save_take(4)
    farm.run(f"submit {_FILM} --update")

    assert versions()[-2:] == [(2, "take.gltf changed", ""), (3, "take.gltf changed", "1-2")]


def a_shot_stays_with_the_files_that_an_update_chose_over_a_draft(farm: OpenedFarm) -> None:
    """The last update wrote nothing, so only its recorded choice puts the first version after the draft."""
    (shot,) = farm.ask("shots final")

    assert ([version["number"] for version in shot["versions"]], shot["version"]) == ([2, 1], 1), shot


def a_job_replaces_the_file_that_its_baseline_knows(farm: OpenedFarm) -> None:
    """The file was unpacked while the node was off, so only its recorded content shows that it is not a newer job's."""
    farm.run("resume guarded")

    farm.wait_for_delivery("guarded")
    assert (_TAKES / "guarded/guarded.0001.bin").read_text() == "frame\n"


def a_failed_delivery_command_is_still_reported(farm: OpenedFarm) -> None:
    assert [problem["kind"] for problem in farm.job("unpublished")["problems"]] == ["delivery-command-failed"]


def the_stored_keys_open_an_encrypted_package(farm: OpenedFarm) -> None:
    for kdm in _TAKES.glob("*.kdm.xml"):
        kdm.unlink()  # it has the keys too

    farm.run(f"encode {_TAKES}/grey_dcp -o {_TAKES}/grey.mp4 --frames 1-2")

    assert (_TAKES / "grey.mp4").stat().st_size


CHECKS: list[Check] = [
    a_shot_keeps_its_versions_after_its_jobs_are_gone,
    a_shot_stays_with_the_files_that_an_update_chose_over_a_draft,
    a_job_replaces_the_file_that_its_baseline_knows,
    a_failed_delivery_command_is_still_reported,
    the_stored_keys_open_an_encrypted_package,
]
