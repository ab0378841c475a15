"""Live sessions, played by whole nodes in the simulator."""

import pytest

from tests.support.soak import few
from tools.sim.scenarios import play


@pytest.mark.parametrize("seed", few(range(1, 9)))
@pytest.mark.parametrize(
    "story", ["navigation", "churn", "distant-site", "fair-share", "refusals", "hostile"]
)
def test_every_picture_counts_each_sample_once_and_the_view_converges(story, seed):
    play(f"live-{story}", seed, check_every=10)
