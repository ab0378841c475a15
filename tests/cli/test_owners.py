"""A waiting command keeps to the owners of its files, and serves all its jobs at once."""

from __future__ import annotations

import json
import shlex
import shutil
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.api.bodies.core import PendingRequest
from mesh.api.older_nodes import job_with_problems
from mesh.cli.following.report import EventFilter
from mesh.config.settings import NodeConfig
from mesh.control.client import Client
from mesh.engines.protocol import Existing
from mesh.errors import ExitCode
from mesh.jobs.results.claims import mark
from mesh.jobs.results.client_delivery import FramesTaken
from mesh.jobs.results.outputs import OutputPattern
from mesh.jobs.results.ownership import DestinationBusy, Owners
from mesh.model.delivery import DeliveryState
from mesh.model.requests import RequestKind
from mesh.model.status import EventStatus, JobState
from mesh.services.requests.attempt import RequestAttempt
from mesh.services.requests.lifecycle import Block, Start
from mesh.services.requests.request import Request
from mesh.services.requests.specs import spec_of
from tests.support.command_line import files
from tests.support.joining_writer import JoiningWriter
from tests.support.statuses import job_status

pytest_plugins = ("tests.support.cli_fixtures",)

SHOT = OutputPattern(Path("out"), "#", (".png",))
OTHER = "ab" * 32


def change(node, name: str, **changes: object) -> None:
    ((job, detail),) = [one for one in node.details.items() if one[1].status.name == name]
    node.details[job] = replace(detail, status=job_with_problems(replace(detail.status, **changes)))


@pytest.fixture
def overtaken(home, monkeypatch) -> None:
    """While frame 1 is written, another job takes frame 2 over and writes it."""

    class Writer(JoiningWriter):
        def write(self, request):
            if not Path("out/2.png").exists():
                Owners(home.owners).take(OTHER, SHOT, (2,), Existing.OVERWRITE)
                Path("out/2.png").write_text("newer")
            return super().write(request)

    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", Writer)
    monkeypatch.setattr("mesh.engines.output.writer_client.WriterClient", Writer)


def test_a_command_leaves_the_frames_that_were_taken_over_and_does_not_succeed(mesh, node, overtaken) -> None:
    outcome = mesh("submit", "triangle.gltf", "--frames", "1-2", "-o", "out/#.png", "--overwrite")

    assert (outcome.code, Path("out/2.png").read_text()) == (ExitCode.FRAMES_FAILED, "newer")
    assert "did not write frame 2, because job abab-abab took over" in outcome.out
    assert node.deliveries.reports[-1].frames == "1"

    kept = mesh("collect", "triangle", "-o", "out/#.png", "--skip-existing")
    assert "frame 2 belong to another job" in kept.err
    assert node.deliveries.reports[-1].frames == "1"

    assert mesh(*shlex.split(outcome.out.split("`")[3])[1:]).code == ExitCode.DONE
    assert Path("out/2.png").read_text().startswith("pixels of 2")


def test_the_python_client_does_the_same(mesh, node, home, overtaken) -> None:
    mesh("submit", "triangle.gltf", "--frames", "1-2", "--detach")
    with Client.connect(home) as client, pytest.raises(FramesTaken, match="frame 2"):
        client.collect("triangle", "out/#.png", overwrite=True)
    assert Path("out/2.png").read_text() == "newer"
    assert {report.copy for report in node.deliveries.reports} == {True}, "the node must never write there"


def test_names_that_a_node_is_going_to_write_are_not_taken_without_a_flag(mesh, node, home) -> None:
    for name in ("v1", "v2"):
        mesh("submit", "triangle.gltf", "--name", name, "--detach")
    change(node, "v1", delivery=DeliveryState.PENDING)
    Owners(home.owners).take(next(iter(node.details)).hex(), SHOT, (1,), Existing.REFUSE)

    assert "v1 (" in mesh("collect", "v2", "-o", "out/#.png").err
    with Client.connect(home) as client, pytest.raises(DestinationBusy):
        client.collect("v2", "out/#.png")
    assert files() == []
    assert mesh("collect", "v2", "-o", "out/#.png", "--overwrite").code == ExitCode.DONE


@pytest.mark.parametrize(
    ("state", "has_note", "waits"),
    [(JobState.RUNNING, True, True), (JobState.PAUSED, True, False), (JobState.DONE, False, False)],
)
def test_a_plate_that_another_job_is_replacing_is_not_uploaded_silently(
    mesh, node, home, state, has_note, waits
) -> None:
    mesh("submit", "triangle.gltf", "--name", "bg", "-o", "out/#.png")
    change(node, "bg", state=state)
    outcome = mesh("submit", "triangle.gltf", "--with", "out", "--dry-run")
    assert (outcome.code, "which bg has yet to write" in outcome.out + outcome.err) == (
        ExitCode.DONE,
        has_note,
    )

    first, scene = node.requests[0], Path("triangle.gltf").absolute()
    request = PendingRequest(
        "comp", "ada", str(scene), str(scene.parent), (1,), None, first.engine, first.options, extra=("out",)
    )
    stored = Request(bytes(32), RequestKind.JOB, 1, request)
    event = RequestAttempt(stored, spec_of(stored), NodeConfig(), home, None, lambda: True).run()
    assert (type(event), "when bg has written" in str(event)) == (Block if waits else Start, waits)


@pytest.mark.parametrize(("folder", "has_note"), [("out", True), ("final", False)])
def test_a_held_job_is_going_to_write_its_destination_but_not_its_copies(
    mesh, node, folder, has_note
) -> None:
    mesh("submit", "triangle.gltf", "--name", "bg", "-o", "out/#.png")
    destination = str(Path(folder, "#.png").absolute())
    change(node, "bg", state=JobState.DONE, delivery=DeliveryState.HELD, destination=destination)
    outcome = mesh("submit", "triangle.gltf", "--with", "out", "--dry-run")
    assert ("which bg has yet to write" in outcome.out + outcome.err) == has_note


def test_a_comp_does_not_take_the_old_plate_of_a_job_that_was_cancelled_or_resubmitted(mesh, node) -> None:
    comp = ("submit", "triangle.gltf", "--with", "out", "--after", "bg", "--dry-run")
    mesh("submit", "triangle.gltf", "--name", "bg", "-o", "out/#.png")
    change(node, "bg", state=JobState.CANCELLED)
    assert "which bg has yet to write" in mesh(*comp).err

    mesh("submit", "triangle.gltf", "--name", "again", "-o", "out/#.png", "--overwrite")
    change(node, "bg", delivery=DeliveryState.REPLACED, successor=list(node.details)[-1].hex())
    change(node, "again", state=JobState.RUNNING)
    assert mesh(*comp).code == ExitCode.USAGE
    change(node, "again", state=JobState.DONE, delivery=DeliveryState.DELIVERED)
    assert mesh(*comp).code == ExitCode.DONE


def test_a_dependency_that_is_added_later_comes_with_a_note_about_the_uploaded_files(mesh, node) -> None:
    mesh("submit", "triangle.gltf", "--detach")
    assert "keeps the files that were uploaded" in mesh("edit", "triangle", "--after", "bg").err
    assert "keeps the files" not in mesh("edit", "triangle", "--after", "none").err


def test_failed_frames_are_left_to_the_node(mesh, node) -> None:
    node.failing = {2}
    outcome = mesh("submit", "triangle.gltf", "--frames", "1-3")
    assert (node.deliveries.reports[-1].frames, node.deliveries.reports[-1].left) == ("1,3", "2")
    assert "fetch them with: mesh collect" in outcome.out, "the fake node takes nothing over"


def test_a_later_job_is_written_while_an_earlier_one_waits_and_then_cannot_start(
    mesh, node, monkeypatch
) -> None:
    mesh("submit", "triangle.gltf", "--name", "layout", "--detach")
    layout = next(iter(node.details.values())).status
    change(node, "layout", state=JobState.RUNNING)
    shutil.copy("triangle.gltf", "triangle.b.gltf")
    render = node.render

    def wait_for_layout(job, request) -> None:
        render(job, request)
        if request.name == "triangle":
            node.entries[job] = []
            after = (f"layout ({layout.short})",)
            change(
                node,
                "triangle",
                state=JobState.WAITING,
                frames_done=0,
                after=after,
                waiting="it starts after layout",
            )

    class Writer(JoiningWriter):
        def write(self, request):
            change(node, "layout", state=JobState.FAILED)
            return super().write(request)

    monkeypatch.setattr(node, "render", wait_for_layout)
    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", Writer)

    outcome = mesh("submit", "triangle.gltf", "triangle.b.gltf", "--format", "png")

    assert (outcome.code, files()) == (ExitCode.FRAMES_FAILED, ["renders/triangle.b.0001.png"])
    assert "] waiting: it starts after layout" in outcome.out
    assert "triangle: waiting for layout, which has failed" in outcome.err


def test_an_error_in_one_job_does_not_stop_the_others(mesh, node, monkeypatch) -> None:
    class Writer(JoiningWriter):
        def write(self, request):
            if ".b." not in request.name:
                raise OSError(None, "Input/output error")
            return super().write(request)

    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", Writer)
    shutil.copy("triangle.gltf", "triangle.b.gltf")

    outcome = mesh("submit", "triangle.gltf", "triangle.b.gltf", "--format", "png", "--json")

    assert (outcome.code, files()) == (ExitCode.REFUSED, ["renders/triangle.b.0001.png"])
    assert "Input/output error" in outcome.err + outcome.out
    events = [json.loads(line) for line in outcome.out.splitlines()]
    assert [one["job"] for one in events if one.get("event") == "frame"] == [list(node.details)[1].hex()]


def test_other_jobs_notifications_and_errors_are_not_shown_and_farm_events_only_once() -> None:
    kinds = ("notified", "notify-failed", "delivery-held", "watch", "node-down")
    events = tuple(EventStatus(number, 0, kind, "") for number, kind in enumerate(kinds, 1))
    shown: set[int] = set()
    filters = EventFilter(shown), EventFilter(shown)
    for one in filters:
        one.fresh((), job_status())
    assert [[event.kind for event in one.fresh(events, job_status())] for one in filters] == [
        ["node-down"],
        [],
    ]


def test_an_outdated_job_is_no_success_for_the_command_that_submitted_it(mesh, node, monkeypatch) -> None:
    class Writer(JoiningWriter):
        def write(self, request):
            change(node, "triangle", outdated="layout was resubmitted")
            return super().write(request)

    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", Writer)
    outcomes = mesh("submit", "triangle.gltf"), mesh("collect", "triangle", "-o", "copy")
    assert [one.code for one in outcomes] == [ExitCode.FRAMES_FAILED, ExitCode.DONE]
    assert all("triangle is outdated: layout was resubmitted" in one.out for one in outcomes)


@pytest.mark.parametrize("flag", ["--deliver", "--skip-existing"])
def test_collect_reports_an_outdated_job_even_if_it_writes_nothing_itself(
    mesh, node, monkeypatch, flag
) -> None:
    monkeypatch.setattr("mesh.jobs.results.outputs.is_complete", Path.exists)
    mesh("submit", "triangle.gltf")
    change(node, "triangle", outdated="layout was resubmitted")
    assert "triangle is outdated: layout was resubmitted" in mesh("collect", "triangle", flag).err


def test_a_command_fails_if_a_later_job_has_an_extra_file_of_its_frames(
    mesh, node, home, monkeypatch
) -> None:
    class Writer(JoiningWriter):
        def write(self, request):
            (folder,) = home.owners.iterdir()
            Owners(home.owners).take("cd" * 32, replace(SHOT, stem="v2.#"), (1,), Existing.OVERWRITE)
            for number in "12":
                mark(folder / number, "mask1.png", 1)
            return super().write(request)

    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", Writer)
    outcome = mesh("submit", "triangle.gltf", "-o", "out/#.png")
    assert (outcome.code, "all files of frame 1" in outcome.out) == (ExitCode.FRAMES_FAILED, True)
