"""Detecting the owner of a machine: a real X server, a real terminal, real load, and stand-ins for GNOME and logind."""

import os
import subprocess
import sys
import time
from contextlib import closing, contextmanager

import pytest
from Xlib import X
from Xlib.display import Display
from Xlib.ext import xtest

from mesh.engines.registry import TEST_ENGINES
from mesh.system.linux import user_input
from tests.journeys.computers import computers
from tests.support.real_nodes import wait_for
from tests.support.renderers import renderers_of, wait_for_end
from tests.system.desktop_stand_ins import bus


@pytest.fixture(autouse=True)
def no_real_desktop(monkeypatch, tmp_path):
    monkeypatch.delenv("DISPLAY", raising=False)
    for name in ("DBUS_SESSION_BUS_ADDRESS", "DBUS_SYSTEM_BUS_ADDRESS"):
        monkeypatch.setenv(name, f"unix:path={tmp_path}/no-bus")
    monkeypatch.setattr(user_input, "TERMINALS", ())


@contextmanager
def running(command, **options):
    with subprocess.Popen(command, **options) as process:
        try:
            yield process
        finally:
            process.terminate()


@contextmanager
def x_server():
    command = ["Xvfb", "-displayfd", "1", "-screen", "0", "64x64x24", "-noreset"]
    with running(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, text=True) as server:
        yield f":{server.stdout.readline().strip()}"


def move_mouse(name):
    with closing(Display(name)) as display:
        xtest.fake_input(display, X.MotionNotify, detail=True, x=1, y=1)
        display.sync()


def test_typing_in_a_terminal_is_input_and_its_output_is_not(monkeypatch):
    keyboard, terminal = os.openpty()
    monkeypatch.setattr(user_input, "TERMINALS", (os.ttyname(terminal),))
    os.utime(terminal, (time.time() - 3600,) * 2)
    with closing(user_input.open_monitor()) as monitor:
        os.write(terminal, b"output\n")
        assert monitor.idle_seconds() >= 3600
        os.write(keyboard, b"x\n")
        os.read(terminal, 2)
        assert monitor.idle_seconds() < 3000
    for end in (keyboard, terminal):
        os.close(end)


@pytest.mark.needs("dbus-daemon")
def test_gnome_is_asked_and_other_wayland_desktops_are_in_use_until_idle_or_locked(monkeypatch, tmp_path):
    answers = {
        "GetIdletime": ("t", 90_000),
        "ActiveSession": ("(so)", ("2", "/org/freedesktop/login1/session/_32")),
        "Type": ("s", "wayland"),
        "Class": ("s", "user"),
        "User": ("(uo)", (os.getuid(), "/")),
        "IdleHint": ("b", False),
        "IdleSinceHint": ("t", int((time.time() - 3600) * 1e6)),
        "LockedHint": ("b", False),
    }
    with bus(tmp_path, ("org.gnome.Mutter.IdleMonitor", "org.freedesktop.login1"), answers) as address:
        monkeypatch.setenv("DBUS_SYSTEM_BUS_ADDRESS", address)
        with closing(user_input.open_monitor()) as monitor:
            assert (monitor.idle_seconds(), monitor.sources) == (0.0, ("terminals", "logind"))
            answers["LockedHint"] = ("b", True)
            assert monitor.idle_seconds() is None
            answers["IdleHint"] = ("b", True)
            assert monitor.idle_seconds() >= 3600
        answers["IdleHint"] = answers["LockedHint"] = ("b", False)
        monkeypatch.setenv("DBUS_SESSION_BUS_ADDRESS", address)
        monitor = user_input.open_monitor()
        assert (monitor.idle_seconds(), monitor.sources) == (90.0, ("terminals", "GNOME", "logind"))
        answers["User"] = ("(uo)", (os.getuid() + 1, "/"))
        assert monitor.idle_seconds() == 0.0, "another user sits at the machine"
    assert (monitor.idle_seconds(), monitor.sources) == (None, ("terminals",))


@pytest.mark.needs("Xvfb")
def test_connecting_to_x11_prints_nothing_and_hides_nothing_that_other_threads_print(
    monkeypatch, tmp_path, capsys
):
    (tmp_path / "authority").touch()
    monkeypatch.setenv("XAUTHORITY", str(tmp_path / "authority"))
    monkeypatch.setattr("Xlib.display.Display", lambda name: sys.stdout.write("meanwhile") and Display(name))
    with x_server() as display, closing(user_input.open_monitor()) as monitor:
        monkeypatch.setenv("DISPLAY", display)
        assert monitor.idle_seconds() is not None
    assert capsys.readouterr().out == "meanwhile"


_MEASURE = """
import subprocess, sys, psutil
from mesh.node.orders import usage
from mesh.system.linux import user_input
user_input.TERMINALS = ()
burn = "import time\\nwhile time.process_time() < 0.3: pass\\nprint(flush=True)\\ninput()"
def machine():
    family = [psutil.Process(), *psutil.Process().children()]
    return foreign + sum(sum(one.cpu_times()[:4]) for one in family)
foreign, usage.busy_seconds = 0.0, machine
meter = usage.UsageMeter()
child = subprocess.Popen([sys.executable, "-c", burn], stdin=subprocess.PIPE, stdout=subprocess.PIPE)
child.stdout.readline()
print(meter.sample().other_cpu)
foreign = 2.0
print(meter.sample().other_cpu)
child.communicate(b"\\n")
print(meter.sample().other_cpu)
"""


def test_the_node_s_own_renderers_are_not_load_whether_they_run_or_have_ended():
    """The machine's total is replaced, because other tests load this machine too."""
    done = subprocess.run([sys.executable, "-c", _MEASURE], capture_output=True, text=True, check=True)
    assert [float(line) for line in done.stdout.split()] == pytest.approx([0, 2, 0], abs=0.15)


@pytest.mark.needs("Xvfb")
def test_a_node_renders_only_while_nobody_moves_the_mouse_and_outlives_the_x_server(monkeypatch, tmp_path):
    (tmp_path / "sitecustomize.py").write_text(
        "from mesh.system.linux import user_input\nuser_input.TERMINALS = ()\n"
    )
    monkeypatch.setenv("PYTHONPATH", str(tmp_path))
    monkeypatch.setenv(TEST_ENGINES, "1")
    with computers(tmp_path, "ada") as (ada,):
        with (ada.home / "mesh.toml").open("a") as file:
            file.write("[machine]\nonly_when_idle = true\nidle_minutes = 0.05\nidle_cores = 4096\n")
        with x_server() as display:
            ada.environment = {**ada.environment, "DISPLAY": display}
            ada.joins("mesh join --create")
            ada.does("mesh submit scene.glb --engine sleep --milliseconds 9000000 --frames 1 --detach")
            with ada.client() as client:
                renderers = renderers_of(client.program().pid)
                move_mouse(display)
                status = wait_for(
                    client, lambda status: status.nodes[0].hold == "in-use" and status.jobs[0].waiting
                )
                assert "ada is in use until idle again" in status.jobs[0].waiting
                wait_for_end(renderers)
        with ada.client() as client:
            status = wait_for(client, lambda status: status.nodes[0].activities)
            assert not status.jobs[0].failures
            assert any("terminals and X11" in event.text for event in status.events)
