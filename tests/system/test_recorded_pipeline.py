"""What a release stored in `tools/releases/pipeline.py` passes the same checks in this release as in that one."""

from contextlib import contextmanager

import pytest

from tests.security.people import does
from tests.system.recorded_studios import reopened, start
from tools.releases.folders import recorded_farms
from tools.releases.pipeline_checks import CHECKS, OpenedFarm


@pytest.fixture(scope="module", params=recorded_farms("pipeline"))
def farm(request, blender, tmp_path_factory):
    with reopened(request.param, tmp_path_factory.mktemp(request.param), blender) as farm:

        @contextmanager
        def worker(code):
            node = start(farm, "worker", through="founder", code=code)
            yield
            node.end()

        yield OpenedFarm(farm.facts, lambda name, *words: does(farm.nodes[name], *words), worker)


@pytest.mark.parametrize("check", CHECKS, ids=lambda check: check.__name__)
def test_the_farm_continues(farm, check):
    check(farm)
