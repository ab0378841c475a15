"""Reports a job's progress as JSON lines, for scripts."""

from __future__ import annotations

import json
import time
from collections.abc import Sequence

import click

from mesh.api.convert import to_json
from mesh.cli.following.report import (
    Closing,
    EventFilter,
    QuietReport,
)
from mesh.jobs.results.collection import FrameWritten, Update, Writing
from mesh.model.ids import JobId, short
from mesh.model.status import JobStatus
from mesh.ui.problems import identity

_REWORDED_SECONDS = 10.0
"""How often progress is printed if only a message has changed, which may be counting seconds."""


class JsonReport(QuietReport):
    """One JSON object a line: `{"event": "submitted" | "note" | "writing" | "frame" | "progress" | "log" | "closed" | "delivering", ...}`."""

    def __init__(self, events: EventFilter | None = None) -> None:
        self._events = events or EventFilter()
        self._job = ""
        self._last: tuple[object, ...] = ()
        self._texts = ("", "", "")
        self._printed_at = 0.0

    def submitted(self, job: JobId, durable_on: tuple[str, ...], **more: object) -> None:
        self._print("submitted", job=job.hex(), short=short(job), durable_on=durable_on, **more)

    def note(self, sentence: str) -> None:
        self._print("note", text=sentence)

    def update(self, update: Update) -> None:
        if isinstance(update, FrameWritten):
            files = [{"path": path, "sha256": digest} for path, digest in update.files]
            self._print(
                "frame",
                frame=update.frame,
                files=files,
                kept=update.kept,
                nodes=update.nodes,
                copied=update.copied,
                job=self._job,
            )
            return
        if isinstance(update, Writing):
            self._print("writing", frame=update.frame, bytes=update.size, job=self._job)
            return
        for event in self._events.fresh(update.mesh.events, update.job):
            self._print("log", kind=event.kind, text=event.text, unix_ms=event.unix_ms)
        job, self._job = update.job, update.job.job
        now = (
            job.state,
            job.frames_done,
            job.frames_failed,
            update.written,
            int(job.fraction * 100),
            job.progressive and (job.progressive.stage, job.progressive.version),
            tuple(map(identity, job.problems)),
            bool(job.sending),
            update.held_up_cause,
        )
        texts = job.waiting, job.sending, update.held_up
        is_reworded = texts != self._texts and time.monotonic() - self._printed_at >= _REWORDED_SECONDS
        if now != self._last or is_reworded:
            self._last, self._texts, self._printed_at = now, texts, time.monotonic()
            self._print("progress", written=update.written, held_up=update.held_up, job=to_json(job))

    def close(self, closing: Closing) -> None:
        job = closing.job
        self._print(
            "closed",
            **_named(job),
            written=closing.written,
            output=closing.output,
            seconds=round(closing.seconds, 3),
            shares=to_json(job.shares),
            progressive=to_json(job.progressive),
        )

    def of_node(self, stage: str, job: JobStatus) -> None:
        """Report on a job whose frames the node writes. `stage` is `submitted`, `written`, or anything in between."""
        if stage == "submitted":
            self.delivering(job)
        elif stage == "written":
            self.close(Closing(job, job.frames_delivered, job.destination, job.elapsed_seconds))
        else:
            self._print(
                "progress", written=job.frames_delivered, held_up=job.delivery_waiting, job=to_json(job)
            )

    def delivering(self, job: JobStatus) -> None:
        """Report that the node has taken over the writing."""
        self._print("delivering", **_named(job), output=job.destination)

    def copied(self, frames: Sequence[FrameWritten], output: str) -> None:
        """Report the frames of a shot that were copied from its folder, because their job has left the farm."""
        for frame in frames:
            self.update(frame)
        self._print("closed", written=len(frames), output=output)

    def nothing_to_write(self, job: JobStatus | None, output: str) -> None:
        """Report that every requested frame already exists. `job` is None if none was submitted."""
        self._print("closed", **({} if job is None else _named(job)), written=0, output=output)

    def _print(self, event: str, **facts: object) -> None:
        click.echo(json.dumps({"event": event, **facts}))


def _named(job: JobStatus) -> dict[str, object]:
    """The fields of a job in the `closed` event. `mesh show --json` has all fields."""
    return {
        "job": job.job,
        "short": job.short,
        "name": job.name,
        "state": job.state.value,
        "verdict": job.verdict.value,
        "frames_done": job.frames_done,
        "frames_failed": job.frames_failed,
        "frames_reused": job.frames_reused,
        "reuse_summary": job.reuse_summary,
        "failures": job.failures,
        "warnings": job.warnings,
        "problems": to_json(job.problems),
    }
