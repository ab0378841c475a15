"""The node's builds of the extension, with a stand-in for the builder, and a node that lacks libraries."""

import json
import sys
from importlib import metadata

import pytest
import trio

from mesh.api.bodies.extension import ExtensionState
from mesh.bundling.platforms import AddonPlatform
from mesh.engines.builtin import Builtin, BuiltinUnavailable, build
from mesh.engines.contract import Wish
from mesh.services.extension import ExtensionBuilds, ExtensionNotBuilt

LINUX = AddonPlatform.LINUX


def test_a_build_reports_failures_can_be_repeated_and_is_served_while_its_file_exists(tmp_path):
    script, archive = tmp_path / "reports", tmp_path / "built.zip"
    archive.write_bytes(b"archive")
    builds = ExtensionBuilds(tmp_path, (sys.executable, "-IS", "-c", f"print(open({str(script)!r}).read())"))

    async def outcome(output):
        script.write_text(output)
        assert builds.start(LINUX) == builds.start(LINUX)
        with pytest.raises(ExtensionNotBuilt):
            builds.download(LINUX)
        while builds.status(LINUX).state is ExtensionState.BUILDING:  # noqa: ASYNC110 - clients poll too
            await trio.sleep(0.005)
        return builds.status(LINUX)

    async def main():
        async with trio.open_nursery() as nursery:
            nursery.start_soon(builds.run)
            assert (await outcome('{"error": "No network."}')).message == "No network."
            assert "stopped unexpectedly" in (await outcome('{"progress": "Packing."}')).message
            assert (await outcome("not JSON")).state is ExtensionState.FAILED
            ready = await outcome(json.dumps({"file": str(archive)}))
            assert (ready.state, ready.size) == (ExtensionState.READY, 7)
            assert builds.start(LINUX) == ready
            assert [chunk async for chunk in builds.download(LINUX)] == [b"archive"]
            archive.unlink()
            assert builds.status(LINUX).state is ExtensionState.ABSENT
            nursery.cancel_scope.cancel()

    trio.run(main)


def test_without_numba_the_built_in_renderer_is_not_offered_and_the_reason_is_given(
    tmp_path, monkeypatch, request
):
    monkeypatch.setattr(
        build, "version", lambda name: metadata.version(name.replace("numba", "not-installed"))
    )
    build.missing_libraries.cache_clear()
    request.addfinalizer(build.missing_libraries.cache_clear)
    engine = Builtin()

    engine.explore({})

    assert engine.builds({}) == ()
    with pytest.raises(BuiltinUnavailable, match=r"lacks numba\. Reinstall") as refusal:
        engine.plan(Wish(tmp_path / "scene.glb", engine.options()))
    assert engine.problems({}) == (str(refusal.value),)
