"""Commands that end before their job: by Ctrl-C, by a closed pipe, or because the node died."""

from __future__ import annotations

import errno
import os
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import contextmanager, redirect_stderr, redirect_stdout
from dataclasses import replace
from pathlib import Path

import pytest

from mesh.api.errors import NodeGone
from mesh.cli.following.follow import follow
from mesh.cli.following.following import Following
from mesh.cli.following.line_report import LineReport
from mesh.config.paths import Paths
from mesh.control.client import Client
from mesh.engines.output.writer_client import WriterDied
from mesh.engines.protocol import WriteFrame, Written
from mesh.errors import ExitCode
from mesh.jobs.results.outputs import parse_output
from tests.support.command_line import Mesh, files, one_sentence
from tests.support.fake_service import FakeService
from tests.support.joining_writer import JoiningWriter
from tests.support.statuses import job_status

pytest_plugins = ("tests.support.cli_fixtures",)


def write_with_age(name: str, monkeypatch: pytest.MonkeyPatch, *, days: int) -> Path:
    """Write a file that is so much older than the fake node's jobs. That node takes no baseline."""
    file = Path(name)
    file.write_text("earlier")
    os.utime(file, (job_status().submitted_ms / 1000 - days * 86400,) * 2)
    # A change time cannot be set.
    monkeypatch.setattr("mesh.cli.jobs.older_files.change_times_ns", lambda status: (status.st_mtime_ns,) * 2)
    return file


def test_an_interrupted_command_away_from_a_terminal_detaches_and_prints_how_to_collect(
    mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch
) -> None:
    interrupted = JoiningWriter()
    interrupted.error = KeyboardInterrupt()  # type: ignore[assignment]
    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", lambda **_: interrupted)

    outcome = mesh("submit", "triangle.gltf", "-o", "out")

    assert outcome.code == ExitCode.INTERRUPTED
    assert node.acts == []
    assert files() == []
    command = outcome.out.rpartition("with: mesh ")[2].split()
    assert command[0] == "collect"
    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", JoiningWriter)
    assert mesh(*command).code == ExitCode.DONE
    assert files() == ["out/triangle.0001.exr", "out/triangle.0001.png"]


@pytest.mark.parametrize(
    "end",
    [
        "--detach",
        KeyboardInterrupt(),
        NodeGone(reason="Connection refused", logs="/data/logs"),
        OSError(errno.ENOSPC, "No space left on device"),
        WriterDied(what="frame 1", how="status -9"),
    ],
    ids=lambda end: type(end).__name__,
)
def test_what_is_proposed_after_overwrite_leaves_no_frame_of_an_earlier_render(
    mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch, end: str | Exception
) -> None:
    old = write_with_age("old.png", monkeypatch, days=1)
    writer = JoiningWriter(error=None if isinstance(end, str) else end)
    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", lambda **_: writer)

    outcome = mesh(
        "submit", "triangle.gltf", "-o", "old.png", "--overwrite", *([] if writer.error else [str(end)])
    )

    said, writer.error = outcome.out + outcome.err, None
    assert "--skip-existing" not in said
    assert mesh(*re.findall(r"mesh (collect [^`\n]+)", said)[-1].split()).code == ExitCode.DONE
    assert old.read_bytes().startswith(b"pixels of 1")


def test_the_proposed_command_keeps_a_file_that_is_newer_than_the_job(
    mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch
) -> None:
    output = mesh("submit", "triangle.gltf", "-o", "new.png", "--overwrite", "--detach").out
    new = write_with_age("new.png", monkeypatch, days=-1)

    outcome = mesh(*output.rpartition("with: mesh ")[2].split())

    assert ("may be newer" in outcome.err, new.read_text()) == (True, "earlier")


@pytest.mark.parametrize("end", [KeyboardInterrupt(), WriterDied(what="frame 1", how="status -9")], ids=repr)
def test_the_proposed_command_completes_a_frame_of_which_one_file_was_written(
    mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch, end: BaseException
) -> None:
    class StoppingWriter(JoiningWriter):
        def write(self, request: WriteFrame) -> Written:
            super().write(replace(request, files=request.files[:1]))
            raise end

    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", StoppingWriter)
    outcome = mesh("submit", "triangle.gltf", "-o", "out", "--overwrite")
    assert files() == ["out/triangle.0001.exr"]

    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", JoiningWriter)
    outcome = mesh(*re.findall(r"mesh (collect [^`\n]+)", outcome.out + outcome.err)[-1].split())

    assert files() == ["out/triangle.0001.exr", "out/triangle.0001.png"], outcome.err


def test_a_mesh_that_ends_with_its_command_leaves_nothing_to_collect(
    mesh: Mesh,
    node: FakeService,
    home: Paths,
    monkeypatch: pytest.MonkeyPatch,
    capfd: pytest.CaptureFixture[str],
) -> None:
    """As in the demo."""
    mesh("submit", "triangle.gltf", "--detach")
    (job,) = node.details
    interrupted = JoiningWriter()
    interrupted.error = KeyboardInterrupt()  # type: ignore[assignment]
    pattern = parse_output("out", "triangle", (), 1)
    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", lambda **_: interrupted)
    monkeypatch.setattr("mesh.cli.following.interrupting._can_ask", lambda: True)

    with Client.connect(home) as client:
        report = LineReport(str(pattern), 1)
        code = follow(Following(client, job.hex(), (1,), pattern, report, None, whole_mesh=True))

    assert code is ExitCode.INTERRUPTED
    said = capfd.readouterr().out
    assert f"the nodes stop with this command; the frames written so far are in {pattern}" in said
    assert "mesh collect" not in said


@pytest.mark.parametrize(
    ("arguments", "code", "words"),
    [
        (("jobs",), ExitCode.DONE, ""),
        (
            ("submit", "triangle.gltf", "-o", "a b", "--view", "filmic", "--format", "exr"),
            ExitCode.INTERRUPTED,
            "-o 'a b' --format exr --view filmic --skip-existing",
        ),
    ],
)
def test_who_stops_reading_ends_a_command_without_a_traceback_and_a_job_goes_on(
    node: FakeService, home: Paths, arguments: tuple[str, ...], code: ExitCode, words: str
) -> None:
    reader, output = os.pipe()
    os.close(reader)

    command = (sys.executable, "-m", "mesh.cli", *arguments)
    done = subprocess.run(command, stdout=output, stderr=subprocess.PIPE, text=True, check=False)
    os.close(output)

    assert done.returncode == code
    assert done.stderr.strip().endswith(words)
    lines = [
        line for line in done.stderr.splitlines() if line != "Scanning triangle.gltf."
    ]  # only if that is slow
    assert len(lines) == (1 if words else 0)
    assert node.acts == []


def test_when_the_node_dies_the_command_says_how_to_fetch_the_frames(
    mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch
) -> None:
    def gone(*_: object) -> None:
        raise NodeGone(reason="Connection refused", logs="/data/logs")

    monkeypatch.setattr("mesh.cli.following.follow.Collector.steps", gone)

    outcome = mesh("submit", "triangle.gltf", "-o", "out")

    assert outcome.code == ExitCode.NO_MESH
    assert "stopped answering: Connection refused" in outcome.err
    assert outcome.err.rstrip().endswith(" -o out --skip-existing")


def test_an_answer_that_is_none_is_asked_for_again(
    mesh: Mesh, node: FakeService, monkeypatch: pytest.MonkeyPatch
) -> None:
    writer = JoiningWriter()
    writer.error = KeyboardInterrupt()  # type: ignore[assignment]
    answers = iter(["x", "", "cancel"])
    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", lambda **_: writer)
    monkeypatch.setattr("mesh.cli.following.interrupting._can_ask", lambda: True)
    monkeypatch.setattr("click.prompt", lambda *_, **__: next(answers))

    mesh("submit", "triangle.gltf")

    assert [action for _, action in node.acts] == ["cancel"]


@pytest.mark.parametrize(
    ("where", "said"),
    [
        ("mesh.jobs.planning.inspecting.prepare", "Interrupted: nothing was submitted."),
        ("mesh.control.client.Client.put_blob", "Interrupted: nothing was submitted."),
        ("mesh.control.client.Client.submit", "Interrupted while submitting. Run `mesh jobs` to see"),
    ],
    ids=["looking through the scene", "storing it", "submitting"],
)
@pytest.mark.parametrize("options", [(), ("--detach",)], ids=["watched", "detached"])
def test_ctrl_c_before_there_is_a_job_says_so(
    mesh: Mesh,
    node: FakeService,
    monkeypatch: pytest.MonkeyPatch,
    where: str,
    said: str,
    options: tuple[str, ...],
) -> None:
    def interrupted(*_: object, **__: object) -> None:
        raise KeyboardInterrupt

    monkeypatch.setattr(where, interrupted)
    outcome = mesh("submit", "triangle.gltf", *options)
    assert outcome.code == ExitCode.INTERRUPTED
    assert one_sentence(outcome).startswith(said)
    assert not node.submitted


@pytest.mark.parametrize(
    ("answer", "code", "cancelled"),
    [("c", ExitCode.INTERRUPTED, True), ("d", ExitCode.INTERRUPTED, False), ("g", ExitCode.DONE, False)],
)
def test_ctrl_c_on_a_terminal_asks_what_to_do(
    mesh: Mesh,
    node: FakeService,
    monkeypatch: pytest.MonkeyPatch,
    answer: str,
    code: ExitCode,
    cancelled: bool,
) -> None:
    writer = JoiningWriter()
    writer.error = KeyboardInterrupt()  # type: ignore[assignment]

    def reply(*_: object, **__: object) -> str:
        writer.error = None
        return answer

    monkeypatch.setattr("mesh.cli.following.follow.WriterClient", lambda **_: writer)
    monkeypatch.setattr("mesh.cli.following.interrupting._can_ask", lambda: True)
    monkeypatch.setattr("click.prompt", reply)

    outcome = mesh("submit", "triangle.gltf", "--frames", "1-2")

    assert outcome.code == code
    assert [action for _, action in node.acts] == (["cancel"] if cancelled else [])
    assert len(files()) == (4 if code == ExitCode.DONE else 0)
    assert ("mesh collect " in outcome.out + outcome.err) == (code == ExitCode.INTERRUPTED)


@contextmanager
def output_without_reader() -> Iterator[None]:
    reader, writer = os.pipe()
    os.close(reader)
    with open(writer, "w", encoding="utf-8") as pipe, redirect_stdout(pipe), redirect_stderr(pipe):
        yield


def test_a_closed_pipe_neither_skips_work_nor_hides_a_failure(mesh: Mesh, node: FakeService) -> None:
    for name in ("one", "two"):
        mesh("submit", "triangle.gltf", "--name", name, "--detach")
    Path("package").mkdir()
    Path("package/ASSETMAP.xml").write_text("damaged")

    with output_without_reader():
        cancelled = mesh("cancel", "one", "two")
    with output_without_reader():
        verified = mesh("verify", "package")

    assert (cancelled.code, len(node.acts), verified.code) == (ExitCode.DONE, 2, ExitCode.FRAMES_FAILED)


def test_an_endless_listing_ends_with_its_reader(mesh: Mesh, node: FakeService) -> None:
    with output_without_reader():
        assert mesh("status", "--json", "--follow").code == ExitCode.DONE
