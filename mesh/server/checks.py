"""Decides whether a visitor may call a route. The public functions after the first two are values for `Route.web_check`."""

from __future__ import annotations

from collections.abc import Iterable

from mesh.api.bodies.web import WebRole
from mesh.api.terms import HERE
from mesh.blocks.split import VOLUMES_FILE
from mesh.config.web import WebPermission
from mesh.engines.file_map import MAP_FILE
from mesh.engines.options import unpack
from mesh.engines.registry import engine
from mesh.server.handlers import Call
from mesh.server.route import Route, Web, WebCheck
from mesh.services.web.errors import WebRefusal
from mesh.services.web.permissions import check_job
from mesh.services.web.visitor import Visitor


def check_route(route: Route, visitor: Visitor) -> None:
    """Call this before reading the request's body. Raises WebRefusal."""
    if route.web is None or route.web is Web.NEVER:
        raise WebRefusal(reason=f"{route.method} {route.path} is served only on the control socket")
    visitor.require_role(WebRole(route.web.value), "do this")


def check_call(route: Route, call: Call, visitor: Visitor) -> None:
    """Raises WebRefusal, or the error for a job, node or engine that is unknown."""
    if route.method != "GET" and route.path.startswith("/v1/jobs/{id}"):
        _own_jobs([call.path["id"]], call, visitor)
    if route.web_check is not None:
        route.web_check(call, visitor)


def needs(permission: WebPermission) -> WebCheck:
    return lambda _call, visitor: visitor.require(permission)


def check_submission(call: Call, visitor: Visitor) -> None:
    """A list of volume files makes nodes read those paths. A tree with a file map may be one that the owner submitted, whose
    missing files the node uploads from its disk. A `scene` can contain either."""
    request = call.body
    names_paths = any(file.path in (MAP_FILE, VOLUMES_FILE) for file in request.files)
    if names_paths or request.scene is not None or request.source is not None:
        visitor.require(WebPermission.FILES)
    if request.inputs is not None and request.inputs.dedicated:  # edits of the job also apply to that source
        _own_jobs([request.inputs.job.hex()], call, visitor)
    _check_packed_job(call, visitor)


def check_pending_submission(call: Call, visitor: Visitor) -> None:
    visitor.require(WebPermission.FILES)
    if call.body.spec is not None:  # it can name a movie
        visitor.require(WebPermission.FOLDERS)
        if call.body.spec.get("update"):  # the node would plan the spec, which is not checked here
            raise WebRefusal(reason="a waiting update can be submitted only on the control socket")
    _check_packed_job(call, visitor)


def check_blob(call: Call, visitor: Visitor) -> None:
    """A mark stands for a file on the node's disk. A false one would replace that file in the owner's next job."""
    if call.query["mark"]:
        visitor.require(WebPermission.FILES)


def check_file_decision(call: Call, visitor: Visitor) -> None:
    if call.body.upload:
        visitor.require(WebPermission.FILES)


def check_deletion(call: Call, visitor: Visitor) -> None:
    _own_jobs(call.body.jobs, call, visitor)


def check_order(call: Call, visitor: Visitor) -> None:
    chosen = call.body
    if visitor.is_below_admin_node and (
        chosen.all
        or chosen.tags
        or chosen.site
        or any(name != HERE and call.service.find_node(name) != visitor.node for name in chosen.names)
    ):
        visitor.require_role(WebRole.ADMIN, "manage other machines")


def _check_packed_job(call: Call, visitor: Visitor) -> None:
    """The options of an engine that this node lacks cannot be checked, so such a job is refused."""
    name = call.body.engine
    check_job(name, unpack(engine(name).options, call.body.options, name), call.body.terms, visitor)


def _own_jobs(jobs: Iterable[str], call: Call, visitor: Visitor) -> None:
    found = (
        call.service.find_job(text, reading=True, shots=call.shots) for text in jobs
    )  # the handler takes this job or none
    if visitor.is_below_admin_node and not all(map(visitor.is_own_job, found)):
        visitor.require_role(WebRole.ADMIN, "manage jobs that other machines submitted")
