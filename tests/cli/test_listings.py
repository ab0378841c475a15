"""What is there to see: nodes, jobs, the mesh, the attempts at a frame; for people and as JSON."""

from __future__ import annotations

import json
from dataclasses import replace

import pytest

from mesh.api.bodies.core import AttemptEntry, JobAction
from mesh.api.older_nodes import with_problems
from mesh.errors import ExitCode
from mesh.model.ids import JobId
from mesh.model.status import NodeState
from tests.support.command_line import Mesh, one_sentence
from tests.support.fake_service import FakeService
from tests.support.statuses import activity, event, job_status, mesh_status, node_status

pytest_plugins = ("tests.support.cli_fixtures",)


@pytest.fixture
def busy(service: FakeService) -> FakeService:
    """A mesh of three, one of them dead, with a job under way."""
    service.shown = mesh_status(
        nodes=(
            node_status("render1", is_me=True, rtt_ms=None, activities=(activity(12, 0.5),), frames_done=11),
            node_status("render2", load=0.5),
            node_status("render3", state=NodeState.DEAD, seen_seconds=140.0),
        ),
        jobs=(job_status("still-life", done=11, total=24),),
        events=(event(1, "render3 died: it stopped answering", kind="node-down"),),
    )
    return service


def test_nodes_are_listed_with_what_each_is_rendering(
    mesh: Mesh, busy: FakeService, node: FakeService
) -> None:
    outcome = mesh("nodes")
    assert outcome.code == 0
    table, _, problem = outcome.out.partition("[needs you] ")
    assert [line.split()[0] for line in table.splitlines()] == ["node", "render1", "render2", "render3"]
    assert problem.startswith("render3: it stopped answering")
    assert "still-life, frame 12" in outcome.out
    assert "last seen 2:20 ago" in outcome.out


def test_one_node_is_shown_in_full(mesh: Mesh, busy: FakeService, node: FakeService) -> None:
    outcome = mesh("nodes", "render1")
    assert busy.shown.nodes[0].node in outcome.out
    assert "still-life, frame 12" in outcome.out
    assert "works for  any job" in outcome.out


def test_an_exclusive_node_says_for_whom_it_renders(mesh: Mesh, busy: FakeService, node: FakeService) -> None:
    first, *others = busy.shown.nodes
    busy.shown = replace(busy.shown, nodes=(replace(first, exclusive=True), *others))
    assert "works for  only jobs that ask for it or its tags" in mesh("nodes", "render1").out


def test_a_certificate_that_ends_soon_is_told_wherever_its_node_is_shown(
    mesh: Mesh, busy: FakeService, node: FakeService
) -> None:
    first, *others = busy.shown.nodes
    sentence = "the certificate of render1 expires on 2030-04-01"
    busy.shown = with_problems(replace(busy.shown, nodes=(replace(first, key_trouble=sentence), *others)))
    for command in (("nodes",), ("nodes", "render1"), ("status", "--once")):
        assert sentence in mesh(*command).out


def test_jobs_are_listed(mesh: Mesh, busy: FakeService, node: FakeService) -> None:
    outcome = mesh("jobs")
    assert "still-life" in outcome.out
    assert "11/24" in outcome.out


@pytest.mark.parametrize("command", ["nodes", "jobs", "status"])
def test_every_listing_is_json_for_the_asking(
    mesh: Mesh, busy: FakeService, node: FakeService, command: str
) -> None:
    listed = json.loads(mesh(command, "--json").out)
    if command == "status":
        assert listed["nodes"][0]["name"] == "render1"
    else:
        assert listed[0]["name"] in ("render1", "still-life")


def test_status_away_from_a_terminal_is_printed_once_and_plainly(
    mesh: Mesh, busy: FakeService, node: FakeService
) -> None:
    outcome = mesh("status")
    assert outcome.code == 0
    assert "render3" in outcome.out
    assert "\x1b" not in outcome.out


def test_an_invite_can_be_piped_on(mesh: Mesh, node: FakeService) -> None:
    outcome = mesh("invite", "--uses", "3", "--hours", "2")
    assert outcome.out == "invite-artist-3-2\n"
    assert "`mesh join --code`" in outcome.err


def test_an_invite_as_json_says_what_it_is_good_for(mesh: Mesh, node: FakeService) -> None:
    outcome = mesh("invite", "--uses", "3", "--hours", "2", "--json")
    assert json.loads(outcome.out) == {
        "code": "invite-artist-3-2",
        "role": "artist",
        "uses": 3,
        "hours": 2.0,
    }


def test_detaching_as_json_names_the_job(mesh: Mesh, node: FakeService) -> None:
    told = json.loads(mesh("submit", "triangle.gltf", "--detach", "--json").out)
    assert told["event"] == "submitted"
    assert told["job"].startswith(told["short"][:4])


def test_leaving_stops_the_node(mesh: Mesh, node: FakeService) -> None:
    assert mesh("leave").code == 0
    assert node.left


@pytest.mark.parametrize(
    ("arguments", "sentence"),
    [
        (["nodes", "nobody"], "No node is called 'nobody'."),
        (["show", "nothing"], "No job is called 'nothing'."),
        (["collect", "nothing"], "No job is called 'nothing'."),
        (["cancel", "nothing"], "No job is called 'nothing'."),
    ],
)
def test_an_unknown_node_or_job_is_named(
    mesh: Mesh, node: FakeService, arguments: list[str], sentence: str
) -> None:
    outcome = mesh(*arguments)
    assert outcome.code == ExitCode.USAGE
    assert one_sentence(outcome).startswith(sentence)


def test_several_jobs_are_steered_at_once_each_of_them_once(mesh: Mesh, node: FakeService) -> None:
    for name in ("one", "two", "three"):
        mesh("submit", "triangle.gltf", "--detach", "--name", name)
    jobs = {detail.status.name: job for job, detail in node.details.items()}
    outcome = mesh("cancel", "one", jobs["two"].hex(), "one")
    assert [line.split()[0] for line in outcome.out.splitlines()] == ["one", "two"]
    assert node.acts == [(jobs["one"], JobAction.CANCEL), (jobs["two"], JobAction.CANCEL)]


def test_nothing_is_done_to_any_job_where_a_name_is_wrong(mesh: Mesh, node: FakeService) -> None:
    mesh("submit", "triangle.gltf", "--detach")
    outcome = mesh("cancel", "triangle", "nothing", "nobody")
    assert outcome.code == ExitCode.USAGE
    assert [line.split(".")[0] for line in outcome.err.splitlines()] == [
        "mesh: No job is called 'nothing'",
        "mesh: No job is called 'nobody'",
    ]
    assert node.acts == []


def test_every_constraint_that_was_set_is_shown_and_no_other(mesh: Mesh, node: FakeService) -> None:
    mesh("submit", "triangle.gltf", "--detach")
    assert "  policy    default settings\n" in mesh("show", "triangle").out
    (detail,) = node.details.values()
    status = replace(
        detail.status,
        priority=3,
        category="film",
        tags=("gpu", "fast"),
        on=("render1", "render2"),
        memory_bytes=16_000_000_000,
        excluded=("render3",),
        blocked=("render4",),
        after=("layout (7f3a-91c2)",),
        limit="1-50",
        order="scattered",
        chunk=4,
    )
    node.details[JobId(bytes.fromhex(status.job))] = replace(detail, status=status)
    (policy,) = (line for line in mesh("show", "triangle").out.splitlines() if line.startswith("  policy"))
    assert policy == (
        "  policy    priority 3, category film, only nodes tagged gpu and fast, only on render1 or render2, only nodes "
        "with 16.0 GB of memory, not on render3, blocked after failures: render4, after layout (7f3a-91c2), only "
        "frames 1-50 for now, frames scattered, at most 4 frames assigned at a time"
    )


def test_the_attempts_at_a_job_are_shown_with_the_last_words_of_those_that_failed(
    mesh: Mesh, node: FakeService
) -> None:
    mesh("submit", "triangle.gltf", "--frames", "1-3", "--detach")
    log = node.keep("".join(f"line {number}\n" for number in range(1, 31)).encode())
    node.tried = [
        AttemptEntry(2, 0, 40, 40, "render2", 0.0, "the renderer was ended by SIGKILL", log, True),
        AttemptEntry(2, 8, 16, 40, "render3", 0.0, "no progress for 600 s", None, False),
        AttemptEntry(2, 0, 40, 40, "render1", 12.0, None, None, False),
    ]
    job = mesh("jobs", "--json")
    short_id = json.loads(job.out)[0]["short"]

    outcome = mesh("logs", "triangle", "2", "--lines", "2")
    assert outcome.out.splitlines() == [
        "frame 2 failed on render2 (before the last retry): the renderer was ended by SIGKILL",
        "    ... 28 earlier lines omitted; --lines 0 shows them",
        "    line 29",
        "    line 30",
        "",
        "frame 2, buckets 8-15 of 40, failed on render3: no progress for 600 s",
        "    (the renderer printed nothing)",
        "frame 2 rendered by render1 in 12 s",
    ]
    whole = mesh("logs", "triangle", "--lines", "0").out
    assert "    line 1\n" in whole
    assert "rendered by" not in whole
    assert whole.endswith("2 failed attempts; no frame has failed permanently.\n")
    detail = node.details[job_id := next(iter(node.details))]
    node.details[job_id] = replace(detail, status=replace(detail.status, frames_failed=1))
    whole = mesh("logs", "triangle", "--lines", "0").out
    assert whole.endswith(f"2 failed attempts. Retry the failed frames with: mesh retry {short_id}\n")
    assert json.loads(mesh("logs", "triangle", "--json").out)[0]["text"].endswith("line 30\n")
    assert mesh("logs", "triangle", "3").out.endswith("has no finished attempt yet.\n")


def test_a_log_that_is_nowhere_is_said_to_be(mesh: Mesh, node: FakeService) -> None:
    mesh("submit", "triangle.gltf", "--detach")
    node.tried = [AttemptEntry(1, 0, 40, 40, "render2", 0.0, "it broke", node.keep(b"words"), False)]
    node.gone = True
    assert "    (Frame 1 is not available now" in mesh("logs", "triangle").out


def test_logs_prints_the_same_advice_once(mesh: Mesh, node: FakeService) -> None:
    mesh("submit", "triangle.gltf", "--frames", "1-3", "--detach")
    reason = "It failed. If it needs a server, add the server's TCP port to `ports` under [engines.command.paint] in mesh.toml."
    node.tried = [
        AttemptEntry(frame, 0, 40, 40, "render2", 0.0, reason, node.keep(b"frame %d" % frame), False)
        for frame in (1, 2, 3)
    ]

    printed = mesh("logs", "triangle").out
    assert printed.count(reason) == 1
    assert "frame 3 failed on render2: the same reason as for frame 1 above\n    frame 3" in printed
