"""The panel's batches and added files take an output only from a job that is known to be of the same file."""

from contextlib import nullcontext
from types import SimpleNamespace
from unittest.mock import Mock

import pytest

from mesh.config.paths import Paths
from mesh.jobs.planning.press_guards import (
    FramesOfAnotherScene,
    ImagesInTheWay,
    OutputInUse,
    _check_movie_frames,
    _check_no_rival,
    _check_same_shot,
)
from mesh.jobs.results.outputs import OutputPattern
from mesh.jobs.results.receipts import FileReceipt
from mesh.jobs.results.recipes import Input, JobRecipe, Records
from mesh.model.delivery import DeliveryState
from mesh.model.status import JobState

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
        Records.of(paths).save(EARLIER, JobRecipe("earlier", scene_paths=(str(tmp_path / source),)))
    earlier = SimpleNamespace(
        job=EARLIER,
        name="earlier",
        part_of="",
        is_request=waits,
        destination_drive="" if waits else tmp_path.anchor,
        frames=frames,
        state=JobState.RUNNING,
        delivery=DeliveryState.PENDING,
        destination=str(output),
    )
    scene = SimpleNamespace(scene_paths=(f"{tmp_path}/shot.blend",))
    planned = SimpleNamespace(name="shot", pattern=output, parts=(), frames=(1, 2), scene=scene)

    detail = SimpleNamespace(status=earlier, scene_path=f"{tmp_path}/{source}")

    client = SimpleNamespace(status=lambda: SimpleNamespace(jobs=[earlier]), job=lambda _: detail)

    try:
        _check_no_rival(client, Records.of(paths), [planned])
        refusal = ""
    except OutputInUse as error:
        refusal = str(error)

    assert refusal.startswith("earlier, a job of another file or an earlier release") == is_refused


def after_one_frame(folder, recipe):
    """Return the records of a job that has written `a.1.png`, and a new job for that file."""
    paths, file = Paths(folder, folder), folder / "a.1.png"
    paths.recipes.mkdir()
    file.write_text("frame")
    records = Records.of(paths)
    records.save(EARLIER, recipe)
    records.receipts.add(folder, [(file, FileReceipt(EARLIER, 1, records.digest(str(file))))])
    return records, Mock(pattern=OutputPattern(folder, "a.#", (".png",)), frames=(1, 2), update=None)


@pytest.mark.parametrize(
    ("output", "is_painted", "is_refused"),
    [("out/", False, False), ("out/", True, True), ("out/a.#", False, True)],
)
def test_the_frames_of_a_movie_replace_only_those_of_a_movie(tmp_path, output, is_painted, is_refused):
    records, job = after_one_frame(tmp_path, JobRecipe("a", scan={"output": output}))
    if is_painted:
        (tmp_path / "a.1.png").write_text("painted")

    with pytest.raises(ImagesInTheWay) if is_refused else nullcontext():
        _check_movie_frames(records, job)


@pytest.mark.parametrize(
    ("blend", "scene", "is_refused"),
    [
        ("a.blend", "", False),
        ("a_v2.blend", "Day", False),
        ("a.blend", "Night", True),
        ("b/a.blend", "Day", True),
    ],
)
def test_an_update_leaves_the_frames_of_another_scene_with_the_same_job_name(
    tmp_path, blend, scene, is_refused
):
    (tmp_path / "a.blend").touch()

    def recipe(file, scene):
        path = str(tmp_path / file)
        return JobRecipe(
            "a", {"scene": scene}, (Input(file, path),), str(tmp_path), scan={"key": ""}, scene_paths=(path,)
        )

    records, job = after_one_frame(tmp_path, recipe("a.blend", "Day"))
    job.update, job.scene.is_late = Mock(recipe=recipe(blend, scene)), False

    with pytest.raises(FramesOfAnotherScene) if is_refused else nullcontext():
        _check_same_shot(records, job)
