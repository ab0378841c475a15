"""Movies made by real nodes, and decoded by the system's ffmpeg."""

import subprocess
import wave

import numpy as np
import pytest

from mesh.engines.registry import TEST_ENGINES
from tests.journeys.computers import computers
from tests.support.real_nodes import wait_for

WIDTH, HEIGHT, COUNT = 64, 48, 100


@pytest.fixture(scope="module")
def studio(tmp_path_factory):
    with computers(tmp_path_factory.mktemp("studio"), "desk", "helper") as (desk, helper):
        for computer in (desk, helper):
            computer.environment = {**computer.environment, TEST_ENGINES: "1"}
        desk.joins("mesh join --create")
        helper.is_let_in(desk.types("mesh invite"))
        yield desk, helper


def ffmpeg(*arguments, data=b""):
    command = ["ffmpeg", "-v", "error", *map(str, arguments)]
    return subprocess.run(command, input=data, capture_output=True, check=True).stdout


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


def test_a_folder_keeps_its_order_colours_and_click_although_a_node_dies(studio):
    desk, helper = studio
    colors = np.array([(20 + 2 * index, 200 - index, 60) for index in range(COUNT)], np.uint8)
    frames = np.broadcast_to(colors[:, None, None], (COUNT, HEIGHT, WIDTH, 3))
    (desk.folder / "plates").mkdir()
    raw = ("-f", "rawvideo", "-pix_fmt", "rgb24", "-s", f"{WIDTH}x{HEIGHT}", "-i", "-")
    ffmpeg(*raw, "-start_number", 9950, desk.folder / "plates/a.%04d.png", data=frames.tobytes())
    samples = np.zeros(COUNT * 2002, np.int16)
    samples[60 * 2002 :][:48] = 30000
    with wave.open(str(desk.folder / "click.wav"), "wb") as sound:
        sound.setparams((1, 2, 48000, 0, "NONE", ""))
        sound.writeframes(samples.tobytes())

    assert "--fps" in desk.types("mesh encode plates -o plates.mov").text
    desk.does("mesh encode plates -o plates.mov --fps 23.976 --sound click.wav --detach")
    helper.dies()
    with desk.client() as client:
        wait_for(client, lambda _status: client.job("plates.mov").status.delivered_ms > 0)

    assert np.abs(decoded(desk.folder / "plates.mov") - frames).max() <= 2
    heard = np.frombuffer(ffmpeg("-i", desk.folder / "plates.mov", "-ac", 1, "-f", "s16le", "-"), np.int16)
    assert abs(int(heard.argmax()) - 60 * 2002) < 2002

    (desk.folder / "plates/a.9960.png").unlink()
    refused = desk.types("mesh encode plates -o gap.mp4 --fps 24")
    assert (refused.code, "frame 9960 is missing" in refused.text) == (2, True)
