"""The film endpoints of the control API."""

from __future__ import annotations

from functools import partial

import trio

from mesh.api.bodies.core import LONG_WAIT
from mesh.api.bodies.films import (
    FilmList,
    FilmStatus,
    FilmUpdate,
    FilmUpdateRequest,
    OlderSaves,
    SaveQuestion,
    ShotDetail,
)
from mesh.api.bodies.web import WebRole
from mesh.config.web import WebPermission
from mesh.jobs.shots.history import ShotHistory
from mesh.server.handlers import Call
from mesh.server.route import BYTES, Content, Query, Route, Web
from mesh.server.routes.previews import attachment
from mesh.services.shots.update_task import UpdateMode


def _role(call: Call) -> WebRole | None:
    return call.visitor.role if call.visitor else None


async def films(call: Call) -> FilmList:
    return await call.service.shots.films.films(call.query["wait"])


async def film(call: Call) -> FilmStatus:
    service = call.service.shots.films
    return await service.film(call.path["film"], call.query["known"], call.query["wait"], _role(call))


async def shot(call: Call) -> ShotDetail:
    return await call.service.shots.films.shot(call.path["shot"], call.query["wait"], _role(call))


async def older_saves(call: Call) -> OlderSaves:
    return await call.service.shots.films.older_saves(set(call.body.jobs), call.query["wait"], _role(call))


async def _compared_shot(call: Call, shot: str) -> ShotHistory:
    return call.service.shots.films.as_compared(await call.rendered_shot(shot))


async def download_shot(call: Call) -> Content:
    await call.service.shots.films.compare({call.path["shot"]})
    history, frames = await _compared_shot(call, call.path["shot"]), await call.service.shot_frames()
    return attachment(await frames.archive(history, "", (), may_lack=True))


async def download_film(call: Call) -> Content:
    are_all_known = await call.service.shots.films.compare_film(call.path["film"])
    entries = await call.service.shots.films.shots_of(call.path["film"])
    frames, shots = await call.service.shot_frames(), [entry.status for entry in entries]
    name, history_of = entries[0].film.name, partial(_compared_shot, call)
    return attachment(await frames.film_archive(name, shots, history_of, are_all_known=are_all_known))


async def start_update(call: Call, mode: UpdateMode) -> FilmUpdate:
    service = call.service.shots
    shots = await service.films.to_update(
        call.path["film"], call.body.shots, is_preview=mode is UpdateMode.PREVIEW
    )
    service.updates.start(shots, call.visitor.allowed if call.visitor else tuple(WebPermission), mode)
    with trio.move_on_after(call.query["wait"]):
        await service.updates.wait(shots, mode)
    return FilmUpdate(service.updates.statuses(shots, mode))


async def update_film(call: Call) -> FilmUpdate:
    return await start_update(call, UpdateMode.UPDATE)


UPDATE_WAIT = Query(
    "wait",
    float,
    0.0,
    "How long to wait until the shots are submitted, in seconds. The node continues after that.",
    high=LONG_WAIT,
)
_CHECK_WAIT = Query(
    "wait",
    float,
    0.0,
    "How long to wait until no shot `is_checking`, in seconds. Without it, ask again for the result.",
    high=LONG_WAIT,
)

FILM_ROUTES = (
    Route(
        "films",
        "GET",
        "/v1/films",
        "List the films that this machine keeps. No file is compared.",
        films,
        FilmList,
        query=(
            Query(
                "wait",
                float,
                0.0,
                "How long to wait for the records, in seconds. Without it, the list is only a sketch from the recipes.",
                high=LONG_WAIT,
            ),
        ),
        web=Web.VIEWER,
    ),
    Route(
        "film",
        "GET",
        "/v1/films/{film}",
        "Get the state of each shot of a film. The node compares a shot again if one of its files or jobs has changed, "
        "so ask every few seconds to follow saves.",
        film,
        FilmStatus,
        query=(Query("known", str, "", "The `revision` of the previous response."), _CHECK_WAIT),
        web=Web.VIEWER,
    ),
    Route(
        "download_film",
        "GET",
        "/v1/films/{film}/frames.zip",
        "Download the frames of a film as a zip archive, with a folder for each shot. If frames are left out, "
        "the archive has a file `INCOMPLETE.txt` that lists them.",
        download_film,
        BYTES,
        media_type="application/zip",
        web=Web.VIEWER,
    ),
    Route(
        "shot",
        "GET",
        "/v1/shots/{shot}",
        "Get the state of one shot, as `GET /v1/films/{film}` does.",
        shot,
        ShotDetail,
        query=(_CHECK_WAIT,),
        web=Web.VIEWER,
    ),
    Route(
        "download_shot",
        "GET",
        "/v1/shots/{shot}/frames.zip",
        "Download the frames of a shot's current version as a zip archive, whichever jobs have made them. "
        "If some are unfinished or lost, the file's name ends with `_incomplete.zip`.",
        download_shot,
        BYTES,
        media_type="application/zip",
        web=Web.VIEWER,
    ),
    Route(
        "older_saves",
        "POST",
        "/v1/shots/older-saves",
        "Find out which jobs would render an older save of their scene if they were retried or resubmitted.",
        older_saves,
        OlderSaves,
        query=(_CHECK_WAIT,),
        body=SaveQuestion,
        web=Web.ARTIST,
    ),
    Route(
        "update_film",
        "POST",
        "/v1/films/{film}/update",
        "Update shots of a film as `--update` does, with the options of their job file, or else of their last submission. "
        "The node scans their scenes in the sandbox, and does not follow a job file that has changed.",
        update_film,
        FilmUpdate,
        query=(UPDATE_WAIT,),
        body=FilmUpdateRequest,
        web=Web.ARTIST,
    ),
)
