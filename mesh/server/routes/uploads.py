"""The endpoints through which the node reads a scene from this machine's disk."""

from __future__ import annotations

from mesh.api.bodies.uploads import MAX_FILE_LIST, UploadRequest, UploadStatus
from mesh.config.web import WebPermission
from mesh.server.checks import needs
from mesh.server.handlers import Call
from mesh.server.route import Route, Web


async def start_upload(call: Call) -> UploadStatus:
    return await call.service.uploads.start(call.body)


async def upload(call: Call) -> UploadStatus:
    return await call.service.uploads.poll(call.path["upload"])


UPLOAD_ROUTES: tuple[Route, ...] = (
    Route(
        "start_upload",
        "POST",
        "/v1/uploads",
        "Have the node store a scene from files on its machine. Unchanged files are not read again.",
        start_upload,
        UploadStatus,
        body=UploadRequest,
        max_body=MAX_FILE_LIST,
        web=Web.ARTIST,
        web_check=needs(WebPermission.FILES),
    ),
    Route(
        "upload",
        "GET",
        "/v1/uploads/{upload}",
        "Get the progress of an upload. The response comes when the upload ends, or after half a second.",
        upload,
        UploadStatus,
        web=Web.ARTIST,
        web_check=needs(WebPermission.FILES),
    ),
)
