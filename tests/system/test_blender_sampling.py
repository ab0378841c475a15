"""Progressive stills and live views in a real Blender, compared with what it renders without the farm."""

from __future__ import annotations

import json
import shutil
import subprocess
from dataclasses import replace
from pathlib import Path

import numpy as np
import OpenImageIO
import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.builds import BuildLocation
from mesh.engines.blender.sampling.live import PanoramicView
from mesh.engines.blender.settings import Options, RenderEngine
from mesh.engines.contract import Build, GivenUp, Scene, Wish
from mesh.engines.playback_files import VIEW_TABLE
from mesh.engines.sampling import GUIDES, NOT_APPLIED, LiveShot
from mesh.model.live_view import DeltaKind, LiveView, Projection, SceneDelta, SceneOutline, with_deltas
from mesh.sums.codec import decode_sums, encode_sums
from mesh.sums.sums import RGBA, merge
from mesh.wire.codec import decode_record, encode_record
from tests.support.soak import few
from tests.system.conftest import blender_or_skip
from tools.harness.system_blender import BETWEEN, NEWEST

SCRIPT = Path(__file__).with_name("blender_sampling.py")
SIZE, SAMPLES, FRAME = (48, 32), 12, 2


class Watcher:
    def __init__(self, limit=lambda: 1 << 20):
        self.limit, self.warnings = limit, []
        self.warn = self.warnings.append

    def progress(self, fraction):
        assert 0 <= fraction <= 1


@pytest.fixture(scope="module", params=few(("4.5", NEWEST, *BETWEEN)))
def blender(request):
    return blender_or_skip(request.param)


@pytest.fixture(scope="module")
def folder(blender, tmp_path_factory):
    folder = tmp_path_factory.mktemp("sampling")
    done = subprocess.run([blender, "-I", SCRIPT, folder], check=False, capture_output=True, text=True)
    assert done.returncode == 0, done.stdout[-2000:] + done.stderr
    return folder


def planned(blender, scene, options=None, **mode):
    build = Build("5.3", str(BuildLocation(str(blender), ())))
    return Blender().plan(Wish(scene, options or Options(), builds=(build,), **mode))


def opened(blender, scene, plan, work):
    assert not plan.problems
    build = Build("5.3", str(BuildLocation(str(blender), ())))
    return Blender().open(
        Scene(scene.parent, scene.name, plan.frames, plan.picture, plan.options, build, 1, work, work)
    )


def channels(file):
    source, found, part = OpenImageIO.ImageInput.open(str(file)), {}, 0
    while source.seek_subimage(part, 0):
        part += 1
        found |= zip(source.spec().channelnames, source.read_image("float").transpose(2, 0, 1), strict=True)
    return found


def errors(ours, theirs, tolerance):
    """Return the largest error of each channel that exceeds the tolerance."""
    assert ours.keys() == theirs.keys()
    worst = {name: (abs(ours[name] - one) / (1 + abs(one))).max() for name, one in theirs.items()}
    return {name: error for name, error in worst.items() if not error <= tolerance}


# --- progressive stills -----------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def still_plan(blender, folder):
    return planned(blender, folder / "still.blend", progressive=True)


@pytest.fixture(scope="module")
def still(blender, folder, still_plan, tmp_path_factory):
    session = opened(blender, folder / "still.blend", still_plan, tmp_path_factory.mktemp("still"))
    yield session
    session.close()


def finished(still, *slices):
    parts = [still.render_samples(FRAME, start, stop, Watcher()) for start, stop in slices]
    sums = merge(*(decode_sums(encode_sums(part), SIZE) for part in parts))
    return {file.name: channels(file.content) for file in still.finish_sums(sums, Watcher()).files}


def test_the_plan_of_a_still_fixes_its_frame_and_total(still_plan):
    assert (still_plan.frames, Blender().traits(still_plan.options).samples) == ((FRAME,), SAMPLES)
    assert still_plan.picture.planes[:4] == RGBA
    assert "adaptive sampling is turned off in a progressive still" in still_plan.notes


def test_slices_in_any_order_add_up_to_a_local_render_with_all_passes(still, folder):
    files = finished(still, (7, 12), (0, 1), (2, 7), (1, 2))

    (layers,) = (name for name in files if name != "*.exr")
    assert len(files[layers]) > 30
    ours, theirs = files[layers], channels(folder / "alone" / layers)
    for name in [name for name in theirs if name.startswith("Denoising Depth")]:
        # Blender 5.2 marks the background with the largest float, and sums are clamped to 1e30.
        ours[name], theirs[name] = np.minimum(ours[name], 1e20), np.minimum(theirs[name], 1e20)
    assert not errors(ours, theirs, 1e-5)
    assert not errors(files["*.exr"], channels(folder / "alone" / "alone.0002.exr"), 1e-5)


def test_a_still_that_is_stopped_early_is_denoised_and_has_the_exact_depth(still, folder):
    (layers, ours), *_ = (one for one in finished(still, (3, 5)).items() if one[0] != "*.exr")

    theirs = channels(folder / "alone" / layers)
    different = errors(ours, theirs, 0)
    assert "Image.R" in different
    assert not [name for name in different if name.startswith(("Depth", "Position", "IndexOB", "Object"))]
    denoised, noisy = (abs(ours[name] - theirs["Image.R"]).mean() for name in ("Image.R", "Noisy Image.R"))
    assert denoised < noisy


def test_whatever_cannot_be_summed_is_refused_by_name(blender, folder):
    plan = planned(blender, folder / "unfit.blend", progressive=True)

    names = (
        "the Cryptomatte pass",
        "the Vector pass",
        "the Mist pass",
        "a shadow catcher",
        "a render region",
    )
    for name, problem in zip(names, plan.problems, strict=True):
        assert f"unfit.blend cannot be rendered progressively, because it uses {name}" in str(problem)


def test_a_live_view_with_eevee_is_refused(blender, folder):
    plan = planned(blender, folder / "unfit.blend", Options(renderer=RenderEngine.EEVEE), live=True)

    (problem,) = plan.problems
    assert "cannot be viewed live, because it uses a renderer other than Cycles" in str(problem)


# --- live views -------------------------------------------------------------------------------------------


@pytest.fixture(scope="module")
def live(blender, folder, tmp_path_factory):
    plan = planned(blender, folder / "live.blend", live=True)
    assert VIEW_TABLE in plan.generated, "although the file's output is a PNG"
    session = opened(blender, folder / "live.blend", plan, tmp_path_factory.mktemp("live"))
    yield session
    session.close()


def view_of(folder, name):
    """Convert a viewport's matrices as the add-on does."""
    matrix, window = np.array(json.loads((folder / "views.json").read_text())[name])
    is_flat = window[3, 3] == 1
    halves = 1 / window.diagonal()[:2]
    shifts = halves * (-window[:2, 3] if is_flat else window[:2, 2])
    projection = Projection.ORTHOGRAPHIC if is_flat else Projection.PERSPECTIVE
    view = LiveView(
        *SIZE, tuple(matrix[:3].flatten().tolist()), *halves.tolist(), projection, *shifts.tolist()
    )
    return replace(view, clip_start=-50 if is_flat else 0.1, clip_end=50)


def rendered(live, view, deltas=(), control=None, *, total=SAMPLES, guides=False):
    shot, parts = LiveShot(FRAME, view, tuple(deltas), total, guides), []
    while (done := sum(part.count for part in parts)) < total:
        parts.append(live.render_view(shot, done, total, control or Watcher()))
    return merge(*parts)


def assert_shows(sums, file):
    """The samples are the same, so only the few rays that graze an edge differ noticeably."""
    theirs = np.stack([channels(file)[name] for name in RGBA], axis=2)
    error = np.quantile(abs(sums.mean() - theirs), 0.98)
    assert error < 2e-3


def delta(kind, name, field, *value, node=""):
    return SceneDelta(DeltaKind(kind), name, field, value, node)


@pytest.mark.parametrize("name", ["perspective", "orthographic", "camera"])
def test_a_view_shows_what_is_visible_in_the_viewport(live, folder, name):
    view = replace(view_of(folder, name), camera="Camera" if name == "camera" else "")

    assert_shows(rendered(live, view), folder / f"{name}.exr")


def test_a_panoramic_camera_is_refused(live, folder):
    with pytest.raises(PanoramicView, match="panoramic camera 'Dome'"):
        rendered(live, replace(view_of(folder, "camera"), camera="Dome"))


def test_the_outline_has_the_bounds_the_camera_and_the_viewport_settings(live, folder):
    outline = decode_record(SceneOutline, encode_record(live.outline(FRAME)))

    assert (outline.samples, outline.denoise, outline.up) == (SAMPLES, True, "z")
    assert (*outline.low[:2], *outline.high[:2]) == pytest.approx((-3, -3, 3, 3))
    assert_shows(rendered(live, outline.view), folder / "camera.exr")


def test_every_size_shows_the_same_window(live, folder):
    view = view_of(folder, "perspective")
    large = rendered(live, replace(view, width=240, height=160), total=2).mean()
    squeezed = rendered(live, replace(view, width=3, height=8), total=256).mean()

    assert abs(large.reshape(8, 20, 3, 80, 4).mean(axis=(1, 3)) - squeezed).mean() < 0.02
    assert_shows(rendered(live, view), folder / "perspective.exr")


def test_deltas_give_the_picture_of_the_edited_file_in_steps_or_at_once(live, folder):
    view, control = view_of(folder, "edited"), Watcher()
    steps = [
        delta("objects", "Suzanne", "location", 0, 0, 3),
        delta("scene", "", "frame", 4),
        delta("objects", "Suzanne", "location", -1, 0.5, 1),
        delta("objects", "Suzanne", "scale", 1.2, 1.2, 1.2),
        delta("objects", "Plane", "matrix_world", 1, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1, -0.25, 0, 0, 0, 1),
        delta("objects", "Cube.001", "matrix_world", 1, 0, 0, 9, 0, 1, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1),
        delta("objects", "Cube.001", "location", 0, -2, 1),
        delta("objects", "Cube.001", "visible", 1),
        delta("lights", "Area", "color", 1, 0.5, 0.25),
        delta("lights", "Area", "energy", 300),
        delta("materials", "Paint", "inputs.Base Color", 0, 0, 1, 1, node="Principled BSDF"),
        delta("worlds", "Sky", "inputs.Strength", 5, node="Background"),
    ]
    rendered(live, view, steps[:1], control)
    assert_shows(rendered(live, view, steps[:2], control), folder / "frame.exr")
    for done in range(3, len(steps) + 1):
        sums = rendered(live, view, with_deltas((), steps[:done]), control)
    assert_shows(sums, folder / "edited.exr")

    assert_shows(rendered(live, view), folder / "perspective.exr")
    assert_shows(rendered(live, view, with_deltas((), steps), control), folder / "edited.exr")
    assert not control.warnings


REFUSED = [
    (delta("objects", "Nobody", "location", 0, 0, 0), "does not contain it"),
    (delta("objects", "Plane", "location", 0, 0), "takes 3 numbers, not 2"),
    (delta("objects", "Plane", "hide_render", 1), "cannot be changed live"),
    (delta("objects", "Cube", "visible", 1), "overrides it"),
    (
        delta("objects", "Child", "matrix_world", 1, 0, 0, 0, 0, 1, 0, 0, 0, 0, 1, -9, 0, 0, 0, 1),
        "constraint",
    ),
    (delta("lights", "Area", "spot_size", 1), "no such property"),
    (delta("materials", "Paint", "inputs.Clearcoat", 1, node="Principled BSDF"), "missing or different"),
    (delta("materials", "Paint", "inputs.Surface", 1, node="Material Output"), "linked or has no value"),
    (delta("materials", "Paint", "inputs.Color", 1, node='x"].name'), "no such shader node"),
    (delta("scene", "", "frame", 1e15), "has no frame"),
]


def test_a_delta_that_cannot_be_applied_is_reported_with_every_slice(live, folder):
    view = view_of(folder, "perspective")
    for refused, reason in REFUSED:
        control = Watcher()
        for _ in range(2):
            live.render_view(LiveShot(FRAME, view, (refused,), SAMPLES), 0, 1, control)

        first, second = control.warnings
        assert first == second
        assert first.startswith(f"{NOT_APPLIED}: {refused.field} of ")
        assert reason in first


def test_an_outdated_slice_ends_between_bands_and_leaves_the_scene_open(live, folder):
    view, limits = view_of(folder, "perspective"), iter((1, 0))
    rendered(live, view)
    program = live._blender

    with pytest.raises(GivenUp):
        rendered(live, replace(view, width=1920, height=1080), control=Watcher(lambda: next(limits)))

    assert_shows(rendered(live, view), folder / "perspective.exr")
    assert live._blender is program


def test_merged_sums_are_denoised(live, folder):
    view = view_of(folder, "perspective")
    shot = LiveShot(FRAME, view, (), SAMPLES, guides=True)
    noisy, clean = live.render_view(shot, 5, 6, Watcher()), rendered(live, view, total=128).mean()
    assert noisy.planes == RGBA + GUIDES

    with pytest.raises(GivenUp):
        live.denoise_view(shot, noisy, Watcher(lambda: 0))
    denoised = live.denoise_view(shot, noisy, Watcher())

    assert denoised.samples == noisy.samples
    after, before = (np.square(one.mean() - clean).mean() for one in (denoised, noisy))
    assert after < 0.8 * before


@pytest.mark.needs("blender")
def test_an_artist_with_an_older_blender_is_served_by_a_newer_one(blender, tmp_path):
    old, scene, control = shutil.which("blender"), tmp_path / "shot.blend", Watcher()
    script = SCRIPT.with_name("blender_live_old.py")
    command = [old, "-b", "--factory-startup", "--python-exit-code", "1", "-P", script, "--", scene]
    subprocess.run(command, check=True, capture_output=True)
    plan = planned(old, scene, Options(scene="Shot", allow_scripts=True), live=True)
    if plan.options.saved_by >= (4, 0):
        pytest.skip("this system's Blender is too new for its files to be converted")
    live = opened(blender, scene, plan, tmp_path)
    view = live.outline(1).view

    def shown(*deltas):
        return rendered(live, view, deltas, control, total=2).mean()

    saved, same_power = shown(), delta("lights", "Light", "energy", 500)
    assert saved[16, 24, 0] != pytest.approx(saved[0, 0, 0]) == saved[-1, -1, 0], "the cube is framed"
    assert abs(shown(same_power) - saved).max() < 1e-5
    later = (same_power, delta("scene", "", "frame", 3))
    view = replace(view, clip_end=99)  # this starts another render of the stage, at its own frame
    assert shown(*later)[0, 0, 0] == pytest.approx(3 * saved[0, 0, 0], rel=1e-4)
    assert not control.warnings
    view = replace(view, clip_end=98)
    detail = delta("materials", "Material", "inputs.Detail", 3, node="Musgrave")
    assert shown(*later, detail)[0, 0, 0] == pytest.approx(3 * saved[0, 0, 0], rel=1e-4)
    assert "missing or different" in control.warnings[0]
    live.close()
