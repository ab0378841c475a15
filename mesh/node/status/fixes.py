"""Proposes ways to let more machines render a job. Each change of build is tried against the scheduler's own rule first."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, replace

from mesh.engines.options import unpack
from mesh.engines.registry import engine
from mesh.errors import MeshError
from mesh.model.builds import BLENDER, accepts, build_for, is_installable, is_same_series, mixes, with_mixing
from mesh.model.features import Feature
from mesh.model.ids import NodeId, short
from mesh.model.job_machines import MAX_LISTED, Fix
from mesh.model.manifest import Manifest
from mesh.model.needs import unmet
from mesh.model.words import plural
from mesh.node.status.wait_reasons import WaitReasons
from mesh.sched.eligibility import NodeGroup
from mesh.sched.view_types import JobView, Obstacle

_RENDERER = (Obstacle.ENGINE, Obstacle.BUILD, Obstacle.NEEDS)
_PROCESSORS = ("sse", "arm64", "aarch64")
"""The last part of a build's name on anything but a PC with AVX2."""
_ADVICE = {
    Obstacle.FEATURES: "Upgrade mesh on {who}. `mesh nodes` lists the releases",
    Obstacle.FULL: "Free some disk space on {who}",
    Obstacle.HELD: "`mesh machine list` shows when {who} will render again",
    Obstacle.QUARANTINED: "Check the network of {who} with `mesh doctor`",
    Obstacle.RESERVED: "To use {who}, choose the job's machines with --on or --tags",
    Obstacle.SITE: "To use {who}, submit the job again without --site",
}


@dataclass(frozen=True, slots=True)
class InstallTargets:
    """What decides where this node can have Blender installed, and which build that would give."""

    me: NodeId
    is_admin: bool
    takes_orders: Callable[[NodeId], bool]
    is_mac: Callable[[NodeId], bool]


def missing_needs(manifest: Manifest, group: NodeGroup) -> Sequence[str]:
    """For machines that have a build for the job: what the best of those builds lacks."""
    own = (
        one for one in group.example.engines if one.name == manifest.engine and accepts(manifest, one.build)
    )
    return min((unmet(manifest.needs, one.all_offers) for one in own), key=len)


@dataclass(frozen=True, slots=True)
class Fixes:
    view: JobView
    groups: Sequence[NodeGroup]
    reasons: WaitReasons
    targets: InstallTargets

    def all(self) -> tuple[Fix, ...]:
        return (*self._installs(), *self._other_builds(), *self._needs(), *self._edits(), *self._advice())

    def _with(self, *obstacles: Obstacle | None) -> list[NodeGroup]:
        return [group for group in self.groups if group.obstacle in obstacles]

    def _nodes(self, *obstacles: Obstacle) -> list[NodeId]:
        return [node for group in self._with(*obstacles) for node in group.nodes]

    def _on_job(self, action: str, label: str, text: str, name: str, *options: str) -> Fix:
        arguments = (name, short(self.view.job), *options)
        elsewhere = self.reasons.steered_on(self.view.submitter)
        text += f" (run this on {elsewhere})" if elsewhere else ""
        return Fix(action, text, label, " ".join(("mesh", *arguments)), arguments, not elsewhere)

    def _installs(self) -> Iterator[Fix]:
        lacking, manifest = self._with(Obstacle.ENGINE, Obstacle.BUILD), self.view.manifest
        if not lacking:
            return
        if manifest.engine != BLENDER:
            yield Fix("", "`mesh engines` lists the renderers of each machine")
            return
        version = manifest.build.partition("-")[0]
        if not is_installable(manifest.build):
            yield Fix(
                "", f"Install Blender {manifest.build} there, from the same source as on the other machines"
            )
            return
        mixed, chosen = with_mixing(manifest), dict[tuple[bool, bool], list[NodeId]]()
        for group in lacking:
            could_mix = mixes(mixed) and not build_for(replace(mixed, needs=()), group.example.engines)
            knows_how = bool(group.example.features & Feature.INSTALL_ORDERS)
            for node in group.nodes:
                is_enough = accepts(manifest, version + self._processor(group, node))
                if is_enough or could_mix:
                    by_order = knows_how and (node == self.targets.me or self.targets.takes_orders(node))
                    chosen.setdefault((is_enough, by_order), []).append(node)
        for (is_enough, by_order), nodes in sorted(chosen.items(), reverse=True):
            yield self._install(
                version, nodes, "" if is_enough else ", and then mix builds", by_order=by_order
            )

    def _processor(self, group: NodeGroup, node: NodeId) -> str:
        """The suffix that a new Blender would get there. A machine that has none yet is judged by its system."""
        builds = [one.build for one in group.example.engines if one.name == BLENDER]
        if not builds:
            return "-arm64" if self.targets.is_mac(node) else ""
        suffix = builds[0].rpartition("-")[2]
        return f"-{suffix}" if suffix in _PROCESSORS else ""

    def _install(self, version: str, nodes: Sequence[NodeId], then: str, *, by_order: bool) -> Fix:
        if not by_order:
            return Fix(
                "", f"Run `mesh engines install blender {version}` on {self.reasons.subject(nodes)}{then}"
            )
        named = sorted(nodes) if len(nodes) <= MAX_LISTED else []
        allowed = self.targets.is_admin or named == [self.targets.me]
        label = f"Install Blender {version}"
        text = f"{label} on {self.reasons.subject(named) if named else 'all machines'}{then}"
        text += "" if allowed else " (run this on an admin node)"
        arguments = ("machine", "install", *(list(map(short, named)) or ["--all"]), "--blender", version)
        ids = tuple(node.hex() for node in named)
        return Fix("install", text, label, " ".join(("mesh", *arguments)), arguments, allowed, version, ids)

    def _other_builds(self) -> Iterator[Fix]:
        """Propose the release that most machines have, and mixing if that reaches even more."""
        manifest = self.view.manifest
        if not self._with(*_RENDERER) or mixes(manifest) or manifest.traits.chained:
            return
        best = self._reach(manifest)
        if best and manifest.traits.in_order:  # one machine renders all of it
            return
        offered = {one.build for group in self.groups for one in group.example.engines if one.name == BLENDER}
        others = (build for build in offered if is_same_series(manifest, build))
        count, build = max(
            ((self._reach(replace(manifest, build=one)), one) for one in others), default=(0, "")
        )
        if count > best:
            best, text = count, f"Start again with Blender {build} on {plural(count, 'machine')}"
            fix = self._on_job("switch", f"Use Blender {build}", text, "resubmit", "--build", build)
            yield replace(fix, build=build)
        if (count := self._reach(with_mixing(manifest))) > best:
            text = f"Start again on {plural(count, 'machine')} with mixed builds, whose frames can differ slightly"
            yield self._on_job("mix", "Mix Builds", text, "resubmit", "--mix-builds")

    def _reach(self, manifest: Manifest) -> int:
        """Count the machines that could render the job with this manifest, including those that are on hold for now."""
        return sum(
            len(group.nodes)
            for group in self._with(None, Obstacle.HELD, *_RENDERER)
            if build_for(manifest, group.example.engines)
            and (not manifest.mix_builds or group.example.features & Feature.MIXED_BUILDS)
        )

    def _needs(self) -> Iterator[Fix]:
        manifest = self.view.manifest
        needs = {need for group in self._with(Obstacle.NEEDS) for need in missing_needs(manifest, group)}
        if not needs:
            return
        try:
            renderer = engine(manifest.engine)
            options = unpack(renderer.options, manifest.options, renderer.name)
        except MeshError:  # this node lacks the engine, or the job is from a later release
            return
        for advice in dict.fromkeys(renderer.without(options, (need,)) for need in sorted(needs)):
            yield Fix("", advice.rstrip("."))

    def _edits(self) -> Iterator[Fix]:
        if nodes := sorted(self._nodes(Obstacle.EXCLUDED, Obstacle.BLOCKED))[:MAX_LISTED]:
            text = f"Let {self.reasons.subject(nodes)} render it again"
            fix = self._on_job("include", "Include", text, "include", *map(short, nodes))
            yield replace(fix, nodes=tuple(node.hex() for node in nodes))
        if self._with(Obstacle.NODES):
            yield self._on_job("edit", "Allow Any Machine", "Allow any machine", "edit", "--on", "any")
        if self._with(Obstacle.TAGS):
            yield self._on_job("edit", "Remove Tags", "Remove the job's tags", "edit", "--tags=")
        if nodes := self._nodes(Obstacle.DISK):
            text = f"Free some disk space on {self.reasons.subject(nodes)}, and try again"
            yield self._on_job("retry", "Retry", text, "retry")

    def _advice(self) -> Iterator[Fix]:
        for obstacle, advice in _ADVICE.items():
            if nodes := self._nodes(obstacle):
                yield Fix("", advice.format(who=self.reasons.subject(nodes)))
