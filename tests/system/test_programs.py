"""The shipped templates with Debian's programs, on two nodes. Each result is compared with the program alone.

Shotcut 22.12 saved `saved_by_shotcut.mlt`. It has a clip with sound, a dissolve and a title.
"""

from __future__ import annotations

import gzip
import os
import shutil
import subprocess
from pathlib import Path

import pytest
from PIL import Image

from tests.integration.test_commands import mesh_command
from tools.harness.processes import running_mesh

pytestmark = pytest.mark.needs("povray", "synfig", "melt", "ffmpeg")

BALL = """#version 3.7;
global_settings { assumed_gamma 1.0 }
#include "colors.inc"
#include "tint.inc"
camera { location <0, 1, -4> look_at 0 }
light_source { <2, 4, -3> White }
sphere { <clock - 0.5, frame_number / 9, 0>, 1 pigment { Tint } }
"""
CANVAS = """<?xml version="1.0" encoding="UTF-8"?>
<canvas version="1.2" width="64" height="36" view-box="-4 2.25 4 -2.25" fps="24.000" begin-time="0f" end-time="3f">
<layer type="import" active="true" version="0.1"><param name="filename"><string>../art/logo.png</string></param></layer>
<layer type="import" active="true" version="0.1"><param name="filename"><string>../art/s.lst</string></param></layer>
<layer type="circle" active="true" version="0.2"><param name="radius"><animated type="real">
<waypoint time="0s" before="linear" after="linear"><real value="0.1"/></waypoint>
<waypoint time="3f" before="linear" after="linear"><real value="0.4"/></waypoint>
</animated></param></layer></canvas>
"""
EDIT = """<mlt LC_NUMERIC="C" root="{root}" producer="main_bin">
<profile width="96" height="54" frame_rate_num="25" frame_rate_den="1" progressive="1" sample_aspect_num="1" sample_aspect_den="1"/>
<producer id="fast" out="4"><property name="mlt_service">timewarp</property><property name="resource">2:clips/a.mp4</property></producer>
<producer id="stills" out="2"><property name="mlt_service">qimage</property><property name="ttl">1</property>
 <property name="resource">art/s%02d.png?begin=1</property>
 <filter><property name="mlt_service">avfilter.lut3d</property><property name="av.file">{root}/art/swap.cube</property></filter></producer>
<producer id="title" out="2"><property name="mlt_service">kdenlivetitle</property><property name="resource"/>
 <property name="xmldata"><![CDATA[<kdenlivetitle width="96" height="54"><item type="QGraphicsPixmapItem" z-index="1">
 <position x="9" y="9"><transform>1,0,0,0,1,0,0,0,1</transform></position><content url="{root}/art/logo.png"/></item></kdenlivetitle>]]></property></producer>
<producer id="nested" out="2"><property name="mlt_service">xml</property><property name="resource">clips/inner.mlt</property></producer>
<playlist id="track"><entry producer="fast" out="4"/><entry producer="stills" out="2"/><entry producer="title" out="2"/>
 <entry producer="nested" out="2"/></playlist>
<producer id="black_track" out="30014"><property name="mlt_service">color</property><property name="resource">black</property>
 <property name="length">2147483647</property></producer>
<tractor out="30014"><track producer="black_track"/><track producer="track"/>
 <filter><property name="mlt_service">avfilter.subtitles</property><property name="av.filename">{root}/words.srt</property></filter></tractor></mlt>
"""


def alone(folder, *command):
    headless = {"QT_QPA_PLATFORM": "offscreen", "DISPLAY": "none"}
    return subprocess.run(
        command,
        cwd=folder,
        env=os.environ | headless,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        check=True,
    ).stdout


def pixels(folder):
    frames = []
    for file in sorted(folder.glob("*.png")):
        with Image.open(file) as image:
            frames.append((image.size, image.convert("RGBA").tobytes()))
    return frames


def decoded(movie):
    """Return a checksum of each picture and of each block of sound."""
    return alone(movie.parent, "ffmpeg", "-i", movie, "-f", "framecrc", "-").decode().splitlines()


@pytest.fixture(scope="module")
def farm(tmp_path_factory):
    """Returns a function that runs a command on a node. The tests add templates while the nodes run."""
    folder = tmp_path_factory.mktemp("farm")

    def mesh(node, *words, succeeds=True):
        done = mesh_command(folder / node, *map(str, words))
        assert (done.returncode == 0) == succeeds, done.stdout + done.stderr
        return done

    one_thread = dict.fromkeys(("ada", "grace"), ("--threads", "1"))  # x264's result depends on the number
    with running_mesh(folder, tuple(one_thread), one_thread):
        yield mesh


@pytest.fixture(scope="module")
def film(tmp_path_factory):
    folder = tmp_path_factory.mktemp("projects") / "Tom's Küche"
    for name in ("clips", "art", "shots"):
        (folder / name).mkdir(parents=True)
    sources = ("-f", "lavfi", "-i", "testsrc=s=96x54:r=25:d=2", "-f", "lavfi", "-i", "sine=d=2")
    alone(folder, "ffmpeg", *sources, "-pix_fmt", "yuv420p", "clips/a.mp4")
    for name, color in (("logo", "red"), ("s01", "red"), ("s02", "blue"), ("s03", "yellow")):
        Image.new("RGB", (16, 16), color).save(folder / f"art/{name}.png")
    return folder


def test_povray_renders_the_parts_of_an_animation_on_two_nodes(farm, film, tmp_path):
    (film / "shots/a ball.pov").write_text(BALL)
    (film / "shots/povray.ini").write_text("+Q0")
    (film / "shots/tint.inc").write_text("#declare Tint = rgb <1, 0.2, 0.1>;")
    submit = (
        "submit",
        film / "shots/a ball.pov",
        "--with",
        "*.inc",
        "--resolution",
        "64x48",
        "--animation",
        "1-5",
    )
    refused = farm("ada", *submit, "-o", tmp_path / "farm", succeeds=False)
    assert "`mesh engines add povray`" in " ".join(refused.stderr.split())

    for node, frames in (("grace", "1-3"), ("ada", "4-5")):
        farm(node, "engines", "add", "povray")
        farm(node, *submit, "--frames", frames, "--on", node, "-o", tmp_path / "farm")

    alone(tmp_path, "cp", film / "shots/a ball.pov", film / "shots/tint.inc", ".")
    alone(tmp_path, "povray", '+I"a ball.pov"', "+W64", "+H48", "+KFI1", "+KFF5", "-D")
    assert pixels(tmp_path / "farm") == pixels(tmp_path)
    assert len(set(pixels(tmp_path))) == 5

    (film / "shots/typo.pov").write_text("sphere { 0, 1 pigment { Nope } }")
    failed = farm("ada", "submit", film / "shots/typo.pov", "--on", "ada", "-o", tmp_path, succeeds=False)
    message = " ".join((failed.stdout + failed.stderr).split())
    assert "'Nope' found instead" in message and "sandbox" not in message, message


def test_povray_searches_library_folders_in_their_order_and_updates_follow_them(farm, film, tmp_path):
    texts = {
        "shots/lit.pov": '#version 3.7; global_settings { assumed_gamma 1 }\n#include "sky.inc"',
        "my models/sky.inc": '#include "deep/hue.inc"\nbackground { Hue }',
        "my models/deep/hue.inc": '#include "value.inc"',
        "first/value.inc": "#declare Hue = rgb <0, 0, 1>;",
        "second/value.inc": "#declare Hue = rgb <0, 1, 0>;",
    }
    for name, text in texts.items():
        (film / name).parent.mkdir(exist_ok=True)
        (film / name).write_text(text)
    farm("ada", "engines", "add", "povray")

    def colour(*folders):
        libraries = [f"--with=../{folder}" for folder in ("my models", *folders)]
        farm(
            "ada",
            "submit",
            film / "shots/lit.pov",
            *libraries,
            "--resolution=8x8",
            "--update",
            "-o",
            tmp_path,
        )
        return tuple(pixels(tmp_path)[0][1][:3])

    assert colour("first", "second") == (0, 0, 255)
    assert colour("second", "first") == (0, 255, 0)
    (film / "second/value.inc").write_text("#declare Hue = rgb <1, 0, 0>;")
    assert colour("second", "first") == (255, 0, 0)
    (film / "my models/value.inc").write_text("#declare Hue = rgb <1, 1, 0>;")
    assert colour("second", "first") == (255, 255, 0)


def test_synfig_renders_a_canvas_with_its_own_frames_size_and_images(farm, film, tmp_path):
    scene = film / "shots/grow.sifz"
    (film / "art/s.lst").write_text("FPS 24\ns01.png\ns02.png\ns03.png\n")
    scene.write_bytes(gzip.compress(CANVAS.encode()))

    farm("grace", "engines", "add", "synfig")
    farm("ada", "submit", scene, "-o", tmp_path / "grace")
    farm("ada", "engines", "add", "synfig")
    farm("ada", "submit", scene, "--frames", "2", "--on", "ada", "-o", tmp_path / "ada")

    alone(tmp_path, "synfig", scene, "-t", "png", "-o", "alone.png")
    assert pixels(tmp_path / "grace") == pixels(tmp_path)
    assert pixels(tmp_path / "ada") == pixels(tmp_path)[2:3]
    assert len(set(pixels(tmp_path))) == 4


def test_melt_renders_edits_whole_with_their_sound(farm, film, tmp_path):
    shutil.copy(Path(__file__).with_name("saved_by_shotcut.mlt"), film / "saved.mlt")
    (film / "cut.kdenlive").write_text(EDIT.format(root=film))
    (film / "clips/inner.mlt").write_text(
        '<mlt><producer out="9"><property name="resource">a.mp4</property></producer></mlt>'
    )
    corners = (f"{b} {r} {g}" for b in (0, 1) for g in (0, 1) for r in (0, 1))
    (film / "art/swap.cube").write_text("\n".join(("LUT_3D_SIZE 2", *corners, "")))
    (film / "words.srt").write_text("1\n00:00:00,000 --> 00:00:01,000\nHello\n")

    for node, scene, end in (("grace", film / "saved.mlt", ()), ("ada", film / "cut.kdenlive", ("out=13",))):
        farm(node, "engines", "add", "mlt")
        farm("ada", "submit", scene, "--on", node, "-o", tmp_path)

        settings = "real_time=-1 threads=1 vcodec=libx264 crf=18 pix_fmt=yuv420p acodec=aac ab=256k"
        alone(tmp_path, "melt", scene, *end, "-consumer", "avformat:alone.mp4", *settings.split())
        assert decoded(tmp_path / f"{scene.stem}.mp4") == decoded(tmp_path / "alone.mp4")

    (film / "broken.mlt").write_text(EDIT.format(root=film).replace("avfilter.lut3d", "frei0r.unknown"))
    failed = farm("ada", "submit", film / "broken.mlt", "--on", "ada", "-o", tmp_path, succeeds=False)
    assert 'failed to load filter "frei0r.unknown"' in " ".join((failed.stdout + failed.stderr).split())


@pytest.mark.parametrize(
    ("clip", "effect", "message"),
    [
        ("damaged.mkv", "", "failed to load"),
        ("zeroed.mp4", "", "Invalid NAL unit size"),
        ("clips/a.mp4", '<filter mlt_service="avfilter.lut3d" av.file="damaged.cube"/>', "Cannot init"),
    ],
    ids=["clip", "pictures", "lut"],
)
def test_melt_delivers_no_movie_if_a_file_is_damaged(farm, film, tmp_path, clip, effect, message):
    for name in ("damaged.mkv", "damaged.cube"):
        (film / name).write_text("damaged")
    head, box, rest = (film / "clips/a.mp4").read_bytes().partition(b"mdat")
    size = int.from_bytes(head[-4:], "big") - 8
    (film / "zeroed.mp4").write_bytes(head + box + bytes(size) + rest[size:])
    chain = f'<chain out="4" mlt_service="avformat-novalidate" resource="{clip}">{effect}</chain>'
    (film / "damaged.mlt").write_text(f'<mlt><profile width="96" height="54"/>{chain}</mlt>')
    farm("ada", "engines", "add", "mlt")

    failed = farm("ada", "submit", film / "damaged.mlt", "--on", "ada", "-o", tmp_path, succeeds=False)

    assert message in " ".join((failed.stdout + failed.stderr).split())
    assert not list(tmp_path.glob("*.mp4"))


def test_ffmpeg_joins_a_list_of_clips_and_converts_a_movie(farm, film, tmp_path):
    joined, quoted = film / "joined.ffconcat", str(film).replace("'", r"'\''")
    joined.write_text(f"ffconcat version 1.0\nfile clips/a.mp4\nfile '{quoted}/clips/a.mp4'\n")

    for node, scene, options in (("grace", joined, ("-safe", "0")), ("ada", film / "clips/a.mp4", ())):
        farm(node, "engines", "add", "ffmpeg")
        farm(
            "ada",
            "submit",
            scene,
            "--engine",
            "command",
            "--template",
            "ffmpeg",
            "--on",
            node,
            "-o",
            tmp_path,
        )

        settings = "-threads 1 -crf 18 -b:a 256k -y alone.mp4"
        alone(tmp_path, "ffmpeg", *options, "-i", scene, *settings.split())
        assert decoded(tmp_path / f"{scene.stem}.mp4") == decoded(tmp_path / "alone.mp4")

    alone(film, "ffmpeg", "-i", "clips/a.mp4", "-map", "0", "-map", "0:a", "-c", "copy", "two.mov")
    farm("ada", "submit", film / "two.mov", "--engine", "command", "--template", "ffmpeg", "-o", tmp_path)
    assert (
        sum(
            line.endswith(": audio")
            for line in alone(tmp_path, "ffmpeg", "-i", "two.mp4", "-map", "0", "-f", "framecrc", "-")
            .decode()
            .splitlines()
        )
        == 2
    )


def test_melt_is_not_added_without_frei0r(tmp_path):
    (tmp_path / "mesh.toml").write_text('[engines.command.mlt]\nenv = { FREI0R_PATH = "/nowhere" }\n')

    refused = mesh_command(tmp_path, "engines", "add", "mlt")

    assert refused.returncode and "frei0r-plugins" in refused.stderr, refused.stderr
    assert not (tmp_path / "engines/templates/mlt").exists()


def test_melt_renders_projects_with_url_characters_and_a_flatpaks_wipe(farm, film, tmp_path):
    text = """<mlt><profile width="96" height="54" progressive="1"/><producer id="a" out="4" mlt_service="xml" resource="{inner}"/>
    <producer id="b" out="4" mlt_service="qimage" resource="logo.png"/><tractor><track producer="a"/><track producer="b"/>
    <transition out="4" a_track="0" b_track="1" mlt_service="luma" resource="/app/share/mlt-7/lumas/16_9/luma07.pgm"/></tractor></mlt>"""
    for folder, outer, inner in (
        (film / "100% final", "Why?.mlt", "Who?.mlt"),
        (film / "plain", "a.mlt", "b.mlt"),
    ):
        folder.mkdir()
        alone(film, "cp", "clips/a.mp4", "art/logo.png", folder)
        (folder / outer).write_text(text.format(inner=inner))
        (folder / inner).write_text('<mlt><producer out="9" mlt_service="avformat" resource="a.mp4"/></mlt>')
    farm("ada", "engines", "add", "mlt")

    farm("ada", "submit", film / "100% final/Why?.mlt", "--on", "ada", "-o", tmp_path / "farm")

    settings = "real_time=-1 threads=1 vcodec=libx264 crf=18 pix_fmt=yuv420p acodec=aac ab=256k"
    alone(tmp_path, "melt", f"xml:{film}/plain/a.mlt", "-consumer", "avformat:alone.mp4", *settings.split())
    assert list(map(decoded, (tmp_path / "farm").glob("*.mp4"))) == [decoded(tmp_path / "alone.mp4")]


def test_ffmpeg_converts_a_clip_without_its_spatial_track(farm, film, tmp_path):
    alone(
        film,
        "ffmpeg",
        "-i",
        "clips/a.mp4",
        "-map",
        "0",
        "-map",
        "0:a",
        "-c",
        "copy",
        "-c:a:1",
        "alac",
        "phone.mov",
    )
    (film / "phone.mov").write_bytes((film / "phone.mov").read_bytes().replace(b"alac", b"apac"))
    farm("ada", "engines", "add", "ffmpeg")

    farm("ada", "submit", film / "phone.mov", "--template", "ffmpeg", "--on", "ada", "-o", tmp_path)

    settings = "-map 0:v -map 0:a:0 -threads 1 -crf 18 -b:a 256k alone.mp4"
    alone(tmp_path, "ffmpeg", "-i", film / "phone.mov", *settings.split())
    assert decoded(tmp_path / "phone.mp4") == decoded(tmp_path / "alone.mp4")
