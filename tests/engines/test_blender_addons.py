"""Reading, finding and offering add-ons. None of this starts Blender."""

import io
import shutil
from zipfile import ZipFile

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.addons import reading
from mesh.engines.blender.addons.compiled import runtime_needs
from mesh.engines.blender.addons.finding import installed
from mesh.engines.blender.addons.offered import offered_addons
from mesh.engines.blender.addons.planning import plan_addons
from mesh.engines.blender.addons.reading import BadAddon, pack, unpack
from mesh.engines.blender.settings import BakeOptions, Options
from mesh.engines.contract import Build, Wish
from mesh.errors import MeshError
from mesh.model.extensible import features_of
from mesh.model.features import Feature
from mesh.model.needs import unmet
from mesh.node.rendering.installed import installed_engines
from mesh.wire.codec import encode_record
from tools.differential.choices.addons import write_extension

SOURCE = 'bl_info = {\n  "name": "Tool",\n  # "version": (0, 9),\n  "version": (1, 2),\n}\nraise SystemExit\n'
HERE = ("linux-x64", "cp311")
LINUX, WINDOWS = "cp311-cp311-manylinux_2_17_x86_64.manylinux2014_x86_64", "cp311-cp311-win_amd64"


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def zipped(path, files):
    with ZipFile(path, "w") as archive:
        for name, text in files.items():
            archive.writestr(name, text)
    return path


def planned(folder, *values, offered=(), blender="4.5.0"):
    wish = Wish(folder / "shot.blend", Options(allow_scripts=True, addons=values), folder=folder)
    return plan_addons(wish, Build(blender, offers=HERE), "blender", offered)


@pytest.mark.parametrize("prefix", ["", "tool/", "tool\\", "./repository-main/src/tool/"])
def test_only_the_content_decides_what_is_uploaded(tmp_path, prefix):
    files = {"__init__.py": SOURCE, "empty.txt": "", "run": "#!/bin/sh"}
    folder = write(tmp_path / "tool", files | {".env": "KEY=1", ".git/config": "", "__pycache__/a.pyc": ""})
    archive = zipped(
        tmp_path / "tool.zip",
        {prefix + name: files[name] for name in reversed(files)} | {"__MACOSX/a.py": ""},
    )

    packed = pack(folder)

    assert packed.addon.capability == "tool@1.2"
    assert ZipFile(io.BytesIO(packed.archive)).namelist() == [f"tool/{name}" for name in files]
    assert pack(archive).archive == pack(folder / "__init__.py").archive == packed.archive
    assert pack(write(folder, {"empty.txt": "edited"})).archive != packed.archive
    archive.write_bytes(packed.archive)
    unpack(archive, lambda _: tmp_path / "node")
    assert shutil.which(tmp_path / "node/tool/run")


@pytest.mark.parametrize("main", ["tool.py", "tool/__init__.py"])
def test_files_outside_the_module_are_reported(tmp_path, main):
    zipped(tmp_path / "loose.zip", {main: SOURCE, "helper.py": "", "data/a.json": ""})
    zipped(tmp_path / "whole.zip", {"tool/__init__.py": SOURCE, "tool/helper.py": ""})

    (note,) = planned(tmp_path, "./loose.zip").notes

    assert "uploaded without 'data/a.json', 'helper.py'." in note
    assert planned(tmp_path, "./whole.zip").notes == []


@pytest.mark.parametrize("encoding", ["utf-8-sig", "cp1252"])
def test_a_file_from_windows_is_read(tmp_path, encoding):
    (tmp_path / "tool 1.2.py").write_text(f"{SOURCE}# é", encoding, newline="\r\n")

    assert pack(tmp_path / "tool 1.2.py").addon.capability == "tool_1_2@1.2"


@pytest.mark.parametrize(
    ("files", "reason"),
    [
        ({"script.py": "print()"}, "neither `bl_info` nor"),
        ({"a.py": SOURCE, "b/__init__.py": SOURCE}, "several add-ons"),
        ({"__init__.py": SOURCE, "../escape.py": ""}, "leads outside"),
        ({"__init__.py": SOURCE, "C:/escape.py": ""}, "leads outside"),
        ({"__init__.py": "", "blender_manifest.toml": "id ="}, "is not valid"),
        ({"__init__.py": "", "blender_manifest.toml": "type = 'add-on'"}, "lacks the key 'id'"),
        (
            {"__init__.py": "", "blender_manifest.toml": "type = 'add-on'\nid = '../a'\nversion = '1'"},
            "its name",
        ),
        ({"__init__.py": SOURCE, "large": "0" * 1000}, "Install it on each machine"),
    ],
)
def test_a_bad_zip_is_refused_by_the_submitter_and_by_nodes(tmp_path, monkeypatch, files, reason):
    monkeypatch.setattr(reading, "MAX_BYTES", 1000)
    archive = zipped(tmp_path / "tool.zip", files)

    for read in (pack, lambda path: unpack(path, lambda _: tmp_path / "node")):
        with pytest.raises(BadAddon, match=reason):
            read(archive)
    assert list(tmp_path.iterdir()) == [archive]


@pytest.mark.parametrize("target", ["../private", ".env", "."])
def test_a_link_takes_no_other_file_along(tmp_path, target):
    write(tmp_path, {"tool/__init__.py": SOURCE, "tool/.env": "", "private": ""})
    (tmp_path / "tool/link").symlink_to(target)

    with pytest.raises(BadAddon, match="'link' is a link"):
        pack(tmp_path / "tool")


@pytest.mark.parametrize(
    ("wheels", "platforms", "needs"),
    [
        (["a-1-py2.py3-none-any"], [], []),
        ([], ["linux-x64"], ["linux-x64"]),
        ([f"a-1-{LINUX}", f"a-1-{WINDOWS}"], [], ["linux-x64|windows-x64", "cp311"]),
        ([f"a-1-{LINUX}", f"a-1-{WINDOWS}", f"b-1-{LINUX}"], [], ["linux-x64", "cp311"]),
        ([f"a-1-{LINUX}", "a-1-cp313-cp313-win_amd64"], ["linux-x64", "windows-x64"], ["linux-x64", "cp311"]),
        ([f"a-1-{WINDOWS}"], ["linux-x64", "windows-x64"], ["linux-x64|windows-x64", "cp311"]),
        (
            ["a-1-cp39-abi3-linux_x86_64", "a-1-cp39-abi3-macosx_11_0_universal2"],
            [],
            ["linux-x64|macos-arm64|macos-x64", "cp311"],
        ),
    ],
)
def test_compiled_wheels_restrict_the_machines(tmp_path, wheels, platforms, needs):
    folder = write_extension(tmp_path / "tool", "", dict.fromkeys(wheels, ""), f"platforms = {platforms}")

    assert list(runtime_needs(pack(folder), HERE)) == needs
    assert unmet(needs, HERE) == []
    assert unmet(needs, ("linux-arm64", "cp313")) == needs


def test_compiled_files_without_a_wheel_need_the_submitters_platform(tmp_path):
    write(tmp_path, {"tool/__init__.py": SOURCE, "tool/fast.so": ""})

    assert planned(tmp_path, "tool").needs == list(HERE)


def test_all_unusable_addons_are_reported_together(tmp_path):
    write(tmp_path, {"tool.py": SOURCE, "other/tool.py": SOURCE, "cut.zip": "PK"})
    write_extension(tmp_path / "foreign", "", {f"a-1-{WINDOWS}": ""})
    write_extension(tmp_path / "old", "", {}, "blender_version_max = '4.5.0'")
    reasons = {
        "other/tool.py": "has the same name",
        "tool.py@2.0": "or use tool.py@1.2",
        "cut.zip": "damaged",
        "./absent": "was not found",
        "foreign": "no wheel of a for linux-x64 with Python 3.11",
        "old": "needs a Blender older than 4.5.0",
    }

    with pytest.raises(MeshError) as raised:
        planned(tmp_path, "tool.py", "./tool.py", *reasons)

    for error, reason in zip(raised.value.each, reasons.values(), strict=True):
        assert reason in str(error)


def test_a_name_finds_the_copy_of_the_blender_that_saved_the_file(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CONFIG_HOME", str(tmp_path))
    names = (
        "4.3/extensions/blender_org/tool",
        "4.3/extensions/studio/tool",
        "4.5/scripts/addons/tool",
        "own/addons/tool",
    )
    root = write(tmp_path / "blender", {f"{name}/__init__.py": SOURCE for name in names})
    searches = (
        ("tool", (4, 3), {}),
        ("bl_ext.studio.tool", (4, 3), {}),
        ("tool", (4, 5), {}),
        ("tool", (4, 5), {"BLENDER_USER_SCRIPTS": str(root / "own")}),
    )

    assert [next(installed(name, "program", *rest)) for name, *rest in searches] == [
        root / name for name in names
    ]


@pytest.mark.parametrize("value", ["tool", "tool@1.2", "licensed/tool", "copy/tool.py"])
def test_what_this_machine_offers_is_never_uploaded(tmp_path, value):
    write(tmp_path, {"licensed/tool/__init__.py": SOURCE, "copy/tool.py": SOURCE})

    addons = planned(tmp_path, value, offered=[str(tmp_path / "licensed/tool")])

    assert (addons.needs, addons.generated) == (["tool@1.2"], {})
    assert any(f"is used instead of {value}" in note for note in addons.notes) == (value == "copy/tool.py")


def test_a_changed_copy_of_an_offered_addon_is_uploaded_under_another_version(tmp_path):
    write(tmp_path, {"licensed/tool.py": SOURCE, "copy/tool.py": SOURCE.replace("(1, 2)", "(1, 3)")})

    addons = planned(tmp_path, "copy/tool.py", offered=[str(tmp_path / "licensed/tool.py")])

    assert (addons.needs, list(addons.generated)) == ([], [".mesh-addons/tool.zip"])


def test_an_offer_that_is_gone_is_reported_and_leaves_the_others(tmp_path):
    write(tmp_path, {"tool.py": SOURCE})

    (addon,), (problem,) = offered_addons({"addons": [str(tmp_path / "gone"), str(tmp_path / "tool.py")]})

    assert addon.capability == "tool@1.2"
    assert f"{tmp_path / 'gone'} cannot be used" in problem


def test_many_offers_displace_no_build_and_stay_out_of_the_released_field(monkeypatch, caplog):
    offers = ("eevee", *HERE, *(f"an_addon_with_a_long_name_{number}@1.0" for number in range(30)))
    monkeypatch.setattr(
        Blender, "builds", lambda *_: (Build("5.2.0", offers=offers), Build("4.5.0", offers=offers))
    )

    told = [one.told for one in installed_engines({})]

    newer, older = (one for one in told if one.name == "blender")
    assert newer.offers == older.offers == ("eevee",)
    assert newer.all_offers[:5] == offers[:5]
    assert sum(len(encode_record(one)) for one in told) <= 400
    assert "name_29@1.0 is not offered" in caplog.text


def test_a_job_and_its_bake_need_the_feature_and_the_same_addons():
    options = Options(allow_scripts=True, addons=("tool@1.2",), bake=BakeOptions(("cloth",), 1, 2))

    bake = Blender().bake_for(options, (1, 2), ("gpu", "tool@1.2", "linux-x64|windows-x64", "cp311"))

    assert bake.needs == ("tool@1.2", "linux-x64|windows-x64", "cp311")
    assert features_of(options) & features_of(bake.options) & Feature.ADDONS


def test_a_machine_with_many_devices_still_announces_that_it_has_no_sandbox(monkeypatch):
    offers = ("gpu", "cuda", "optix", "hip", "oneapi", "eevee", "denoise", "fluids", *HERE)
    monkeypatch.setattr(Blender, "builds", lambda *_: (Build("4.5.0", offers=offers),))

    found = installed_engines({"blender": {"sandbox": False}})

    (told,) = (one.told for one in found if one.told.name == "blender")
    assert told.offers == offers[:8]
    assert told.more_offers == ("unsandboxed", *HERE)
