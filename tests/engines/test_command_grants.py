"""How a template's grants are read, checked and announced. tests/security/test_template_grants.py runs them."""

from __future__ import annotations

import sys
from pathlib import Path
from typing import Any

import pytest

from mesh.config.paths import Paths
from mesh.engines.command import Command, grant_values
from mesh.engines.command.advice import advice, remedy_for
from mesh.engines.command.templates import read_templates, template_of, write_template
from mesh.engines.contract import NoBuild
from mesh.engines.device_check import known_problems
from mesh.engines.grants import Grants
from mesh.engines.protocol import Open
from mesh.engines.sandbox.launch import with_gpu_access
from mesh.errors import BadConfig
from mesh.model.ids import NodeId
from mesh.node.rendering.installed import installed_engines
from mesh.system import sandbox
from mesh.system.confined import ANY_PORT, Confined
from mesh.system.macos.profiles import profile
from tests.engines.test_reach import job_of

PLAIN: dict[str, Any] = {"run": ["true"], "output": ".png"}


def test_grants_are_read_as_people_write_them() -> None:
    table = {"read": "~/a, b", "write": ["C:\\cache"], "ports": ["80", 53, 80], "sandbox": "True"}

    (template,) = read_templates({"a": PLAIN | table | {"env": {"N": 4}, "pass_env": "KEY"}}).values()

    assert template.grants == Grants((f"{Path.home()}/a, b",), ("C:\\cache",), (53, 80))
    assert (template.env, template.pass_env) == ({"N": "4"}, ("KEY",))
    assert template_of(write_template(template)) == template


@pytest.mark.parametrize(
    ("key", "value", "allowed"),
    [
        ("read", ["assets"], "full paths"),
        ("write", ["{folder}"], "full paths"),
        ("read", ["/a"] * 65, "at most 64"),
        ("ports", [0], "from 1 to 65535"),
        ("ports", ["1-65"], "at most 64 ports"),
        ("ports", ["0-5"], "from 1 to 65535"),
        ("ports", ["27000-"], "from 1 to 65535"),
        ("ports", True, "from 1 to 65535"),
        ("ports", ["server:30304"], "without a host"),
        ("env", ["KEY=secret"], "a table"),
        ("env", {"KEY": "secret", "VERSION": 1.10}, "correct 'VERSION'"),
        ("pass_env", ["VRAY_*"], "variable names"),
        ("sandbox", "off", "true or false"),
    ],
)
def test_a_malformed_grant_is_refused(key: str, value: object, allowed: str) -> None:
    with pytest.raises(BadConfig, match=rf"engines\.command\.a\.{key} .*{allowed}") as error:
        read_templates({"a": PLAIN | {key: value}})
    assert "secret" not in str(error.value)


def test_a_template_cannot_claim_a_sandbox_that_its_engine_lacks() -> None:
    with pytest.raises(BadConfig, match="off for all templates"):
        read_templates({"sandbox": False, "a": PLAIN | {"sandbox": True}})


@pytest.mark.parametrize(
    ("key", "path", "problem"),
    [
        ("read", "missing", "does not exist"),
        ("read", ".", "keys"),
        ("read", "link", "keys"),
        ("write", "data/identity", "keys"),
        ("write", "assets", "would let a job replace"),
        ("write", sys.prefix, "would let a job replace"),
    ],
)
def test_an_unsafe_folder_withdraws_only_its_template(
    tmp_path: Path,
    monkeypatch: pytest.MonkeyPatch,
    caplog: pytest.LogCaptureFixture,
    key: str,
    path: str,
    problem: str,
) -> None:
    monkeypatch.setenv("MESH_HOME", str(tmp_path / "data"))
    for folder in ("data/identity", "assets/maps"):
        (tmp_path / folder).mkdir(parents=True)
    (tmp_path / "link").symlink_to("data/identity")
    settings = {"a": PLAIN | {key: str(tmp_path / path)}, "b": PLAIN | {"read": f"{tmp_path}/assets/maps"}}

    assert [build.name for build in Command().builds(settings)] == ["b"]
    (message,) = Command().problems(settings)
    assert "[engines.command.a]" in message and f"`{key}`" in message and problem in message
    assert not caplog.text, "the node and `mesh engines` report the problems, so this would repeat them"


def test_a_link_in_a_writable_folder_opens_nothing(tmp_path: Path) -> None:
    (tmp_path / "log").symlink_to(__file__)

    (build,) = Command().builds({"a": PLAIN | {"run": ["true", f"{tmp_path}/log"], "write": str(tmp_path)}})

    assert build.reads == Command().builds({"a": PLAIN})[0].reads


def test_a_kernel_without_port_rules_never_widens_a_grant(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sandbox, "confinement", lambda: Confined(3, seccomp=True))
    settings = {"one": PLAIN | {"ports": 30304}, "all": PLAIN | {"ports": "any"}}

    assert [build.name for build in Command().builds(settings)] == ["all"]
    assert '`ports = "any"`' in Command().problems(settings)[0]


def test_a_template_without_a_sandbox_is_announced_and_needs_no_other_consent() -> None:
    settings = {"command": {"a": PLAIN, "b": PLAIN | {"sandbox": False}}}

    def offers(*without: str) -> dict[str, tuple[str, ...]]:
        announced = (one.told for one in installed_engines(settings, ("blender", *without)))
        return {one.build: one.offers for one in announced if one.name == "command"}

    assert offers() == {"a": (), "b": ("unsandboxed",)}
    assert offers("command") == {"b": ("unsandboxed",)}
    assert "turned off for command b " in known_problems(settings)[-1]


def test_a_template_with_grants_has_its_own_gpu_cache() -> None:
    gpu = PLAIN | {"gpu": True}
    a, b, granted = (
        with_gpu_access(Open(job_of(build, build.name), "", "", (), 1), build, NodeId(bytes(32))).cache_name
        for build in Command().builds({"a": gpu, "b": gpu, "granted": gpu | {"ports": "any"}})
    )
    assert a == b != granted


@pytest.mark.parametrize(
    ("port", "name", "looks_up"), [(80, "80", False), (53, "53", True), (ANY_PORT, "*", True)]
)
def test_the_macos_profile_allows_only_the_granted_port(port: int, name: str, looks_up: bool) -> None:
    rules = [line for line in profile([], [], gpu=False, ports=[port]).splitlines() if "network" in line]

    assert rules[0] == f'(allow network-outbound (remote tcp "*:{name}"))'
    assert ["mDNSResponder" in rule for rule in rules[1:]] == [True] * looks_up


@pytest.mark.parametrize(
    ("line", "setting"),
    [
        ("cat: /srv/license.dat: Permission denied", "`read`"),
        ("libvray.so: cannot open shared object file", "`read`"),
        ("mkdir: /srv/cache: Read-only file system", "to `write`"),
        ("socket: Operation not permitted", "`ports`"),
        ("curl: (6) Could not resolve host: licence", "53"),
        ("The variable RLM_LICENSE is not set", "`pass_env`"),
        ("Error: Unable to connect to X server: connection failed", "needs a display"),
        ("qt.qpa.xcb: could not connect to display", "needs a display"),
        ("Gtk-WARNING: cannot open display:", "needs a display"),
        ("bash: line 1: /dev/tcp/10.0.0.5/5053: Operation not permitted", "`ports`"),
        ("bash: connect: Permission denied", "`ports`"),
        ("ERROR: could not check out a licence: all 5 seats are in use", "nothing"),
        ("Error: connection refused", "nothing"),
        ("Licensed under the GPL", "nothing"),
        ("Error: unknown shader", "nothing"),
    ],
)
def test_a_refusal_is_recognised_in_the_output(line: str, setting: str) -> None:
    assert setting in (remedy_for(line) or "nothing")


def test_a_complaint_about_a_licence_does_not_blame_the_sandbox() -> None:
    lines, refused = (
        ["ERROR: could not check out a licence"],
        ["/etc/ssl/openssl.cnf"],
    )

    assert advice("paint", "It failed.", lines, refused, has_ports=True) == "It failed."
    without_ports = advice("paint", "It failed.", lines, refused, has_ports=False)
    assert "`ports`" in without_ports and "sandbox" not in without_ports


@pytest.mark.parametrize("folder", ["data", "data/identity"])
def test_a_cluster_worker_also_protects_its_users_data_folder(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, folder: str
) -> None:
    (tmp_path / "data/identity").mkdir(parents=True)
    paths = Paths(tmp_path / "settings", tmp_path / "scratch", shared=tmp_path / "data")
    monkeypatch.setattr(Paths, "locate", lambda: paths)

    assert "keys" in Command().problems({"a": PLAIN | {"read": str(tmp_path / folder)}})[0]


def test_a_port_range_includes_both_ends():
    assert grant_values.ports(["27000-27002", 53]) == (53, 27000, 27001, 27002)


def test_the_refusal_of_a_job_names_the_command_that_checks_grants():
    with pytest.raises(NoBuild, match="run `mesh engines` there"):
        Command().choose(Command.options(template="paint"), [])
