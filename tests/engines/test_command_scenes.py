"""The shipped templates without their programs: how they are chosen, and which files their scenes upload."""

from __future__ import annotations

import json
import re
import struct
from fractions import Fraction
from pathlib import Path
from types import SimpleNamespace
from xml.etree import ElementTree

import pytest

from mesh.api.terms import JobTerms
from mesh.config.settings import NodeConfig
from mesh.config.volumes import Volume
from mesh.control.submission import submit_when_complete
from mesh.engines.command import Command, Options
from mesh.engines.command.advice import advice
from mesh.engines.command.document_paths import DISK
from mesh.engines.command.options import TEMPLATE_FOR
from mesh.engines.command.shipped import enabled_templates, known_templates, record_of, shipped
from mesh.engines.contract import NoBuild, Wish
from mesh.engines.file_map import COPIES_FILE
from mesh.engines.options import pack
from mesh.errors import MeshError
from mesh.jobs.inputs.checkouts.working_copies import Checkout
from mesh.jobs.planning.plan import InspectedScene
from mesh.jobs.planning.targets import SceneTarget
from mesh.jobs.planning.wishes import job_wish
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.options import guess_engine
from mesh.jobs.submission import JobWish, choose_build, pending_request, prepare
from mesh.model.extensible import features_of
from mesh.model.features import Feature
from mesh.model.look import Look
from mesh.model.provenance import SourceRevision
from mesh.model.status import NodeState
from mesh.system import locations

OWN = {"run": ["sh", "{scene}"], "output": ".png"}


@pytest.fixture(autouse=True)
def film(tmp_path, monkeypatch):
    monkeypatch.setenv("MESH_HOME", str(tmp_path / "home"))
    folder = tmp_path / "a/b/c/Küche"
    folder.mkdir(parents=True)
    monkeypatch.chdir(folder)
    return folder


def touch(*names):
    for name in names:
        Path(name).parent.mkdir(parents=True, exist_ok=True)
        Path(name).write_text("data")


def service(tag, values, more=""):
    inner = "".join(f'<property name="{key}">{value}</property>' for key, value in values.items())
    return f"<{tag} {more}>{inner}</{tag}>"


def edit(clip, effect=None, head="", before=""):
    effects = service("filter", effect) if effect else ""
    timeline = f'<tractor><track producer="clip"/>{effects}</tractor>'
    clips = before + service("producer", clip, 'id="clip"')
    Path("cut.kdenlive").write_text(
        f'<mlt {head}><profile width="96" height="54"/>{clips}{timeline}</mlt>', "utf-8"
    )


def prepared(scene="cut.kdenlive", options=None, confined_to=None, allow_outside=False, **wish):
    asked = Wish(Path(scene), options or Options(), **wish)
    return prepare(JobWish(Command(), asked, confined_to=confined_to, allow_outside=allow_outside))


def uploaded(job):
    return [file.name for file in job.plan.files[1:]]


def copied(job):
    """Return the properties of the scene's copy, with `@` for the scene's folder."""
    text = json.loads(job.plan.generated[COPIES_FILE])[job.plan.file_map.scene]
    found = ElementTree.fromstring(text.replace(f"{DISK}{Path.cwd()}", "@")).iter("property")
    return {one.get("name"): one.text for one in found}


# --- choosing -----------------------------------------------------------------------------------------------


def test_a_shipped_template_is_offered_only_once_it_is_enabled():
    assert set(TEMPLATE_FOR.values()) == set(shipped()) == set(known_templates({}))
    assert not enabled_templates({"mlt": {"env": {"A": "b"}}})

    record_of("mlt").parent.mkdir(parents=True)
    record_of("mlt").write_text("/bin/sh")

    assert [build.name for build in Command().builds({})] == ["mlt shipped"]
    extended = enabled_templates({"mlt": {"env": {"A": "b"}, "read": "/mnt"}})["mlt"]
    assert (extended.run[0], extended.env["A"], extended.grants.read[-1]) == ("/bin/sh", "b", "/mnt")
    assert [build.name for build in Command().builds({"mlt": OWN})] == ["mlt"]


def chosen_among(table, *builds):
    """Return the build of a job that is planned with `table`, in a farm with one node for each of `builds`."""
    touch("ball.pov")
    plan = prepared("ball.pov", settings={"povray": table}).plan
    alive = {"is_me": False, "state": NodeState.ALIVE, "exploring": False, "slots": 2}
    nodes = [SimpleNamespace(builds=[("command", build, ())], **alive) for build in builds]
    farm = SimpleNamespace(nodes=nodes, offline_renderers=(), downloadable_renderers=())
    return choose_build(Command(), plan.options, plan.needs, farm, required=plan.required_build)


@pytest.mark.parametrize(
    ("table", "builds", "expected"),
    [
        (OWN | {"version": "2"}, ["povray 1", "povray 1", "povray 2"], "povray 2"),
        ({"version": "2"}, ["povray shipped", "povray shipped+2"], "povray shipped+2"),
        (OWN, ["povray 1"], "povray 1"),
        ({}, ["povray shipped+2"], "povray shipped+2"),
    ],
)
def test_a_job_gets_the_version_of_the_submitters_template(table, builds, expected):
    assert chosen_among(table, *builds) == expected


def test_a_job_is_refused_if_the_nodes_have_only_another_version_of_its_template():
    with pytest.raises(NoBuild, match="asks for povray 2, but the nodes offer povray 1"):
        chosen_among(OWN | {"version": "2"}, "povray 1")


def test_a_farm_in_which_no_machine_renders_is_not_told_to_add_the_template():
    idle = {"is_me": False, "state": NodeState.ALIVE, "exploring": False, "slots": 0, "builds": ()}
    nodes = [SimpleNamespace(name=name, **idle) for name in ("rack", "desk")]
    farm = SimpleNamespace(nodes=nodes, offline_renderers=(), downloadable_renderers=())
    with pytest.raises(NoBuild, match=r"If desk or rack was set not to render.*`mesh join --render`"):
        choose_build(Command(), Options("povray"), (), farm)


def test_a_job_prefers_the_kind_of_template_that_it_was_planned_with():
    touch("ball.pov")
    plain, own = (prepared("ball.pov", settings=table).plan.options for table in ({}, {"povray": OWN}))

    assert Command().choose(plain, ["povray", "povray shipped"]) == "povray shipped"
    assert Command().choose(own, ["povray shipped", "povray"]) == "povray"
    with pytest.raises(NoBuild, match="does not replace your own"):
        Command().choose(own, ["povray shipped"])
    version = known_templates({"povray": {"version": "3.7"}})["povray"].version
    assert "3.7" in version and not Command().unexpected(plain, f"povray {version}")
    assert "their own template" in Command().unexpected(plain, Command().choose(plain, ["povray"]))
    assert features_of(plain) & Feature.SHIPPED_TEMPLATES
    assert not features_of(own) and pack(own) == pack(Options("povray"))


def test_a_templates_file_among_the_options_does_not_choose_the_engine():
    assert guess_engine(None, ["room.pov", "shot.blend"]).name == "blender"
    assert guess_engine(None, ["CUT.KDENLIVE"]).name == "command"


@pytest.mark.parametrize(
    ("frames", "typed", "animation"), [((3, 9), "", "3-9"), ((5,), "", "1-5"), ((5,), "0-9", "0-9")]
)
def test_the_animation_is_part_of_the_job(frames, typed, animation):
    touch("ball.pov")
    assert prepared("ball.pov", Options(animation=typed), frames=frames).plan.options.animation == animation


@pytest.mark.parametrize(
    ("scene", "asked", "words"),
    [
        ("cut.kdenlive", {"frames": (1, 2)}, "--frames cannot be used"),
        ("cut.kdenlive", {"size": (8, 8)}, "--resolution cannot be used"),
        ("cut.kdenlive", {"options": Options(animation="1-2")}, "--animation cannot be used"),
        ("ball.pov", {"options": Options(animation="2-9")}, "includes the frames 1 to 1"),
        ("ball.pov", {"options": Options(animation="all")}, "as in --animation 1-240"),
    ],
)
def test_an_option_without_an_effect_is_refused(scene, asked, words):
    touch("ball.pov")
    edit({"mlt_service": "color", "resource": "red"})
    with pytest.raises(MeshError, match=words):
        prepared(scene, **asked)


def test_a_job_that_waits_for_its_files_means_the_same():
    assert pending_request(JobWish(Command(), Wish(Path("cut.kdenlive"), Options()))).name == "cut.mp4"
    with pytest.raises(MeshError, match="frame range is unknown"):
        submit_when_complete(None, JobWish(Command(), Wish(Path("a.sif"), Options())))


def test_a_planned_job_cannot_be_given_frames_outside_its_animation():
    touch("ball.pov")
    options = prepared("ball.pov", frames=(3, 9)).plan.options

    assert not Command().why_not_frames(options, (4, 5))
    assert "only the frames 3-9" in Command().why_not_frames(options, (9, 10))


def test_an_upload_is_its_own_project_and_answers_every_probe(film):
    touch("shots/ball.pov", "beside.inc", "../private.inc")

    file_map = prepared("shots/ball.pov", confined_to=film).plan.file_map

    assert file_map.project == str(film) and not file_map.lacks(f"{film}/beside.inc")
    probes = (film / "shots/optional.ini", film / "optional.ini", film.parent / "private.inc")
    assert all(file_map.lacks(str(probe)) for probe in probes)


# --- edits --------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("root", "resource", "files", "relocated"),
    [
        ("{here}", "clips/a.mp4", ["clips/a.mp4"], "@/clips/a.mp4"),
        ("", "{here}/clips/a.mp4", ["clips/a.mp4"], "@/clips/a.mp4"),
        ("{here}/clips", "a.mp4", ["clips/a.mp4"], "@/clips/a.mp4"),
        ("/moved/away", "/moved/away/clips/a.mp4", ["clips/a.mp4"], "@/clips/a.mp4"),
        ("C:/Users/Ann", "C:\\Users\\Ann\\Clips\\A.MP4", ["clips/a.mp4"], "@/clips/a.mp4"),
        ("", "P:/clips/a.mp4", ["clips/a.mp4"], "@/clips/a.mp4"),
        ("", "-0,5:clips/a.mp4", ["clips/a.mp4"], "-0.5:@/clips/a.mp4"),
        ("", "clips/a.mp4?0.5", ["clips/a.mp4"], "@/clips/a.mp4?0.5"),
        ("", "s/x%02d.png?begin=1", ["s/x01.png", "s/x02.png"], "@/s/x%02d.png?begin=1"),
        ("", "s/.all.png", ["s/x01.png", "s/x02.png", "s/xy.png"], "@/s/.all.png"),
    ],
)
def test_a_clip_is_found_however_the_project_names_it(film, root, resource, files, relocated):
    touch("clips/a.mp4", "s/x01.png", "s/x02.png", "s/xy.png")
    edit({"resource": resource.format(here=film)}, head=f'root="{root.format(here=film)}"')

    job = prepared(volumes=(Volume("p", linux=(str(film),), windows=("P:",)),))

    assert (uploaded(job), copied(job)["resource"]) == (files, relocated)
    assert (job.name, job.frames, job.plan.picture.width) == ("cut.mp4", (1,), 96)


@pytest.mark.parametrize(
    "key", ["av.file", "av.filename", "luma", "filter.resource", "filename", "unheard_of"]
)
def test_the_files_of_effects_are_uploaded_and_captions_stay_text(film, key):
    touch("look.cube", "words.txt")
    effect = {key: film / "look.cube", "argument": film / "words.txt", "composite.luma": "%luma01.pgm"}
    edit({"mlt_service": "color", "resource": "black"}, effect)

    job = prepared()

    assert uploaded(job) == ["look.cube"]
    assert copied(job).items() >= {(key, "@/look.cube"), ("argument", str(film / "words.txt"))}


@pytest.mark.parametrize(
    "value", ["0x00aaff96", "0k=0.5;9=1", "color:#7f7f7f", "luma01.pgm", "<producer>", ""]
)
def test_a_value_that_is_no_path_is_not_a_missing_file(value):
    edit({"mlt_service": "color"}, {"resource": f"<![CDATA[{value}]]>"})

    assert (copied(prepared())["resource"] or "") == value


@pytest.mark.parametrize(
    "line",
    [
        '[producer_xml] failed to load producer "a.mp4"',
        '[producer_xml] failed to load chain "a.mp4"',
        "[producer_xml] a complaint of a later release",
        "[mov,mp4,m4a,3gp,3g2,mj2 @ 0x1] moov atom not found",
        "Could not find codec parameters for stream 0 (Video: none (zzzz / 0x7A), none, 96x54): unknown codec",
        "Error loading input file",
        "[NULL @ 0x1] Invalid NAL unit size (0 > 639).",
        "[prores @ 0x1] invalid frame header",
        "[dnxhd @ 0x1] unknown header 0x00 0x00 0x00 0x00 0x00",
        "[libvpx-vp9 @ 0x1]   Additional information: Invalid frame marker",
        "Could not find codec parameters for stream 0 (Video: mjpeg (jpeg / 0x6765706A), none, 96x54)",
        "[filter avfilter.lut3d] Cannot init scale filter: Invalid data found when processing input",
        "Cannot configure the filter graph",
        "[filter vidstab] Can not read results file: a.trf",
        "failed to create filter: [ ref=2, filter=frei0r.unknown ]",
        "[filter ladspa.1] failed to load plugin 1",
        "The MLT Qt module requires a X11 environment.",
        "The MLT Qt module requires a X11 or Wayland environment.",
        "open_video: Unable to encode video - disabling video output.",
    ],
)
def test_melt_fails_if_it_renders_without_a_clip_or_an_effect(line):
    assert re.search(known_templates({})["mlt"].fails_on, line)


@pytest.mark.parametrize(
    "line",
    [
        "mlt_repository_init: failed to dlopen /usr/lib/mlt-7/libmltsox.so",
        "libGL error: failed to load driver: swrast",
        'Gtk-Message: Failed to load module "canberra-gtk-module"',
        "No LADSPA plugins were found!",
        # Streams that were cut between key frames.
        "[h264 @ 0x1] decode_slice_header error",
        "[hevc @ 0x1] Could not find ref with POC 4",
        "[mpeg2video @ 0x1] Invalid frame dimensions 0x0.",
        "[vp9 @ 0x1] Not all references are available",
        # Music with unreadable cover art.
        "[mjpeg @ 0x1] No JPEG data found in image",
        "Could not find codec parameters for stream 1 (Video: mjpeg, none): unspecified size",
        "[producer_xml] parse warning: Unsupported version '1.1'",
        "Could not find codec parameters for stream 2 (Audio: none (apac / 0x63), 48000 Hz): unknown codec",
        "[filter avfilter.lut3d] Cannot init scale filter: No such file or directory",
    ],
)
def test_melt_continues_after_a_harmless_message(line):
    assert not re.search(known_templates({})["mlt"].fails_on, line)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize(
    ("text", "disable"),
    [("", "1"), (" \r\n", "1"), ("damaged", None), ("\0\0", None), ("\n" * 5000 + "words", None)],
    ids=["empty", "blank", "damaged", "zeroed", "late text"],
)
def test_empty_subtitles_are_not_taken_for_damaged_ones(text, disable, encoding):
    Path("words.srt").write_bytes(text.encode(encoding))
    edit({"mlt_service": "color"}, {"mlt_service": "avfilter.subtitles", "av.filename": "words.srt"})

    assert copied(prepared()).get("disable") == disable


def test_a_stabiliser_is_left_out_if_its_file_may_be_missing():
    edit({"mlt_service": "color"}, {"mlt_service": "vidstab", "filename": "gone.trf", "results": "gone.trf"})

    assert copied(prepared(allow_missing=True))["disable"] == "1"


@pytest.mark.parametrize(("code", "fails"), [(-22, True), (-541478725, False)])
def test_the_end_of_a_stream_is_no_error_of_melt(code, fails):
    line = f"[consumer avformat] error with audio encode: {code} (frame 40)"
    assert bool(re.search(known_templates({})["mlt"].fails_on, line)) == fails


def test_originals_replace_proxies_and_unused_files_are_left_out():
    touch("a.mp4", "proxy/1.mkv", "spare.mp4")
    proxied = {"resource": "proxy/1.mkv", "kdenlive:proxy": "proxy/1.mkv", "kdenlive:originalurl": "a.mp4"}
    unused = (proxied, {"resource": "spare.mp4"}, {"resource": "gone.mp4"})
    clip = {"resource": "2:proxy/1.mkv", "warp_resource": "proxy/1.mkv", "meta.media.width": 640}
    edit(
        clip, {"av.file": "gone.cube", "disable": 1}, before="".join(service("chain", one) for one in unused)
    )

    job = prepared()

    assert uploaded(job) == ["a.mp4"]
    assert copied(job) == {"resource": "2:@/a.mp4", "warp_resource": "@/a.mp4"}


def test_nested_projects_and_title_images_are_followed():
    touch("parts/logo.png")
    title = '<![CDATA[<kdenlivetitle><item><content url="logo.png"/></item></kdenlivetitle>]]>'
    inner = service("producer", {"mlt_service": "kdenlivetitle", "xmldata": title})
    Path("parts/title.mlt").write_text(f"<mlt>{inner}</mlt>")
    edit({"resource": "parts/title.mlt"})

    assert uploaded(prepared()) == ["parts/title.mlt", "parts/logo.png"]


@pytest.mark.parametrize(
    ("working", "saved"),
    [
        ("/tmp/1654509160006.srt", "cut.kdenlive.srt"),
        ("C:/Temp/1654509160006-{12ab-3}.ass", "cut.kdenlive.ass"),
        ("/tmp/1654509160006{5e-7}-2-{12ab-3}.srt", "cut.kdenlive{5e-7}-2.srt"),
        ("2024.kdenlive.ass", "2024.kdenlive.ass"),
    ],
)
def test_kdenlives_subtitles_are_the_file_beside_the_project(working, saved):
    touch(saved)
    track = {"mlt_service": "avfilter.subtitles", "internal_added": 237, "av.filename": working}
    edit({"mlt_service": "color"}, track)

    assert copied(prepared())["av.filename"] == f"@/{saved}"


@pytest.mark.parametrize("wrapper", ["", '<tractor out="{0}"><track producer="all" out="{0}"/></tractor>'])
@pytest.mark.parametrize(("out", "expected"), [(30010, {"34"}), (9, {"9", "30010"})])
def test_an_edit_does_not_last_as_long_as_kdenlives_background(wrapper, out, expected):
    Path("cut.kdenlive").write_text(
        f'<mlt><producer id="black_track" out="30010"/><playlist id="clips"><blank length="10"/>'
        f'<entry in="00:00:01.000" out="00:00:01.960"/></playlist><tractor id="all" out="{out}">'
        f'<track producer="black_track"/><track producer="clips"/></tractor>{wrapper.format(out)}</mlt>'
    )

    (text,) = json.loads(prepared().plan.generated[COPIES_FILE]).values()

    assert set(re.findall(r'out="(\d+)"', text)) == expected


@pytest.mark.parametrize("allow_missing", [False, True])
@pytest.mark.parametrize("name", ["plan%d.png", ".all.png", "PLAN7.PNG"])
def test_a_confined_edit_learns_nothing_about_other_folders(tmp_path, film, name, allow_missing):
    edit({"resource": tmp_path / "private" / name}, {"unheard_of": tmp_path / "private/plan7.png"})

    def refusal():
        with pytest.raises(MeshError, match="may use only the visible files") as error:
            prepared(confined_to=film, allow_missing=allow_missing)
        return str(error.value)

    without_file = refusal()
    touch(tmp_path / "private/plan7.png")
    assert refusal() == without_file


def test_a_confined_edit_can_use_a_whole_folder_of_its_own(film):
    touch("s/a.png")
    edit({"resource": "s/.all.png"})

    assert uploaded(prepared(confined_to=film)) == ["s/a.png"]


def test_decimal_commas_need_no_locale_on_the_node():
    effect = {"level": "00:00:01,500=0,5;50=1", "argument": "1,5"}
    edit({"mlt_service": "color"}, effect, head='LC_NUMERIC="de_DE.UTF-8"')

    assert copied(prepared()).items() >= {("level", "00:00:01.500=0.5;50=1"), ("argument", "1,5")}


def test_a_missing_clip_stops_the_job_unless_that_is_allowed(film):
    edit({"resource": "gone.mp4"})
    with pytest.raises(MeshError, match=r"cannot be found: gone\.mp4"):
        prepared()

    job = prepared(allow_missing=True)

    assert "gone.mp4" in job.warnings[0] and str(film / "gone.mp4") in job.plan.patterns
    assert copied(job)["mlt_service"] == "color"


def test_a_clip_outside_the_project_needs_permission(tmp_path, film):
    touch(tmp_path / "private.mp4", "private.mp4")
    edit({"resource": "private.mp4"}, head=f'root="{tmp_path}"')
    with pytest.raises(MeshError, match="--allow-outside"):
        prepared()

    assert prepared(allow_outside=True).files[1].local == tmp_path / "private.mp4"
    assert prepared(confined_to=film).files[1].local == film / "private.mp4"


@pytest.mark.parametrize(
    ("text", "words"),
    [
        ("", "not valid XML"),
        ('<?xml version="1.0" encoding="unheard-of"?><mlt/>', "not valid XML"),
        ('<!DOCTYPE mlt [<!ENTITY a SYSTEM "secret.txt">]><mlt>&a;</mlt>', "DOCTYPE is not allowed"),
        ("<html/>", "does not begin with <mlt>"),
        ("<mlt/>", "no timeline"),
        ('<mlt><producer resource="https://example.org/a.mp4"/></mlt>', "only files can be uploaded"),
        (f"<mlt>{'<tractor>' * 2000}{'</tractor>' * 2000}</mlt>", "nested too deeply"),
    ],
    ids=range(7),
)
def test_a_project_that_cannot_be_rendered_is_refused(text, words):
    Path("cut.kdenlive").write_text(text)
    with pytest.raises(MeshError, match=words):
        prepared()


# --- other scenes -------------------------------------------------------------------------------------------


def test_a_synfig_canvas_has_its_frames_size_and_imports():
    touch("logo.png")
    layer = '<layer active="{}"><param name="filename"><string>{}</string></param></layer>'
    Path("part.sif").write_text(
        f"<canvas>{layer.format('true', 'logo.png')}{layer.format('false', 'gone.png')}</canvas>"
    )
    Path("a.sif").write_text(
        '<canvas width="48" height="27" fps="25.000" begin-time="24f" end-time="1s 1f"><param use="part.sif#"/></canvas>'
    )

    job = prepared("a.sif")

    assert (job.frames, job.plan.picture.height, uploaded(job)) == (
        (24, 25, 26),
        27,
        ["part.sif", "logo.png"],
    )


@pytest.mark.parametrize(
    "text", ["FPS 24\r\nAI.png\r\n\r\nrest.png\r\n", "MohoSwitch1\npng\nFPS 24\n1 AI\n5 rest\n"]
)
def test_the_images_of_a_synfig_sequence_are_uploaded(text):
    touch("s/AI.png", "s/rest.png", "s/other.png")
    Path("s/all.lst").write_bytes(text.encode())
    Path("a.sif").write_text('<canvas><param name="filename"><string>s/all.lst</string></param></canvas>')

    assert uploaded(prepared("a.sif")) == ["s/all.lst", "s/AI.png", "s/rest.png"]


def test_a_list_for_ffmpeg_is_read_with_its_quoting():
    touch("a b.mp4", "it's.mp4")
    Path("a.ffconcat").write_text("\ufeff# file no.mp4\r\nfile a\\ b.mp4\r\nfile 'it'\\''s.mp4'\r\n", "utf-8")

    assert uploaded(prepared("a.ffconcat")) == ["a b.mp4", "it's.mp4"]


def test_a_list_for_ffmpeg_can_be_rendered_without_a_missing_clip():
    touch("b.mp4")
    Path("a.ffconcat").write_text("file a.mp4\n duration 2\noption a b\nstream\nfile b.mp4\ninpoint 1")

    plan = prepared("a.ffconcat", allow_missing=True).plan

    text = json.loads(plan.generated[COPIES_FILE])[plan.file_map.scene]
    assert text == f"stream\nfile '{DISK}{Path.cwd()}/b.mp4'\ninpoint 1"


def test_a_scene_without_a_project_lists_only_its_own_folder(film, monkeypatch):
    monkeypatch.setenv("HOME", str(film))
    touch("room.pov", "diary.txt", "private/letter.txt")

    file_map = prepared("room.pov").plan.file_map

    assert file_map.project == file_map.scene
    lacks = [file_map.lacks(f"{film}/{name}") for name in ("colors.inc", "diary.txt", "private/other.txt")]
    assert lacks == [True, False, False]
    assert b"diary" not in file_map.encode()


def test_a_checkout_answers_every_probe_itself(film):
    touch("room.pov", "../../../lib/tint.inc")
    root = film.parents[2]
    spec = JobSpec(("room.pov",), str(film))
    scene = InspectedScene(
        spec, SceneTarget(film / "room.pov"), Command(), None, JobTerms(), Look(), None, None
    )
    checkout = Checkout(root, SourceRevision("git", "film.git", "abc", ""))

    file_map = prepare(job_wish(scene, NodeConfig(), checkout)).plan.file_map

    asked = (film.parent / "x", root / "lib/x", root.parent / "x", root / "lib/tint.inc")
    assert [file_map.lacks(str(path)) for path in asked] == [True, True, True, False]


def test_a_copied_project_names_the_clips_that_it_takes_from_the_original(film):
    touch("a.mov", "../first/a.mov")
    edit({"resource": "a.mov"}, head=f'root="{film.parent}/first"')
    assert f"{film.parent}/first/a.mov and not the files beside it" in prepared().warnings[0]
    edit({"resource": "a.mov"}, head=f'root="{film}"')
    assert not prepared().warnings


@pytest.mark.parametrize("head", [struct.pack(">I4s", 108, b"mdat"), struct.pack(">I4sQ", 1, b"mdat", 116)])
def test_a_truncated_clip_is_refused(head):
    edit({"resource": "a.mp4"})
    data = struct.pack(">I4s8x", 16, b"ftyp") + head + bytes(100)
    Path("a.mp4").write_bytes(data + b"a camera's own trailer")
    assert uploaded(prepared()) == ["a.mp4"]
    Path("a.mp4").write_bytes(data[:-1])
    with pytest.raises(MeshError, match=r"a\.mp4 is missing"):
        prepared()


def test_a_canvas_specifies_its_frame_rate():
    Path("a.sif").write_text('<canvas fps="25.000"/>')
    plan = prepared("a.sif").plan
    assert Command().playback(plan.options, plan.generated.get).rate == Fraction(25)


def test_povray_is_not_given_a_name_that_it_cannot_open():
    touch("räum.pov")
    with pytest.raises(MeshError, match="not ASCII"):
        prepared("räum.pov")
    assert prepared("räum.pov", settings={"povray": OWN}).name == "räum"


@pytest.mark.parametrize(
    ("text", "is_searched"),
    [
        ('#include "sky.inc"', True),
        ('// 5" tall\n#include "parts/outer.inc"', True),
        ('/* 5" */ image_map { png "wood" }', True),
        ('image_map { png concat(str(frame_number, -3, 0), ".png") }', True),
        ("#include Chosen", True),
        ('#include "forgotten.inc"', True),
        ('#include "colors.inc"\n#include "../lib/sky.inc"\nimage_map { png "../lib/wood.png" }', False),
        ('#include "parts/circle.inc"', False),
    ],
)
def test_a_povray_job_needs_new_nodes_only_if_it_may_search_a_library(monkeypatch, text, is_searched):
    Path("shot").mkdir()
    monkeypatch.chdir("shot")
    touch("../lib/sky.inc", "../lib/wood.png", "../lib/001.png", "parts/outer.inc", "forgotten.inc")
    Path("parts/outer.inc").write_text('#include "sky.inc"')
    Path("parts/circle.inc").write_text('#include "parts/circle.inc"')
    Path("a.pov").write_text(text)

    options = prepared("a.pov", Options(extra=("parts/*.inc", "../lib/"))).plan.options

    assert options.libraries == (("../lib",) if is_searched else ())
    assert bool(features_of(options) & Feature.BATCH_CORRECTIONS) == is_searched


def test_the_order_of_libraries_is_part_of_the_result():
    touch("a/sky.inc", "b/sky.inc")
    Path("a.pov").write_text('#include "sky.inc"')
    first, second = (prepared("a.pov", Options(extra=tuple(order))).plan.options for order in ("ab", "ba"))

    assert Command().result_options(first) != Command().result_options(second)


def test_a_library_that_povray_cannot_open_is_named():
    touch("Bäume/oak.inc")
    Path("a.pov").write_text('#include "oak.inc"')

    job = prepared("a.pov", Options(extra=("Bäume",)))

    assert not job.plan.options.libraries and "Bäume is not searched" in job.warnings[0]


@pytest.mark.parametrize(("word", "libraries"), [("{folder}", ()), ("{library}", ("lib",))])
def test_an_owners_template_gets_libraries_only_if_it_asks(word, libraries):
    touch("a.pov", "lib/sky.inc")
    settings = {"povray": OWN | {"run": ["povray", word]}}

    assert prepared("a.pov", Options(extra=("lib",)), settings=settings).plan.options.libraries == libraries


def box(kind, *content):
    return struct.pack(">I4s", 8 + sum(map(len, content)), kind) + b"".join(content)


def track(handler, codec):
    table = box(b"minf", box(b"stbl", box(b"stsd", bytes(8), box(codec))))
    return box(b"trak", box(b"mdia", box(b"hdlr", bytes(8), handler), table))


@pytest.mark.parametrize("scene", ["a.mov", "a.ffconcat"])
@pytest.mark.parametrize(
    ("codecs", "skipped"), [((b"mp4a", b"apac"), (1,)), ((b"apac",), ()), ((b"mp4a", b"zzzz"), ())]
)
def test_only_a_spatial_track_beside_other_sound_is_left_out(scene, codecs, skipped):
    tracks = (track(b"vide", b"hvc1"), *(track(b"soun", codec) for codec in codecs))
    Path("a.mov").write_bytes(struct.pack(">I4sQ", 1, b"mdat", 16) + box(b"moov", *tracks))
    Path("a.ffconcat").write_text("file a.mov")

    job = prepared(scene, Options("ffmpeg"))

    assert job.plan.options.skipped_tracks == skipped
    assert any("spatial" in warning for warning in job.warnings) == bool(skipped)


@pytest.mark.parametrize("name", ["Why?.mlt", "100% final/a.mlt", "plain.mlt"])
def test_only_an_edit_with_an_awkward_path_needs_new_nodes(name):
    touch(name)
    Path(name).write_text('<mlt><producer mlt_service="color"/></mlt>')
    edit({"resource": name})

    for job in (prepared(), prepared(name)):
        assert bool(features_of(job.plan.options) & Feature.BATCH_CORRECTIONS) == (name != "plain.mlt")


@pytest.mark.parametrize("start", ["/app", "/tmp/.mount_kdenliAb12Cd/usr"])
def test_a_stock_wipe_is_found_in_the_editors_installation(tmp_path, monkeypatch, start):
    monkeypatch.setenv("HOME", str(tmp_path / "ann"))
    name = "share/kdenlive/lumas/HD/unusual.pgm"
    wipe = tmp_path / "ann/.local/share/flatpak/app/org.kde.kdenlive/current/active/files" / name
    edit({"mlt_service": "color"}, {"luma": f"{start}/{name}"})
    with pytest.raises(MeshError, match=f"cannot be found: {start}"):
        prepared()

    touch(wipe)

    assert prepared(allow_outside=True).files[1].local == wipe


def test_a_missing_wipe_of_the_users_own_is_not_replaced():
    edit({"mlt_service": "color"}, {"luma": Path.cwd() / "lumas" / "luma05.pgm"})

    with pytest.raises(MeshError, match=r"cannot be found: .*luma05\.pgm"):
        prepared()


def test_a_wipe_that_melt_generates_is_not_missing():
    edit({"mlt_service": "color"}, {"luma": "/app/share/mlt-7/lumas/16_9/luma07.pgm"})

    assert copied(prepared())["luma"] == "%luma07.pgm"


def test_melt_needs_no_window_on_a_mac(monkeypatch):
    monkeypatch.setattr(locations, "SYSTEM", "macos")

    assert known_templates({})["mlt"].env == {"QT_QPA_PLATFORM": "offscreen"}


@pytest.mark.parametrize(
    ("system", "name", "words"),
    [("windows", "povray", "pvengine64.exe"), ("macos", "synfig", "brew install")],
)
def test_a_program_that_is_known_not_to_work_is_explained(monkeypatch, system, name, words):
    monkeypatch.setattr(locations, "SYSTEM", system)

    with pytest.raises(MeshError, match=words):
        Command().add_template(name, "./absent", {})


@pytest.mark.parametrize(
    ("name", "line", "words"),
    [
        ("mlt", '[producer_xml] failed to load transition "frei0r.cairoblend"', "frei0r-plugins"),
        ("mlt", '[producer_xml] failed to load filter "ladspa.1433"', "LADSPA"),
        ("mlt", '[producer_xml] failed to load transition "qtblend"', "Qt module"),
        ("mlt", "[consumer avformat] video codec libx264 unrecognised - ignoring", "full build"),
        ("povray", "Parse Error: Cannot open include file colors.inc.", "povray-includes"),
        ("povray", "Parse Error: Cannot open include file sky.inc.", "--with"),
        ("ffmpeg", "Unknown encoder 'libx264'", "full build"),
    ],
)
def test_a_failure_names_what_to_install(name, line, words):
    template = known_templates({})[name]

    assert words in template.with_remedy(line)
    assert template.with_remedy("It crashed.") == "It crashed."


def test_files_above_the_scene_follow_the_rules_for_the_project(film):
    touch("a.sh", "../lib/c.inc", "../../../../far/d.inc")
    asked = {"scene": "a.sh", "settings": {"own": OWN}}
    near, far = (Options("own", extra=(folder,)) for folder in ("../lib", "../../../../far"))
    assert uploaded(prepared(options=near, **asked)) == ["lib/c.inc"]
    assert uploaded(prepared(options=far, allow_outside=True, **asked)) == ["far/d.inc"]
    with pytest.raises(MeshError, match="--allow-outside"):
        prepared(options=far, **asked)
    with pytest.raises(MeshError, match="No file next to"):
        prepared(options=near, confined_to=film, **asked)


def test_harmless_probes_do_not_blame_the_sandbox():
    refused = ["/etc/povray/3.7/povray.conf", "/etc/gnutls/config"]
    lines = [f"cannot open {refused[0]}: Permission denied", "Parse Error"]
    assert advice("povray", "It failed.", lines, refused, is_suspect=False) == "It failed."
    assert "refused" not in advice("own", "It failed.", lines, refused)


def test_negative_frames_are_not_reported_as_a_bad_animation():
    Path("ball.pov").write_text("")
    with pytest.raises(MeshError, match="only the frames from 0") as refusal:
        prepared("ball.pov", frames=(-1, 0, 1))
    assert "--animation" not in str(refusal.value)
