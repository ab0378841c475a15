"""Checks that aarch64 renders the built-in engine's pinned pixels: `python -m tools.arm [STAGE...]`.

It runs the engine's self-check with an aarch64 Python under qemu. The stage `frames` compiles the path tracer there, which
takes about twenty minutes the first time.

DracoPy's aarch64 wheel fuses a multiplication with an addition, so Draco meshes differ in their last bit there. A real node
notices that and takes another build name. This check hands it the meshes as x86-64 decodes them, and so tests everything else.
"""

from __future__ import annotations

import hashlib
import json
import os
import pickle
import shutil
import subprocess
import sys
import tomllib
from collections.abc import Sequence
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import DracoPy
import platformdirs
from packaging.requirements import Requirement

from mesh.engines.builtin import self_check
from mesh.engines.builtin.pins import PINS, VERIFIED

ROOT = Path(__file__).parent.parent
CACHE = platformdirs.user_cache_path("mesh-tests") / "arm"
_QEMU = "qemu-aarch64-static"
_PROCESSOR = "neoverse-n1"
_GLIBC = 28
_CHECK = """
import pickle, sys, DracoPy
from mesh.engines.builtin import self_check
DracoPy.decode = pickle.load(sys.stdin.buffer).__getitem__
self_check.main(*sys.argv[1:])
"""


def install() -> Path:
    """Return a cached environment with Python and the project's libraries for aarch64."""
    declared = tomllib.loads((ROOT / "pyproject.toml").read_text("utf-8"))["project"]["dependencies"]
    wanted = [one for one in declared if (marker := Requirement(one).marker) is None or marker.evaluate()]
    constraints, version = ROOT / "constraints.txt", VERIFIED["python"]
    folder = CACHE / hashlib.sha256(repr((wanted, constraints.read_bytes())).encode()).hexdigest()[:12]
    if (folder / "complete").exists():
        return folder
    shutil.rmtree(folder, ignore_errors=True)
    create = ("micromamba", "create", "--quiet", "--yes", "--prefix", folder, "--platform", "linux-aarch64")
    packages = (f"python={version}", f"sysroot_linux-aarch64=2.{_GLIBC}", "libstdcxx")
    subprocess.run((*create, "--channel", "conda-forge", *packages), check=True)
    tags = ("manylinux2014", *(f"manylinux_2_{minor}" for minor in range(17, _GLIBC + 1)))
    pip = (sys.executable, "-m", "pip", "install", "--quiet", "--no-warn-conflicts", "--only-binary=:all:")
    target = (f"--python-version={version}", *(f"--platform={tag}_aarch64" for tag in tags))
    site = folder / f"lib/python{version}/site-packages"
    subprocess.run((*pip, *target, "--target", site, "--constraint", constraints, *wanted), check=True)
    (folder / "complete").touch()
    return folder


def decoded_here() -> dict[bytes, SimpleNamespace]:
    """Return what this machine's DracoPy makes of each compressed mesh in the reference scene."""
    meshes, decode = {}, DracoPy.decode

    def record(data: bytes) -> SimpleNamespace:
        mesh = decode(data)
        meshes[data] = SimpleNamespace(faces=mesh.faces, attributes=mesh.attributes)
        return meshes[data]

    with patch.object(DracoPy, "decode", record):
        self_check.measure("geometry")
    return meshes


def measure(folder: Path, stages: Sequence[str]) -> dict[str, str]:
    """Return the digest of each stage, as the environment in `folder` computes it."""
    qemu = (_QEMU, "-cpu", _PROCESSOR, "-L", folder / "aarch64-conda-linux-gnu/sysroot")
    python = ("-E", f"LD_LIBRARY_PATH={folder / 'lib'}", folder / f"bin/python{VERIFIED['python']}")
    # LLVM would otherwise read the host's processor from /proc/cpuinfo.
    environment = {**os.environ, "NUMBA_CPU_NAME": _PROCESSOR, "NUMBA_CPU_FEATURES": "+neon"}
    output = subprocess.check_output(
        (*qemu, *python, "-c", _CHECK, CACHE / "kernels", *stages),
        input=pickle.dumps(decoded_here()),
        cwd=ROOT,
        env=environment,
    )
    digests: dict[str, str] = json.loads(output.splitlines()[-1])
    return digests


def main(stages: Sequence[str]) -> int:
    if unknown := set(stages) - PINS.keys():
        raise SystemExit(f"unknown stage {min(unknown)}: choose from {', '.join(PINS)}")
    if not (shutil.which(_QEMU) and shutil.which("micromamba")):
        raise SystemExit("this check needs micromamba and Debian's qemu-user-static")
    digests = measure(install(), stages or tuple(PINS))
    for stage, digest in digests.items():
        print(f"{stage}: {digest}", "as pinned" if digest == PINS[stage] else f"differs from {PINS[stage]}")
    return int(not digests.items() <= PINS.items())


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
