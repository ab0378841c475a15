"""The endpoints with which the owner allows rendering without a sandbox. Only the owner may, so the web has neither."""

from __future__ import annotations

from mesh.api.bodies.consent import ConsentAnswer, ConsentStatus
from mesh.config.consent import QUESTION
from mesh.server.handlers import Call
from mesh.server.route import Route, Web
from mesh.system import sandbox


async def get_consent(call: Call) -> ConsentStatus:
    return ConsentStatus(not sandbox.confinement().whole, call.service.permission.answer, QUESTION)


async def set_consent(call: Call) -> ConsentStatus:
    await call.service.permission.decide(allow=call.body.allow)
    return await get_consent(call)


CONSENT_ROUTES: tuple[Route, ...] = (
    Route(
        "consent",
        "GET",
        "/v1/consent",
        "Get whether the owner must allow rendering without a sandbox on this machine, and the answer.",
        get_consent,
        ConsentStatus,
        web=Web.NEVER,
    ),
    Route(
        "set_consent",
        "PUT",
        "/v1/consent",
        "Allow or forbid rendering without a sandbox on this machine. The answer is saved, and applies at once.",
        set_consent,
        ConsentStatus,
        body=ConsentAnswer,
        web=Web.NEVER,
    ),
)
