"""`python -m mesh.bundling.encoder` adds PyAV to this installation. The add-on runs it once its user has agreed.

The extension never contains PyAV, because of the licences of its codecs.
"""

from __future__ import annotations

import subprocess
import sys
import sysconfig
from importlib import metadata
from pathlib import Path

from packaging.requirements import Requirement

from mesh.bundling.pip import PipFailed, run_pip
from mesh.bundling.wheels import DISTRIBUTION
from mesh.config.extension import added_libraries, builds_folder, runtime_name
from mesh.config.paths import Paths
from mesh.errors import MeshError
from mesh.media.codecs import codec_version
from mesh.system import files
from mesh.system.staging import staging_folder

_LOAD = "import sys; sys.path.insert(0, sys.argv[1]); import av"


class EncoderNotInstalled(MeshError):
    """The movie encoder could not be installed: {reason}. {remedy}, or add it on another machine of the farm."""


def install_encoder(target: Path, cache: Path) -> None:
    """Install PyAV into the folder of packages `target`. Raises EncoderNotInstalled, NoPip."""
    pyav = next(one for one in map(Requirement, metadata.requires(DISTRIBUTION) or ()) if one.name == "av")
    try:
        target.mkdir(parents=True, exist_ok=True)
        with staging_folder(target) as folder:
            run_pip(cache, "install", "--no-user", "--target", str(folder), f"av{pyav.specifier}")
            _check_loads(folder)
            # A running node offers the encoder as soon as it finds the metadata, so that comes last.
            for part in sorted(folder.glob("av*"), key=lambda one: one.suffix == ".dist-info"):
                files.remove_tree(target / part.name)  # left by an interrupted attempt
                files.replace(part, target / part.name)
    except PipFailed as error:
        if error.is_offline:
            reason = "this machine cannot reach the Python package index"
            raise EncoderNotInstalled(reason=reason, remedy="Check its internet connection") from error
        raise EncoderNotInstalled(reason=error, remedy="Try again") from error
    except OSError as error:
        remedy = f"Check that you can write 150 MB to {target}"
        raise EncoderNotInstalled(reason=error.strerror, remedy=remedy) from error


def _check_loads(folder: Path) -> None:
    """A node that offered a broken encoder would fail the movies of the whole farm."""
    done = subprocess.run((sys.executable, "-I", "-c", _LOAD, folder), capture_output=True, check=False)
    if done.returncode:
        error = done.stderr.decode(errors="replace").strip().rpartition("\n")[2]
        raise EncoderNotInstalled(reason=f"it does not run here ({error})", remedy="Update this system")


if __name__ == "__main__":
    try:
        if not codec_version():
            packages = added_libraries() if runtime_name() else Path(sysconfig.get_path("platlib"))
            install_encoder(packages, builds_folder(Paths.locate().home) / "wheels")
    except MeshError as failure:
        sys.exit(f"mesh: {failure}")
