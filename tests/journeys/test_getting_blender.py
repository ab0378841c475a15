"""Machines get Blender from a local mirror: when a file is submitted, on an order, and for a waiting job."""

import json
import os

import pytest

from mesh.api.bodies.machines import InstallMachinesRequest
from tests.engines.test_blender import FACTS
from tests.journeys.computers import ENTER, computers, wait_until
from tests.support.blender_mirror import running_mirror
from tests.support.real_nodes import wait_for

HEADER = "BLENDER-v405"
NOISE = ("top/noise", os.urandom(1 << 20))


@pytest.fixture
def mirror(tmp_path):
    with running_mirror(tmp_path / "mirror") as served:
        for release in ("4.5.1", "4.5.2"):
            skips_header = f'["file"]).read_text()[{len(HEADER)}:]'.encode()
            served.add(
                release,
                NOISE,
                program=served.program(release).replace(b'["file"]).read_text()', skips_header),
            )
        yield served


@pytest.fixture
def machines(tmp_path, mirror):
    with computers(tmp_path, "ada", "grace") as both:
        for one in both:
            with (one.home / "mesh.toml").open("a") as settings:
                settings.write(mirror.setting)
            (one.folder / "shot.blend").write_text(HEADER + json.dumps(FACTS | {"files": []}))
        yield both


def entry(client, name="grace"):
    return next(one for one in client.machines() if one.name == name)


def test_submit_offers_the_download(machines, mirror):
    ada, _ = machines
    assert "mesh engines install blender 4.5" in ada.types("mesh submit shot.blend").text
    for answer, renders in (("n", False), ("", True)):
        assert not mirror.downloads
        submit = ada.starts("mesh submit shot.blend --frames 1")
        submit.until("shot.blend needs Blender 4.5, which this machine lacks")
        submit.press(answer + ENTER)
        assert (submit.ended().code == 0) == renders, submit
    assert list(ada.files("renders")) == ["shot.0001.png"]


def test_an_order_shows_progress_and_survives_a_power_cut(machines, mirror):
    ada, grace = machines
    ada.joins("mesh join --create")
    grace.is_let_in(ada.types("mesh invite"))
    with ada.client() as client:
        wait_for(client, lambda status: len(status.nodes) == 2)
        mirror.flowing.clear()
        client.install_machines(InstallMachinesRequest(("grace",), blender="4.5.1"))
        wait_until(lambda: any(one.stat().st_size for one in grace.home.glob("engines/*/*.xz")), str)
        order = ada.starts("mesh machine install grace --blender 4.5.1")
        order.until("grace: downloading Blender 4.5.1 (")
        grace.dies()
        assert "automatically?" not in grace.joins().shown
        wait_until(lambda: len(mirror.downloads) == 2, str)
        mirror.flowing.set()
        assert "grace: Blender 4.5.1 is installed." in ada.does("mesh machine install grace --blender 4.5.1")
        wait_for(client, lambda status: any("4.5.1" in str(node.builds) for node in status.nodes))
    ada.does("mesh machine install grace --blender 4.5")
    assert [start > 0 for _, start in mirror.downloads] == [False, True]

    failed = ada.types("mesh machine install grace --blender 4.4.3")
    assert failed.code and "blender-4.4.3.sha256 does not exist" in failed.text
    assert "from 4.2 to" in ada.types("mesh machine install --all --blender 2.79").text
    assert "Only an admin" in grace.types("mesh machine install ada --blender 4.5").text


def test_a_machine_whose_owner_agrees_gets_the_blender_of_a_waiting_job(machines, mirror):
    ada, grace = machines
    ada.joins("mesh join --create --no-render")
    node = grace.is_let_in(ada.types("mesh invite"))
    node.until("[y/N]")
    assert "one question for you" in node.shown and "Watch the mesh" not in node.shown
    node.press("y" + ENTER)
    node.until("now downloads")
    with ada.client() as client, grace.client() as own:
        assert own.consent().answer is None
        wait_until(lambda: entry(client).auto_install, str)
        ada.does("mesh submit shot.blend --frames 1 --blender 4.5.1 --install-blender")
        assert [one.message for one in entry(own).installs] == ["Blender 4.5.1 is installed"]
        assert list(ada.files("renders")) == ["shot.0001.png"]
        assert "does not download" in grace.does("mesh join --no-auto-install")
        assert not entry(own).auto_install
