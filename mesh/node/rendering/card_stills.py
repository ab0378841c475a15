"""Chooses the kind of graphics card that renders a new still, and whether the still stays split (docs/design/cards.md)."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Sequence
from dataclasses import replace

from mesh.model.builds import build_for
from mesh.model.features import Feature
from mesh.model.manifest import Manifest
from mesh.model.needs import CARD_KINDS, GPU
from mesh.model.policy import JobPolicy
from mesh.sched.state.constraints import obstacle, placeholder_job
from mesh.sched.views import Views


def fit_to_cards(manifest: Manifest, policy: JobPolicy, jobs: Views) -> Manifest:
    """Settle `Picture.device` for the machines that could render the job now."""
    may_use_processors = manifest.traits.prefers_gpu
    if not (manifest.picture.device or (may_use_processors and manifest.picture.bucket)):
        return manifest
    whole = _on_device(manifest, "", is_split=False)
    if len(manifest.frames) > 1:  # a still has been resubmitted with more frames
        return whole
    offers = _offers_of_able_machines(whole, policy, jobs)
    may_split = manifest.picture.bucket and policy.controls.max_nodes != 1
    if may_split and (kind := _shared_kind(manifest.needs, offers)):
        return _on_device(manifest, kind, is_split=True)
    if may_use_processors and any(GPU in offered for offered in offers):
        # Otherwise a processor might take it first, and a card that has other jobs would never repeat it.
        return _on_device(manifest, GPU, is_split=False)
    if may_use_processors and may_split and len(offers) > 1:
        return _on_device(manifest, "", is_split=True)
    return whole


def _on_device(manifest: Manifest, device: str, *, is_split: bool) -> Manifest:
    picture = manifest.picture if is_split else manifest.picture.whole()
    return replace(manifest, picture=replace(picture, device=device))


def _offers_of_able_machines(manifest: Manifest, policy: JobPolicy, jobs: Views) -> list[tuple[str, ...]]:
    me, able = jobs.myself(), jobs.could_render(manifest, policy)
    if obstacle(placeholder_job(manifest, policy, me.node), me) is None:
        able.append(me)
    builds = (build_for(manifest, peer.engines) for peer in able if peer.features & Feature.CARDS)
    return [build.all_offers for build in builds if build]


def _shared_kind(needs: Collection[str], offers: Sequence[Collection[str]]) -> str:
    """Return a kind that at least two machines have. They give up their fastest kind only if they share no other."""
    allowed = [kind for kind in CARD_KINDS if kind in needs] or CARD_KINDS
    by_machine = [[kind for kind in allowed if kind in offered] for offered in offers]
    fastest = Counter(kinds[0] for kinds in by_machine if kinds)
    every = Counter(kind for kinds in by_machine for kind in kinds)
    for counts in (fastest, every):
        best = max(allowed, key=counts.__getitem__)
        if counts[best] > 1:
            return best
    return ""
