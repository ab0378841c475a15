"""The three real nodes that all browser tests share."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from contextlib import contextmanager
from dataclasses import dataclass
from pathlib import Path

from mesh.api.bodies.web import WebLinkRequest, WebRole
from mesh.api.terms import JobTerms
from mesh.control.client import Client
from mesh.engines import sleep
from mesh.engines.contract import Wish
from mesh.jobs.submission import JobWish, prepare, submit
from mesh.model.status import JobStatus
from tests.support.real_nodes import job_in, wait_for
from tools.harness.fork_server import run_mesh
from tools.harness.processes import NodeProcess, running_mesh

SITES = {"desk": "paris", "render1": "paris", "render2": "berlin"}
_TEMPLATE = (
    '[engines.command.script]\nrun = ["sh", "{scene}", "{frame}", "{output}", "{folder}"]\noutput = ".png"\n'
)


@dataclass
class WebFarm:
    """`desk` is the admin, and the others are artists. Only `render2` lets its page use files and folders.

    Tests give their jobs unique names, and undo what they do to machines.
    """

    folder: Path
    nodes: dict[str, NodeProcess]
    client: Client
    """Connected to `desk`."""

    def link(self, role: str | None = None, node: str = "desk") -> str:
        """A login link. By default it has the node's own role."""
        with self.nodes[node].connect() as client:
            return client.web_link(WebLinkRequest(role=WebRole(role)) if role else WebLinkRequest()).url

    def submit(
        self, name: str, frames: int = 2, milliseconds: int = 10, node: str = "desk", **terms: object
    ) -> str:
        """Submit a job of the `sleep` engine, whose frames are no pictures, and return its ID. `terms` are `JobTerms`."""
        scene = self.folder / "scene.txt"
        scene.write_text("nothing")
        wish = Wish(scene, sleep.Options(milliseconds), tuple(range(1, frames + 1)))
        return self.submit_wish(JobWish(sleep.Sleep(), wish, name, JobTerms(**terms)), node)

    def submit_wish(self, wish: JobWish, node: str = "desk") -> str:
        with self.nodes[node].connect() as client:
            return submit(client, prepare(wish)).job.hex()

    def mesh(self, *arguments: object) -> str:
        """Run a command on `desk`, and return what it printed."""
        done = run_mesh(self.nodes["desk"].environment, *arguments)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def wait_for_job(self, job: str, wanted: Callable[[JobStatus], object]) -> JobStatus:
        status = wait_for(self.client, lambda mesh: bool((found := job_in(mesh, job)) and wanted(found)))
        return job_in(status, job)


@contextmanager
def web_farm(folder: Path) -> Iterator[WebFarm]:
    options = {name: ("--threads", "1", "--site", site) for name, site in SITES.items()}
    for name in SITES:
        (folder / name).mkdir()
        allowed = '[web]\nallow = ["files", "folders"]\n' if name == "render2" else ""
        (folder / name / "mesh.toml").write_text(_TEMPLATE + allowed)
    with running_mesh(folder, tuple(SITES), options) as nodes, nodes["desk"].connect() as client:
        wait_for(client, lambda mesh: not any(node.exploring for node in mesh.nodes))
        yield WebFarm(folder, nodes, client)
