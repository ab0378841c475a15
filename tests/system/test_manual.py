"""The README's commands, run as printed on two new machines: one installs from a git URL, the other from a wheel.

The machines see only the system's programs, and pip sees only a folder of wheels. Their mesh.toml keeps them on loopback.
The git URL and the wheel both have the committed code, not the working tree.
"""

from __future__ import annotations

import json
import os
import re
import shutil
import subprocess
import wave
import zipfile
from collections.abc import Iterator
from pathlib import Path

import pytest
from PIL import Image

from tests.journeys.computers import CTRL_C, ENTER, Computer, computers
from tests.packages.samples import DCP, write_sample
from tests.support.manual_pages import ROOT, page
from tools import wheelhouse
from tools.harness.system_blender import share_probes

pytestmark = pytest.mark.needs("pipx", "git", "curl", "jq")

README, INSTALLING = page("README.md"), page("docs/install.md")
APT, FROM_GIT, FIRST_RENDER = README.section("Install and render").commands()
(FROM_WHEEL,) = (code for code in README.inline_code() if code.endswith(".whl"))
REPOSITORY_URL = f"file://localhost{ROOT}"
"""Debian 12's pipx refuses a git URL without a host."""
ADD_PYAV = " && pipx inject render-mesh av"
"""The second machine leaves this out, to test the advice about it."""
FRAMES = 24

Machines = tuple[Computer, ...]


def make_new(machine: Computer, wheels: Path, shared: Path) -> None:
    """Give it a home folder of its own, and nothing from the checkout or its environment."""
    home = machine.home
    (home / ".config/mesh").mkdir(parents=True)
    (home / "mesh.toml").rename(home / ".config/mesh/mesh.toml")
    with (home / ".config/mesh/mesh.toml").open("a") as settings:
        settings.write('[installs]\nsource = "pypi"\n')
    machine.folder = home / "film"
    machine.folder.mkdir()
    machine.environment = {
        "HOME": str(home),
        "PATH": "/usr/bin:/bin",
        "SHELL": "/bin/bash",
        "PIP_CONFIG_FILE": "/dev/null",
        "PIP_COMPILE": "0",  # compiling all modules would take most of the time
        "PIP_NO_INDEX": "1",
        "PIP_FIND_LINKS": str(wheels),
        "PIPX_SHARED_LIBS": str(shared),  # pipx's own pip takes ten seconds to set up
    }


def install(machine: Computer, commands: list[str]) -> None:
    for command in commands:
        machine.does(command.replace("REPOSITORY_URL", REPOSITORY_URL))
    in_a_new_terminal = machine.does("bash --login -c 'printenv PATH'").splitlines()[-1]
    machine.environment = {**machine.environment, "PATH": in_a_new_terminal}


def share_blender(source: Computer, target: Computer) -> None:
    """Installing and probing a second copy would take half a minute."""
    homes = [Path(machine.environment["HOME"]) for machine in (source, target)]
    engines = ".local/share/mesh/engines/blender"
    shutil.copytree(homes[0] / engines, homes[1] / engines, symlinks=True, copy_function=os.link)
    (probes,) = homes[0].glob(".local/**/pipx/venvs/*/var/mesh-kernels/blenders-2.json")
    copy = homes[1] / probes.relative_to(homes[0])
    copy.parent.mkdir(parents=True, exist_ok=True)
    copy.write_text(probes.read_text().replace(*map(str, homes)))


@pytest.fixture(scope="module")
def installed(tmp_path_factory: pytest.TempPathFactory, blender: Path) -> Iterator[Machines]:
    folder, wheels = tmp_path_factory.mktemp("manual"), wheelhouse.prepare()
    (build,) = (command for command in INSTALLING.commands() if "--wheel" in command)
    from_wheel = [
        f"git clone REPOSITORY_URL clone && cd clone && {build} && mv dist/*.whl .. && rm -rf ../clone",
        FROM_GIT.replace("pipx install git+REPOSITORY_URL", FROM_WHEEL).replace(ADD_PYAV, ""),
    ]
    with computers(folder, "first", "second") as machines:
        for machine, commands in zip(machines, ([FROM_GIT], from_wheel), strict=True):
            make_new(machine, wheels, folder / "pipx-shared")
            install(machine, commands)
        (environment,) = Path(machines[0].environment["HOME"]).glob(".local/**/pipx/venvs/render-mesh")
        share_probes(environment / "var/mesh-kernels")  # for Debian's Blender, which is in the path
        save_shot(blender, machines[0].folder, 1)
        first_render = machines[0].starts(FIRST_RENDER)
        first_render.until("Download it")
        first_render.press(ENTER)
        assert first_render.ended().code == 0, first_render
        share_blender(*machines)
        yield machines
    shutil.rmtree(folder)  # several gigabytes


@pytest.fixture
def machines(installed: Machines) -> Iterator[Machines]:
    """No node runs on them when a test starts."""
    yield installed
    for machine in installed:
        machine.dies()


def save_shot(blender: Path, folder: Path, frames: int) -> None:
    folder.mkdir(parents=True, exist_ok=True)
    script = Path(__file__).with_name("blender_manual.py")
    subprocess.run([blender, script, str(frames)], cwd=folder, check=True, capture_output=True)


def green_frames(folder: Path) -> list[str]:
    """The names of the frames, each of which must show the cube with its texture."""
    frames = sorted(folder.glob("*.png"))
    for frame in frames:
        with Image.open(frame) as image:
            red, green, blue, _ = image.getpixel((48, 32))
        assert green > max(red, blue), frame
    return [frame.name for frame in frames]


@pytest.mark.needs("dpkg")
def test_the_debian_packages_are_those_that_these_tests_run_with() -> None:
    packages = APT.removeprefix("sudo apt-get install ").split()

    subprocess.run(["dpkg", "--status", *packages], check=True, capture_output=True)

    assert INSTALLING.commands()[:2] == [APT, FROM_GIT]
    assert FROM_WHEEL in INSTALLING.commands()


def test_the_readme_leads_from_installing_to_frames_from_two_machines(
    machines: Machines, blender: Path
) -> None:
    first, second = machines
    create, invite, join, submit, status = README.section("Add a second machine").commands()
    # when one machine has downloaded Blender and rendered alone
    first.does("mesh encode renders -o shot.mp4 --fps 24")
    assert green_frames(first.folder / "renders") == ["shot.0001.png"]

    # and then, with a second one, a longer shot
    first.joins(create)
    code = first.does(invite).split()[0]
    node = second.starts(join)
    node.until("nvite code")
    node.press(code + ENTER)
    node.until("Ctrl-C")
    save_shot(blender, first.folder, FRAMES)
    first.does(submit)

    # then both have rendered, and both show it
    assert green_frames(first.folder / "frames") == [f"shot.{n + 1:04d}.png" for n in range(FRAMES)]
    job = json.loads(second.does("mesh jobs --json"))[0]
    frames = json.loads(first.does(f"mesh show {job['job']} --json"))["frames"]
    assert {name for frame in frames for name in frame["nodes"]} == {"first", "second"}
    view = second.starts(status)
    view.until("first")
    view.press(CTRL_C)
    assert view.ended().code == 0
    second.does(f"mesh collect {job['short']}")
    assert second.files("renders") == first.files("frames")


def test_the_film_on_the_first_screen_of_the_readme_renders_only_what_has_changed(
    machines: Machines, blender: Path
) -> None:
    first, intro = machines[0], README.section("Render mesh")
    (job_file,), (update, shots, *_) = intro.blocks("toml"), intro.commands()
    project = first.folder / "project"
    save_shot(blender, project / "shots", 2)
    for name in ("sh010", "sh020"):
        shutil.copy(project / "shots/shot.blend", project / f"shots/{name}.blend")
    (project / "film.toml").write_text(job_file)

    first.does(f"cd project && {update}")

    frames = [f"{name}.{frame:04d}.png" for name in ("sh010", "sh020") for frame in (1, 2)]
    assert green_frames(project / "renders") == frames
    assert first.does(f"cd project && {shots}").count("up to date") >= 2

    (project / "renders" / frames[-1]).unlink()
    rows = json.loads(first.does(f"cd project && {shots} --json"))
    assert [(row["name"], row["state"]) for row in rows] == [("sh010", "up-to-date"), ("sh020", "stale")]
    first.does(f"cd project && {update}")
    assert green_frames(project / "renders") == frames


def test_both_installations_write_the_addon(machines: Machines) -> None:
    (command,) = README.section("Render from inside Blender").commands()
    for machine in machines:
        machine.does(command)

        with zipfile.ZipFile(machine.folder / "render_mesh.zip") as archive:
            assert "render_mesh/panel.py" in archive.namelist()


def test_the_examples_on_scripting_work(machines: Machines, blender: Path) -> None:
    first, scripting = machines[0], page("docs/scripting.md")
    script, by_socket, by_port, _, _ = scripting.blocks("sh")  # test_web_uploads.py runs the others
    (setting,), (_, client, previews) = scripting.blocks("toml"), scripting.blocks("python")
    home = Path(first.environment["HOME"])
    with (home / ".config/mesh/mesh.toml").open("a") as settings:
        settings.write(setting)
    first.joins()
    save_shot(blender, first.folder / "shots", 2)
    (first.folder / "client.py").write_text(client)

    assert "failed:" not in first.does(script)

    assert green_frames(first.folder / "out") == ["shot.0001.png", "shot.0002.png"]
    job = (first.folder / "jobs.txt").read_text().strip()
    for request in (by_socket, by_port):
        assert job in first.does(f"{request.strip()} --silent")
    python = (home / ".local/bin/mesh").resolve().with_name("python")
    assert "shot done 2/2" in first.does(f"{python} client.py")
    (first.folder / "previews.py").write_text(previews.replace('"shot"', f'"{job}"'))
    first.does(f"{python} previews.py")
    with zipfile.ZipFile(first.folder / "shot.zip") as archive:
        assert archive.namelist() == ["shot.0001.png", "shot.0002.png"]


def test_a_machine_is_upgraded_as_printed(machines: Machines) -> None:
    second = machines[1]
    leave, upgrade, join = page("docs/upgrading.md").section("Upgrading").commands()
    node = second.joins()
    before = second.does("mesh jobs --json | jq '.[].job'")

    second.does(leave)
    assert node.ended().code == 0
    second.does(upgrade.replace("REPOSITORY_URL", REPOSITORY_URL))
    second.joins(join)

    assert REPOSITORY_URL in second.does("pipx list --json")
    assert second.does("mesh jobs --json | jq '.[].job'") == before
    assert "4.5" in second.does("mesh engines")


def test_pyav_and_the_schemas_are_added_as_the_messages_say(machines: Machines) -> None:
    second = machines[1]
    (second.folder / "plates").mkdir()
    Image.new("RGB", (64, 48)).save(second.folder / "plates/0001.png")
    write_sample(second.folder / "dcp", DCP)
    # Without sound, the movie would wait for the first machine, which has PyAV.
    with wave.open(str(second.folder / "mix.wav"), "wb") as sound:
        sound.setparams((2, 2, 48000, 0, "NONE", ""))
        sound.writeframes(bytes(8000))

    for command in ("mesh encode plates -o plates.mp4 --fps 24 --sound mix.wav", "mesh verify dcp"):
        (inject,) = re.findall(r"`(pipx inject [^`]+)`", second.types(command).text)
        second.does(inject)
        assert "pipx" not in second.does(command)
    assert (second.folder / "plates.mp4").exists()


def test_the_denoiser_is_added_and_the_mesh_uninstalled_as_printed(machines: Machines) -> None:
    second = machines[1]
    (inject,) = INSTALLING.section("Optional denoiser").commands()
    python = Path(second.does("command -v mesh").strip()).resolve().with_name("python")

    second.does(inject)
    second.does(f"{python} -c 'import pyoidn'")

    second.joins()
    for command in INSTALLING.section("Uninstall").commands():
        second.does(command)
    assert not python.exists()


def test_the_wheel_contains_the_whole_web_page(installed: Machines) -> None:
    (wheel,) = installed[1].folder.glob("*.whl")
    listing = ("git", "ls-tree", "-r", "--name-only", "HEAD", "mesh/web")
    committed = set(subprocess.check_output(listing, cwd=ROOT, text=True).splitlines())
    with zipfile.ZipFile(wheel) as archive:
        packed = {name for name in archive.namelist() if name.startswith("mesh/web/")}
    assert {"mesh/web/index.html", "mesh/web/js/lib/dom.js"} <= packed == committed
