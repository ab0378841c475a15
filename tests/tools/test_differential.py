"""The generator of Blender scenes, as far as it works without a Blender. `tests/system/test_differential.py` has the rest."""

import subprocess
import sys
from fractions import Fraction
from types import SimpleNamespace

import av
import numpy as np
import OpenImageIO
import pytest

from tools.differential import report, runs
from tools.differential.blenders import ROOT
from tools.differential.compare import differences
from tools.differential.recipes import CHOICES, BadRecipe, is_possible, names_of, parse
from tools.differential.seeds import pairs_in, recipes_of, valid_pairs
from tools.differential.trials import Outcome, Verdict, reduce, verdict_on, verdict_without_files

MODERN = frozenset(
    {"zones", "extensions", "openvdb", "alembic_support", "sample_ranges", "built_in_configurations"}
)
OLD = frozenset({"fluids"})


@pytest.mark.parametrize("abilities", [MODERN, OLD], ids=["modern", "old"])
def test_the_first_660_seeds_of_a_series_are_valid_and_cover_every_valid_pair(abilities):
    recipes = [recipe for _, recipe in recipes_of(range(1000, 1660), abilities)]

    assert all(is_possible(recipe, abilities) for recipe in recipes)
    assert set().union(*map(pairs_in, recipes)) == set(valid_pairs(abilities))


def test_every_choice_can_be_used_and_has_a_name_of_its_own():
    choices = [one for slot in CHOICES.values() for one in slot]
    traits = (MODERN | OLD).union(*(one.traits for one in choices))

    assert {one for pair in valid_pairs(MODERN | OLD) for one in pair} == set(choices)
    assert len({one.name for one in choices}) == len(choices)
    assert [one.name for one in choices if one.avoids - traits] == []


def test_a_seed_has_the_same_recipe_in_every_range():
    whole = dict(recipes_of(range(995, 1005), MODERN))

    assert list(whole) == list(range(995, 1005))
    assert dict(recipes_of(range(1003, 1004), MODERN)) == {1003: whole[1003]}


@pytest.mark.parametrize(
    ("names", "is_valid"),
    [
        ("cloth disabled_in_renders surface_deform", True),
        ("cloth disabled_in_renders", False),  # nothing would show it
        ("cloth one_frame progressive baked_on_disk", True),
        ("cloth one_frame progressive", False),
        ("rigid_body linked", False),
        ("smoke", False),  # this Blender has no fluids
    ],
)
def test_traits_decide_which_choices_fit_together(names, is_valid):
    assert is_possible(parse(names.split()), MODERN) == is_valid


@pytest.mark.parametrize(("names", "message"), [("clot", "no choice clot"), ("cloth hair", "alternatives")])
def test_bad_names_are_refused(names, message):
    with pytest.raises(BadRecipe, match=message):
        parse(names.split())


def test_what_runs_in_blender_loads_nothing_of_the_product():
    script = (
        "import sys; sys.modules['bpy'] = sys; import tools.differential.inside, tools.differential.compare;"
        "print([name for name in sys.modules if name.partition('.')[0] == 'mesh'])"
    )
    assert subprocess.check_output((sys.executable, "-c", script), cwd=ROOT, text=True) == "[]\n"


def test_a_failure_is_reduced_to_its_cause_and_what_that_needs():
    recipe = parse(["cloth", "excluded", "instanced", "h264", "cropped", "one_frame", "split", "two_nodes"])

    def still_fails(simpler):
        assert is_possible(simpler, MODERN)
        return {"excluded", "cropped"} <= set(names_of(simpler))

    assert names_of(reduce(recipe, MODERN, still_fails)) == ["excluded", "instanced", "cropped"]


@pytest.mark.parametrize(
    ("status", "printed", "found", "verdict"),
    [
        (0, "Note: the result may look different", [], Verdict.SAME),
        (0, "Note: the result may look different", ["a gap"], Verdict.WARNED),
        (0, "Note: Subject is not baked, so one machine renders all frames", ["a gap"], Verdict.DIFFERENT),
        (4, "shot.blend cannot be rendered.", ["a gap"], Verdict.REFUSED),
        (4, "submitted as 17f3-b7c5\nThe movie was not made", ["a gap"], Verdict.FAILED),
        (1, "2 frames failed", [], Verdict.FAILED),
        (None, "", ["a gap"], Verdict.FAILED),
    ],
)
def test_only_a_refusal_or_an_admission_excuses_a_difference(status, printed, found, verdict):
    assert verdict_on(status, printed, found).verdict is verdict


def image(folder, name="a.png", size=(8, 8), value=0.4, speck=0.0):
    pixels = np.full((*size, 3), value, np.float32)
    pixels[3, 3, 1] += speck
    folder.mkdir(exist_ok=True)
    assert OpenImageIO.ImageBuf(pixels).write(str(folder / name))


def movie(folder, name="a.mp4", values=(60, 180), aspect=1, rate=24):
    folder.mkdir(exist_ok=True)
    with av.open(str(folder / name), "w") as container:
        stream = container.add_stream(
            "libx264" if name.endswith("mp4") else "ffv1", rate, width=16, height=16
        )
        stream.codec_context.sample_aspect_ratio = Fraction(aspect)
        for value in values:
            container.mux(stream.encode(av.VideoFrame.from_ndarray(np.full((16, 16, 3), value, np.uint8))))
        container.mux(stream.encode())


@pytest.mark.parametrize(
    ("write", "name", "change", "is_exact", "problem"),
    [
        (image, "a.png", {}, True, None),
        (image, "a.png", {"speck": 1 / 255}, True, "pixels in G differ"),
        (image, "a.png", {"speck": 1 / 255}, False, None),
        (image, "a.png", {"speck": 2 / 255}, False, "pixels in G differ"),
        (image, "a.exr", {"speck": 1e-5}, False, None),
        (image, "a.exr", {"speck": 1e-3}, False, "pixels in G differ"),
        (image, "a.exr", {"speck": np.nan}, False, "pixels in G differ"),
        (image, "a.png", {"size": (8, 9)}, True, "size is 9x8"),
        (image, "a.png", {"name": "b.png"}, True, "a.png is missing b.png is not among"),
        (movie, "a.mp4", {"values": (62, 180)}, True, None),
        (movie, "a.mkv", {"values": (62, 180)}, True, "frame 1 differs"),
        (movie, "a.mp4", {"values": (180, 60)}, True, "frame 1 differs"),
        (movie, "a.mp4", {"values": (60, 180, 180)}, True, "number of frames is 3"),
        (movie, "a.mp4", {"aspect": 2}, True, "pixel aspect is 2"),
        (movie, "a.mp4", {"rate": 25}, True, "frame rate is 25"),
    ],
)
def test_files_are_compared_by_name_properties_and_pixels(tmp_path, write, name, change, is_exact, problem):
    write(tmp_path / "reference", name)
    write(tmp_path / "farm", **{"name": name, **change})

    found = " ".join(differences(tmp_path / "reference", tmp_path / "farm", is_exact=is_exact))

    assert problem in found if problem else not found


@pytest.mark.parametrize(("write", "name"), [(image, "a.png"), (movie, "a.mp4")])
def test_a_truncated_file_is_a_difference(tmp_path, write, name):
    write(tmp_path / "reference", name)
    (tmp_path / "farm").mkdir()
    (tmp_path / "farm" / name).write_bytes((tmp_path / "reference" / name).read_bytes()[:30])

    assert "instead of readable" in next(differences(tmp_path / "reference", tmp_path / "farm"))


class Bench:
    """Gives a verdict to each scene that has one of the named choices."""

    blender = SimpleNamespace(abilities=MODERN)

    def __init__(self, folder, **verdicts):
        self.folder, self.verdicts, self.judged = folder, verdicts, []

    def folder_of(self, recipe):
        return self.folder / "scene"

    def judge(self, recipe):
        self.folder_of(recipe).mkdir(exist_ok=True)
        self.judged.append(recipe)
        return Outcome(next(filter(None, map(self.verdicts.get, names_of(recipe))), Verdict.SAME))


def test_a_run_reports_a_fault_once_and_resumes_after_its_fix(tmp_path):
    log, fixed = tmp_path / "log", Bench(tmp_path)

    runs.run(
        Bench(tmp_path, jpeg=Verdict.DIFFERENT), runs.not_tried(log, range(20), MODERN), log, reduces=True
    )
    before = report.read(log)
    runs.run(fixed, [*runs.not_passed(log), *runs.not_tried(log, range(22), MODERN)], log, reduces=True)

    faults = sum("jpeg" in one.names for one in before)
    assert list(report.summary(before, MODERN, "repeat"))[-1] == f"{faults:3} different: repeat jpeg"
    assert not report.has_passed(before)
    assert len(fixed.judged) == faults + 2
    assert report.has_passed(report.read(log))


def test_scenes_without_an_effect_cover_no_pairs_and_refusals_are_limited(tmp_path):
    subject = next(recipe[0] for _, recipe in recipes_of(range(20), MODERN) if not recipe[0].is_default)
    log, bench = tmp_path / "log", Bench(tmp_path, jpeg=Verdict.REFUSED, **{subject.name: Verdict.NO_EFFECT})

    runs.run(bench, runs.not_tried(log, range(20), MODERN), log, reduces=True)

    results = report.read(log)
    assert {pair for pair in valid_pairs(MODERN) if subject in pair} < set(report.uncovered(results, MODERN))
    assert not report.has_passed(results)
    filling = set().union(*(pairs_in(recipe) for _, recipe in runs.for_uncovered_pairs(log, MODERN)))
    assert filling >= set(report.uncovered(results, MODERN))


@pytest.mark.parametrize(
    ("outcome", "are_needed", "verdict"),
    [
        (Outcome(Verdict.REFUSED, "use --allow-missing"), False, Verdict.NEEDLESS),
        (Outcome(Verdict.REFUSED, "use --allow-missing"), True, None),
        (Outcome(Verdict.WARNED, "rendered without them"), True, Verdict.DIFFERENT),
        (Outcome(Verdict.SAME), False, Verdict.SAME),
    ],
)
def test_a_scene_is_refused_exactly_if_blender_needs_its_missing_files(outcome, are_needed, verdict):
    judged = verdict_without_files(outcome, are_needed=are_needed)

    assert (judged and judged.verdict) is verdict
    assert Verdict.NEEDLESS.is_fault
