"""The installations that a machine lists in its profile. The profile is saved, so the list is also its queue."""

from __future__ import annotations

from collections.abc import Iterable
from dataclasses import replace

from mesh.model.installs import MAX_INSTALLS, InstallReport, InstallState
from mesh.wire.orders import AppliedOrder


def install_setting(version: str) -> str:
    """Return the `setting` of an install order. Each series has one register, because their number is limited."""
    return "_".join(("blender", *version.split(".")[:2]))


class InstallQueue:
    def __init__(self, saved: Iterable[InstallReport], applied: Iterable[AppliedOrder]) -> None:
        """An interrupted installation waits again if its order is still in effect. The others are forgotten."""
        settings = {one.order.setting for one in applied}
        self._reports = {
            one.version: InstallReport(one.version, ordered=True)
            for one in saved
            if one.ordered and not one.has_ended and install_setting(one.version) in settings
        }

    @property
    def reports(self) -> tuple[InstallReport, ...]:
        return tuple(self._reports.values())

    def order(self, version: str) -> str:
        """Queue an order. Returns why it is refused, or an empty string."""
        known = self._reports.get(version)
        is_queued = known is not None and known.ordered and not known.has_ended
        if is_queued or self._add(InstallReport(version, ordered=True)):
            return ""
        return f"{MAX_INSTALLS} installations are already waiting"

    def update(self, report: InstallReport) -> None:
        known = self._reports.get(report.version)
        if (
            report.state is InstallState.FAILED
        ):  # older releases pass on a profile only if its new fields are small
            self._reports = {version: replace(one, reason="") for version, one in self._reports.items()}
        if known is None or known.has_ended:
            self._add(report)
        elif (
            report.ordered or not known.ordered
        ):  # an order that arrives during an automatic download follows it
            self._reports[report.version] = report

    def _add(self, report: InstallReport) -> bool:
        self._reports.pop(report.version, None)
        if len(self._reports) >= MAX_INSTALLS:
            oldest = next((one for one in self.reports if one.has_ended), None)
            if oldest is None:
                return False
            del self._reports[oldest.version]
        self._reports[report.version] = report
        return True
