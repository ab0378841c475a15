"""Movies made by real nodes, and decoded by the system's ffmpeg."""

import json
import subprocess
import urllib.error
import urllib.request
from fractions import Fraction

import numpy as np
import pytest
from PIL import Image
from pymediainfo import MediaInfo

from mesh.api.bodies.movies import MovieRequest
from mesh.api.bodies.web import WebLinkRequest, WebRole
from mesh.engines.registry import TEST_ENGINES
from mesh.errors import MeshError
from mesh.packages.settings import DcpSettings, ImfSettings
from tests.journeys.computers import computers
from tests.support import wide_charts
from tests.support.charts import write_image
from tests.support.packages import Packager
from tests.support.real_nodes import is_done, wait_for
from tests.system.movies import Decoded, card, number_on, patch_error, write_click

WIDTH, HEIGHT, COUNT = 64, 48, 100


@pytest.fixture(scope="module")
def studio(tmp_path_factory):
    with computers(tmp_path_factory.mktemp("studio"), "desk", "helper", forking=True) as (desk, helper):
        for computer in (desk, helper):
            computer.environment = {**computer.environment, TEST_ENGINES: "1"}
        desk.home.mkdir(parents=True, exist_ok=True)
        with (desk.home / "mesh.toml").open("a") as settings:
            settings.write('[engines.command.copy]\nrun = ["cp", "{scene}", "{output}"]\noutput = ".png"\n')
        desk.joins("mesh join --create")
        helper.is_let_in(desk.types("mesh invite"))
        desk.sees(2)
        yield desk, helper


def ffmpeg(*arguments):
    command = ["ffmpeg", "-v", "error", *map(str, arguments)]
    return subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, check=True).stdout


def decoded(file):
    scale = "scale=flags=accurate_rnd+full_chroma_int"
    raw = ffmpeg(
        "-i", file, "-vf", scale, "-vsync", "passthrough", "-f", "rawvideo", "-pix_fmt", "rgb24", "-"
    )
    return np.frombuffer(raw, np.uint8).reshape(-1, HEIGHT, WIDTH, 3).astype(int)


def test_a_rerender_encodes_one_segment_again_and_replaces_the_movie(studio):
    desk, _ = studio
    desk.does(
        f"mesh submit scene.glb --name shot --frames 1-26 --resolution {WIDTH}x{HEIGHT} --engine rounding --format png "
        "--movie shot.mov --preset prores4444 --fps 24"
    )
    frames = decoded(desk.folder / "renders/shot.%04d.png")
    assert np.abs((decoded(desk.folder / "shot.mov") - frames).mean(axis=(1, 2))).max() < 2
    assert "--overwrite" in desk.types("mesh encode shot -o shot.mov").text

    with desk.client() as client:
        before = client.job("shot.mov").status.delivered_ms
        (desk.folder / "shot.mov").write_bytes(b"spoiled")
        desk.does("mesh rerender shot --frames 25")
        wait_for(client, lambda _status: client.job("shot.mov").status.delivered_ms > before)
        results = client.results("shot.mov segments", 0).entries
    assert {(one.frame, one.epoch > 0) for one in results} == {(1, False), (2, True)}
    assert len(decoded(desk.folder / "shot.mov")) == 26


def wait_until_written(computer, movie):
    with computer.client() as client:
        wait_for(client, lambda _status: client.job(movie).status.delivered_ms > 0)
    return Decoded(computer.folder / movie)


def test_the_node_writes_the_movie_after_the_command_has_exited(studio):
    desk, _ = studio
    job = f"mesh submit scene.glb --frames 1-3 --resolution {WIDTH}x{HEIGHT} --engine rounding --format png --fps 25"
    for mode in ("deliver", "detach"):
        assert f"{mode}.webm is submitted" in desk.does(f"{job} --name {mode} --movie {mode}.webm --{mode}")
    for mode in ("deliver", "detach"):
        movie = wait_until_written(desk, f"{mode}.webm")
        assert (len(movie.pictures), movie.rate, movie.video["codec_name"]) == (3, 25, "vp9")


def test_a_script_requests_a_movie_and_a_browser_on_another_node_reads_it_in_ranges(studio):
    desk, helper = studio
    desk.does(
        f"mesh submit scene.glb --name clip --frames 1-4 --resolution {WIDTH}x{HEIGHT} --engine rounding --format png"
    )
    with desk.client() as client:
        with pytest.raises(MeshError, match="no finished movie"):
            next(client.movie("clip"))
        with pytest.raises(MeshError, match="absolute path"):
            client.make_movie("clip", MovieRequest("clip.mp4", fps="24"))
        review = client.make_movie("clip", MovieRequest(fps="24", frames="2-4"))
        client.make_movie("clip", MovieRequest(str(desk.folder / "master.mov"), fps="24"))
    assert wait_until_written(desk, "master.mov").video["codec_name"] == "prores"

    with helper.client() as client:
        wait_for(client, is_done(review.movie.hex()))
        whole = b"".join(client.movie("clip"))
        link = client.web_link(WebLinkRequest(role=WebRole.VIEWER))
    (desk.folder / "served.mp4").write_bytes(whole)
    served = Decoded(desk.folder / "served.mp4")
    assert (len(served.pictures), served.video["codec_name"]) == (3, "h264"), (
        "browsers cannot play the newer ProRes"
    )

    def get(path, **headers):
        url = f"{link.url.partition('#')[0]}v1/jobs/clip/{path}"
        request = urllib.request.Request(url, headers={"Authorization": f"Bearer {link.token}", **headers})
        with urllib.request.build_opener(urllib.request.ProxyHandler({})).open(request) as response:
            return response.status, response.headers, response.read()

    assert json.loads(get("sheet")[2])["movie"]
    status, headers, part = get("movie", Range="bytes=100-199")
    assert (status, headers["Content-Type"], part) == (206, "video/mp4", whole[100:200])
    assert headers["Content-Range"] == f"bytes 100-199/{len(whole)}"
    assert get("movie", Range="bytes=-7", **{"If-Range": headers["ETag"]})[::2] == (206, whole[-7:])
    assert get("movie", Range="bytes=-7", **{"If-Range": '"older"'})[::2] == (200, whole)
    with pytest.raises(urllib.error.HTTPError, match="416") as refused:
        get("movie", Range=f"bytes={len(whole)}-")
    refused.value.close()


def test_a_dcp_is_watched_with_its_colours_and_sound(studio):
    desk, _ = studio
    colors = np.array(
        [(200, 60, 60), (60, 200, 60), (60, 60, 200), (128, 128, 128), (255, 255, 255), (0, 0, 0)], np.uint8
    )
    packager, sound = Packager.of(DcpSettings(), (1998, 1080)), np.zeros((48_000, 6), int)
    sound[11 * 2000 :][:8, 0] = 8_000_000
    frame = packager.encode(np.tile(colors.repeat(333, axis=0), (1080, 1, 1)))
    packager.write(desk.folder / "dcp", [frame] * 24, sounds=[sound])

    desk.does("mesh encode dcp -o dcp.mp4 --frames 11-12")

    movie = Decoded(desk.folder / "dcp.mp4")
    assert (len(movie.pictures), movie.rate, movie.audio["channels"]) == (2, 24, 6)
    assert np.abs(movie.pictures[:, 540, 166::333, :3].astype(int) - colors).max() <= 2
    assert abs(movie.click() - 1 / 24) < 0.002


def test_a_supplement_is_watched_with_its_original(studio):
    desk, _ = studio
    packager = Packager.of(ImfSettings(lossless=True, color="ycbcr"), (256, 128), rate="24000/1001")
    frames = [packager.encode(card(number)) for number in (1, 2, 3, 9)]
    packager.write(desk.folder / "v1", frames[:3])
    packager.write(desk.folder / "v2", [frames[0], frames[3], frames[2]], earlier=[desk.folder / "v1"])
    assert "--original" in desk.types("mesh encode v2 -o v2.mp4").text

    desk.does("mesh encode v2 -o v2.mp4 --original v1")

    movie = Decoded(desk.folder / "v2.mp4")
    assert ([number_on(one) for one in movie.pictures], movie.rate) == ([1, 9, 3], Fraction(24000, 1001))
    assert max(map(patch_error, movie.pictures)) <= 2


def test_a_folder_keeps_its_order_colours_and_click_although_a_node_dies(studio):
    desk, helper = studio
    (desk.folder / "plates").mkdir()
    for index in range(COUNT):
        Image.fromarray(card(index)).save(desk.folder / f"plates/a.{9950 + index}.png")
    rate = Fraction(24000, 1001)
    write_click(desk.folder / "click.wav", COUNT / rate, 60 / rate)
    assert "--fps" in desk.types("mesh encode plates -o plates.mp4").text

    # The helper encodes alone, and dies before it may start the last segments.
    desk.does("mesh machine drain desk helper")
    desk.does("mesh encode plates -o plates.mp4 --fps 23.976 --sound click.wav --detach")
    desk.does("mesh edit 'plates.mp4 segments' --frames 1-3 && mesh machine resume helper")
    with desk.client() as client:
        wait_for(client, lambda _status: client.job("plates.mp4 segments").status.frames_done > 0)
        helper.dies()
        desk.does("mesh edit 'plates.mp4 segments' --frames all && mesh machine resume desk")
        movie = wait_until_written(desk, "plates.mp4")
        assert len({one.node for one in client.results("plates.mp4 segments", 0).entries}) == 2

    assert (movie.video["codec_name"], movie.rate) == ("h264", rate)
    assert [number_on(one) for one in movie.pictures] == list(range(COUNT))
    assert max(map(patch_error, movie.pictures)) <= 2
    assert abs(movie.click() - 60 / rate) < 1 / rate

    (desk.folder / "plates/a.9960.png").unlink()
    refused = desk.types("mesh encode plates -o gap.mp4 --fps 24")
    assert (refused.code, "frame 9960 is missing" in refused.text) == (2, True)


def test_hdr_frames_give_a_review_movie_with_one_note_and_an_hdr_movie_with_its_light_levels(studio):
    """A template's frames are not known in advance, so the nodes find out that they are HDR."""
    desk, _ = studio
    tags, grey = wide_charts.DISPLAYS["pq"].tags, np.ones((HEIGHT, WIDTH, 3))
    for frame in range(1, 27):  # the second segment has the brightest frame
        pixels = grey * wide_charts.pq(600 if frame == 26 else 100)
        pixels[0, 0] = wide_charts.pq(900 if frame == 3 else 0)
        write_image(desk.folder / f"hdr/{frame}.png", pixels, tags=tags)
    submit = f"mesh submit hdr/26.png --engine command --template copy --resolution {WIDTH}x{HEIGHT} -o copied --fps 24"

    refused = desk.types(f"{submit} --movie hdr-review.mp4 --preset review --colorspace source")
    review = desk.types(f"{submit} --movie hdr-review.mp4")
    desk.does("mesh encode hdr -o hdr.mp4 --fps 24 --preset h265 --colorspace source")

    assert "--preset h265" in refused.text
    assert review.text.count("tone-mapped") == 1, review.text
    assert decoded(desk.folder / "hdr-review.mp4").mean() / 255 == pytest.approx(0.93, abs=0.03)
    info = MediaInfo.parse(desk.folder / "hdr.mp4").video_tracks[0]
    levels = info.maximum_content_light_level, info.maximum_frameaverage_light_level
    assert (info.transfer_characteristics, *(str(level).split()[0] for level in levels)) == (
        "PQ",
        "900",
        "600",
    )
