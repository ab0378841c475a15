"""Which devices render a job: `--device any`, stills that graphics cards share, and the options that are proposed."""

from dataclasses import replace

import pytest

from mesh.api.bodies.core import JobPlan
from mesh.api.bodies.jobs import ResubmitRequest
from mesh.api.terms import JobTerms
from mesh.engines.blender import Blender
from mesh.engines.blender.cards import devices_for, piece_side
from mesh.engines.blender.settings import Device, Options
from mesh.engines.options import pack
from mesh.model.builds import build_for, with_mixing
from mesh.model.controls import JobControls
from mesh.model.extensible import features_of
from mesh.model.features import SUPPORTED, Feature
from mesh.model.ids import short
from mesh.model.policy import JobPolicy
from mesh.model.traits import Traits
from mesh.model.units import Grid, Unit
from mesh.node.rendering.card_stills import fit_to_cards
from mesh.node.rendering.devices import CardHistory, with_card
from mesh.node.status.job_context import JobContext
from mesh.sched.events import SetCapacity
from mesh.services.jobs import successor
from mesh.wire.ledger import Entry, FailureFact
from tests.engines.test_blender import PIECES, looked  # noqa: F401 - a fixture
from tests.node.test_job_machines import CUT, SHOT, blenders, farm_of, machines, peer
from tests.support.statuses import mesh_status
from tests.support.waits import wait_message

ANY = Options(device=Device.ANY)
STILL = replace(SHOT, frames=(1,), needs=("gpu",), picture=replace(CUT, device="gpu"))
ANY_STILL = replace(STILL, needs=(), traits=Traits(prefers_gpu=True))
LARGE = {"pieces": PIECES, "size": [1920, 1080], "frames": [1, 1, 1], "gpu": True}
PASSES = {"sampled": [["Combined", "RGBA"]], "finished": [["Combined", "RGBA"]]}
LAYOUT = PASSES | {"denoises": False, "is_tiled": False, "film_exposure": 1.0}
SUMS = {"obstacles": [], "notes": [], "samples": 64, "layout": LAYOUT}


def farm(text):
    """One machine for each word, such as `optix+cuda`, `cpu` or `hip+old`."""
    for number, word in enumerate(text.split()):
        has = word.split("+")
        engines = blenders(
            "4.5.2" if "other" in has else "4.5.9", offers=() if "cpu" in has else ("gpu", *has)
        )
        features = SUPPORTED & ~Feature.CARDS if "old" in has else SUPPORTED
        yield replace(peer(f"pc{number}", features=features, held="held" in has), engines=engines)


def fitted(job, text, **policy):
    peers = list(farm(text))
    terms = JobPolicy(on=tuple(one.node for one in peers), **policy)
    return fit_to_cards(job, terms, farm_of(*peers).machine.views)


@pytest.mark.parametrize(
    ("job", "text", "device", "is_split"),
    [
        (STILL, "hip hip cpu", "hip", True),
        (STILL, "hip hip hip optix optix", "hip", True),
        (STILL, "optix+cuda optix+cuda cuda", "optix", True),
        (STILL, "optix+cuda cuda", "cuda", True),
        (replace(STILL, needs=("cuda",)), "optix+cuda optix+cuda", "cuda", True),
        *(
            (STILL, f"hip {other}", "", False)
            for other in ("optix", "cpu", "hip+old", "hip+held", "hip+other")
        ),
        (replace(STILL, frames=(1, 2)), "hip hip", "", False),
        (with_mixing(STILL), "hip hip", "", False),
        (ANY_STILL, "hip hip cpu cpu cpu", "hip", True),
        (ANY_STILL, "hip cpu cpu", "gpu", False),
        (ANY_STILL, "cpu cpu", "", True),
        (SHOT, "hip hip", "", True),
    ],
)
def test_a_still_is_split_among_at_least_two_upgraded_machines_with_one_kind_of_device(
    job, text, device, is_split
):
    picture = fitted(job, text).picture

    assert (picture.device, picture.has_last_step) == (device, is_split)


def test_only_a_split_still_keeps_other_cards_and_older_nodes_out():
    split, whole = fitted(STILL, "hip hip"), fitted(STILL, "hip hip", controls=JobControls(max_nodes=1))
    (other,) = farm("optix")

    assert [bool(build_for(job, other.engines)) for job in (split, whole)] == [False, True]
    assert [bool(features_of(job) & Feature.CARDS) for job in (split, whole)] == [True, False]
    assert fitted(split, "optix optix").picture.device == "optix", "as when it is resubmitted"


@pytest.mark.parametrize(
    ("size", "pieces"),
    [
        ((640, 360), 1),
        ((1280, 720), 2),
        ((1000, 1000), 4),
        ((1080, 1920), 8),
        ((7680, 4320), 32),
        ((8000, 100), 4),
    ],
)
def test_cards_get_few_and_large_pieces(size, pieces):
    assert Grid(*size, piece_side(*size)).count == pieces


def test_a_still_is_planned_in_pieces_unless_the_user_or_its_settings_forbid_that(looked):  # noqa: F811
    assert (looked(**LARGE).picture.bucket, looked(**LARGE).notes) == (540, ())
    assert not looked(**LARGE | {"frames": [1, 2, 1]}).picture.bucket
    assert not looked(**LARGE, whole=["stereo"]).picture.bucket
    for device in (Device.CPU, Device.GPU):
        plan = looked(**LARGE, asked=Options(device=device, no_split=True))
        assert (plan.picture.bucket, plan.notes, features_of((plan.options, plan.picture))) == (0, (), 0)


def test_any_device_needs_no_card_but_an_upgraded_node(looked):  # noqa: F811
    plan = looked(asked=ANY, pieces=PIECES)

    assert (plan.needs, plan.problems, plan.picture.bucket) == ((), (), 0)
    assert features_of(Blender().traits(plan.options)) & Feature.CARDS


def test_any_device_changes_nothing_for_eevee(looked):  # noqa: F811
    eevee = {"renderers": {"Scene": "BLENDER_EEVEE_NEXT"}, "draws": True}

    plan = looked(asked=ANY, **eevee)

    assert (plan.options, plan.needs) == (looked(**eevee).options, ("eevee",))


@pytest.mark.parametrize(("feature", "differs"), [("osl", True), ("guiding", False), ("time_limit", False)])
def test_a_progressive_still_differs_only_by_the_features_that_stay_on(looked, feature, differs):  # noqa: F811
    plans = [
        looked(asked=Options(device=device), progressive=True, frame=1, sampling=SUMS, **{feature: True})
        for device in (Device.ANY, Device.GPU)
    ]

    assert (bool(plans[0].problems), plans[1].picture.varies_by_device) == (differs, differs)


@pytest.mark.parametrize("feature", ["osl", "optix_denoiser", "guiding", "time_limit"])
def test_any_device_is_refused_and_never_proposed_for_features_that_differ(looked, feature):  # noqa: F811
    (problem,) = looked(asked=ANY, **{feature: True}).problems

    for _, device in problem.details["remedies"]:
        plan = looked(asked=Options(device=Device(device)), **{feature: True})
        job = replace(SHOT, picture=plan.picture, needs=plan.needs)
        assert not plan.problems
        assert "would join" not in machines(*farm("optix cpu"), job=job).text


@pytest.mark.parametrize(
    ("device", "picture", "offers", "expected"),
    [
        (Device.ANY, CUT.whole(), ("gpu",), ("gpu", ("optix:0", "cuda:0"))),
        (Device.ANY, CUT.whole(), ("eevee",), ("cpu", ("optix:0", "cuda:0"))),
        (Device.ANY, CUT, ("gpu",), ("cpu", ("optix:0", "cuda:0"))),
        (Device.GPU, CUT.whole(), (), ("gpu", ("optix:0", "cuda:0"))),
        (None, replace(CUT, device="cuda"), ("gpu",), (None, ("cuda:0",))),
    ],
)
def test_the_device_that_blender_is_given(device, picture, offers, expected):
    job = replace(SHOT, picture=picture, traits=Blender().traits(Options(device=device)))

    assert devices_for(device, with_card(job, offers).needs, ("optix:0", "cuda:0")) == expected


@pytest.mark.parametrize(("outcomes", "elsewhere"), [("-", [0]), ("++--", [2, 3]), ("--", [0, 1, 2, 3, 4])])
def test_a_machine_gives_up_its_card_only_for_the_frames_or_jobs_that_do_not_fit(outcomes, elsewhere):
    history = CardHistory()
    for frame, outcome in enumerate(outcomes):
        if outcome == "+":
            history.record_fit(b"job", card=0)
        else:
            history.record_overflow(b"job", card=0, frame=frame)

    cards = [history.worth_trying(b"job", frame, card_count=2) for frame in range(5)]
    assert cards == [(1,) if frame in elsewhere else (0, 1) for frame in range(5)]
    assert history.worth_trying(b"other", 0, card_count=2) == (0, 1)


@pytest.mark.parametrize(
    ("text", "count", "options"),
    [
        ("cpu cpu cpu+old", "2 more machines", "--device any"),
        ("hip hip+old", "1 more machine", "--device gpu"),
        ("cpu cpu+other", "2 more machines", "--device any and --mix-builds"),
    ],
)
def test_the_status_counts_the_machines_that_other_options_would_add(text, count, options):
    status = machines(*farm(text), job=replace(SHOT, needs=("optix",), picture=CUT.whole()))

    proposals = [fix.text for fix in status.fixes if "would join" in fix.text]
    assert proposals == [f"{count} would join if you submit it with {options}"]


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("optix", "Start again on the devices that are available now"),
        ("cpu", "It can start if you submit it with --device any"),
        ("hip+small hip+small optix", "It can use other kinds of card if you submit it with --no-split"),
        ("hip+small hip+small cpu", "It can start if you submit it with --device any"),
    ],
)
def test_a_split_still_that_its_cards_cannot_render_gets_one_proposal_that_helps(text, expected):
    peers = list(farm(text))
    full = Entry(
        failure=FailureFact(Unit(1, 0, 1), "card is full", None, True, 0, no_room=True, card_full=True)
    )
    entries = {one.node: full for one, word in zip(peers, text.split(), strict=True) if "small" in word}
    policy = JobPolicy(on=tuple(one.node for one in peers))

    status = machines(*peers, job=fitted(STILL, "hip hip"), policy=policy, entries=entries)

    assert [fix.text for fix in status.fixes if "submit" in fix.text + fix.command] == [expected]


@pytest.mark.parametrize(
    ("at_first", "later", "card"),
    [
        ("hip cpu", "cpu", "graphics"),
        ("hip cpu", "hip+held cpu", "graphics"),
        ("hip hip cpu", "cpu cpu", "hip"),
        ("hip hip optix", "hip+held hip+held optix", "hip"),
    ],
)
def test_a_still_for_any_device_that_has_lost_its_cards_says_so_and_starts_if_it_is_resubmitted(
    at_first, later, card, monkeypatch
):
    still = fitted(replace(ANY_STILL, options=pack(ANY)), at_first)
    peers = list(farm(later))
    bench = farm_of(*peers)
    bench.tell(SetCapacity(0, ()))
    views, job = bench.machine.views, bench.submit(still)
    reasons = JobContext(lambda node: node.decode().strip(), views.job)

    assert f"let it use other devices with: mesh resubmit {short(job)}" in wait_message(
        reasons, views.job(job)
    )
    status = machines(*peers, job=still, policy=JobPolicy(on=tuple(one.node for one in peers)))
    assert f"no {card} card (the still was assigned to such cards" in status.text
    assert "no support" not in status.text

    monkeypatch.setattr(successor, "choose_build", lambda *_: still.build)
    request = successor.successor_request(
        JobPlan(job, still, ()), JobTerms(), ResubmitRequest(), mesh_status()
    )
    again = replace(still, picture=request.picture, needs=request.needs, traits=request.traits)
    again = fit_to_cards(again, JobPolicy(), views)

    assert len(views.could_render(again, JobPolicy())) == sum(not one.held for one in peers)
