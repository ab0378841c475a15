"""Creates the components of one node's scheduler, and connects them to each other."""

from __future__ import annotations

from mesh.sched.consequences import Consequences
from mesh.sched.controls.gates import Gates
from mesh.sched.controls.seats import Seats
from mesh.sched.dormancy import Dormancy
from mesh.sched.fairness.ranking import Ranking
from mesh.sched.lifecycle import Lifecycle
from mesh.sched.progressive.limits import StillLimits
from mesh.sched.progressive.merging import SumMerger
from mesh.sched.recovery.imports import Imports
from mesh.sched.recovery.migration import Migration
from mesh.sched.recovery.restore import Recovery
from mesh.sched.reuse import ReuseAdvisor
from mesh.sched.rights import Rights
from mesh.sched.roll_call import RollCall
from mesh.sched.running.failing import Failing
from mesh.sched.running.gathering import Gathering
from mesh.sched.running.runner import Runner
from mesh.sched.running.slots import Slots
from mesh.sched.sources import SourceTracker
from mesh.sched.state.core import Core
from mesh.sched.stealing.adoption import Adoption
from mesh.sched.stealing.dispatch import InputDispatch
from mesh.sched.stealing.last_steps import LastSteps
from mesh.sched.stealing.requests import Requests
from mesh.sched.stealing.rescue import Rescue
from mesh.sched.stealing.speculation import Speculation
from mesh.sched.stealing.thief import Thief
from mesh.sched.stealing.victim import Victim
from mesh.sched.stealing.work_hints import WorkHints
from mesh.sched.storage.availability import Availability
from mesh.sched.storage.copies import Copies
from mesh.sched.storage.eviction import Eviction
from mesh.sched.storage.part_copies import PartCopies
from mesh.sched.storage.parts import PartFetcher
from mesh.sched.storage.room import ResultRoom
from mesh.sched.storage.scenes import Scenes
from mesh.sched.storage.scrub import Scrub
from mesh.sched.storage.uploads import SlowUploads
from mesh.sched.sync.claims import Claims
from mesh.sched.sync.dissemination import Dissemination
from mesh.sched.sync.recorder import Recorder
from mesh.sched.sync.replication import Replication
from mesh.sched.trust.audits import Audits
from mesh.sched.trust.convictions import ConvictionBook


class Components:
    """Holds one instance of each component. They are created in dependency order, and a callback is assigned
    afterwards where an earlier component must call a later one."""

    def __init__(self, core: Core, rights: Rights) -> None:
        self.recorder = Recorder(core, rights)
        self.convictions = ConvictionBook(core, rights)
        self.work_hints = WorkHints(core)
        self.claims = Claims(core)
        self.replication = Replication(core, self.recorder, self.claims, self.work_hints.hints)
        self.dissemination = Dissemination(core, self.recorder, rights)
        self.roll_call = RollCall(core, self.dissemination, self.convictions)
        self.parts = PartFetcher(core, self.recorder, self.replication.watch)
        self.part_copies = PartCopies(core, self.parts, self.replication.watch)
        self.scenes = Scenes(core, self.recorder, self.parts, self.replication.watch)
        self.room = ResultRoom(core, self.recorder)
        self.copies = Copies(core, self.recorder, self.room)
        self.uploads = SlowUploads(core, self.copies)
        self.reuse = ReuseAdvisor(core, self.copies.unpublished, self.replication.watch)
        self.audits = Audits(core, self.recorder, self.convictions, rights)
        self.scrub = Scrub(core, self.recorder, self.copies)
        self.availability = Availability(core, self.recorder)
        self.convictions.on_change = self.audits.apply_distrust
        self.dormancy = Dormancy(core)
        self.ranking = Ranking(core)
        self.slots = Slots(core)
        self.failing = Failing(core, self.recorder)
        self.runner = Runner(core, self.slots, self.failing, self.ranking, self.parts, self.copies.on_stored)
        self.recorder.listener = Consequences(core, self.copies, self.availability, self.audits, self.runner)
        self.gathering = Gathering(core, self.availability)
        self.sources = SourceTracker(
            core, self.recorder, self.replication, self.dissemination, self.availability
        )
        self.eviction = Eviction(core, self.copies, self.scenes, self.room, self.sources.readers)
        self.speculation = Speculation(core, self.recorder, self.work_hints)
        self.dispatch = InputDispatch(
            core, self.recorder, self.ranking, self.gathering, self.sources.want, self.speculation
        )
        self.last_steps = LastSteps(core, self.gathering)
        self.limits = StillLimits(core, self.dissemination)
        self.merger = SumMerger(core, self.recorder, self.copies)
        self.adoption = Adoption(core)
        self.victim = Victim(core, self.adoption, self.ranking, self.speculation, self.runner)
        self.requests = Requests(core, self.victim, self.work_hints, self.speculation)
        self.thief = Thief(core, self.slots, self.runner, self.work_hints)
        self.room.on_freed = self.thief.look_again
        self.gates = Gates(core, self.replication.watch, self.thief.look_again)
        self.seats = Seats(core, self.thief.look_again)
        self.rescue = Rescue(core, self.adoption)
        self.lifecycle = Lifecycle(
            core,
            self.runner,
            self.copies,
            self.replication,
            self.audits,
            self.availability,
            self.sources,
            self.dissemination,
        )
        self.imports = Imports(core, self.recorder, self.dissemination, self.replication, rights)
        migration = Migration(core, self.recorder, rights)
        self.recovery = Recovery(core, self.recorder, self.copies, self.convictions, migration, self.imports)
