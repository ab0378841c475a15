"""The endpoints for files that a job's frames wait for."""

from __future__ import annotations

from mesh.api.bodies.missing import FileDecision, FilesDecided, MissingList
from mesh.server.checks import check_file_decision
from mesh.server.handlers import Call
from mesh.server.route import Route, Web


async def missing_files(call: Call) -> MissingList:
    return call.service.supplier.missing(call.job())


async def decide_files(call: Call) -> FilesDecided:
    return await call.service.supplier.decide(call.job(), call.body)


MISSING_FILE_ROUTES: tuple[Route, ...] = (
    Route(
        "missing_files",
        "GET",
        "/v1/jobs/{id}/missing-files",
        "List the files that frames of a job wait for because they were not uploaded.",
        missing_files,
        MissingList,
        web=Web.VIEWER,
    ),
    Route(
        "decide_files",
        "POST",
        "/v1/jobs/{id}/missing-files",
        "Upload such files from the node's machine, or have the frames rendered without them.",
        decide_files,
        FilesDecided,
        body=FileDecision,
        web=Web.ARTIST,
        web_check=check_file_decision,
    ),
)
