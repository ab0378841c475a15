"""Which routes a web visitor may call."""

from mesh.control.route import Web
from mesh.control.routes import ROUTES


def test_every_route_states_who_may_call_it_on_the_web():
    assert [route.operation for route in ROUTES if route.web is None] == [], "give each Route a `web=Web....`"


def test_viewers_change_nothing_but_their_own_session():
    actions = {route.operation for route in ROUTES if route.method != "GET" and route.web is Web.VIEWER}
    assert actions == {"web_login", "web_logout"}
