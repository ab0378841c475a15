"""The root key goes into a safe and comes back; nothing else makes admins."""

from __future__ import annotations

import io
import stat
from pathlib import Path

import pytest

from mesh.config.paths import Paths
from mesh.errors import ExitCode
from mesh.identity.errors import RootKeyAway
from mesh.identity.folder import found_mesh
from mesh.identity.keys import load_root_key
from tests.support.command_line import Mesh

pytest_plugins = ("tests.support.cli_fixtures",)

SECRET = "correct horse battery staple"


@pytest.fixture
def says(monkeypatch: pytest.MonkeyPatch) -> object:
    """What comes by the standard input."""

    def say(text: str) -> None:
        monkeypatch.setattr("sys.stdin", io.StringIO(text + "\n"))

    return say


def test_it_leaves_encrypted_and_comes_back_with_its_passphrase_only(
    mesh: Mesh, home: Paths, tmp_path: Path, says: object
) -> None:
    assert callable(says)
    identity = found_mesh(home.identity, "studio", "ada")
    key, file = load_root_key(home.identity).private_bytes_raw(), tmp_path / "root.pem"
    says(SECRET)
    assert mesh("root", "export", str(file), "--take-off").code == ExitCode.DONE
    assert stat.S_IMODE(file.stat().st_mode) == 0o600
    assert b"ENCRYPTED" in file.read_bytes()
    with pytest.raises(RootKeyAway):
        load_root_key(identity.folder)

    says("guessed by somebody")
    assert "the passphrase is wrong" in mesh("root", "import", str(file)).err
    says(SECRET)
    assert mesh("root", "import", str(file)).code == ExitCode.DONE
    assert load_root_key(identity.folder).private_bytes_raw() == key


def test_it_is_never_lost_on_the_way(mesh: Mesh, home: Paths, tmp_path: Path, says: object) -> None:
    assert callable(says)
    found_mesh(home.identity, "studio", "ada")
    taken = tmp_path / "taken"
    taken.write_text("somebody's")
    says(SECRET)
    assert "File exists" in mesh("root", "export", str(taken), "--take-off").err
    says("short")
    assert "fewer than 12" in mesh("root", "export", str(tmp_path / "new"), "--take-off").err
    assert load_root_key(home.identity)
    assert taken.read_text() == "somebody's"


def test_the_key_of_another_mesh_is_refused(mesh: Mesh, home: Paths, tmp_path: Path, says: object) -> None:
    assert callable(says)
    found_mesh(home.identity, "elsewhere", "ada")
    says(SECRET)
    mesh("root", "export", str(tmp_path / "root.pem"))
    found_mesh(home.identity, "studio", "ada")
    says(SECRET)
    assert "another mesh" in mesh("root", "import", str(tmp_path / "root.pem")).err
