"""An archive or a resubmission gets no new scan, yet keeps the nodes of 0.5.0 off a library that they could miss."""

import hashlib
import json
import zipfile
from dataclasses import replace

import pytest

from mesh.api.bodies.core import JobPlan, SceneFile
from mesh.api.bodies.jobs import ResubmitRequest
from mesh.api.convert import to_json
from mesh.api.terms import JobTerms
from mesh.engines.blender import Blender
from mesh.engines.blender.settings import Options
from mesh.engines.options import pack, unpack
from mesh.engines.protocol import Existing
from mesh.jobs.inputs.archives.layout import CHECKSUMS, DESCRIPTION, FORMAT, SCENE, ArchivedJob
from mesh.jobs.planning.archived import prepare_archived
from mesh.jobs.planning.plan import InspectedScene
from mesh.jobs.planning.targets import SceneTarget
from mesh.jobs.spec.job_spec import JobSpec
from mesh.model.extensible import features_of
from mesh.model.features import SUPPORTED, Feature, feature_names
from mesh.model.look import Look
from mesh.model.traits import Picture
from mesh.services.jobs.successor import successor_request
from tests.support.statuses import mesh_status, node_status
from tools.sim.farm import job_id, manifest

SHOT, PICTURE = "shot.blend", Picture(48, 32, files=("*.png",))
RELEASE_0_5 = SUPPORTED & ~Feature.SCENE_CORRECTIONS


def from_archive(options, files, folder):
    job = ArchivedJob(FORMAT, "shot", "blender", "4.5.0", SHOT, "1", "", PICTURE, pack(options))
    members = {SCENE + name: b"BLENDER" for name in files} | {DESCRIPTION: json.dumps(to_json(job)).encode()}
    with zipfile.ZipFile(file := folder / "shot.zip", "w") as archive:
        for name, content in members.items():
            archive.writestr(name, content)
        lines = (f"{hashlib.sha256(content).hexdigest()}  {name}\n" for name, content in members.items())
        archive.writestr(CHECKSUMS, "".join(lines))
    spec = JobSpec(files=(str(file),))
    scene = InspectedScene(spec, SceneTarget(file), Blender(), None, JobTerms(), Look(), Existing.SKIP, None)
    return prepare_archived(scene, folder).plan.options


def resubmitted(options, files, _folder, features=RELEASE_0_5):
    old = replace(
        manifest(), engine="blender", build="4.5.0", entry=SHOT, picture=PICTURE, options=pack(options)
    )
    plan = JobPlan(job_id(old), old, tuple(SceneFile(name, bytes(32), 7) for name in files))
    me = node_status("ada", is_me=True, features=feature_names(SUPPORTED), engines=("blender 4.5.0",))
    farm = mesh_status(nodes=(me, node_status("grace", features=feature_names(features))))
    return unpack(Options, successor_request(plan, JobTerms(), ResubmitRequest(), farm).options, "blender")


@pytest.mark.parametrize("route", [from_archive, resubmitted])
@pytest.mark.parametrize(
    ("options", "other_file", "is_kept_off"),
    [
        (Options(home="/film"), "rigs/Rig.BLEND", True),
        (Options(needs_file_map=True), "rigs/rig.blend1", True),
        (Options(), "rigs/rig.blend", False),
        (Options(home="/film"), "old.blend/wood.png", False),
    ],
)
def test_older_nodes_are_kept_off_if_a_library_may_need_a_repair(
    tmp_path, route, options, other_file, is_kept_off
):
    again = route(options, (SHOT, other_file), tmp_path)

    assert bool(features_of(again) & Feature.SCENE_CORRECTIONS) == is_kept_off


def test_a_resubmission_keeps_its_options_on_a_farm_without_older_nodes(tmp_path):
    options = Options(home="/film")
    assert resubmitted(options, (SHOT, "rig.blend"), tmp_path, SUPPORTED) == options
