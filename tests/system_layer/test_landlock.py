"""Kernels that report more of Landlock than they implement, or refuse it, imitated in Python's ctypes."""

import subprocess
import sys

import pytest

from mesh.config.load import load_config
from mesh.config.paths import Paths
from mesh.node.doctor.local import check_rendering
from mesh.system import sandbox

pytestmark = pytest.mark.skipif(sandbox.confinement().landlock < 6, reason="it needs Landlock 6")

KERNEL = """
import ctypes, errno
find = ctypes.CDLL.__getitem__
def imitated(library, name):
    real = find(library, name)
    def call(number, *arguments):
        if {refuses}:
            ctypes.set_errno(errno.{error})
            return -1
        return real(number, *arguments)
    return call if name == "syscall" else real
ctypes.CDLL.__getitem__ = imitated
"""
SIGNAL_SCOPE = "number == 444 and arguments[0] and arguments[0][16:17] == b'\\3'"


@pytest.fixture
def kernel(tmp_path, monkeypatch):
    def imitate(refuses, error):
        """Return the version that a process then uses, and what the doctor finds."""
        (tmp_path / "sitecustomize.py").write_text(KERNEL.format(refuses=refuses, error=error))
        monkeypatch.setenv("PYTHONPATH", str(tmp_path))
        program = "from mesh.system.linux import landlock; print(landlock.version())"
        version = int(subprocess.check_output([sys.executable, "-c", program]))
        return version, [one.message for one in check_rendering(Paths.locate(), load_config(), 0)]

    monkeypatch.setenv("MESH_HOME", str(tmp_path))
    monkeypatch.setattr("mesh.node.doctor.local.engines", tuple)
    return imitate


def test_a_kernel_without_the_signal_scope_confines_renderers_as_version_5(kernel):
    assert kernel(SIGNAL_SCOPE, "EINVAL") == (5, [])


def test_another_refusal_does_not_weaken_the_sandbox_and_the_doctor_names_it(kernel):
    version, (message,) = kernel(SIGNAL_SCOPE, "EPERM")

    assert version == sandbox.confinement().landlock
    assert "cannot enter their sandbox" in message and "Landlock: Operation not permitted" in message
