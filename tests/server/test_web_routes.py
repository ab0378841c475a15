"""Which routes a web visitor may call."""

from dataclasses import replace
from types import SimpleNamespace

import pytest

from mesh.api.bodies.core import SceneFile, SubmitRequest
from mesh.api.bodies.web import WebRole
from mesh.config.web import WebPermission
from mesh.engines.builtin.settings import RenderSettings
from mesh.model.inputs import Inputs
from mesh.server.checks import check_call
from mesh.server.handlers import Call
from mesh.server.route import Web
from mesh.server.routes.table import ROUTES
from mesh.services.web.errors import NotAllowedOnWeb, RoleTooLow
from mesh.services.web.visitor import Visitor
from tools.harness.jobs import traced_parts

BLOB, OWN_JOB, OTHER_JOB = b"b" * 32, b"1" * 32, b"2" * 32
REQUEST = SubmitRequest(
    "shot", "ada", (SceneFile("a.glb", BLOB, 1),), "a.glb", (1,), **traced_parts(RenderSettings())
)


def check_submit(allowed=(), **changes):
    """Check a request of an artist on an admin's node."""
    route = next(route for route in ROUTES if route.operation == "submit")
    visitor = Visitor("link", "", WebRole.ARTIST, b"n" * 32, WebRole.ADMIN, allowed, OWN_JOB.__eq__)
    call = Call(
        SimpleNamespace(find_job=lambda text, reading, shots: bytes.fromhex(text)),
        {},
        {},
        replace(REQUEST, **changes),
        visitor,
    )
    check_call(route, call, visitor)


def test_every_route_states_who_may_call_it_on_the_web():
    assert [route.operation for route in ROUTES if route.web is None] == [], "give each Route a `web=Web....`"


def test_a_node_s_disks_need_the_role_of_the_checkup_that_names_the_same_folders():
    roles = {route.operation: route.web for route in ROUTES}
    assert roles["node_disks"] is roles["doctor"] is Web.WORKER


def test_viewers_change_nothing_but_their_own_session():
    actions = {route.operation for route in ROUTES if route.method != "GET" and route.web is Web.VIEWER}
    assert actions == {"web_login", "web_logout"}


@pytest.mark.parametrize(
    "changes",
    [
        {"files": (*REQUEST.files, SceneFile(".mesh-volumes.json", BLOB, 1))},
        {"files": (*REQUEST.files, SceneFile(".mesh-files.json", BLOB, 1))},
        {"scene": BLOB},
    ],
)
def test_a_scene_that_can_name_paths_on_the_node_needs_the_owner_s_permission(changes):
    check_submit()
    check_submit([WebPermission.FILES], **changes)
    with pytest.raises(NotAllowedOnWeb, match='add "files"'):
        check_submit(**changes)


def test_an_artist_cannot_manage_another_machine_s_job_by_declaring_it_a_bake():
    bake = Inputs(OTHER_JOB, (1,), REQUEST.picture, dedicated=True)
    check_submit(inputs=replace(bake, job=OWN_JOB))
    check_submit(inputs=replace(bake, dedicated=False))
    with pytest.raises(RoleTooLow):
        check_submit(inputs=bake)
