"""Why a job does not go on: whom or what it waits for, for how long, and what can be done about it."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from dataclasses import dataclass

from mesh.model.features import Feature, feature_names
from mesh.model.ids import JobId, NodeId, short
from mesh.model.sites import is_in
from mesh.model.status import JobState
from mesh.model.words import duration, listed, percent
from mesh.sched.view_types import JobView, Obstacle, QueueView

_NAMED = 2
"""Jobs and nodes that are named, where there are no more."""


@dataclass(frozen=True, slots=True)
class Reasons:
    """What must be known beside the job itself."""

    node_name: Callable[[NodeId], str]
    job: Callable[[JobId], JobView | None]
    """Looks up the jobs that it waits for."""
    renders: Callable[[NodeId], bool] = lambda _node: True
    """Whether a node has any engine."""
    steers: Callable[[NodeId], bool] = lambda _submitter: True
    """Whether this node may steer the jobs of a submitter."""
    sites: Callable[[], Iterable[str]] = tuple
    """The paths of those that there are."""
    off_hours: Callable[[tuple[NodeId, ...]], Iterable[str]] = lambda _among: ()
    """Those of them at which some of these nodes, or any, wait for the hours of a link."""
    out_of_reach: Callable[[], Iterable[str]] = tuple
    """And those that are."""
    stays_here: Callable[[JobView], bool] = lambda _view: False
    """Whether a job of this node's is for another site, to which no blocks travel at this hour."""

    def why(self, view: JobView) -> str:
        """Empty where nothing keeps the job from going on."""
        waits = view.waits
        if view.state is JobState.PAUSED:
            return f"it is paused; go on with: {self.command(view, 'resume')}"
        if view.state in (JobState.DONE, JobState.FAILED, JobState.CANCELLED):
            return ""
        if waits.forgotten:
            return f"it was over while this node was away, and the other nodes have forgotten it; have it rendered anew with: {self.command(view, 'retry')}"
        if waits.away:
            return self._away(view)
        if waits.elsewhere:
            return f"no other node answers, and others may be at it; have it go on here with: mesh retry {short(view.job)}"
        if waits.after:
            return self._after(view, waits.after[0])
        if waits.limited:
            edit = self.command(view, "edit", "--frames all")
            return f"only frames {view.limit} may be rendered for now; go on with: {edit}"
        if waits.obstacles and view.policy.site and (lost := self._within(view, self.out_of_reach())):
            return f"{lost} is out of reach; it goes on by itself once that is back"
        if waits.obstacles and view.on and not any(map(self.renders, view.on)):
            return self._nothing_renders(view)
        if {one for one, _ in waits.obstacles} == {Obstacle.BUILD}:
            return (
                f"the renderer has changed since it was submitted, and no node that is here has "
                f"{view.manifest.build} any more; render it anew with: mesh resubmit {short(view.job)}"
            )
        if {one for one, _ in waits.obstacles} == {Obstacle.FEATURES}:
            return (
                f"it needs {_features(view)}, which no render node has; upgrade one to the release "
                f"that {self.node_name(view.submitter)} runs (`mesh nodes` shows the releases)"
            )
        if {one for one, _ in waits.obstacles} == {Obstacle.FULL}:
            return "no node that may render it has room on its disk; it goes on by itself once one has"
        if waits.obstacles:
            return f"no node that is here may render it: {self._obstacles(view)}; start one that may{self._let_in(view)}"
        if waits.scene_lost:
            return (
                f"its scene is damaged on the disk of {self.node_name(view.submitter)}, and no other node that is here has "
                f"it; submit the same scene again, and both go on, or give this up with: {self.command(view, 'cancel')}"
            )
        if waits.scene:
            return f"no node that is here has its scene; bring {self.node_name(view.submitter)} back, which submitted it"
        if waits.behind != QueueView():
            return self._behind(view, waits.behind)
        return self._off_hours(view) if view.state is JobState.WAITING else ""

    def _off_hours(self, view: JobView) -> str:
        if self.stays_here(view):
            return "no scene may leave this site at this hour; `mesh sites` says from when"
        sites = self._within(view, self.off_hours(view.on))
        return sites and f"no scene may travel to {sites} at this hour; `mesh sites` there says from when"

    def _within(self, view: JobView, sites: Iterable[str]) -> str:
        """Those of them at which it may be rendered."""
        return ", ".join(site for site in sites if is_in(view.policy.site, site))

    def command(self, view: JobView, name: str, options: str = "") -> str:
        """`mesh NAME JOB OPTIONS`, and where to run it, if not here."""
        words = " ".join(filter(None, ("mesh", name, short(view.job), options)))
        elsewhere = self.steered_on(view.submitter)
        return f"{words} (on {elsewhere})" if elsewhere else words

    def steered_on(self, submitter: NodeId) -> str:
        """Where the jobs of `submitter` can be steered; empty where they can be here."""
        return (
            "" if self.steers(submitter) else f"{self.node_name(submitter)}, or a node that can invite others"
        )

    def _behind(self, view: JobView, behind: QueueView) -> str:
        """Others have the nodes: which, whose, how far they are, and by which rule."""
        others = [other for other in map(self.job, behind.jobs) if other is not None]
        names = [
            f"{_name(other)} of {other.manifest.submitter}, {_progress(other)}" for other in others[:_NAMED]
        ]
        if len(others) > _NAMED:
            names[_NAMED - 1 :] = ["other jobs"]
        few = 0 < len(behind.nodes) <= _NAMED
        who = listed(map(self.node_name, behind.nodes)) if few else "the nodes"
        parts = (
            [f"{who} {'is' if len(behind.nodes) == 1 else 'are'} at {', and '.join(names)}"] if names else []
        )
        if behind.over_quota:
            parts.append("its user has as many nodes as one may have (user_nodes in mesh.toml)")
        greatest = max((other.priority for other in others), default=0)
        if greatest > view.priority:
            edit = self.command(view, "edit", f"--priority {greatest}")
            parts.append(
                f"jobs of priority {greatest} have more turns than this one of {view.priority}: {edit}"
            )
        elif others:
            parts.append("jobs take turns, and a frame that was begun is finished first")
        if behind.idle:
            parts.append(f"of the idle nodes {self._reasons(view, behind.idle)}")
        return "; ".join(parts)

    def _away(self, view: JobView) -> str:
        """Everything is rendered, and some of it out of reach."""
        waits = view.waits
        frames = "a frame of it is" if waits.away_frames == 1 else f"{waits.away_frames} frames of it are"
        names = listed(map(self.node_name, waits.away))
        held = f"{frames} on {names} alone, away for {duration(waits.away_for)}"
        retry = f"mesh retry {short(view.job)}"  # on any node, for what is away
        if waits.obstacles:
            reasons = f"{self._obstacles(view)}{self._let_in(view)}"
            return f"{held}; bring one back, for no node that is here may render that again: {reasons}"
        if waits.away_seconds is None:
            return f"{held}; bring one back, or have that rendered again with: {retry}"
        if waits.away_seconds < 1:
            return f"{held}; that is rendered again"
        return f"{held}; that is rendered again in {duration(waits.away_seconds)}, or at once with: {retry}"

    def _after(self, view: JobView, other: JobId) -> str:
        """Whoever comes after a job needs all of its frames; where these will not come by themselves people decide."""
        before = self.job(other)
        anyway = self.command(view, "edit", "--after none")
        if before is None:
            return f"it starts after job {short(other)}, which no node here knows; start it all the same with: {anyway}"
        name = _name(before)
        if before.state is JobState.CANCELLED:
            return f"it starts after {name}, which is cancelled; start it all the same with: {anyway}"
        if before.state is JobState.FAILED:
            frames = "a frame" if before.frames_failed == 1 else f"{before.frames_failed} frames"
            retry = self.command(before, "retry")
            return f"it starts after {name}, of which {frames} failed; try again with: {retry}, or start this all the same with: {anyway}"
        if before.waits.after:
            return f"it starts when {name} is done, which comes after another itself"
        reason = self.why(before)
        return f"it starts when {name} is done" + (
            f", which waits itself: {reason}" if reason else f": {_progress(before)}"
        )

    def _nothing_renders(self, view: JobView) -> str:
        """It is bound to nodes that only submit and collect, which `--on local` on one of them does."""
        names = listed(map(self.node_name, view.on))
        verb = "renders" if len(view.on) == 1 else "render"
        return f"it may run only on {names}, which {verb} nothing (mesh join --no-render); let others with: {self.command(view, 'edit', '--on any')}"

    def _let_in(self, view: JobView) -> str:
        """`, or: ` with the command that lets nodes in which are kept out; empty where there is none."""
        kept_out = dict(view.waits.obstacles)
        if Obstacle.DISK in kept_out:
            return f", or: make room, then {self.command(view, 'retry')}"
        for one, name, options in (
            (Obstacle.EXCLUDED, "include", "NODE"),
            (Obstacle.TAGS, "edit", "--tags ''"),
            (Obstacle.NODES, "edit", "--on any"),
            (Obstacle.RESERVED, "edit", "--on NODE"),
        ):
            if one in kept_out:
                return f", or: {self.command(view, name, options)}"
        if Obstacle.SITE in kept_out:
            others = ", ".join(site for site in self.sites() if site != view.policy.site)
            how = f"for an existing site ({others})" if others else "without --site"
            return f", or submit it again {how} and cancel this job with: {self.command(view, 'cancel')}"
        return f", or: mesh resubmit {short(view.job)}" if Obstacle.BUILD in kept_out else ""

    def _obstacles(self, view: JobView) -> str:
        return self._reasons(view, view.waits.obstacles)

    def _reasons(self, view: JobView, kept_out: Iterable[tuple[Obstacle, int]]) -> str:
        return ", ".join(self._reason(view, one, count) for one, count in kept_out)

    def _reason(self, view: JobView, one: Obstacle, count: int) -> str:
        singular = count == 1
        manifest = view.manifest
        match one:
            case Obstacle.FEATURES:
                return f"{count} {'runs' if singular else 'run'} a release without {_features(view)}"
            case Obstacle.ENGINE:
                verb = "does" if singular else "do"
                return f"{count} {verb} not render with the engine {manifest.engine}"
            case Obstacle.BUILD:
                return f"{count} {'lacks' if singular else 'lack'} {manifest.engine} {manifest.build}"
            case Obstacle.NEEDS:
                return f"{count} {'has' if singular else 'have'} no {' and '.join(manifest.needs)} for it"
            case Obstacle.QUARANTINED:
                return f"{count} {'is' if singular else 'are'} in quarantine, for coming and going"
            case Obstacle.NODES:
                names = listed(map(self.node_name, view.on))
                return f"{count} {'is' if singular else 'are'} left out as it is for {names} only"
            case Obstacle.TAGS:
                tags = listed(view.tags)
                return f"{count} {'lacks' if singular else 'lack'} the tag{'s' * (len(view.tags) > 1)} {tags}"
            case Obstacle.SITE:
                return f"{count} {'is' if singular else 'are'} at another site than {view.policy.site}"
            case Obstacle.MEMORY:
                return _memory(view, count)
            case Obstacle.FULL:
                return f"{count} {'has no room on its disk' if singular else 'have no room on their disks'}"
            case Obstacle.DISK:
                return f"{count} {'has' if singular else 'have'} no room on the disk for its scene's files"
            case Obstacle.RESERVED:
                return f"{count} {'works only for jobs that ask for it' if singular else 'work only for jobs that ask for them'}"
            case Obstacle.EXCLUDED:
                return f"{count} {'is' if singular else 'are'} excluded from it"
            case Obstacle.DISTRUSTED:
                return f"{count} {'was' if singular else 'were'} caught with false pixels"
            case Obstacle.BLOCKED:
                return f"{count} {'is' if singular else 'are'} blocked after failures"


def _name(view: JobView) -> str:
    return f"{view.manifest.name} ({short(view.job)})"


def _features(view: JobView) -> str:
    """The features that the job needs. The basic one is named only if there is no other."""
    names = feature_names(view.manifest.features & ~Feature.EXTENSIBLE_RECORDS or Feature.EXTENSIBLE_RECORDS)
    return f"the feature{'s' * (len(names) > 1)} {listed(names)}"


def _progress(view: JobView) -> str:
    """`43 % done, 2:10 left`."""
    done = view.buckets_done + sum(one.fraction * one.unit.size for one in view.activities)
    left = f", {duration(view.eta)} left" if done and view.eta is not None else ""
    return f"{percent(done / view.buckets_total).strip()} done{left}"


def _memory(view: JobView, count: int) -> str:
    """What the job takes, and what there is."""
    has = "has" if count == 1 else "have"
    if view.memory > view.policy.memory_bytes:
        there = f"{_gigabytes(view.waits.memory)} GB of memory{' at most' * (count > 1)}"
        takes = (
            "more"
            if _gigabytes(view.memory) == _gigabytes(view.waits.memory)
            else f"{_gigabytes(view.memory)} GB"
        )
        return f"{count} {has} {there}, and its scene takes {takes}"
    return f"{count} {has} less than {_gigabytes(view.memory)} GB of memory"


def _gigabytes(amount: int) -> str:
    size = amount / 1e9
    return f"{size:.0f}" if size >= 100 else f"{size:.3g}"
