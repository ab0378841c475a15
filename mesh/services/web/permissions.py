"""The permissions that a visitor needs to submit a job."""

from __future__ import annotations

from mesh.api.terms import JobTerms
from mesh.config.web import WebPermission
from mesh.jobs.files.restrictions import allows_scripts, runs_template
from mesh.services.web.visitor import Visitor


def check_job(engine_name: str, options: object, terms: JobTerms, visitor: Visitor) -> None:
    """Raises NotAllowedOnWeb if a job would run code or choose a folder without the owner's permission."""
    if runs_template(engine_name):
        visitor.require(WebPermission.COMMANDS)
    if allows_scripts(options):
        visitor.require(WebPermission.SCRIPTS)
    if terms.destination is not None:
        visitor.require(WebPermission.FOLDERS)
