"""Has one sample of a job's frame traced again, here: fetches the scene from the node and asks a child process.

Runs in the command's process; the renderer is the child, `mesh.engines.worker.replay`.
"""

from __future__ import annotations

from pathlib import Path

from mesh.api.bodies.core import JobPlan
from mesh.api.client import ApiClient
from mesh.blocks.tree import check_path
from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.engines.protocol import Open, OpenRefused, Replay, Story
from mesh.engines.registry import engine
from mesh.engines.sandbox.launch import CACHE, launch
from mesh.engines.support.one_shot import ask
from mesh.errors import ExitCode, MeshError
from mesh.model.frames import format_frames
from mesh.model.words import listed
from mesh.system import resources
from mesh.system.staging import staging_folder


class NothingToReplay(MeshError):
    """This sample of {job} cannot be replayed: {reason}."""

    kind = "NothingToReplay"
    exit_code = ExitCode.USAGE


class OtherBuild(MeshError):
    """{job} was rendered by {theirs}, but this machine has {ours}, which may trace different paths. Run the command on
    a machine that has the job's version."""

    kind = "OtherBuild"


class ReplayRefused(MeshError):
    """{reason}"""

    kind = "ReplayRefused"


class ReplayerDied(MeshError):
    """The process that replays the sample exited unexpectedly (status {status}). Run the command with --debug to see
    its messages, and report them."""

    kind = "ReplayerDied"


BRIGHTEST = -1


def replay(client: ApiClient, job: str, frame_number: int, x: int, y: int, sample: int = BRIGHTEST) -> Story:
    """The path of one sample of pixel (x, y), counted from the top left. Raises NothingToReplay, OtherBuild,
    ReplayRefused, ReplayerDied, and what the client raises."""
    plan = client.plan(job)
    place = _check(plan, frame_number, x, y, sample)
    with staging_folder(prefix="mesh-replay-") as folder:
        scene, work = Path(folder, "scene"), Path(folder, "work")
        scene.mkdir()
        work.mkdir()
        _fetch(client, plan, scene)
        request = Open(plan.manifest, str(scene), place, (), 1)
        return _ask(Replay(request, frame_number, x, y, sample), work)


def _check(plan: JobPlan, frame_number: int, x: int, y: int, sample: int) -> str:
    """Check that the sample can be replayed, and return the location of the job's build on this machine.
    Raises NothingToReplay, OtherBuild, NoEngine."""
    manifest = plan.manifest
    picture, samples = manifest.picture, manifest.traits.samples
    renderer = engine(manifest.engine)
    reason = ""
    if not renderer.retraces:
        reason = f"its engine is {renderer.name}, which does not support replay"
    elif frame_number not in manifest.frames:
        reason = f"it has no frame {frame_number} (its frames are {format_frames(manifest.frames)})"
    elif not (0 <= x < picture.width and 0 <= y < picture.height):
        reason = f"pixel {x} {y} is outside its {picture.width}x{picture.height} image"
    elif not BRIGHTEST <= sample < samples:
        reason = f"a pixel has samples 0 to {samples - 1}"
    if reason:
        raise NothingToReplay(job=manifest.name, reason=reason)
    settings = load_config(Paths.locate().config_file).engines.get(renderer.name, {})
    builds = {build.name: build.place for build in renderer.builds(settings)}
    if manifest.build not in builds:
        raise OtherBuild(job=manifest.name, theirs=manifest.build, ours=listed(builds) or "nothing")
    return builds[manifest.build]


def _fetch(client: ApiClient, plan: JobPlan, folder: Path) -> None:
    """Download the job's scene into `folder`. Another user may have submitted it, so its size is checked
    first. Raises NothingToReplay if it would fill the disk."""
    size, room = sum(file.size for file in plan.files), resources.disk_usage(folder).free
    if size > room:
        reason = f"its scene takes {size / 1e9:.1f} GB, and {folder.parent} has {room / 1e9:.1f} GB free"
        raise NothingToReplay(job=plan.manifest.name, reason=reason)
    for file in plan.files:
        check_path(file.path)
        target = folder / file.path
        target.parent.mkdir(parents=True, exist_ok=True)
        left = file.size
        with target.open("wb") as stream:
            for chunk in client.get_blob(file.blob, plan.job.hex()):
                left -= len(chunk)
                if left < 0:
                    raise NothingToReplay(
                        job=plan.manifest.name,
                        reason=f"{file.path} is longer than the size recorded in the scene",
                    )
                stream.write(chunk)


def _ask(request: Replay, work: Path) -> Story:
    how = launch("mesh.engines.worker.replay", work, {CACHE: str(Paths.locate().kernels)})
    answer, status = ask(how.command, request, how.environment, how.folder)
    if isinstance(answer, OpenRefused):
        raise ReplayRefused(reason=answer.reason)
    if not isinstance(answer, Story):
        raise ReplayerDied(status=status)
    return answer
