"""Today's code offers everything that each release offered to programs. `tools/releases/interfaces.py` makes the records."""

from __future__ import annotations

import importlib
import json
import subprocess
import sys
from fnmatch import fnmatchcase
from functools import cache
from importlib.util import find_spec
from pathlib import Path

import pytest

from mesh.control.submission import Wish
from mesh.engines import contract
from mesh.engines.builtin.settings import Options
from mesh.errors import MeshError
from mesh.model.layers import Layer, layers_of_bits, layers_to_bits
from mesh.model.look import Look, Metering
from mesh.model.manifest import RenderSettings
from mesh.server.openapi import document
from tools.releases.comparison import AnyOf, api_record, broken_promises
from tools.releases.interfaces import RECORDS, error_classes
from tools.releases.python_names import PUBLIC, describe, python_names, unlisted_names

RELEASES = sorted(file.parent.name for file in RECORDS.glob("*/interfaces.json"))

# Where b57ee70 and 03456bd contradict each other, 03456bd wins. No later release may have an exception.
EXCEPTIONS = {
    "b57ee70": {
        "The scene now chooses these, and glTF scenes still get frame 1, the built-in engine and 960 pixels of width.": (
            "commands > mesh submit > --frames > default",
            "commands > mesh submit > --engine > default",
            "commands > mesh submit > --resolution > default",
        ),
        "Without the flag, a PNG that would be all white or all black is now exposed automatically.": (
            "commands > mesh * > --exposure > default",
        ),
        "Nodes of 03456bd refuse a job with a value beyond these limits.": (
            "commands > mesh submit > --environment-strength > maximum",
            "commands > mesh submit > --focus > maximum",
            "commands > mesh submit > --fps > minimum",
        ),
        "The failure cannot occur any more, or 03456bd reports it under another kind.": (
            "error kinds > EngineMissing",
            "error kinds > EnvironmentUnreadable",
            "error kinds > InvitesNotKept",
            "error kinds > StoreTooNew",
            "error kinds > Token*",
        ),
        "The constructor takes `Paths` for the Unix socket. `Client.connect(paths)` is the same in both.": (
            "python > mesh.control.client > Client > () > *",
        ),
        "The argument is called `job`. A `Wish` is accepted in its place, by position or as `wish`.": (
            "python > mesh.control.submission > [pjs]* > () > positional",
            "python > mesh.control.submission > [pjs]* > () > required > job",
        ),
        "Programs receive these records, and can read the old attributes. The constructors' arguments differ.": (
            "python > mesh.control.submission > Prepared > () > *",
            "python > mesh.model.status > *Status > () > *",
        ),
        "The sixth argument is `metering`. The keyword `auto_exposure` works, and has no default of its own.": (
            "python > mesh.model.look > Look > () > positional",
            "python > mesh.model.look > Look > () > defaults > auto_exposure",
        ),
        "A manifest's fields determine the job id, and only the engine reads `options`. `JobPlan.settings` has them.": (
            "python > mesh.model.manifest > Manifest > () > *",
            "python > mesh.model.manifest > Manifest > settings",
        ),
        "It became public with the engine contract of 03456bd, where it has planes in place of layers.": (
            "python > mesh.render.pixels > Payload > *",
        ),
        "It is null for a job of more than 10,000 frames, which is read page by page.": (
            "api > GET /v1/jobs/{id} > 200 > fields > frames > type",
        ),
        "It is null for engines that b57ee70 did not have.": (
            "api > GET /v1/jobs/{id}/plan > 200 > fields > settings > type",
        ),
    },
}


@cache
def today():
    """Record in a new process: click caches a command's help flags, and other tests call subcommands without `-h`."""
    script = "import json, tools.releases.interfaces as i; print(json.dumps(i.interfaces()))"
    return json.loads(subprocess.check_output([sys.executable, "-c", script], cwd=RECORDS.parents[1]))


def recorded(release, name):
    return json.loads((RECORDS / release / f"{name}.json").read_text())


def python_today(promised):
    """Looks each name up as a program would, so a name may move if its module still exports it."""
    modules = {path: importlib.import_module(path) for path in promised if find_spec(path)}
    return {
        path: {name: describe(getattr(module, name)) for name in promised[path] if hasattr(module, name)}
        for path, module in modules.items()
    }


def can_be_run(tool):
    spec = find_spec(tool)
    if spec and spec.submodule_search_locations:
        return find_spec(f"{tool}.__main__") is not None
    return spec is not None and '__name__ == "__main__"' in Path(spec.origin).read_text()


def broken_since(release):
    old = recorded(release, "interfaces") | {"api": api_record(recorded(release, "openapi"))}
    new = today() | {
        "api": api_record(document()),
        "python": python_today(old["python"]),
        "tools": [tool for tool in old["tools"] if can_be_run(tool)],
    }
    return list(broken_promises(old, new))


def test_every_release_is_recorded():
    assert {"b57ee70", "03456bd", "079c3411", "b21dd549", "773cb50f", "597e7252", "8d57204a"} <= set(RELEASES)


@pytest.mark.parametrize(
    "name",
    [
        "mesh.Client",
        "mesh.engines.sampling.SummingSession",
        "mesh.sums.sums.Sums",
        "mesh.control.packages.make_package",
        "mesh.control.movies.bodies.MovieRequest",
        "mesh.control.live.bodies.LiveChange",
        "mesh.control.machines.bodies.MachineRequest",
        "mesh.config.paths.Paths",
        "mesh.render.pixels.Payload",
    ],
)
def test_the_records_have_the_names_in_the_manual_and_in_their_signatures(name):
    module, _, member = name.rpartition(".")
    assert recorded("079c3411", "interfaces")["python"][module][member]
    assert today()["python"][module][member]


def full_names(modules):
    return {f"{path}.{name}" for path, names in modules.items() for name in names}


@pytest.mark.parametrize("release", RELEASES)
def test_a_released_name_stays_listed(release):
    assert full_names(recorded(release, "interfaces")["python"]) - full_names(PUBLIC) == set()


def test_the_next_release_records_exactly_the_listed_names():
    assert full_names(today()["python"]) == full_names(PUBLIC)


def test_a_new_name_is_private_until_it_is_listed(monkeypatch):
    monkeypatch.setattr("mesh.model.ids.NEW", 1, raising=False)
    assert "NEW" not in python_names()["mesh.model.ids"]

    monkeypatch.setitem(PUBLIC, "mesh.model.ids", ["NEW"])
    assert "NEW" in python_names()["mesh.model.ids"]


def test_the_manual_and_public_signatures_use_only_listed_names(monkeypatch):
    assert unlisted_names() == set(), "stop exposing these, or add them to tools/releases/public_names.toml"

    monkeypatch.delitem(PUBLIC, "mesh")
    monkeypatch.delitem(PUBLIC, "mesh.model.controls")
    assert {"mesh.Client", "mesh.model.queues.QueueStatus"} <= unlisted_names()


def test_a_parameter_may_accept_more_types_but_a_result_keeps_its_type():
    def old(a: int, b: str | None) -> int: ...

    def new(a: int | float, b: str) -> int | None: ...

    assert list(broken_promises(describe(old), describe(new))) == ["() > types > b: None", "() > returns"]


@pytest.mark.parametrize("release", RELEASES)
def test_everything_that_a_release_offered_is_still_there(release):
    broken, unused = set(broken_since(release)), []
    for reason, patterns in EXCEPTIONS.get(release, {}).items():
        excused = {path for path in broken for pattern in patterns if fnmatchcase(path, pattern)}
        broken -= excused
        unused += [] if excused else [reason]
    assert sorted(broken) == []
    assert unused == []


def test_renaming_an_error_class_does_not_change_its_kind():
    class Renamed(MeshError):
        """Something failed."""

        kind = "Released"

    class OfAnEngine(Renamed):
        """Something else failed."""

    assert (Renamed().kind, OfAnEngine().kind) == ("Released", "OfAnEngine")


def test_the_errors_of_the_control_api_declare_their_kinds():
    serve_requests = ("errors.py", "blocks", "control", "identity", "node")
    assert [
        name for file, name, kind in error_classes() if file.parts[0] in serve_requests and not kind
    ] == []


@pytest.mark.parametrize(
    ("old", "new", "broken"),
    [
        ({"a": {}}, {"a": {}, "b": {}}, []),
        ({"a": {"b": {}}}, {"a": {}}, ["a > b"]),
        ({"default": 1}, {"default": 2}, ["default"]),
        ({"default": []}, {"default": ["exr"]}, ["default"]),
        ({"choices": ["a", "b"]}, {"choices": ["b", "c"]}, ["choices > a"]),
        ({"choices": ["a"]}, {}, []),
        ({"required": ["a", "b"]}, {"required": ["a", "c"]}, ["required > c"]),
        ({"positional": ["a"]}, {"positional": ["a", "b"]}, []),
        ({"positional": ["a"]}, {"positional": ["b", "a"]}, ["positional"]),
        ({"minimum": 1, "maximum": 5}, {"minimum": 0, "maximum": 4}, ["maximum"]),
        ({"maximum": None}, {"maximum": 4}, ["maximum"]),
        ({"body": {"a": {}}}, {"body": AnyOf([{"b": {}}, {"a": {}}])}, []),
    ],
)
def test_additions_are_allowed_and_all_other_changes_are_found(old, new, broken):
    assert list(broken_promises(old, new)) == broken


def test_restored_python_names_work_as_in_b57ee70():
    layers = (Layer.POSITION, Layer.DIRECT)
    assert (layers_to_bits(layers), layers_of_bits(0b1001)) == (0b1001, layers)
    assert RenderSettings(width=2, height=1, layers=layers).frame_bytes == 4 * 2 * 20
    assert [Look(auto_exposure=on).auto_exposure for on in (True, False)] == [True, False]
    assert Look(auto_exposure=True) == Look(metering=Metering.ALWAYS)


def test_the_wish_of_submission_is_still_that_of_the_contract_when_it_gets_options():
    scene, options = Path("a.glb"), Options()
    assert Wish(scene, options) == Wish(scene, options=options) == contract.Wish(scene, options)
