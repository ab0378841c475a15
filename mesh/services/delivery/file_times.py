"""Decides from a file's times whether it was written while the node was on. It does no I/O, and answers no if in doubt."""

from __future__ import annotations

from collections.abc import Sequence

from mesh.lazy.dataclasses import dataclass
from mesh.services.delivery.baselines import Baseline
from mesh.services.delivery.uptime import NodeRun
from mesh.system.volume_clock import VolumeClock


@dataclass(frozen=True, slots=True)
class FileTimes:
    """`modified_ns` and `changed_ns` are a file's `change_times_ns`, by the volume's clock."""

    modified_ns: int
    changed_ns: int
    baseline: Baseline
    clock: VolumeClock
    """A reading from after the file's times were read."""

    def predate_request(self) -> bool:
        return self._is_before_request(self._written_ns)

    def are_within(self, current: NodeRun, earlier: Sequence[NodeRun]) -> bool:
        """Whether the file was written after the request, in one of the node's runs."""
        # Without change times, a file that was made during an earlier run may have been copied here after it.
        runs = earlier if self.clock.has_change_times else ()
        # New permissions or a new hard link give a file a change time that is later than its content.
        content_ns = min(self.modified_ns, self._written_ns)
        is_content_known = self._is_within(content_ns, current, runs) or self._is_before_request(content_ns)
        return is_content_known and self._is_within(self._written_ns, current, runs)

    def show_no_change_while_off(self, since_ns: int, current: NodeRun, earlier: Sequence[NodeRun]) -> bool:
        """A copy may pass this test on a volume without change times, so it must never allow replacing a file."""

        def is_earlier(volume_ns: int) -> bool:
            return all(volume_ns - clock.lead_ns - clock.error_ns <= since_ns for clock in self._readings)

        return all(
            is_earlier(volume_ns) or self._is_within(volume_ns, current, earlier)
            for volume_ns in (self.modified_ns, self.changed_ns)
        )

    @property
    def _readings(self) -> list[VolumeClock]:
        return [self.clock, *filter(None, [self.baseline.clock])]

    @property
    def _written_ns(self) -> int:
        return self.changed_ns if self.clock.has_change_times else max(self.modified_ns, self.changed_ns)

    def _is_within(self, volume_ns: int, current: NodeRun, earlier: Sequence[NodeRun]) -> bool:
        first_ns, last_ns = self._local_span(volume_ns)
        if current.start_ns <= first_ns <= current.end_ns:
            return True
        return any(
            max(run.start_ns, self.baseline.asked_ns) <= first_ns and last_ns <= run.end_ns for run in earlier
        )

    def _is_before_request(self, volume_ns: int) -> bool:
        if then := self.baseline.clock:
            # If the clock has been set back, later files have earlier times too.
            return volume_ns < then.volume_ns <= self.clock.volume_ns
        return self._local_span(volume_ns)[1] < self.baseline.asked_ns <= self.clock.local_ns

    def _local_span(self, volume_ns: int) -> tuple[int, int]:
        """The earliest and the latest time on this machine. Either clock may have drifted or been set since the request."""
        return (
            min(volume_ns - reading.lead_ns - reading.error_ns for reading in self._readings),
            max(volume_ns - reading.lead_ns + reading.error_ns for reading in self._readings),
        )
