"""The demo's output folder."""

import os
from pathlib import Path

import pytest

from mesh.cli.demo.command import DemoFolderTaken, _make_folder


def test_the_demo_can_run_twice_in_the_current_folder_but_not_among_other_files(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    _make_folder(Path())
    Path("frames").mkdir()
    Path("frames/1.png").touch()
    with pytest.raises(DemoFolderTaken):
        _make_folder(Path("frames"))

    _make_folder(Path())

    assert os.listdir() == [".mesh-demo"]
