"""Starts cloud machines for waiting work, and stops every machine that has left, is lost or never joined.

A pool has a fixed set of names, and the owner's stop command must succeed for a machine that does not exist. A node that takes
over therefore needs nothing from its predecessor: it stops every name that has no running node. A name is started again only
after a successful stop, so the pool never exceeds its maximum.

A cluster manager also reports its allocations. A machine may then wait in the queue for any time, and it has ended only when its
allocation has.
"""

from __future__ import annotations

from collections.abc import Mapping
from dataclasses import field
from enum import Enum

from mesh.cloud.allocations import Allocation
from mesh.cloud.demand import JobDemand, more_machines
from mesh.lazy.dataclasses import dataclass
from mesh.model.ids import JobId

SETTLE_SECONDS = 5.0
"""How long a node that takes over listens to gossip before it stops names that it has not heard."""
STOP_RETRY_SECONDS = 60.0
FIRST_BACKOFF, MAX_BACKOFF = 300.0, 6 * 3600.0
"""The pause after a machine fails to start or to join. It doubles with each failure in a row."""


class MachinePresence(Enum):
    """What gossip says about the node with a machine's name."""

    IDLE = "idle"
    WORKING = "working"
    LEFT = "left"


@dataclass(frozen=True, slots=True)
class PoolSurvey:
    """The state of the farm. It is sent every few seconds, and takes the place of timers."""

    is_leader: bool
    demands: tuple[JobDemand, ...] = ()
    local: int = 0
    """How many machines outside the pool are rendering."""
    seen: Mapping[str, MachinePresence] = field(default_factory=dict)
    productive: frozenset[str] = frozenset()
    """The machines that have finished some work."""
    believed_running: frozenset[str] = frozenset()
    """The machines whose start is in the history, but not their stop. They may still be booting."""
    allocations: Mapping[str, Allocation] | None = None
    """The latest allocation of each machine, if the provider has a queue. It is newer than every `PoolCommandEnded`."""


@dataclass(frozen=True, slots=True)
class PoolCommandEnded:
    name: str
    succeeded: bool


@dataclass(frozen=True, slots=True)
class StartMachine:
    name: str


@dataclass(frozen=True, slots=True)
class StopMachine:
    name: str
    problem: str = ""
    """What went wrong, if the machine did not leave in order."""


@dataclass(frozen=True, slots=True)
class JobsPassedOver:
    """A machine rendered nothing of the jobs that it was started for, so no more are started for them."""

    name: str
    jobs: tuple[JobId, ...]


class SlotState(Enum):
    UNKNOWN = "unknown"
    OFF = "off"
    STARTING = "starting"
    QUEUED = "queued"
    BOOTING = "booting"
    UP = "up"
    STOPPING = "stopping"


_TRANSITIONS = {
    SlotState.UNKNOWN: (SlotState.OFF, SlotState.QUEUED, SlotState.BOOTING, SlotState.UP, SlotState.STOPPING),
    SlotState.OFF: (SlotState.UNKNOWN, SlotState.STARTING, SlotState.UP),
    SlotState.STARTING: (SlotState.BOOTING, SlotState.STOPPING),
    SlotState.QUEUED: (SlotState.UNKNOWN, SlotState.BOOTING, SlotState.STOPPING),
    SlotState.BOOTING: (SlotState.QUEUED, SlotState.UNKNOWN, SlotState.UP, SlotState.STOPPING),
    SlotState.UP: (SlotState.QUEUED, SlotState.UNKNOWN, SlotState.STOPPING),
    SlotState.STOPPING: (SlotState.UNKNOWN, SlotState.OFF),
}
_IN_COMMAND = (SlotState.STARTING, SlotState.STOPPING)
_COMING = (SlotState.STARTING, SlotState.QUEUED, SlotState.BOOTING)
_RUNNING = (*_COMING, SlotState.UP)


@dataclass(slots=True)
class _Slot:
    """The state of one of the pool's machine names."""

    state: SlotState = SlotState.UNKNOWN
    since: float = 0.0
    not_before: float = 0.0
    """When a failed stop is tried again."""
    seen_at: float = 0.0
    worked_at: float = 0.0
    started_for: tuple[JobId, ...] = ()
    """The jobs that were waiting at its start. It is emptied when the machine finishes some work."""

    def become(self, state: SlotState, now: float) -> None:
        assert state in _TRANSITIONS[self.state], f"{self.state} cannot become {state}"
        self.state, self.since = state, now


class Autoscaler:
    def __init__(self, names: tuple[str, ...], *, period: float, patience: float) -> None:
        """`period` is the billing period, and `patience` how long a machine may take to join, or stay unreachable."""
        self._slots = {name: _Slot() for name in names}
        self._period = period
        self._patience = patience
        self._is_leader = False
        self._boot_seconds = 0.0
        """How many seconds the latest machine took from its start until it joined."""
        self._backoff = 0.0
        self._paused_until = 0.0
        self._passed_over: set[JobId] = set()
        """The jobs for which no more machines are started."""
        self._wanted_at = 0.0
        """When work for the pool was last seen, or when this node became the leader."""

    @property
    def is_at_rest(self) -> bool:
        """Whether every machine is known to be off, so that the provider need not be asked."""
        return self._is_leader and all(slot.state is SlotState.OFF for slot in self._slots.values())

    def handle(self, event: PoolSurvey | PoolCommandEnded, now: float) -> list[object]:
        """Apply an event, and return the effects. Only the leader acts on a survey: it checks each
        machine, and then starts more."""
        if isinstance(event, PoolCommandEnded):
            return self._on_command_ended(event, now)
        if event.is_leader and not self._is_leader:
            self._take_over(now)
        self._is_leader = event.is_leader
        if not event.is_leader:
            return []
        if any(demand.job not in self._passed_over for demand in event.demands):
            self._wanted_at = now
        effects = [effect for name in self._slots for effect in self._check_machine(name, event, now)]
        return effects + self._start_more(event, now)

    def _take_over(self, now: float) -> None:
        """Become the leader. Another node may have acted meanwhile, so every machine without a running
        command becomes unknown."""
        self._wanted_at = now
        for slot in self._slots.values():
            if slot.state is SlotState.UNKNOWN:
                slot.since = now
            elif slot.state not in _IN_COMMAND:
                slot.become(SlotState.UNKNOWN, now)

    def _on_command_ended(self, ended: PoolCommandEnded, now: float) -> list[object]:
        """Handle the end of a start or stop command. A failed stop is retried later, and a failed start is
        followed by a stop."""
        slot = self._slots[ended.name]
        if slot.state is SlotState.STOPPING:
            slot.become(SlotState.OFF if ended.succeeded else SlotState.UNKNOWN, now)
            slot.not_before = 0.0 if ended.succeeded else now + STOP_RETRY_SECONDS
        elif ended.succeeded:
            slot.become(SlotState.BOOTING, slot.since)
        else:  # the command may have created the machine before it failed
            self._back_off(now)
            return self._stop(ended.name, now)
        return []

    def _check_machine(self, name: str, survey: PoolSurvey, now: float) -> list[object]:
        """Update one machine's state from the survey, and stop it if it has left, is lost or never joined."""
        slot, seen = self._slots[name], survey.seen.get(name)
        if slot.state in _IN_COMMAND:
            return []
        if survey.allocations is not None:
            allocation = survey.allocations.get(name, Allocation.INTERRUPTED)
            if allocation is not Allocation.RUNNING or slot.state is SlotState.OFF:
                return self._check_allocation(name, allocation, survey, now)
            if slot.state in (SlotState.UNKNOWN, SlotState.QUEUED) and not slot.not_before:
                slot.become(SlotState.BOOTING, now)
            if seen is MachinePresence.LEFT:  # the end of the allocation will show why
                seen = None
        if seen in (MachinePresence.IDLE, MachinePresence.WORKING):
            return self._check_present(name, seen, survey, now)
        return self._check_absent(name, seen, survey, now)

    def _check_absent(
        self, name: str, seen: MachinePresence | None, survey: PoolSurvey, now: float
    ) -> list[object]:
        """Handle a machine whose node is not online.

        It is stopped if it has left, has not joined in time, or has been unreachable for too long. A machine in an
        unknown state is stopped only after a wait, because gossip may not have reported its node yet.
        """
        slot = self._slots[name]
        match slot.state:
            case SlotState.UNKNOWN:
                may_boot = name in survey.believed_running and seen is not MachinePresence.LEFT
                wait = self._patience if may_boot else SETTLE_SECONDS
                if now >= (slot.not_before or slot.since + wait):
                    return self._stop(name, now)
            case SlotState.BOOTING if now - slot.since >= self._patience:
                self._back_off(now)
                return self._stop(name, now, "it did not join in time")
            case SlotState.UP if seen is MachinePresence.LEFT:
                return self._pass_over(name, survey) + self._stop(name, now)
            case SlotState.UP if now - slot.seen_at >= self._patience:
                return self._stop(name, now, "it is unreachable")
        return []

    def _check_allocation(
        self, name: str, allocation: Allocation, survey: PoolSurvey, now: float
    ) -> list[object]:
        """Handle a machine whose allocation is queued or has ended. A queued one is cancelled once no work is waiting."""
        slot = self._slots[name]
        if slot.state is SlotState.OFF or now < slot.not_before:
            return []
        if allocation is Allocation.QUEUED:
            if now - self._wanted_at >= SETTLE_SECONDS:
                return self._stop(name, now)
            if slot.state is not SlotState.QUEUED:
                slot.become(SlotState.QUEUED, now)
                slot.not_before = 0.0
            return []
        if slot.state is SlotState.UNKNOWN and name not in survey.believed_running:
            slot.become(SlotState.OFF, now)
            return []
        return self._on_allocation_ended(name, allocation, survey, now)

    def _on_allocation_ended(
        self, name: str, allocation: Allocation, survey: PoolSurvey, now: float
    ) -> list[object]:
        """Stop a machine whose allocation has ended, and decide what that means for further starts.

        An interruption is not held against the pool or the jobs. Otherwise, an end before the machine
        joined causes a back-off, and an end without finished work passes over the jobs that it was started
        for.
        """
        state = self._slots[name].state
        if state is SlotState.UNKNOWN:
            return self._stop(name, now)
        was_productive = state is SlotState.UP and not self._slots[name].started_for
        if was_productive and allocation is not Allocation.FINISHED:
            self._passed_over.clear()  # other workers may have been idle only because this one had the work
        if allocation is Allocation.INTERRUPTED:
            return self._stop(name, now, "its allocation was taken away")
        if state is not SlotState.UP:
            self._back_off(now)
            return self._stop(name, now, "its allocation ended before it joined")
        problem = "its allocation has ended" if allocation is Allocation.FAILED else ""
        return self._pass_over(name, survey) + self._stop(name, now, problem)

    def _check_present(
        self, name: str, seen: MachinePresence, survey: PoolSurvey, now: float
    ) -> list[object]:
        """Handle a machine whose node is online: mark it as up, and stop it if it stays idle well beyond a
        billing period."""
        slot = self._slots[name]
        if slot.state is SlotState.OFF and now - slot.since < self._patience:
            return []  # gossip has not yet noticed the stop
        if slot.state is SlotState.BOOTING:
            self._boot_seconds, self._backoff = now - slot.since, 0.0
        if slot.state is not SlotState.UP:
            slot.become(SlotState.UP, now)
            slot.worked_at = now
        slot.seen_at = now
        if name in survey.productive:
            slot.started_for = ()
        if seen is MachinePresence.WORKING:
            slot.worked_at = now
        elif now - slot.worked_at >= self._period + self._patience:
            return self._pass_over(name, survey) + self._stop(
                name, now, "it is idle and has not stopped by itself"
            )
        return []

    def _stop(self, name: str, now: float, problem: str = "") -> list[object]:
        self._slots[name].become(SlotState.STOPPING, now)
        self._slots[name].started_for = ()
        return [StopMachine(name, problem)]

    def _pass_over(self, name: str, survey: PoolSurvey) -> list[object]:
        """Start no more machines for the waiting jobs that this machine was started for, if it has
        finished no work.

        Without this, machines that cannot render a job would be started for it for ever.
        """
        waiting = {demand.job for demand in survey.demands} - self._passed_over
        jobs = tuple(job for job in self._slots[name].started_for if job in waiting)
        self._passed_over.update(jobs)
        return [JobsPassedOver(name, jobs)] if jobs else []

    def _back_off(self, now: float) -> None:
        if now >= self._paused_until:  # machines that were started together count as one failure
            self._backoff = min(MAX_BACKOFF, 2 * self._backoff or FIRST_BACKOFF)
            self._paused_until = now + self._backoff

    def _start_more(self, survey: PoolSurvey, now: float) -> list[object]:
        """Start as many more machines as the waiting work justifies, within the free names and any back-off."""
        self._passed_over &= {demand.job for demand in survey.demands}
        demands = [demand for demand in survey.demands if demand.job not in self._passed_over]
        running = sum(
            slot.state in _RUNNING or (slot.state is SlotState.UNKNOWN and name in survey.believed_running)
            for name, slot in self._slots.items()
        )
        count = more_machines(
            demands, local=survey.local, cloud=running, period=self._period, boot=self._boot_seconds
        )
        if survey.allocations is not None and not running:  # a cluster bills no minimum period
            count = max(count, int(any(demand.is_stranded and demand.machines for demand in demands)))
        if self._backoff:  # try one machine at a time until one has joined
            is_trying = any(slot.state in _COMING for slot in self._slots.values())
            count = 0 if is_trying or now < self._paused_until else min(count, 1)
        free = [
            name
            for name, slot in self._slots.items()
            if slot.state is SlotState.OFF and survey.seen.get(name) in (None, MachinePresence.LEFT)
        ]
        for name in free[:count]:
            self._slots[name].become(SlotState.STARTING, now)
            self._slots[name].not_before = 0.0
            self._slots[name].started_for = tuple(demand.job for demand in demands)
        return [StartMachine(name) for name in free[:count]]
