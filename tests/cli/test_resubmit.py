"""The same job once more: what stays as it was, and what becomes of the old one."""

from __future__ import annotations

from dataclasses import replace

from mesh.control.terms import JobTerms
from mesh.errors import ExitCode
from mesh.model.ids import JobId
from mesh.model.status import JobState
from tests.support.command_line import Mesh, files
from tests.support.fake_service import FakeService

pytest_plugins = ("tests.support.cli_fixtures",)


def submitted(mesh: Mesh, node: FakeService, **treatment: object) -> JobId:
    """A job that waits, and is treated like that."""
    mesh("submit", "triangle.gltf", "--frames", "1-4", "--seed", "7", "--detach")
    (job,) = node.details
    status = replace(node.details[job].status, state=JobState.WAITING, **treatment)  # type: ignore[arg-type]
    node.details[job] = replace(node.details[job], status=status)
    return job


def test_it_is_the_same_scene_rendered_alike_and_treated_as_the_old_job_was(
    mesh: Mesh, node: FakeService
) -> None:
    old = submitted(
        mesh, node, priority=4, tags=("gpu",), order="scattered", after=("layout (fd) (7f3a-91c2)",)
    )

    outcome = mesh("resubmit", "triangle")

    assert outcome.code == ExitCode.DONE, outcome.err
    first, second = node.requests
    assert replace(second, terms=first.terms) == first
    assert second.terms == JobTerms(priority=4, tags=("gpu",), order=second.terms.order, after=("7f3a-91c2",))
    assert second.terms.order.value == "scattered"
    assert [(job, action.value) for job, action in node.acts] == [(old, "cancel")]
    assert mesh(*outcome.out.rpartition("with: mesh ")[2].split()).code == ExitCode.DONE
    assert len(files()) == 8


def test_some_of_its_frames_may_be_enough(mesh: Mesh, node: FakeService) -> None:
    submitted(mesh, node)
    assert mesh("resubmit", "triangle", "--frames", "3-4").code == ExitCode.DONE
    assert node.requests[-1].frames == (3, 4)
