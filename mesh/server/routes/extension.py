"""The endpoints that build and download the Blender extension."""

from __future__ import annotations

from mesh.api.bodies.extension import ExtensionBuild, ExtensionList
from mesh.api.errors import BadRequest
from mesh.bundling.platforms import AddonPlatform
from mesh.server.handlers import Call
from mesh.server.route import BYTES, Content, Route, Web


def _platform(call: Call) -> AddonPlatform:
    try:
        return AddonPlatform(call.path["platform"])
    except ValueError:
        raise BadRequest(reason=f"the platform must be one of {', '.join(AddonPlatform)}") from None


async def extensions(call: Call) -> ExtensionList:
    return ExtensionList(tuple(map(call.service.extensions.status, AddonPlatform)))


async def build_extension(call: Call) -> ExtensionBuild:
    return call.service.extensions.start(_platform(call))


async def download_extension(call: Call) -> Content:
    platform = _platform(call)
    headers = {"Content-Disposition": f'attachment; filename="{platform.file_name}"'}
    return Content(call.service.extensions.download(platform), "application/zip", headers)


EXTENSION_ROUTES = (
    Route(
        "extensions",
        "GET",
        "/v1/extensions",
        "Get the state of the Blender extension for each platform.",
        extensions,
        ExtensionList,
        web=Web.VIEWER,
    ),
    Route(
        "build_extension",
        "POST",
        "/v1/extensions/{platform}",
        "Start to build the Blender extension for `windows`, `macos` or `linux`. The node may download libraries for it.",
        build_extension,
        ExtensionBuild,
        web=Web.ADMIN,
    ),
    Route(
        "download_extension",
        "GET",
        "/v1/extensions/{platform}/download",
        "Download a Blender extension that is ready.",
        download_extension,
        BYTES,
        media_type="application/zip",
        web=Web.VIEWER,
    ),
)
