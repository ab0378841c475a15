"""The doctor reports the files and the settings that have no effect."""

from dataclasses import replace

import pytest

from mesh.config.settings import NodeConfig
from mesh.config.watch import WatchConfig
from mesh.node.doctor.ignored_files import check_ignored_files
from mesh.node.doctor.overrides import check_overrides


@pytest.mark.parametrize(
    ("name", "advice"),
    [
        ("film/sq1/sh21/shot.toml", "`depth = 3`"),
        ("shot.toml.txt", "Rename"),
        (".shot.toml", "dot"),
        (".new/shot.toml", "dot"),
        ("film/sq1/shot.TOML", ""),
        ("film/sq1/sh21/pyproject.toml", ""),
        ("._shot.toml", ""),
    ],
)
def test_a_job_file_that_the_watcher_passes_over_is_reported(tmp_path, name, advice):
    (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
    (tmp_path / name).write_text('file = "shot.blend"\n')
    (tmp_path / "notes.txt").write_text("The file is late.")
    found = list(check_ignored_files(WatchConfig(str(tmp_path))))
    assert [advice in result.fix and name in result.message for result in found] == [True] * bool(advice)
    assert str(tmp_path) not in str(found)


def test_a_setting_that_a_command_overrides_is_reported_with_the_way_back():
    file = NodeConfig(name="r1", tags=("gpu",))
    assert not list(check_overrides(file, replace(file, threads=2), {"tags": ("gpu",), "memory": 1 << 30}))
    (ordered,) = check_overrides(file, file, {"tags": ("big",)})
    assert "mesh machine set r1 --reset tags" in ordered.fix
    (joined,) = check_overrides(file, replace(file, tags=("big",)), {})
    assert "--tags" in joined.message and "mesh join --reset" in joined.fix
