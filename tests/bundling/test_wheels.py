"""Which wheels go into an extension, and what is done to them. No test here runs pip."""

import base64
import csv
import hashlib
import io
import subprocess
import zipfile
from importlib import metadata

import pytest

from mesh.bundling.addon_files import write_zip
from mesh.bundling.downloads import IndexUnreachable, WheelCache, WheelsUnavailable
from mesh.bundling.platforms import AddonPlatform
from mesh.bundling.targets import WheelTarget
from mesh.bundling.wheels import combined

WINDOWS, MACOS, LINUX = AddonPlatform


def wheel(folder, name, *requirements, files=None):
    release = "-".join(name.split("-")[:2])
    about = "\nRequires-Dist: ".join(("Metadata-Version: 2.1", *requirements)).encode()
    write_zip(folder / f"{name}.whl", {f"{release}.dist-info/METADATA": about, **(files or {})})
    return folder / f"{name}.whl"


@pytest.mark.parametrize(
    ("platform", "python", "expected"),
    [
        (
            WINDOWS,
            (3, 11),
            ["app-1-py3-none-any", "backport-1-py3-none-any", "console-2-cp39-abi3-win_amd64"],
        ),
        (MACOS, (3, 13), ["app-1-py3-none-any", "native-1-cp313-cp313-macosx_10_13_universal2"]),
        (LINUX, (3, 13), ["app-1-py3-none-any", "native-1-cp313-cp313-manylinux_2_17_x86_64"]),
    ],
)
def test_markers_and_tags_are_those_of_the_target(tmp_path, platform, python, expected):
    needs = (
        "console; os_name == 'nt'",
        "backport; python_version < '3.12'",
        "docs; extra == 'docs'",
        "numpy",
    )
    wheel(tmp_path, "app-1-py3-none-any", *needs, "native; extra == 'fast' and sys_platform != 'win32'")
    for name in (
        *("backport-1-py3-none-any", "console-1-cp39-abi3-win_amd64", "console-2-cp39-abi3-win_amd64"),
        *("native-1-cp313-cp313-macosx_10_13_universal2", "native-1-cp313-cp313-macosx_14_0_arm64"),
        *("native-1-cp313-cp313-manylinux_2_17_x86_64", "native-1-cp313-cp313-manylinux_2_34_x86_64"),
    ):
        wheel(tmp_path, name)

    found = WheelCache(tmp_path, pytest.fail).resolve(["app[fast]", "numba"], WheelTarget(platform, python))

    assert sorted(path.stem for path in found.values()) == expected


def test_an_installed_version_that_the_index_lacks_gives_way_to_another(tmp_path, monkeypatch):
    def pip(command, **_):
        reason = f"ERROR: No matching distribution found for {command[command.index('--quiet') - 1]}\n"
        return subprocess.CompletedProcess(command, 1, b"", reason.encode())

    monkeypatch.setattr(subprocess, "run", pip)
    other, target = wheel(tmp_path, "trio-99-py3-none-any"), WheelTarget(LINUX, (3, 11))

    assert WheelCache(tmp_path, print).resolve(["trio>=0.1"], target) == {"trio": other}
    with pytest.raises(WheelsUnavailable, match="found for trio<99"):
        WheelCache(tmp_path, print).resolve(["trio<99"], target)


def test_a_library_has_the_version_that_is_installed(tmp_path):
    installed = wheel(tmp_path, f"click-{metadata.version('click')}-py3-none-any")
    wheel(tmp_path, "click-999-py3-none-any")

    assert WheelCache(tmp_path, pytest.fail).resolve(["click>=8"], WheelTarget(LINUX, (3, 11))) == {
        "click": installed
    }


@pytest.mark.parametrize(
    ("output", "error", "message"),
    [
        (
            b"WARNING: Retrying after 'NewConnectionError(...)'\nERROR: No match",
            IndexUnreachable,
            "cannot reach",
        ),
        (b"ERROR: No matching distribution found for app\n", WheelsUnavailable, ": No matching distribution"),
    ],
)
def test_a_damaged_wheel_is_downloaded_again_and_a_failure_is_explained(
    tmp_path, monkeypatch, output, error, message
):
    (tmp_path / "app-1-py3-none-any.whl").write_bytes(b"PK")
    monkeypatch.setattr(
        subprocess, "run", lambda command, **_: subprocess.CompletedProcess(command, 1, b"", output)
    )
    progress = []

    with pytest.raises(error, match=f"for macOS.*{message}"):
        WheelCache(tmp_path, progress.append).resolve(["app"], WheelTarget(MACOS, (3, 11)))

    assert progress == ["Downloading app for macOS and Python 3.11."]


def test_the_wheels_for_two_pythons_become_one_valid_wheel(tmp_path):
    def files(python):
        return {
            f"PIL/_imaging.{python}.pyd": b"module",
            f"PIL/_avif.{python}.pyd": b"",
            "PIL/tiff.dll": b"shared",
        }

    both = [
        wheel(tmp_path, f"pillow-1-{one}-{one}-win_amd64", files=files(one)) for one in ("cp311", "cp313")
    ]

    name, content = combined(both)

    assert name == "pillow-1-cp311.cp313-cp311.cp313-win_amd64.whl"
    archive = zipfile.ZipFile(io.BytesIO(content))
    kept = [one for one in archive.namelist() if one.startswith("PIL/")]
    assert kept == ["PIL/_imaging.cp311.pyd", "PIL/_imaging.cp313.pyd", "PIL/tiff.dll"]
    assert b"Tag: cp311-cp311-win_amd64\nTag: cp313-cp313-win_amd64\n" in archive.read(
        "pillow-1.dist-info/WHEEL"
    )
    record = {
        row[0]: row[1] for row in csv.reader(archive.read("pillow-1.dist-info/RECORD").decode().splitlines())
    }
    assert record.keys() == set(archive.namelist())
    digest = base64.urlsafe_b64decode(record["PIL/tiff.dll"].removeprefix("sha256=") + "=")
    assert digest == hashlib.sha256(b"shared").digest()


def test_a_wheel_for_all_pythons_is_carried_unchanged(tmp_path):
    only = wheel(tmp_path, "app-1-py3-none-any")

    assert combined([only, only]) == (only.name, only.read_bytes())
