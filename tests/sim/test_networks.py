"""On generated networks every machine renders, or else the advice names a change that connects them."""

import pytest

from tools.networks.generator import Story
from tools.networks.model import PORT, Computer, Failure, Router, Subnet, Topology
from tools.networks.simulated import SimulatedFarm
from tools.networks.trial import run_trial


@pytest.mark.parametrize(
    ("seed", "needs_advice"),
    [(5, False), (28, True), (42, False), (46, True), (16, True)],
    ids=[
        "a switch without a router",
        "a cable beside Wi-Fi",
        "a render box",
        "two relays",
        "floors and cities",
    ],
)
def test_every_machine_renders_in_the_end(seed, needs_advice):
    story = Story(seed)
    counts = run_trial(story, SimulatedFarm(seed, story.topology))
    assert counts["all render"] == story.changes + 1
    assert bool(counts["advice followed"]) == needs_advice
    assert bool(counts["site-lacks-relay"]) == (seed in (16, 28))


@pytest.mark.parametrize(
    ("source", "host", "reached"),
    [
        ("bob", "10.1.1.10", "ann"),
        ("ann", "10.1.2.10", Failure.NO_ANSWER),  # a guarded floor
        ("bob", "203.0.113.1", Failure.NO_ANSWER),  # no hairpin
        ("cat", "203.0.113.1", "ann"),
        ("cat", "10.1.1.10", "dan"),  # the same private address
        ("dan", "10.1.1.11", Failure.NO_ANSWER),  # a firewall
        ("ann", "203.0.113.2", Failure.NO_ANSWER),  # no forwarded port
        ("eve", "10.1.1.10", Failure.NO_ROUTE),
    ],
)
def test_the_model_knows_who_can_open_a_connection_to_whom(source, host, reached):
    topology = Topology()
    topology.routers = {
        "paris": Router("203.0.113.1", forwards={PORT: "10.1.1.10"}),
        "home": Router("203.0.113.2"),
    }
    topology.subnets |= {
        "floor1": Subnet("10.1.1", "paris"),
        "floor2": Subnet("10.1.2", "paris", is_guarded=True),
        "flat": Subnet("10.1.1", "home"),
        "cable": Subnet("169.254.0"),
    }
    topology.computers = {
        "ann": Computer({"floor1": "10.1.1.10"}),
        "bob": Computer({"floor2": "10.1.2.10"}),
        "cat": Computer({"flat": "10.1.1.11"}, has_firewall=True),
        "dan": Computer({"flat": "10.1.1.10"}),
        "eve": Computer({"cable": "169.254.0.10"}),
    }
    found = topology.connect(source, (host, PORT))
    assert getattr(found, "to", found) == reached
