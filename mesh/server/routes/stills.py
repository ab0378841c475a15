"""The endpoints that finish, continue and show a progressive still."""

from __future__ import annotations

from collections.abc import AsyncGenerator

from mesh.api.bodies.stills import ContinueRequest
from mesh.model.previews import PREVIEW_SIDE
from mesh.model.status import JobStatus
from mesh.server.handlers import Call
from mesh.server.route import BYTES, Content, Query, Route, Web


async def finish_still(call: Call) -> JobStatus:
    job = call.job()
    await call.service.stills.finish(job)
    return call.service.job(job).status


async def continue_still(call: Call) -> JobStatus:
    job = call.job()
    await call.service.stills.resume(job, call.body)
    return call.service.job(job).status


async def still_pixels(call: Call) -> Content:
    return Content(_once(await call.service.stills.pixels(call.job())))


async def still_image(call: Call) -> Content:
    image = await call.service.stills.image(call.job())
    caching = "private, max-age=60" if call.query["version"] else "no-store"
    return Content(_once(image), "image/jpeg", {"Cache-Control": caching})


async def _once(data: bytes) -> AsyncGenerator[bytes, None]:
    yield data


STILL_ROUTES = (
    Route(
        "finish_still",
        "POST",
        "/v1/jobs/{id}/finish",
        "Stop a progressive still, and post-process the samples that it has.",
        finish_still,
        JobStatus,
        web=Web.ARTIST,
    ),
    Route(
        "continue_still",
        "POST",
        "/v1/jobs/{id}/continue",
        "Add samples to a progressive still that has stopped. The new frame replaces the old one, as after a rerender.",
        continue_still,
        JobStatus,
        body=ContinueRequest,
        web=Web.ARTIST,
    ),
    Route(
        "still_pixels",
        "GET",
        "/v1/jobs/{id}/still/pixels",
        "Get a progressive still's current picture without post-processing: four uint32 (0, 0, width, height), then "
        "linear, premultiplied RGBA as float32, row by row from the top. All numbers are little-endian.",
        still_pixels,
        BYTES,
        web=Web.VIEWER,
    ),
    Route(
        "still_image",
        "GET",
        "/v1/jobs/{id}/still/image",
        f"Get that picture as a JPEG of at most {PREVIEW_SIDE} pixels a side, in the job's view transform.",
        still_image,
        BYTES,
        query=(
            Query(
                "version",
                str,
                "",
                "The job's `progressive.version`. With it, the image may be cached for a minute.",
            ),
        ),
        media_type="image/jpeg",
        web=Web.VIEWER,
    ),
)
