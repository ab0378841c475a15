"""Dispatches the events from this node's engine and block store to the components that wait for them."""

from __future__ import annotations

from mesh.sched.components import Components
from mesh.sched.state.core import Core
from mesh.wire.effects import (
    BlobFailed,
    BlobReady,
    RenderDone,
    RenderEnded,
    RenderEvent,
    RenderFailed,
    RenderProgress,
    RenderWorking,
)


class LocalEventDispatcher:
    def __init__(self, core: Core, components: Components) -> None:
        self._core = core
        self._components = components

    def on_render(self, event: RenderEvent) -> None:
        """Handle an event from the engine. What it shows about the scene is recorded first. It then goes to the
        audits if it belongs to an audit, and otherwise to the runner."""
        job = self._core.jobs.get(event.job)
        if job is not None and isinstance(event, RenderFailed) and event.scene_gone:
            self._components.scenes.mark_lost(job)
        if job is not None and isinstance(event, RenderFailed) and event.needs_all:
            self._components.parts.need_all(job)
        if job is not None and isinstance(event, RenderEnded) and event.load_seconds:
            self._components.scenes.on_loaded(job, event)
        if self._components.audits.on_render(event):
            if job is not None and isinstance(event, RenderFailed) and (event.scene_needs or event.no_room):
                self._components.unit_failures.on_scene_too_large(job, event)
            return
        if job is None:
            return
        if isinstance(event, RenderProgress):
            self._components.runner.on_progress(job, event)
        elif isinstance(event, RenderWorking):
            self._components.runner.on_working(job, event)
        elif isinstance(event, RenderEnded):
            self._components.free_space.expect(job, event.size)
            self._components.runner.on_ended(job, event)
        elif isinstance(event, RenderDone):
            self._components.runner.on_done(job, event)
        else:
            self._components.runner.on_failed(job, event)

    def on_blob(self, event: BlobReady | BlobFailed) -> None:
        """Report that a blob has arrived, or could not be fetched, to every component that may be waiting for it.

        The event names only the blob's root, so each component checks whether the blob concerns it.
        """
        root, here = event.root, isinstance(event, BlobReady)
        parts = event.parts if isinstance(event, BlobReady) else None
        is_postponed = isinstance(event, BlobFailed) and event.is_postponed
        if self._components.scenes.on_blob(root, here=here, parts=parts, is_postponed=is_postponed):
            self._components.thief.reset_backoff()
        for job in self._components.parts.on_blob(root, here=here, is_postponed=is_postponed):
            self._components.scenes.confirm_copies(job)
        lacking = event.lacking if isinstance(event, BlobFailed) else ()
        self._components.availability.on_blob(root, lacking)
        self._components.copies.on_blob(root, here=here)
        for job, position, assigner in self._components.step_inputs.on_blob(root, lacking, here=here):
            self._components.post_processing.decline(job, position, assigner)
        self._components.merger.on_blob(root, here=here)
        self._components.audits.on_blob(root, here=here)
        self._components.scrub.on_blob(root, here=here)
