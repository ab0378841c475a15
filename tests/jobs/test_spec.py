"""`JobSpec` is the one list of options: the command, job files, the API and the permissions derive from it."""

from __future__ import annotations

import tomllib
from dataclasses import dataclass, replace
from pathlib import Path

import click
import pytest

from mesh.api.bodies.exports import ShotPackageRequest
from mesh.api.convert import to_json
from mesh.api.terms import JobTerms
from mesh.cli.rendering.submit import submit
from mesh.config.watch import WatchConfig
from mesh.engines.options import option
from mesh.engines.registry import engine
from mesh.engines.sleep import Sleep
from mesh.errors import MeshError, Mistakes, marked
from mesh.jobs.inputs.job_files.reading import BadJobFile, parse_job_file
from mesh.jobs.inputs.job_files.specs import entry_spec
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.json_specs import spec_from_json, with_local_paths
from mesh.jobs.spec.keys import Permission
from mesh.jobs.spec.options import FIELDS, REPEATABLE_PACKAGE_FLAGS, engine_options, keys_for, read_value
from mesh.jobs.spec.package_options import KEYS as PACKAGE_KEYS
from mesh.jobs.spec.package_values import options_of, request_of
from mesh.jobs.spec.parts import look_of, terms_of, with_terms
from mesh.jobs.spec.permissions import permission_needs
from mesh.model.delivery import Destination
from mesh.model.policy import FrameOrder
from mesh.model.progressive import Progressive
from mesh.model.provenance import SourceRevision
from mesh.server.openapi import document
from mesh.services.watching.restrictions import in_terms_of_keys, refusals


def spec_of(text, file=Path("/share/job.toml")):
    (entry,) = parse_job_file(file, f'file = "a.glb"\n{text}'.encode(), pytest.fail)
    mistakes = Mistakes()
    spec = entry_spec(entry, engine("builtin"), (), pytest.fail, mistakes)
    mistakes.tell()
    return entry, spec


def test_the_command_and_the_api_have_every_field():
    flags = {flag for one in submit.get_params(click.Context(submit)) for flag in one.opts}
    assert {f"--{one.flag}" for one in FIELDS.values() if one.help} <= flags
    assert list(document()["components"]["schemas"]["JobSpec"]["properties"]) == list(FIELDS)


def test_a_spec_survives_json():
    _, spec = spec_of(
        'samples = 3\nresolution = [8, 4]\nformat = "png"\nexposure = 1.5\nexr-bits = 32\norder = "scattered"\n'
        'memory = "2GB"\nprogressive = true\ntime-limit = "1m"\nwith = ["a", "b"]\nmovie = "a.mp4"'
    )
    assert spec_from_json(to_json(spec)) == spec != JobSpec(spec.files, spec.folder)


@pytest.mark.parametrize(
    ("body", "words"),
    [
        ({"priorty": 2}, "There is no field priorty"),
        ({"priority": 0}, "priority: 0 is not valid"),
        ({"priority": "high"}, "priority: high is not valid"),
        ({"priority": None}, "must be of type int"),
        ({"resolution": "0%"}, "percentage from 1%"),
        ({"camera": ["A", "B"]}, "Use cameras"),
        ({"resolution": [0, 5]}, "Each side"),
        ({"exposure": "bright"}, "exposure: bright is not valid"),
        ({"files": ["a\0"]}, "null character"),
        ([], "must be an object"),
    ],
)
def test_json_is_checked_like_an_option(body, words):
    with pytest.raises(MeshError, match=words):
        spec_from_json(body)


@pytest.mark.parametrize(
    "line",
    [
        *(
            'resolution = "96x54"',
            'resolution = "50%"',
            'frame-timeout = "30m"',
            'frame_timeout = "30m"',
            'after = "plate"',
        ),
        *(
            "frames = 7",
            "frames = [1, 5]",
            'memory = "2GB"',
            'format = "exr,png"',
            "exr-bits = 32",
            "exposure = -1",
            'priority = "2"',
        ),
        *(
            'tags = "a, b"',
            'on = "local"',
            'with = "data"',
            "package = {title = 'A', lossless = true}",
            'paused = "true"',
        ),
        *(
            "samples = 3",
            'scene = "Night"',
            'scenes = "all"',
            'cameras = ["A,B", "C"]',
            "each-view-layer = true",
        ),
    ],
)
def test_json_takes_what_a_job_file_takes(line):
    entry, spec = spec_of(line, Path("job.toml"))
    spec = replace(spec, folder="", film=None, after=tuple(entry.texts("after")))
    assert spec_from_json({"file": "a.glb", **tomllib.loads(line)}) == spec != JobSpec(("a.glb",))


def test_an_engine_takes_such_values_too():
    spec = spec_from_json(
        {"files": ["a.blend"], "view": "filmic", "options": {"samples": "3", "view-layer": "A"}}
    )
    options = engine_options(engine("blender"), spec)
    assert (options.view, options.samples, options.view_layers) == ("filmic", 3, ("A",))


@pytest.mark.parametrize(
    ("text", "size", "percent"),
    [
        ("1080p", (1920, 1080), 0),
        ("480P", (854, 480), 0),
        ("4K", (3840, 2160), 0),
        ("8 x 4", (8, 4), 0),
        ("50 %", None, 50),
    ],
)
def test_resolutions(text, size, percent):
    spec = spec_from_json({"resolution": text})
    assert (spec.resolution, spec.percent) == (size, percent)


@pytest.mark.parametrize(("file", "chosen"), [("a.sh", "command"), ("a.blend", "command"), ("a.zip", None)])
def test_a_template_selects_its_engine_except_for_an_archive(file, chosen):
    assert spec_from_json({"files": [file], "options": {"template": "paint"}}).engine == chosen


def test_python_expands_the_home_folder_in_every_path(monkeypatch):
    monkeypatch.setenv("HOME", "/home/ada")
    spec = with_local_paths(
        JobSpec(("~/a.glb", "~b.glb"), output="~", name="~", options={"environment": "~/sky.hdr"})
    )
    assert spec == JobSpec(
        ("/home/ada/a.glb", "~b.glb"),
        output="/home/ada",
        name="~",
        options={"environment": "/home/ada/sky.hdr"},
    )


def test_released_terms_lose_nothing_in_a_spec():
    terms = JobTerms(
        2,
        "ads",
        ("gpu",),
        ("ada",),
        3,
        FrameOrder.SCATTERED,
        ("bg",),
        True,
        5,
        "paris",
        Destination("/out"),
        True,
        SourceRevision("git", "url", "rev", "path"),
        "ticket",
        Progressive(1.0, 0.5, 2.0),
    )
    assert terms_of(with_terms(JobSpec(), terms)) == terms


def test_an_engine_s_option_wins_over_a_newer_field_and_not_over_an_older_one():
    @dataclass(frozen=True)
    class Options:
        new_version: int = option(0, "Its own.")
        priority: int = option(0, "Its own.")

    keys = keys_for(type("Own", (Sleep,), {"options": Options})())
    assert [(one.flag, one.of_engine) for one in keys if one.flag in ("new-version", "priority")] == [
        ("new-version", True),
        ("priority", False),
    ]


def test_every_option_declares_its_permission_and_every_path_needs_one():
    without = [name for name, one in FIELDS.items() if one.permission is None]
    assert without == ["folder", "options", "libraries"]
    assert [name for name, one in FIELDS.items() if one.path and one.permission is Permission.NONE] == []


@pytest.mark.parametrize(
    ("pattern", "is_refused"),
    [
        ("maps/*.png", False),
        ("a/../b/*", False),
        ("**/**/../../*.png", True),
        ("~/x", True),
        pytest.param("*" * 10**6, True, id="too long"),
        ("../x", True),
    ],
)
def test_a_pattern_cannot_lead_out_of_the_folder(pattern, is_refused):
    spec = JobSpec(("a.glb",), "/share", extra=(pattern,))
    assert any(permission_needs(spec, engine("builtin"), Path("/share"), "the upload")) is is_refused


def test_a_field_without_a_permission_is_refused_whatever_the_owner_allows(monkeypatch):
    entry, spec = spec_of("paused = true")
    config = WatchConfig("/share", allow_scripts=True, allow_outside=True)
    assert list(refusals(entry, spec, config)) == []
    monkeypatch.setitem(FIELDS, "paused", replace(FIELDS["paused"], permission=None))
    assert [str(one) for one in refusals(entry, spec, config)] == [
        "/share/job.toml, line 2: A watched job file cannot use paused."
    ]
    needs = permission_needs(spec, engine("builtin"), Path("/share"), "the upload")
    assert [need.key for need in needs if need.permission is None] == ["paused"]


@pytest.mark.parametrize(
    ("message", "advice"),
    [
        ("Add --overwrite to replace them.", "Add overwrite = true to replace them."),
        ("Choose another with -o.", "Choose another with the key output."),
        ("Use --device cpu.", 'Use device = "cpu".'),
        ("such as --frames=3", "such as frames = 3"),
        ("See `mesh submit --overwrite`.", None),
        ("Run: mesh encode shot -o a.mp4", None),
        ("There is no file my--frames or --frames.png or --nothing.", None),
    ],
)
def test_advice_for_a_watched_file_names_keys(message, advice):
    assert in_terms_of_keys(marked(message)) == (advice or message)
    assert (
        in_terms_of_keys(BadJobFile("a.toml", marked(message)).marked_text) == f"a.toml: {advice or message}"
    )
    assert in_terms_of_keys(marked("{file}", file=message)) == message


def test_the_options_for_sound_and_source_reach_the_package(tmp_path):
    stems = (tmp_path / "L.wav", tmp_path / "R.wav")
    given = {"channel_order": "R,L", "sound_start": 0, "source_colorspace": "acescg", "source_aspect": 2.0}
    spec = JobSpec(imf=str(tmp_path / "out"), stems=tuple(map(str, stems)), **given)
    request = request_of("shot", ShotPackageRequest(options_of(spec)))
    assert (request.stems, request.channel_orders, request.sound_start) == (stems, ("R,L",), 0)
    assert (request.overrides.colorspace, request.overrides.aspect) == ("acescg", 2.0)
    assert spec.without_package() == JobSpec()


def test_json_takes_automatic_exposure_in_any_case():
    assert look_of(spec_from_json({"exposure": "Auto"})) == look_of(JobSpec(exposure="auto"))


@pytest.mark.parametrize("bake", [False, True])
def test_bake_is_the_opposite_of_playing_simulations(bake):
    assert spec_from_json({"file": "a.blend", "bake": bake}).options == {"play_simulations": not bake}


@pytest.mark.parametrize("markers", [["FFEC=20", "FFMC=22"], {"FFEC": 20, "FFMC": 22}])
def test_a_table_can_repeat_an_option_of_the_package(markers):
    found = read_value(FIELDS["package"], {"encrypt": True, "marker": markers})
    assert found == ("encrypt=true", "marker=FFEC=20", "marker=FFMC=22")
    repeatable = {flag for key in PACKAGE_KEYS if key.repeats for flag in (key.flag, *key.aliases)}
    assert set(REPEATABLE_PACKAGE_FLAGS) == repeatable


@pytest.mark.parametrize(
    ("keys", "existing", "is_made"),
    [
        ('cameras = "Wide"\nmovie = "cut.mp4"', "cut-Wide.mp4", False),
        ('cameras = "Wide"\nmovie = "{camera}-cut.mp4"', "Wide-cut.mp4", False),
        ('cameras = "Wide"\nmovie = "cut.mp4"', "cut2.mp4", True),
        ('dcp = "dcp"', "dcp/ASSETMAP.xml", False),
        ('dcp = "dcp"', "dcp.txt", True),
    ],
)
def test_a_test_leaves_out_a_movie_or_a_package_only_if_it_exists(tmp_path, keys, existing, is_made):
    (tmp_path / "dcp").mkdir()
    (tmp_path / existing).touch()
    (entry,) = parse_job_file(tmp_path / "job.toml", f'file = "a.blend"\n{keys}'.encode(), pytest.fail)
    overrides = ((FIELDS["frames"], "1"), (FIELDS["output"], "test"))
    spec = entry_spec(entry, engine("blender"), overrides, lambda _note: None, Mistakes())
    assert bool(spec.movie or spec.dcp) == is_made
