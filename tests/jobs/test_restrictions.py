"""A job that is confined to a folder."""

from dataclasses import replace

import pytest

from mesh.engines import sleep
from mesh.engines.contract import Build, Needed, Wish
from mesh.engines.file_map import FileMap
from mesh.jobs.files.restrictions import OutsideFolder, confine_plan


@pytest.fixture
def confine(tmp_path):
    folder = tmp_path / "upload"
    folder.mkdir()
    (folder / "link").symlink_to(tmp_path)
    engine = sleep.Sleep()
    wish = Wish(folder / "shot", sleep.Options(), builds=(Build("1", reads=(str(tmp_path / "program"),)),))

    def confine(path, by_hand=False, file_map=None):
        plan = engine.plan(wish)
        plan = replace(
            plan, files=(*plan.files, Needed("x", folder / path, by_hand=by_hand)), file_map=file_map
        )
        return confine_plan(engine, wish, plan, folder, [str(tmp_path / "library")])

    return confine


@pytest.mark.parametrize(
    ("path", "by_hand"), [("tex/a", False), ("../library/a", False), ("../program/a", True)]
)
def test_its_folder_the_libraries_and_the_renderer_s_assets_pass(confine, path, by_hand):
    assert len(confine(path, by_hand).files) == 2


@pytest.mark.parametrize(
    ("path", "by_hand"),
    [("../a", True), ("link/a", False), (".git/a", False), ("../program/a", False), ("/usr/a", False)],
)
def test_any_other_file_is_refused_even_if_it_does_not_exist(confine, path, by_hand):
    with pytest.raises(OutsideFolder, match="refers to a file elsewhere"):
        confine(path, by_hand)


def test_a_larger_project_shrinks_to_the_folder(confine, tmp_path):
    wide = FileMap(str(tmp_path), "", str(tmp_path), inventory={"above": []})
    narrow = confine("a", file_map=wide).file_map
    assert (narrow.project, narrow.inventory) == (str(tmp_path / "upload"), {})
