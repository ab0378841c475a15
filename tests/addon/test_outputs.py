"""An animation asks before it takes the files of another scene's unfinished job."""

import pytest

from mesh.addon.render_mesh.outputs import Output, Writer, in_subfolder

KITCHEN = Writer("/p/kitchen.blend", "Scene", "kitchen", "1-10", "request")
GARDEN = Writer("/p/garden.blend", "Scene", "garden", "5")
JOB = {
    "name": "kitchen",
    "state": "running",
    "delivery": "pending",
    "frames": "1-10",
    "destination": "/p/out/####.png",
}


@pytest.mark.parametrize(
    ("last", "new", "job", "rival"),
    [
        (KITCHEN, GARDEN, {}, "kitchen"),
        (KITCHEN, KITCHEN._replace(blend="/other/kitchen.blend"), {}, "kitchen"),
        (KITCHEN, KITCHEN._replace(scene="Night"), {}, "kitchen"),
        (None, GARDEN, {}, "kitchen"),
        (GARDEN, GARDEN, {}, "kitchen"),
        (KITCHEN, GARDEN, {"destination": "/p/out/####{_L.png,_R.png}"}, "kitchen"),
        (KITCHEN, KITCHEN, {}, ""),
        (KITCHEN, KITCHEN._replace(name="renamed"), {}, ""),
        (None, KITCHEN, {"name": "kitchen-Scene"}, ""),
        (KITCHEN, GARDEN._replace(frames="11-20"), {}, ""),
        (KITCHEN, GARDEN, {"delivery": "delivered"}, ""),
        (KITCHEN, GARDEN, {"destination": "/p/out/kitchen_####.png"}, ""),
    ],
)
def test_only_another_scene_s_unfinished_job_with_the_same_files_is_a_rival(tmp_path, last, new, job, rival):
    output = Output(str(tmp_path), "/p/out/####")
    if last:
        output.record(last)
    assert output.rival(new, [JOB | job], lambda _request: False) == rival


def test_files_that_share_a_folder_keep_their_own_frames(tmp_path):
    output, namesake = Output(str(tmp_path), "/p/out/####"), KITCHEN._replace(blend="/q/kitchen.blend")
    output.record(KITCHEN)
    output.record(namesake._replace(frames="11-20"))
    assert [output.rival(new, [JOB], lambda _: False) for new in (KITCHEN, namesake)] == ["", "kitchen"]


def test_a_request_that_the_node_has_not_listed_yet_is_a_rival(tmp_path):
    output = Output(str(tmp_path), "/p/out/####")
    output.record(KITCHEN)
    assert output.rival(GARDEN, [], lambda request: request == "request") == "kitchen"


def test_a_new_folder_keeps_the_names_of_the_files():
    paths = [in_subfolder(path, "new") for path in ("//", "//out/a_##", "C:\\out\\")]
    assert paths == ["//new/", "//out/new/a_##", "C:\\out\\new/"]
