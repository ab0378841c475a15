"""A running node imports a feature away from its event loop, and never from another release."""

import sys
import threading
from unittest.mock import Mock

import pytest
import trio

import mesh
from mesh.node import loading
from mesh.node.rendering.merging import merge_sums
from mesh.node.storage.disk import NodeDisk


@pytest.fixture
def installation(tmp_path, monkeypatch):
    names = ("early_feature", "late_feature")
    for name in names:
        (tmp_path / f"{name}.py").write_text("import threading\nTHREAD = threading.get_ident()\n")
    root = tmp_path / "version.py"
    root.write_text("0.9")
    monkeypatch.syspath_prepend(tmp_path)
    monkeypatch.setattr(mesh, "__file__", str(root))
    monkeypatch.setattr(loading, "_STARTED_FROM", loading._installation())
    monkeypatch.setattr(loading, "_loaded", set())
    yield root
    for name in names:
        sys.modules.pop(name, None)


def test_a_feature_is_imported_in_another_thread(installation):
    trio.run(loading.load_module, "early_feature")
    assert threading.get_ident() != sys.modules["early_feature"].THREAD


@pytest.mark.parametrize("change", [lambda root: root.write_text("0.10"), lambda root: root.unlink()])
def test_after_an_upgrade_loaded_features_work_and_others_ask_for_a_restart(installation, change):
    trio.run(loading.load_module, "early_feature")
    change(installation)
    trio.run(loading.load_module, "early_feature")
    with pytest.raises(loading.InstallationChanged, match="Restart the node"):
        trio.run(loading.load_module, "late_feature")
    assert "late_feature" not in sys.modules


def test_the_code_of_another_release_neither_merges_sums_nor_judges_an_audit(installation, monkeypatch):
    for name in ("mesh.sums.codec", "mesh.render.pixels"):
        monkeypatch.delitem(sys.modules, name, raising=False)
    installation.write_text("0.10")
    disk = Mock()

    assert "Restart the node" in trio.run(merge_sums, disk, Mock()).reason
    trio.run(NodeDisk._compare, disk, Mock())
    assert not disk.mock_calls
