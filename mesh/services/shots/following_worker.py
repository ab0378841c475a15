"""The process that compares the shots of some names, and reports the files on which each answer depends."""

from __future__ import annotations

import json
import sys
import time
from collections.abc import Mapping, Sequence
from dataclasses import replace

from mesh.api.client import ApiClient
from mesh.api.convert import to_json
from mesh.config.paths import Paths
from mesh.jobs.planning.checking import CheckedShot, ShotCheck
from mesh.jobs.planning.compared_files import compared_files, settled_fingerprints
from mesh.jobs.planning.plan import PlannedJob
from mesh.jobs.results.freshness import frame_files, why_other_version
from mesh.jobs.results.recipes import Records
from mesh.jobs.shots.status import status_of
from mesh.model.shots import ShotState, ShotStatus
from mesh.services.shots.caller import node_caller
from mesh.services.shots.followed import FollowedShot
from mesh.system import processes
from mesh.system.child import end_with_parent


def follow_shots(paths: Paths, names: Sequence[str]) -> tuple[FollowedShot, ...]:
    """Raises NoNode and BadConfig."""
    began_ns = time.time_ns()
    with (
        ApiClient.connect(paths) as client,
        ShotCheck(node_caller(paths, client), client.jobs(), is_owner=False) as check,
    ):
        shots = check.named(names)
        ids = {id(shot.job.scene): shot.status.shot for shot in shots if shot.job}
        restored = {shot.status.shot: _restored_frames(shot, check.records) for shot in shots}
        return tuple(
            FollowedShot(
                _with_restored(shot, restored[shot.status.shot]),
                settled_fingerprints(_files_of(shot, check.records), began_ns),
                _older_saves(shot, check.records),
                shot.finding.has_changed_film,
                tuple(ids[id(other.scene)] for other in _awaited(shot)),
                shot.stated.extra_flags,
                tuple(restored[shot.status.shot].items()),
                shot.members,
            )
            for shot in shots
        )


def _restored_frames(shot: CheckedShot, records: Records) -> dict[int, str]:
    """Files are not followed while jobs are writing them, so the answer would not stay true then."""
    job = shot.job
    if job is None or shot.status.state is not ShotState.STALE or shot.status.jobs:
        return {}
    receipts = ((frame, records.restored(path)) for frame, path in frame_files(job.pattern, job.scene.frames))
    return {frame: receipt.job for frame, receipt in receipts if receipt}


def _with_restored(shot: CheckedShot, restored: Mapping[int, str]) -> ShotStatus:
    if not restored:
        return shot.status
    return replace(shot.status, versions=status_of(shot.history.with_restored(restored)).versions)


def _awaited(shot: CheckedShot) -> Sequence[PlannedJob]:
    return shot.job.update.waits_for if shot.job and shot.job.update else ()


def _files_of(shot: CheckedShot, records: Records) -> dict[str, bool]:
    """As `compared_files`. A shot that was refused follows its last known inputs, so that a repair shows at once."""
    history = shot.history
    if shot.finding.is_unreachable:  # they may be on the drive that hangs
        return {}
    files = {history.film.file: False} if history.film else {}
    if shot.job is not None:
        return files | compared_files(shot.job, history, shot.status, records)
    recipe = history.newest_job.recipe if history.newest_job else None
    return files | {file.link or file.path: False for file in (recipe.inputs if recipe else ())}


def _older_saves(shot: CheckedShot, records: Records) -> dict[str, str]:
    """A scene that was only saved again has other bytes, so the planner's own findings come first."""
    if shot.job is None or shot.job.update is None:
        return {}
    history, update = shot.history, shot.job.update
    alike = set(map(history.version_of, update.alike))
    reasons = {
        take.id: why_other_version(records, take.recipe, update.recipe, shot.job.scene.look_key)
        for take in history.takes
        if take.status and take.recipe and history.version_of(take.id) not in alike
    }
    return {job: reason for job, reason in reasons.items() if reason}


def main() -> None:
    processes.lower_own_priority()
    names = json.loads(sys.stdin.readline())
    end_with_parent()
    sys.stdout.write(f"\n{json.dumps(to_json(follow_shots(Paths.locate(), names)))}\n")


if __name__ == "__main__":
    main()
