"""The endpoints that submit an uploaded file."""

from __future__ import annotations

from mesh.api.bodies.core import Nothing
from mesh.api.bodies.plans import PlanSummary
from mesh.api.bodies.projects import (
    OutlineRequest,
    ProjectJob,
    ProjectJobRequest,
    ProjectOutline,
    UploadedProject,
)
from mesh.jobs.spec.job_spec import JobSpec
from mesh.jobs.spec.json_specs import spec_from_json
from mesh.server.handlers import Call
from mesh.server.route import BYTES, Query, Route, Web


async def upload_project(call: Call) -> UploadedProject:
    return await call.service.projects.receive(call.query["name"], call.body)


async def submit_project(call: Call) -> ProjectJob:
    return await call.service.projects.submit(call.path["project"], call.body, call.visitor)


async def submit_project_spec(call: Call) -> PlanSummary:
    query = call.query
    return await call.service.projects.submit_spec(
        call.path["project"],
        call.body,
        call.visitor,
        query["submitter"],
        keep=bool(query["keep"]),
        dry_run=bool(query["dry_run"]),
    )


async def outline_project(call: Call) -> ProjectOutline:
    return await call.service.projects.outline(call.path["project"], call.body.file, call.visitor)


async def discard_project(call: Call) -> Nothing:
    call.service.projects.discard(call.path["project"])
    return Nothing()


PROJECT_ROUTES: tuple[Route, ...] = (
    Route(
        "upload_project",
        "POST",
        "/v1/projects",
        "Upload a scene file that needs no other files, a zip of a project, an archive, a sound, subtitles or a font. The node keeps it for an hour.",
        upload_project,
        UploadedProject,
        query=(Query("name", str, "", "The file's name, such as `shot.blend` or `film.zip`."),),
        body=BYTES,
        web=Web.ARTIST,
    ),
    Route(
        "submit_project",
        "POST",
        "/v1/projects/{project}/jobs",
        "Check a scene of an uploaded project and submit it. The scene cannot use files outside the upload.",
        submit_project,
        ProjectJob,
        body=ProjectJobRequest,
        web=Web.ARTIST,  # the service checks the options, once it knows the scene's engine
    ),
    Route(
        "submit_project_spec",
        "POST",
        "/v1/projects/{project}/submissions",
        "Plan and submit scenes of an uploaded project, or an uploaded archive, with any options of `mesh submit`.",
        submit_project_spec,
        PlanSummary,
        query=(
            Query("submitter", str, "", "As user@host. The default is the user who runs the node."),
            Query(
                "keep",
                int,
                0,
                "1 keeps the upload for further jobs. It is always kept if nothing is submitted.",
                high=1,
            ),
            Query("dry_run", int, 0, "1 returns the plan, and submits nothing.", high=1),
        ),
        body=JobSpec,
        read_body=spec_from_json,
        web=Web.ARTIST,  # the service checks each field's permission
    ),
    Route(
        "outline_project",
        "POST",
        "/v1/projects/{project}/outline",
        "List the scenes, cameras and view layers in a file of an uploaded project.",
        outline_project,
        ProjectOutline,
        body=OutlineRequest,
        web=Web.ARTIST,
    ),
    Route(
        "discard_project",
        "POST",
        "/v1/projects/{project}/discard",
        "Delete an uploaded project.",
        discard_project,
        Nothing,
        web=Web.ARTIST,
    ),
)
