"""The files in deploy/: a real API server accepts the manifests, and the image's worker renders a frame."""

from __future__ import annotations

import base64
import json
import os
import subprocess
import sys
import tomllib
from collections.abc import Iterator
from contextlib import closing
from http.client import HTTPConnection
from pathlib import Path

import psutil
import pytest
import yaml  # type: ignore[import-untyped]

from mesh.config.machine import read_memory_limit
from tests.security.people import address_of, does
from tests.support.manual_pages import page
from tools.harness import container, kubernetes
from tools.harness.netns_mesh import wait_until
from tools.harness.ports import free_port
from tools.harness.processes import NodeProcess
from tools.harness.system_blender import blender_mesh, wait_for_blender

pytestmark = pytest.mark.skipif(os.geteuid() != 0, reason="private networks and mounts need root")

JOB, SETTINGS = (
    yaml.safe_load((container.DEPLOY / "kubernetes" / name).read_text())
    for name in ("workers.yaml", "settings.yaml")
)
POD = JOB["spec"]["template"]["spec"]
(WORKER,) = POD["containers"]
VOLUMES = {volume["name"]: volume for volume in POD["volumes"]}
SCENE = """
import bpy, sys
scene = bpy.context.scene
scene.render.engine, scene.cycles.samples, scene.cycles.use_denoising = "CYCLES", 1, False
scene.render.resolution_x, scene.render.resolution_y, scene.frame_end = 32, 18, 1
bpy.ops.wm.save_as_mainfile(filepath=sys.argv[1])
"""


@pytest.fixture(scope="module")
def admin(blender: Path, tmp_path_factory: pytest.TempPathFactory) -> Iterator[NodeProcess]:
    with blender_mesh(tmp_path_factory.mktemp("farm"), blender, ("admin",), idle="admin") as nodes:
        yield nodes["admin"]


@pytest.fixture
def image(tmp_path: Path) -> Iterator[container.Image]:
    prepared = container.prepare() or pytest.skip(
        "mmdebstrap is missing: `make test-system` installs Debian's"
    )
    # The image is kept in memory, because deleting its many files from a disk is slow.
    root = tmp_path / "root"
    root.mkdir()
    subprocess.run(("mount", "-t", "tmpfs", "-o", "size=4g", "image", root), check=True)
    try:
        yield container.build(prepared, root)
    finally:
        subprocess.run(("umount", "--lazy", root), check=True)


def test_renderers_leave_memory_for_the_worker() -> None:
    renderers = tomllib.loads(SETTINGS["data"]["mesh.toml"])["machine"]["memory"]
    assert (
        read_memory_limit(f"{WORKER['resources']['limits']['memory']}B") - read_memory_limit(renderers)
        == 2 << 30
    )


@pytest.mark.needs("openssl")
def test_the_api_server_accepts_the_manuals_commands(admin: NodeProcess, tmp_path: Path) -> None:
    programs = kubernetes.prepare() or pytest.skip(
        "micromamba is missing, which downloads kube-apiserver and etcd"
    )
    manual = page("docs/kubernetes.md")
    with kubernetes.api_server(programs, tmp_path) as shell:

        def run(*lines: str) -> str:
            setup = f"export MESH_HOME={admin.home} PATH=$PATH:{Path(sys.executable).parent}"
            done = shell("\n".join((setup, *lines)))
            assert done.returncode == 0 and "Warning" not in done.stderr, done.stderr
            return done.stdout

        def refusal(**changes: object) -> str:
            """No controller runs here, so create the Job's pod directly."""
            pod = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "worker"}, "spec": POD | changes}
            (tmp_path / "pod.json").write_text(json.dumps(pod))
            return shell(f"kubectl create --dry-run=server -f {tmp_path}/pod.json").stderr

        run(
            "kubectl label namespace default pod-security.kubernetes.io/enforce=restricted",
            "kubectl create serviceaccount default",
            *manual.section("Start workers").commands(),
        )

        assert refusal() == ""
        assert "violates PodSecurity" in refusal(securityContext={})
        assert "unknown field" in refusal(gracePeriod=60)
        assert run(f"kubectl get configmap {VOLUMES['settings']['configMap']['name']}")
        address = WORKER["env"][0]["valueFrom"]["secretKeyRef"]
        secret = json.loads(run(f"kubectl get secret {address['name']} -o json"))["data"]
        assert address["name"] == VOLUMES["invite"]["secret"]["secretName"] and address["key"] in secret
        assert base64.b64decode(secret["invite"]).decode() == does(admin, "pools", "invite", "kubernetes")
        assert "deleted" in run(*manual.section("Stop workers").commands())


def mounted_volumes(folder: Path, invite: str) -> dict[str, Path]:
    """Fill the pod's volumes as a kubelet does, and return them by their paths in the container."""
    contents = {"scratch": {}, "invite": {"invite": invite}, "settings": SETTINGS["data"]}
    for name, volume in VOLUMES.items():
        (folder / name).mkdir()
        (folder / name).chmod(0o777 if "emptyDir" in volume else 0o755)
        for key, text in contents[name].items():
            file = folder / name / key
            file.write_text(text)
            file.chmod(volume.get("secret", {}).get("defaultMode", 0o644))
            os.chown(file, 0, POD["securityContext"]["fsGroup"])
    return {mount["mountPath"]: folder / mount["name"] for mount in WORKER["volumeMounts"]}


def passes(probe: str, port: int) -> bool:
    with closing(HTTPConnection("127.0.0.1", port, timeout=60)) as connection:
        try:
            connection.request("GET", WORKER[probe]["httpGet"]["path"])
        except ConnectionRefusedError:
            return False
        return connection.getresponse().status == 200


def test_the_images_worker_renders_a_frame_and_stops_on_sigterm(
    image: container.Image, admin: NodeProcess, blender: Path, tmp_path: Path
) -> None:
    # given the pod's command, moved to loopback
    port, log, scene = free_port(), tmp_path / "worker.log", tmp_path / "cube.blend"
    arguments = (
        " ".join(WORKER["args"])
        .replace(f"$({WORKER['env'][0]['name']})", "{}:{}".format(*address_of(admin)))
        .replace(f"0.0.0.0:{WORKER['ports'][0]['containerPort']}", f"127.0.0.1:{port}")
    )
    mounts = mounted_volumes(tmp_path, does(admin, "pools", "invite", "kubernetes"))
    command = image.command((*image.entrypoint, *arguments.split(), "--loopback"), mounts, read_only=True)
    assert image.user == "{runAsUser}:{runAsGroup}".format(**POD["securityContext"])
    subprocess.run((blender, "-c", SCENE, scene), check=True)

    with log.open("w") as output, subprocess.Popen(command, stdout=output, stderr=output) as pod:
        try:
            wait_until(
                lambda: pod.poll() is not None or passes("readinessProbe", port), 120, 0.2, log.read_text
            )
            assert passes("startupProbe", port) and passes("livenessProbe", port), log.read_text()
            wait_for_blender(admin, idle="admin")

            # when it renders a job and is then stopped
            does(admin, "submit", str(scene), "--tags", "kubernetes", "-o", f"{tmp_path}/frames/")
            (init,) = psutil.Process(pod.pid).children()
            init.terminate()
            status = pod.wait(POD["terminationGracePeriodSeconds"])
        finally:
            pod.kill()

    # then the frame has arrived, and the worker's keys are gone
    assert status == 0, log.read_text()
    assert [file.read_bytes()[:4] for file in tmp_path.glob("frames/*.png")] == [b"\x89PNG"]
    assert not list(mounts["/tmp"].rglob("identity"))
