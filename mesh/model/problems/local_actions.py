"""Actions on this machine's deliveries, drives and requests. Like those of `actions.py`, each is written once."""

from __future__ import annotations

from dataclasses import field, replace
from typing import Any

from mesh.lazy.dataclasses import dataclass
from mesh.model.problems.actions import JobRef
from mesh.model.problems.fix import Action, FixRequest, FixRole


@dataclass(frozen=True, slots=True)
class FileChoice:
    """Lets the user keep or replace the files that are in the way of a job's frames."""

    job: JobRef
    destination: dict[str, Any] = field(hash=False)
    """The job's `Destination` as JSON, without a rule for existing files."""
    frames: str
    """The frames that the choice covers. It is empty if that is all of them."""
    role: FixRole

    def keep(self) -> Action:
        return self._action("keep", "Keep Existing", "--skip-existing", "skip_existing", "")

    def replace(self) -> Action:
        confirm = "The existing files are overwritten, and cannot be restored."
        return self._action("replace", "Replace", "--overwrite", "overwrite", confirm)

    def _action(self, name: str, label: str, option: str, rule: str, confirm: str) -> Action:
        frames = ("--frames", self.frames) if self.frames else ()
        body = {**self.destination, "frames": self.frames, rule: True}
        request = FixRequest(f"/v1/jobs/{self.job.id.hex()}/delivery", body, confirm)
        command = self.job.command("collect", "--deliver", *frames, option, role=self.role)
        return replace(command, name=name, label=label, request=request)


def deliver_elsewhere(job: JobRef) -> Action:
    action = job.for_anyone().command("collect", "--deliver", "-o", "FOLDER", asks="FOLDER")
    return replace(action, name="deliver")


def delete(job: JobRef) -> Action:
    confirm = "The job is removed from every machine. Files that were written stay."
    request = FixRequest("/v1/jobs/delete", {"jobs": [job.id.hex()]}, confirm)
    role = FixRole.ARTIST if job.is_own else FixRole.ADMIN
    return replace(job.command("delete", role=role), label="Delete", request=request)


def forget_drive(mount: str) -> Action:
    confirm = f"Frames are then written to the disk that holds the folder {mount}, and the drive hides them if it returns."
    return _forget("Forget Drive", mount, confirm)


def accept_drive(mount: str) -> Action:
    return _forget("Use This Drive", mount, f"Frames are then written to the drive that is now at {mount}.")


def _forget(label: str, mount: str, confirm: str) -> Action:
    request = FixRequest("/v1/drives/forget", {"mount": mount}, confirm)
    return Action("forget-drive", label, ("drives", "--forget", mount), FixRole.OWNER, request)
