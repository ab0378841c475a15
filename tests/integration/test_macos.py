"""A node that runs the macOS modules, in a Python without the calls that only Linux has, shares a job with a Linux node."""

from tests.integration.test_commands import mesh_command
from tools.harness.processes import running_mesh

LIKE_A_MAC = """
import os, resource, socket, time
import psutil, trio  # these choose their implementation on import
import mesh.system

mesh.system._PLATFORM = "macos"
socket.TCP_KEEPALIVE = socket.TCP_KEEPIDLE
del os.O_PATH, os.sched_getaffinity, os.sched_setaffinity, os.posix_fadvise, os.fdatasync, os.fork
del resource.prlimit, socket.TCP_KEEPIDLE, socket.TCP_INFO, socket.TCP_CONGESTION, time.CLOCK_BOOTTIME
"""


def test_a_mac_renders_and_collects_in_a_linux_farm(tmp_path, monkeypatch):
    (tmp_path / "sitecustomize.py").write_text(LIKE_A_MAC)
    scene = tmp_path / "scene.txt"
    scene.write_text("scene")
    on_a_mac = {"PYTHONPATH": str(tmp_path)}
    with running_mesh(tmp_path, ("linux", "mac"), environments={"mac": on_a_mac}) as nodes:
        monkeypatch.setenv("PYTHONPATH", str(tmp_path))
        monkeypatch.setenv("MESH_TEST_ENGINES", "1")
        job = ("--engine", "sleep", "--frames", "1-2", "--on", "mac", "-o", str(tmp_path / "frames"))
        submitted = mesh_command(nodes["mac"].home, "submit", str(scene), *job)
        checked = mesh_command(nodes["mac"].home, "doctor")

        assert submitted.returncode == 0, submitted.stderr
        assert len(list((tmp_path / "frames").glob("scene.000?.*"))) == 2
        assert "sandbox-exec" in checked.stdout
        assert "Traceback" not in nodes["mac"].log() + checked.stderr
