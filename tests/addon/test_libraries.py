"""The artist's library folders: which can be chosen, and how far they reach."""

import json
import os
from contextlib import closing
from dataclasses import replace
from pathlib import Path

import click
import pytest

from mesh.addon.render_mesh import older_nodes, system
from mesh.addon.render_mesh.inbox import Request
from mesh.addon.render_mesh.library_folders import LibraryFolders
from mesh.addon.render_mesh.option_names import for_blender, options_in, proposes_libraries
from mesh.addon.render_mesh.program import Installation
from mesh.cli.options.spec import typed_spec
from mesh.config.settings import NodeConfig
from mesh.engines.registry import engine
from mesh.errors import MeshError
from mesh.jobs.files.libraries import VARIABLE, BadLibrary, chosen_libraries, library_problem
from mesh.jobs.files.lookup import look_up
from mesh.jobs.planning.wishes import single_wish
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.permissions import permission_needs
from mesh.jobs.submission import prepare
from mesh.model.ids import JobId
from mesh.services.requests.presses import read_press
from mesh.services.requests.specs import spec_of
from mesh.system import locations
from tests.support.addon_messages import received
from tests.support.command_lab import settings_for
from tests.week.drive import SimulatedDrive


@pytest.fixture
def home(tmp_path, monkeypatch):
    home = tmp_path / "ada"
    monkeypatch.setenv("HOME", str(home))
    monkeypatch.setenv("MESH_HOME", str(home / "mesh"))
    for name in ("XDG_DOWNLOAD_DIR", "XDG_CONFIG_HOME"):
        monkeypatch.delenv(name, raising=False)
    for name in (
        "film/shot.txt",
        "maps/wood.png",
        "maps/late.png",
        "maps/.key",
        "taxes/a",
        ".ssh/keys/a",
        "Downloads/a",
    ):
        (home / name).parent.mkdir(parents=True, exist_ok=True)
        (home / name).write_text("content")
    (home / "link").symlink_to(home / ".ssh")
    return home


@pytest.fixture
def installation(home):
    installation = Installation()
    installation.libraries = LibraryFolders(str(home / "blender/libraries.json"))
    return installation


def arguments(home, file):
    return [
        str(home / "film/shot.txt"),
        "--engine",
        "command",
        "--template",
        "scribble",
        "--with",
        f"../{file}",
    ]


def pressed(home, installation, file):
    """Return the spec that the node reads from a press for a scene that uses `file`."""
    request = Request(installation)
    request.store("shot", arguments(home, file), 0)
    return spec_of(read_press(JobId(bytes.fromhex(request.id)), Path(request.folder, "request.json")))


def prepared(home, spec):
    config = NodeConfig(engines={"command": settings_for(home / "scribble.py")})
    return prepare(single_wish(spec, config))


def refusal(home, spec):
    with pytest.raises(MeshError) as raised:
        prepared(home, spec)
    return for_blender(received(raised.value))


def test_the_refusal_names_the_folder_that_lets_the_press_through(home, installation, monkeypatch):
    assert "libraries = [" in refusal(home, pressed(home, installation, "maps/wood.png"))
    monkeypatch.setenv(VARIABLE, installation.press_environment()[VARIABLE])
    message = refusal(home, pressed(home, installation, "maps/wood.png"))
    assert message.endswith(f"""add "{home}/maps" under “Library Folders” in this add-on's preferences.""")
    assert options_in(message) == ["--allow-outside"] and proposes_libraries(message)

    installation.libraries.add(f"{home}/maps/")

    job = prepared(home, pressed(home, installation, "maps/wood.png"))
    assert home / "maps/wood.png" in [file.local for file in job.files]
    assert "outside its project" in refusal(home, pressed(home, installation, "taxes/a"))
    assert "a hidden file" in refusal(home, pressed(home, installation, "maps/.key"))

    installation.libraries.remove(f"{home}/maps")

    assert refusal(home, pressed(home, installation, "maps/wood.png")) == message


def test_a_file_that_is_found_while_rendering_is_uploaded_from_a_library(home, installation):
    installation.libraries.add(f"{home}/maps")
    source = prepared(home, pressed(home, installation, "maps/wood.png")).source

    found = {
        name: look_up(f"{home}/{name}", source, ()) for name in ("maps/late.png", "maps/.key", "taxes/a")
    }

    assert [name for name, match in found.items() if not match.is_outside] == ["maps/late.png"]


@pytest.mark.parametrize(
    ("command", "has_libraries"),
    [("submit", True), ("bake", True), ("live", True), ("join", False), ("service", False)],
)
def test_only_commands_that_send_a_scene_get_the_list(
    home, installation, monkeypatch, command, has_libraries
):
    installation.libraries.add(f"{home}/maps")
    monkeypatch.setattr(system, "start_detached", lambda _command, env: env)
    monkeypatch.setattr(os, "environ", installation.start([command]))

    with click.Context(click.Command(command)):
        assert typed_spec().libraries == (f"{home}/maps",) * has_libraries


def test_no_setting_lets_a_watched_folder_or_an_upload_choose_libraries():
    spec = JobSpec(("a.glb",), "/share", libraries=("/share/maps",))

    needs = permission_needs(spec, engine("builtin"), Path("/share"), "the watched folder")

    assert [(need.key, need.permission) for need in needs] == [("libraries", None)]


@pytest.mark.parametrize(
    "folder",
    [
        *("~", "~/..", "~/Downloads", "~/Bilder", "/", "/tmp", "/mnt", "/media/ada", "maps"),
        *("~/.ssh", "~/.ssh/keys", "~/link", "~/Library/Keychains", "~/AppData"),
        *("/etc", "/etc/ssl", "/usr", "/var"),
    ],
)
def test_the_add_on_and_the_program_refuse_hidden_broad_and_system_folders(
    home, installation, monkeypatch, folder
):
    monkeypatch.chdir(home)
    (home / ".config").mkdir()
    (home / ".config/user-dirs.dirs").write_text('XDG_PICTURES_DIR="$HOME/Bilder"\n')
    folder = os.path.expanduser(folder)

    with pytest.raises(ValueError, match="cannot be a library folder") as refused:
        installation.libraries.add(folder)
    with pytest.raises(BadLibrary) as raised:
        prepared(home, replace(pressed(home, installation, "maps/wood.png"), libraries=(folder,)))
    assert raised.value.details["reason"] in str(refused.value)
    assert installation.libraries.read() == []


@pytest.mark.parametrize("name", ["Library/CloudStorage/Dropbox/maps", "Downloads/maps", "etc"])
def test_the_add_on_and_the_program_accept_the_same_folders(home, installation, name):
    (home / name).mkdir(parents=True)

    installation.libraries.add(str(home / name))

    assert (installation.libraries.read(), library_problem(str(home / name))) == ([str(home / name)], "")


def test_the_add_on_knows_the_system_folders_of_the_program():
    assert sorted(system.system_folders()) == sorted(locations.SYSTEM_FOLDERS)


def test_a_library_that_has_become_a_link_to_a_hidden_folder_allows_no_late_file(home, installation):
    spec = replace(pressed(home, installation, "film/shot.txt"), libraries=(f"{home}/link",))

    assert look_up(f"{home}/link/keys/a", prepared(home, spec).source, ()).is_outside


@pytest.mark.parametrize("file", ["film/prop.txt", "maps/wood.png"])
def test_a_library_that_no_file_needs_is_not_touched(home, installation, file):
    (home / "film/prop.txt").write_text("content")
    with closing(SimulatedDrive(home / "archive")) as server:
        (server.mount / "maps").mkdir()
        for folder in (server.mount / "maps", home / "maps"):
            installation.libraries.add(str(folder))
        server.touched.clear()

        job = prepared(home, pressed(home, installation, file))
        late = look_up(f"{home}/maps/late.png", job.source, ())

        assert (job.files[1].local, late.is_outside, server.touched) == (home / file, False, set())


def test_a_library_counts_as_its_target(home, installation):
    (home / "textures").symlink_to(home / "maps")
    installation.libraries.add(f"{home}/textures")

    assert (
        prepared(home, pressed(home, installation, "maps/wood.png")).files[1].local == home / "maps/wood.png"
    )


def test_a_path_that_starts_at_the_open_file_is_refused(home, installation):
    with pytest.raises(ValueError, match="not an absolute path"):
        installation.libraries.add(f"/{home}/maps")


def test_a_folder_that_the_list_would_refuse_is_not_proposed_for_it(home, installation, monkeypatch):
    monkeypatch.setenv(VARIABLE, "[]")
    assert "Library Folders" not in refusal(home, pressed(home, installation, ".ssh/keys/a"))


def test_the_advice_of_a_node_that_ignores_the_list_is_shown_as_it_is():
    advice = 'To allow them for every scene, add this line at the top of /a/mesh.toml: libraries = ["/maps"]'

    assert for_blender(older_nodes.message(advice)) == advice


def test_the_advice_of_an_older_node_that_reads_the_list_names_it():
    advice = (
        'To allow such library folders for every scene, add this line at the top of /a: libraries = ["/maps"]'
    )

    assert 'add "/maps" under “Library Folders”' in for_blender(older_nodes.message(advice))


@pytest.mark.parametrize("text", ["", "[", json.dumps("/maps"), json.dumps({"/maps": 1}), "[1]"])
def test_a_damaged_list_allows_nothing(tmp_path, text):
    (tmp_path / "list").write_text(text)

    assert LibraryFolders(str(tmp_path / "list")).read() == []
    assert chosen_libraries({VARIABLE: text}) == ()
