"""Makes a package in one call."""

from __future__ import annotations

import os
from dataclasses import replace

from mesh.control.client import Client
from mesh.jobs.kinds.package.checking import check_package
from mesh.jobs.kinds.package.making import PackageProgress, PackageReport, Reporter, build_package
from mesh.jobs.kinds.package.request import PackageRequest

__all__ = ["PackageProgress", "PackageReport", "make_package"]


def make_package(
    client: Client, request: PackageRequest, progress: Reporter = lambda _update: None
) -> PackageReport:
    """Check a request, and return when its package is written and verified. Raises MeshError.

    If this is interrupted, the nodes continue to encode, and a later call with the same request uses their results.
    """
    checked = check_package(request, client, variables=os.environ)
    report = build_package(client, checked, progress)
    return replace(report, warnings=(*report.warnings, *(f"{note}." for note in checked.color_notes)))
