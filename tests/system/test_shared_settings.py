"""One mesh.toml serves the oldest compatible release and this one, and the old node accepts names in any script."""

from __future__ import annotations

import sys
import unicodedata
from contextlib import ExitStack
from pathlib import Path

import pytest

from tests.support.real_nodes import is_done, wait_for
from tests.system.test_lowest_versions import run
from tools.harness.processes import LOOPBACK, start_node, wait_for_members

NAME, TAG = "Büro-" + "渲" * 19, "größe"
"""The name has the maximum length in bytes."""
SETTINGS = f"threads = 1\n#[since 0.2] tags = ['{TAG}']\n#[since 0.2] holidays = 'nights'\n"


@pytest.mark.parametrize("founder", ["old", NAME])
def test_both_releases_start_from_one_file_and_work_together(old: Path, founder: str, tmp_path: Path) -> None:
    shared = tmp_path / "mesh.toml"
    shared.write_text(SETTINGS, "utf-8")
    pythons = {"old": old, NAME: Path(sys.executable)}
    with ExitStack() as stack:
        nodes, code = {}, None
        for name in sorted(pythons, key=lambda name: name != founder):
            flags = (*LOOPBACK, "--config", str(shared), *(() if code else ("--found",)))
            node = nodes[name] = start_node(name, tmp_path / name, *flags, code=code, python=pythons[name])
            stack.callback(node.end)
            client = stack.enter_context(node.connect())
            code = code or client.invite(1, 1.0)
        wait_for_members(nodes[NAME], 2)
        on, tags = (unicodedata.normalize("NFD", text) for text in (NAME, TAG))

        job = (shared, "--engine", "sleep", "--on", on, "--tags", tags, "--detach")
        run(sys.executable, nodes[NAME], "submit", *job)

        with nodes["old"].connect() as client:
            assert client.program().version == "0.1.0"
            (seen,) = wait_for(client, lambda status: bool(status.jobs)).jobs
            status = wait_for(client, is_done(seen.job))
        assert {node.name: node.tags for node in status.nodes} == {"old": (), NAME: (TAG,)}
        assert "holidays is ignored" in nodes[NAME].log()
