"""Requests that arrive together cannot pass the limit on running exports."""

from __future__ import annotations

from contextlib import asynccontextmanager
from types import SimpleNamespace

import pytest
import trio
import trio.testing

from mesh.services.exports.service import MAX_RUNNING, Exports, TooManyExports
from tests.support.real_nodes import PATIENCE


def test_bakes_count_as_running_while_they_are_planned(tmp_path):
    @asynccontextmanager
    async def baking(_request, _visitor):
        yield await trio.sleep_forever()

    async def main():
        exports = Exports(
            SimpleNamespace(paths=SimpleNamespace(spool=tmp_path)), SimpleNamespace(baking=baking)
        )
        async with trio.open_nursery() as nursery:
            await nursery.start(exports.run)
            for _ in range(MAX_RUNNING):
                nursery.start_soon(exports.bake, None, None)
            await trio.testing.wait_all_tasks_blocked()
            with pytest.raises(TooManyExports), trio.fail_after(PATIENCE):
                await exports.bake(None, None)
            nursery.cancel_scope.cancel()

    trio.run(main)
