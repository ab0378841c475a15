"""The history of a shot, and its row, from records that are written out by hand or generated."""

from __future__ import annotations

from dataclasses import dataclass, field, replace

import pytest
from hypothesis import given
from hypothesis import strategies as st

from mesh.api.bodies.plans import ShotPlan, UpdateAction
from mesh.jobs.results.recipes import Input, JobRecipe
from mesh.jobs.results.shot_facts import ShotRequest, UpdateChoice, VersionTag
from mesh.jobs.shots.facts import FrameClaim, ShotAddress, ShotRecords, Take, WrittenFile, frames_in
from mesh.jobs.shots.history import ShotHistory, history_of
from mesh.jobs.shots.status import ShotFinding, status_of
from mesh.model.delivery import DeliveryState
from mesh.model.frames import format_frames
from mesh.model.ids import JobId
from mesh.model.problems.actions import JobRef
from mesh.model.problems.kinds.job_results import frames_flagged
from mesh.model.requests import RequestState
from mesh.model.shots import ShotState
from mesh.model.status import JobState
from tests.support.statuses import job_status

OUT, STEM = "/film/out", "shot.####"
DONE, RUNNING, PAUSED = JobState.DONE, JobState.RUNNING, JobState.PAUSED
FAILED, CANCELLED = JobState.FAILED, JobState.CANCELLED


@dataclass
class Shot:
    """Keeps records as a node would. Each step happens a second after the one before."""

    takes: dict[str, Take] = field(default_factory=dict)
    claims: list[tuple[str, FrameClaim]] = field(default_factory=list)
    files: dict[tuple[str, int, str], WrittenFile] = field(default_factory=dict)
    now_ms: int = 1_000_000

    def submit(self, job, version, frames, state=DONE, *, whole=False, writes=None, folder=OUT, scene=None):
        """A `version` of None is a job of an earlier release. A job that is done writes all its frames."""
        self.now_ms += 1000
        scene_file = Input("shot.blend", "/film/shot.blend", digest=scene or f"scene {version}")
        recipe = JobRecipe("shot", {"engine": "paint"}, (scene_file,), folder, scan={"frames": frames})
        if version is not None:
            request = ShotRequest(STEM, (".png",), frames, is_whole=whole)
            recipe = replace(recipe, request=request, version=VersionTag(f"v{version}", version))
        delivery = {DONE: DeliveryState.DELIVERED, FAILED: DeliveryState.PARTIAL}.get(state)
        status = self._status(job, frames, state, delivery=delivery or DeliveryState.PENDING)
        self.takes[job] = Take(job, folder, STEM, (".png",), replace(recipe, unix_ms=self.now_ms), status)
        self.claim(job, frames)
        self.write(job, (frames if state is DONE else "") if writes is None else writes)
        return self

    def still_delivering(self):
        for job, take in self.takes.items():
            self.takes[job] = replace(take, status=replace(take.status, delivery=DeliveryState.PENDING))
        return self

    def with_status(self, job, **changes):
        take = self.takes[job]
        self.takes[job] = replace(take, status=replace(take.status, **changes))
        return self

    def request(self, job, frames, state=JobState.WAITING, **changes):
        self.now_ms += 1000
        status = self._status(job, frames, state, request_state=RequestState.BLOCKED, **changes)
        self.takes[job] = Take(job, OUT, STEM, status=status)
        return self

    def _status(self, name, frames, state, **changes):
        return job_status(
            "shot",
            job=name,
            frames=frames,
            state=state,
            submitted_ms=self.now_ms,
            submitter_node="me",
            **changes,
        )

    def claim(self, job, frames):
        number = len(self.claims) + 1
        folder = self.takes[job].folder if job in self.takes else OUT
        self.claims.append((folder, FrameClaim(job, frames_in(frames), number, number)))
        return self

    def write(self, job, frames, ending=".png"):
        self.now_ms += 1000
        folder = self.takes[job].folder if job in self.takes else OUT
        for frame in frames_in(frames):
            old = self.files.get((folder, frame, ending))
            replaced = "" if old is None else old.replaced if old.job == job else old.job
            name = f"shot.{frame:04}{ending}"
            self.files[folder, frame, ending] = WrittenFile(frame, folder, name, job, self.now_ms, replaced)
        return self

    def expire(self):
        """Jobs, requests and claims are gone after some weeks."""
        self.takes = {job: replace(take, status=None) for job, take in self.takes.items() if take.recipe}
        self.claims = []
        return self

    def set_clock_back(self):
        self.now_ms -= 500_000
        return self

    def records(self) -> ShotRecords:
        address = ShotAddress.of("shot", OUT, STEM)
        return ShotRecords(
            address, tuple(self.takes.values()), tuple(self.claims), tuple(self.files.values())
        )

    def history(self) -> ShotHistory:
        return history_of(self.records())


def picture(history: ShotHistory) -> tuple[str, str, str, str]:
    """The newest take, the frames, and for each frame the numbers of its holder and its writer. `?` has no number."""

    def numbers(version_at) -> str:
        versions = map(version_at, history.frames)
        return "".join("." if version is None else str(version.number or "?") for version in versions)

    return history.newest.id, format_frames(history.frames), numbers(history.holder), numbers(history.writer)


def first(**options) -> Shot:
    return Shot().submit("a", 1, "1-4", **options)


HISTORIES = {
    "one job": (first(), ("a", "1-4", "1111", "....")),
    "lost frames are rendered again": (first().submit("b", 1, "2-3"), ("b", "1-4", "1111", "....")),
    "lengthened": (first().submit("b", 1, "5-6", RUNNING), ("b", "1-6", "1111..", "....11")),
    "some frames of a changed scene": (first(whole=True).submit("b", 2, "2"), ("b", "1-4", "1211", "....")),
    "shortened by its job file": (first().submit("b", 2, "1-2", whole=True), ("b", "1-2", "22", "..")),
    "half replaced": (first().submit("b", 2, "1-4", RUNNING, writes="1-2"), ("b", "1-4", "2211", "..22")),
    "cancelled before it wrote": (first().submit("b", 2, "1-6", CANCELLED), ("a", "1-4", "1111", "....")),
    "cancelled after it wrote": (
        first().submit("b", 2, "1-4", CANCELLED, writes="1"),
        ("b", "1-4", "2111", "...."),
    ),
    "a failed job is still the newest": (first().submit("b", 2, "1-4", FAILED), ("b", "1-4", "1111", "....")),
    "a waiting request": (first().request("r", "1-5"), ("r", "1-5", "1111.", "?????")),
    "a failed request": (first().request("r", "1-4", FAILED), ("r", "1-4", "1111", "....")),
    "a cancelled request": (first().request("r", "1-9", CANCELLED), ("a", "1-4", "1111", "....")),
    "a later job has taken the names": (
        first(state=PAUSED).submit("b", 2, "3-4", PAUSED),
        ("b", "1-4", "....", "1122"),
    ),
    "another shot has taken the names": (
        first(state=RUNNING, writes="1-2").claim("x", "2-3").write("x", "2"),
        ("a", "1-4", "1...", "...1"),
    ),
    "reverted": (
        first().submit("b", 2, "1-4").claim("a", "1-4").write("a", "1-4"),
        ("a", "1-4", "1111", "...."),
    ),
    "partly reverted long ago": (
        first().submit("b", 2, "1-4").claim("a", "1-2").write("a", "1-2").expire(),
        ("a", "1-4", "1122", "...."),
    ),
    "an old job rerenders a frame that it holds": (
        first().submit("b", 2, "4").write("a", "1").expire(),
        ("b", "1-4", "1112", "...."),
    ),
    "the clock was set back": (first().set_clock_back().submit("b", 2, "1-2"), ("b", "1-4", "2211", "....")),
    "a new version folder": (
        first(folder=f"{OUT}/v001").submit("b", 2, "1-4", RUNNING, writes="1", folder=f"{OUT}/v002"),
        ("b", "1-4", "2...", ".222"),
    ),
    "a format that is no longer written": (
        first().write("a", "1-4", ".exr").submit("b", 2, "1-4"),
        ("b", "1-4", "2222", "...."),
    ),
    "an earlier release's job of the same scene": (
        Shot().submit("a", None, "1-2", scene="scene 1").submit("b", 1, "3-4").expire(),
        ("b", "1-4", "1111", "...."),
    ),
    "an earlier release's job of another scene": (
        Shot().submit("a", None, "1-2").submit("b", 1, "3-4").expire(),
        ("b", "1-4", "??11", "...."),
    ),
}


@pytest.mark.parametrize("name", HISTORIES)
def test_the_history_knows_the_newest_take_and_who_holds_and_writes_each_frame(name):
    shot, expected = HISTORIES[name]
    assert picture(shot.history()) == expected


@pytest.mark.parametrize("is_repeated", [False, True])
def test_a_refused_request_is_no_shot_once_it_was_repeated(is_repeated):
    history = Shot().request("r", "1-3", FAILED, superseded=is_repeated).history()
    assert history.is_kept != is_repeated


def test_two_submissions_that_got_the_same_number_stay_two_versions():
    shot = first().submit("b", 1, "3-4")
    take = shot.takes["b"]
    shot.takes["b"] = replace(take, recipe=replace(take.recipe, version=VersionTag("other", 1)))
    assert shot.history().lacking() == (1, 2)


def test_a_frame_of_a_version_comes_from_its_file_or_from_its_jobs():
    history = first().submit("b", 1, "2").submit("c", 2, "3").history()
    file, jobs = history.source(history.version_of("a"), 2)
    assert (file.job, [take.id for take in jobs]) == ("b", ["b", "a"])
    file, jobs = history.source(history.version_of("a"), 3)
    assert (file, [take.id for take in jobs]) == (None, ["a"])


def test_every_job_leads_to_the_newest_even_if_it_was_cancelled_later():
    history = (
        first().submit("b", 2, "1-4", CANCELLED).submit("c", 3, "1").submit("d", 4, "1", CANCELLED).history()
    )
    assert [history.newer(job).id for job in "abd"] == ["c", "c", "c"]
    assert history.newer("c") is None


def test_a_resubmission_that_gets_no_file_is_not_the_newest():
    shot = first().submit("b", 2, "1-4").submit("c", 1, "1-4", writes="")
    take = shot.takes["c"]
    shot.takes["c"] = replace(take, status=replace(take.status, delivery=DeliveryState.REPLACED))
    assert shot.history().current.number == 2


@pytest.mark.parametrize(("taken", "frames"), [("1", (1, 2, 3, 4, 5)), ("1-5", (1, 2, 3, 4))])
def test_an_unfinished_job_counts_while_it_owns_the_name_of_any_frame(taken, frames):
    shot = first().submit("b", 2, "1-5", PAUSED, whole=True).claim("of another shot", taken)
    take = shot.takes["b"]
    shot.takes["b"] = replace(take, status=replace(take.status, delivery=DeliveryState.REPLACED))
    assert shot.history().frames == frames


@pytest.mark.parametrize(("brought", "numbers"), [(1, [1, None]), (2, [1, 2])])
def test_a_job_from_another_shot_keeps_its_number_only_if_that_is_free(brought, numbers):
    shot = first().submit("b", brought, "1-4", scene="of another shot")
    recipe = replace(shot.takes["b"].recipe, folder="/film/tests", version=VersionTag("other", brought))
    shot.takes["b"] = replace(shot.takes["b"], recipe=recipe)
    assert [version.number for version in status_of(shot.history()).versions] == numbers


def found(action: UpdateAction, **changes) -> ShotFinding:
    return ShotFinding(ShotPlan("shot", action, "the reason", **changes), checked_ms=1)


STATES = {
    "not compared": (first(), None, ShotState.UNCHECKED),
    "compared": (first(), found(UpdateAction.NONE), ShotState.UP_TO_DATE),
    "a file may not be replaced": (first(), found(UpdateAction.NONE, stays_stale=True), ShotState.STALE),
    "a finished job must write again": (first(), found(UpdateAction.CONTINUE), ShotState.STALE),
    "running": (first(state=RUNNING), found(UpdateAction.CONTINUE, jobs=("a",)), ShotState.RENDERING),
    "running, and reverted since": (
        first(state=RUNNING),
        found(UpdateAction.CONTINUE, jobs=("older",)),
        ShotState.STALE,
    ),
    "running, and changed since": (first(state=RUNNING), found(UpdateAction.SUBMIT), ShotState.STALE),
    "begun, and its machine is drained": (
        first(state=RUNNING).with_status("a", waiting="desk is drained"),
        found(UpdateAction.CONTINUE, jobs=("a",)),
        ShotState.WAITING,
    ),
    "begun, and another user has a turn": (
        first(state=RUNNING).with_status("a", waiting="it waits for its turn", awaits_turn=True),
        None,
        ShotState.RENDERING,
    ),
    "one job is held up, and another renders": (
        first(state=RUNNING).with_status("a", waiting="desk is drained").submit("b", 1, "5", RUNNING),
        None,
        ShotState.RENDERING,
    ),
    "paused": (first(state=PAUSED), None, ShotState.PAUSED),
    "failed": (first(state=FAILED, writes="1"), found(UpdateAction.CONTINUE, jobs=("a",)), ShotState.FAILED),
    "failed, with a pending delivery": (first(state=FAILED).still_delivering(), None, ShotState.FAILED),
    "failed, and made up for": (
        first(state=FAILED, writes="1").submit("b", 1, "2-4"),
        None,
        ShotState.UNCHECKED,
    ),
    "an older version has failed": (first(state=FAILED).submit("b", 2, "1-4"), None, ShotState.UNCHECKED),
    "an update waits": (first().request("r", "1-4"), found(UpdateAction.WAIT), ShotState.WAITING),
    "its plate is stale": (first(), found(UpdateAction.WAIT), ShotState.STALE),
    "its drive is absent": (first(state=RUNNING), ShotFinding(is_unreachable=True), ShotState.UNCHECKED),
}


@pytest.mark.parametrize("name", STATES)
def test_the_state_follows_from_the_history_and_the_comparison(name):
    shot, finding, state = STATES[name]
    assert status_of(shot.history(), finding).state is state


@st.composite
def shots(draw) -> Shot:
    shot, frame_sets = Shot(), st.sets(st.integers(1, 6), min_size=1).map(format_frames)
    for number in range(draw(st.integers(1, 6))):
        frames, state = draw(frame_sets), draw(st.sampled_from(JobState))
        written = format_frames(draw(st.sets(st.sampled_from(frames_in(frames)))))
        version, whole = draw(st.integers(1, 3)), draw(st.booleans())
        shot.submit(
            f"j{number}", version, frames, state, whole=whole, writes=None if state is DONE else written
        )
    return shot


@given(shots(), st.randoms())
def test_the_order_of_the_records_does_not_matter(shot, random):
    records = shot.records()
    shuffled = {
        name: tuple(random.sample(getattr(records, name), len(getattr(records, name))))
        for name in ("takes", "claims", "files")
    }
    assert status_of(history_of(replace(records, **shuffled))) == status_of(history_of(records))


@given(shots())
def test_each_frame_is_held_by_its_last_writer_and_comes_from_its_last_claimant(shot):
    history = shot.history()
    for frame in range(1, 7):
        file, holder, writer = (
            shot.files.get((OUT, frame, ".png")),
            history.holder(frame),
            history.writer(frame),
        )
        assert (holder and holder.number) == (file and shot.takes[file.job].recipe.version.number)
        owner = next((take for take in reversed(shot.takes.values()) if frame in take.frames), None)
        is_due = owner and owner.status.state in (JobState.WAITING, RUNNING, PAUSED)
        is_due = is_due and not (file and file.job == owner.id)
        assert (writer and writer.number) == (owner.recipe.version.number if is_due else None)


@given(shots())
def test_numbers_and_holders_stay_when_older_records_go(shot):
    before = shot.history()
    holding = {file.job for file in shot.files.values()}
    shot.expire().takes = {job: take for job, take in shot.takes.items() if job in holding}
    after = shot.history()
    for frame in range(1, 7):
        old, new = before.holder(frame), after.holder(frame)
        assert (old and old.number) == (new and new.number)


@given(shots())
def test_a_request_for_one_frame_never_shortens_the_shot(shot):
    before = shot.history()
    after = shot.submit("test", 4, "3").history()
    assert not before.standing or set(before.frames) <= set(after.frames)


def test_only_a_later_standing_job_replaces_a_stopped_one():
    history = (
        first().submit("b", 2, "1-4", CANCELLED).submit("c", 3, "1").submit("d", 4, "1", CANCELLED).history()
    )
    assert (history.replacement("b").id, history.replacement("d")) == ("c", None)


def test_a_copy_into_another_folder_does_not_make_its_job_the_newest():
    shot = first(folder=f"{OUT}/v001").submit("b", 2, "1-4").submit("c", 3, "1-4", folder=f"{OUT}/v002")
    shot.files[OUT, 1, ".png"] = WrittenFile(1, OUT, "shot.0001.png", "a", shot.now_ms + 1000, "b")

    assert shot.history().newest_job.id == "c"
    assert shot.history().in_folder(f"{OUT}/v001").newest_job.id == "a"


def test_a_shot_that_is_up_to_date_reports_the_black_frames_of_its_own_version():
    shot = first()
    black = frames_flagged(JobRef(JobId(bytes(32)), "shot"), count=1, frames="2", flags=("black",))
    shot.takes["a"] = replace(shot.takes["a"], status=replace(shot.takes["a"].status, problems=(black,)))
    row = status_of(shot.history(), found(UpdateAction.NONE))
    assert (row.state, row.reason) == (ShotState.UP_TO_DATE, black.message)

    assert status_of(shot.submit("b", 2, "1-4").history(), found(UpdateAction.NONE)).reason == ""


def _with_request(shot: Shot, job: str, **changes) -> None:
    take = shot.takes[job]
    request = replace(take.request, **changes)
    shot.takes[job] = replace(take, endings=request.endings, recipe=replace(take.recipe, request=request))


def _chosen_over_a_draft() -> Shot:
    shot = Shot().submit("a", 1, "1-2").submit("b", 2, "1-2", writes="").write("b", "1-2", ".jpg")
    _with_request(shot, "b", endings=(".jpg", ".png"))
    _with_request(shot, "a", choice=UpdateChoice(("b",), shot.now_ms + 1))
    return shot


def test_a_chosen_job_stands_for_the_shot_until_another_takes_its_files():
    shot = _chosen_over_a_draft()
    assert (shot.history().newest_job.id, shot.history().lacking()) == ("a", ())
    assert shot.claim("b", "1-2").write("b", "1-2").history().newest_job.id == "b"


def test_a_chosen_job_passes_no_later_job_although_the_clock_was_set_back():
    shot = _chosen_over_a_draft().set_clock_back().submit("c", 3, "1", RUNNING)
    assert [take.id for take in shot.history().takes] == ["b", "a", "c"]


def test_a_chosen_job_passes_a_draft_although_the_clock_was_set_back():
    shot = _chosen_over_a_draft().set_clock_back()
    _with_request(shot, "a", choice=UpdateChoice(("b",), shot.now_ms))
    assert shot.history().newest_job.id == "a"


def test_the_views_of_an_earlier_version_do_not_hold_the_frames_of_one_without_views():
    shot = Shot().submit("a", 1, "1", writes="").write("a", "1", "_l.png").write("a", "1", "_r.png")
    _with_request(shot, "a", endings=("_l.png", "_r.png"))
    assert shot.submit("b", 2, "1").history().lacking() == ()
