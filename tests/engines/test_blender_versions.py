"""Which version of Blender renders a file, and what is told where there is none."""

from __future__ import annotations

import pytest

from mesh.engines.blender import Blender
from mesh.engines.blender.install import NoSuchVersion, install
from mesh.engines.blender.settings import Options
from mesh.engines.blender.versions import choose
from mesh.engines.contract import NoBuild

BUILDS = ("5.0.1", "4.5.18", "4.5.2", "4.2.3", "3.4.1-debian12")


@pytest.mark.parametrize(
    ("asked", "saved_by", "expected"),
    [
        ("", (4, 5), "4.5.18"),
        ("", (4, 3), "4.5.18"),
        ("", (2, 80), "3.4.1-debian12"),
        ("4.5.2", (4, 2), "4.5.2"),
        ("4.2", (4, 5), "4.2.3"),
        ("3.4.1", (3, 4), "3.4.1-debian12"),
        ("3.4.1-debian12", (3, 4), "3.4.1-debian12"),
        ("", (), "5.0.1"),
    ],
)
def test_a_file_is_rendered_by_the_version_that_saved_it_or_the_next(
    asked: str, saved_by: tuple[int, ...], expected: str
) -> None:
    assert choose(Options(blender=asked, saved_by=saved_by), BUILDS) == expected


@pytest.mark.parametrize(
    ("options", "builds", "command"),
    [
        (Options(saved_by=(4, 5)), (), "mesh engines install blender 4.5`"),
        (Options(saved_by=(5, 0)), BUILDS[1:], "mesh engines install blender 5.0`"),
        (Options(saved_by=(2, 80)), (), "mesh engines install blender 4.2`"),
        (Options(blender="4.4"), BUILDS, "mesh engines install blender 4.4`"),
        (Options(blender="4.5.4"), BUILDS, "mesh engines install blender 4.5.4`"),
        (Options(blender="3.6"), BUILDS, "Install Blender 3.6 from blender.org"),
        (Options(saved_by=(5, 3)), BUILDS, "mesh engines install blender 5.3`"),
        (Options(saved_by=(5, 4)), BUILDS, "The mesh has 3.4.1.*5.0.1. Install Blender 5.4 from blender.org"),
    ],
)
def test_where_no_node_has_it_what_helps_is_named(
    options: Options, builds: tuple[str, ...], command: str
) -> None:
    with pytest.raises(NoBuild, match=command):
        choose(options, builds)


@pytest.mark.parametrize("asked", ["4.5.18-sse", "3.4.1-debian13", "latest", "4,2", "4.x", "4"])
def test_no_other_build_takes_the_place_of_one_that_is_named(asked: str) -> None:
    with pytest.raises(
        NoBuild, match=f"blender {asked}. The mesh has 3.4.1-debian12.*Set --blender to a version"
    ):
        choose(Options(blender=asked, saved_by=(4, 5)), BUILDS)


@pytest.mark.parametrize("version", ["4.1", "5.4", "4", "4.5.18-sse", "latest"])
def test_who_asks_to_install_what_cannot_be_had_is_told_what_can(version: str) -> None:
    with pytest.raises(NoSuchVersion, match=r"from 4\.2 to 5\.3"):
        install(version, lambda _: None)


def test_a_version_newer_than_every_tested_one_is_used_with_a_note() -> None:
    options = Options(saved_by=(5, 4))

    assert choose(options, ("5.4.0", *BUILDS)) == "5.4.0"
    assert "5.4.0 is newer than 5.3, the newest version" in Blender().unexpected(options, "5.4.0")
    assert not Blender().unexpected(Options(saved_by=(5, 3)), "5.3.9")
