"""Downloads with the real pip, from a folder or from a closed port of this machine."""

import os
import sys

import pytest

from mesh.bundling import pip
from mesh.bundling.addon_files import write_zip
from mesh.bundling.encoder import EncoderNotInstalled, install_encoder
from tools.harness.ports import free_port


@pytest.fixture
def index(tmp_path, monkeypatch):
    for name in [one for one in os.environ if one.startswith("PIP_") or one.lower().endswith("_proxy")]:
        monkeypatch.delenv(name)
    (tmp_path / "index").mkdir()
    monkeypatch.setenv("PIP_CONFIG_FILE", os.devnull)
    monkeypatch.setenv("PIP_NO_INDEX", "1")
    monkeypatch.setenv("PIP_FIND_LINKS", str(tmp_path / "index"))
    return tmp_path / "index"


def publish(index, code):
    about = {
        "METADATA": b"Metadata-Version: 2.1\nName: av\nVersion: 99\nRequires-Dist: other\n",
        "WHEEL": b"Wheel-Version: 1.0\nRoot-Is-Purelib: true\nTag: py3-none-any\n",
        "RECORD": b"",
    }
    files = {f"av-99.dist-info/{name}": content for name, content in about.items()}
    write_zip(index / "av-99-py3-none-any.whl", {"av/__init__.py": code, **files})


def test_only_pyav_s_wheel_is_installed_and_it_replaces_an_interrupted_attempt(index, tmp_path):
    publish(index, b"")
    (index / "av-100.tar.gz").write_bytes(b"a source release, which would have to be built")
    (tmp_path / "packages/av/left over").mkdir(parents=True)

    install_encoder(tmp_path / "packages", tmp_path)

    assert sorted(os.listdir(tmp_path / "packages")) == ["av", "av-99.dist-info"]
    assert not (tmp_path / "packages/av/left over").exists()


def test_an_encoder_that_does_not_load_is_not_installed(index, tmp_path):
    publish(index, b"raise ImportError('libc is too old')")

    with pytest.raises(EncoderNotInstalled, match="libc is too old"):
        install_encoder(tmp_path / "packages", tmp_path)

    assert not os.listdir(tmp_path / "packages")


def test_an_index_that_cannot_be_reached_is_reported(index, tmp_path, monkeypatch):
    monkeypatch.delenv("PIP_NO_INDEX")
    monkeypatch.setenv("PIP_INDEX_URL", f"http://127.0.0.1:{free_port()}/")

    with pytest.raises(EncoderNotInstalled, match="Check its internet connection"):
        install_encoder(tmp_path / "packages", tmp_path)


def test_a_python_that_cannot_set_up_pip_names_the_missing_package(tmp_path, monkeypatch):
    monkeypatch.setattr(pip, "find_spec", lambda _name: None)
    monkeypatch.setattr(sys, "executable", "false")

    with pytest.raises(pip.NoPip, match="python3-venv"):
        pip.run_pip(tmp_path, "download", "av")
