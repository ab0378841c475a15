"""The endpoints that submit an uploaded file."""

from __future__ import annotations

from mesh.api.bodies.core import Nothing
from mesh.api.bodies.projects import ProjectJob, ProjectJobRequest, UploadedProject
from mesh.server.handlers import Call
from mesh.server.route import BYTES, Query, Route, Web


async def upload_project(call: Call) -> UploadedProject:
    return await call.service.projects.receive(call.query["name"], call.body)


async def submit_project(call: Call) -> ProjectJob:
    return await call.service.projects.submit(call.path["project"], call.body, call.visitor)


async def discard_project(call: Call) -> Nothing:
    call.service.projects.discard(call.path["project"])
    return Nothing()


PROJECT_ROUTES: tuple[Route, ...] = (
    Route(
        "upload_project",
        "POST",
        "/v1/projects",
        "Upload a scene file that needs no other files, or a zip of a project. The node keeps it for an hour.",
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
        "discard_project",
        "POST",
        "/v1/projects/{project}/discard",
        "Delete an uploaded project.",
        discard_project,
        Nothing,
        web=Web.ARTIST,
    ),
)
