"""The panel's batches and added files take an output only from a job that is known to be of the same file."""

from types import SimpleNamespace

import pytest

from mesh.config.paths import Paths
from mesh.jobs.results.recipes import Input, JobRecipe, Records
from mesh.model.delivery import DeliveryState
from mesh.model.status import JobState
from mesh.services.jobs.inbox_submitting import OutputInUse, _check_no_rival

EARLIER = "ab" * 32


@pytest.mark.parametrize(
    ("source", "waits", "frames", "is_refused"),
    [
        ("shot.blend", False, "1-3", False),
        ("other.blend", False, "1-3", True),
        ("shot.blend", True, "1-3", False),
        ("copy/shot.blend", True, "1-3", True),
        (None, False, "1-3", True),
        (None, False, "4-6", False),
    ],
)
def test_an_output_that_is_still_being_written(tmp_path, source, waits, frames, is_refused):
    paths, output = Paths(tmp_path, tmp_path), tmp_path / "out/####.png"
    if source and not waits:
        paths.recipes.mkdir()
        Records.of(paths).save(EARLIER, JobRecipe("earlier", inputs=(Input(source, str(tmp_path / source)),)))
    earlier = SimpleNamespace(
        job=EARLIER,
        name="earlier",
        part_of="",
        frames=frames,
        state=JobState.RUNNING,
        delivery=DeliveryState.PENDING,
        destination=str(output),
    )
    scene = SimpleNamespace(target=SimpleNamespace(file=tmp_path / "shot.blend"))
    planned = SimpleNamespace(pattern=output, parts=(), frames=(1, 2), scene=scene)

    record = SimpleNamespace(request=SimpleNamespace(scene=f"{tmp_path}/{source}"))
    waiting = {bytes.fromhex(EARLIER): record} if waits else {}

    try:
        _check_no_rival(SimpleNamespace(paths=paths, jobs=lambda: [earlier]), [planned], waiting)
        refusal = ""
    except OutputInUse as error:
        refusal = str(error)

    assert refusal.startswith("earlier, a job of another file or an earlier release") == is_refused
