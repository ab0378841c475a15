"""One farm and one browser for all tests in this folder. `tools/testing/workers.py` keeps them on one worker."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import closing

import pytest
from playwright.sync_api import Browser

from mesh.api.bodies.core import JobAction
from mesh.api.errors import RefusedByNode
from mesh.model.status import ENDED
from tests.support.web_farm import WebFarm, web_farm
from tests.support.web_pages import AXE, Pages
from tools.harness.browser import chromium

# Pages live for seconds, which does not repay optimising their scripts, and none uses WebGL.
THRIFTY = (
    "--js-flags=--no-maglev --no-turbofan --single-threaded --min-semi-space-size=16",
    "--disable-software-rasterizer",
    "--in-process-gpu",
)


@pytest.fixture(scope="package")
def browser() -> Iterator[Browser]:
    if shutil.which("chromium") is None or not AXE.exists():
        pytest.skip("chromium or axe-core missing: `make test-system` as root installs them")
    with chromium(*THRIFTY) as browser:
        yield browser


@pytest.fixture(scope="package")
def farm(browser: Browser, tmp_path_factory: pytest.TempPathFactory) -> Iterator[WebFarm]:
    with web_farm(tmp_path_factory.mktemp("web")) as farm:
        yield farm


@pytest.fixture(scope="module")
def pages_of_file(browser: Browser, farm: WebFarm) -> Iterator[Pages]:
    with closing(Pages(browser, farm)) as pages:
        yield pages


@pytest.fixture
def pages(pages_of_file: Pages) -> Iterator[Pages]:
    yield pages_of_file
    problems = pages_of_file.end_test()
    assert not problems


@pytest.fixture(scope="module", autouse=True)
def free_farm(farm: WebFarm) -> Iterator[None]:
    """Cancels the jobs that a file's tests leave unfinished."""
    yield
    for job in farm.client.jobs():
        if job.state not in ENDED:
            try:
                farm.client.act(job.job, JobAction.CANCEL)
            except RefusedByNode as refusal:
                if refusal.details["kind"] != "JobHasEnded":  # it may have ended since it was listed
                    raise
