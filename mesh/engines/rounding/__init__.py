"""An engine that is not bit-exact, for testing audits with a tolerance.

It renders `samples` noise values per pixel, and sums them in single precision in random order, as
multi-threaded renderers do. So two renders of a unit differ in the last bits of most values, and differ
greatly in the few pixels whose brightness depends on those bits.
"""

from __future__ import annotations

from collections.abc import Mapping

from mesh.engines.contract import Build, Engine, Needed, Plan, Scene, Session, Wish
from mesh.engines.rounding.options import PLANES, Options
from mesh.model.tolerance import Tolerance
from mesh.model.traits import Picture, Traits

TOLERANCE = Tolerance(apart=2e-6, pixels=0.015, mean=1e-7)
"""24 renderings with 8 to 256 samples, on one machine: at most 1.7e-6, 1.4 % and 5.6e-8, headroom included."""


class Rounding(Engine[Options]):
    name = "rounding"
    about = "noise"
    options = Options
    runs_programs = False

    def builds(self, settings: Mapping[str, object]) -> tuple[Build, ...]:  # noqa: ARG002 - it has none
        return (Build("rounding-1"),)

    def plan(self, wish: Wish[Options]) -> Plan[Options]:
        width, height = wish.size or (64, 64)
        picture = Picture(width, height, 16, PLANES)
        return Plan((Needed(wish.scene.name, wish.scene),), wish.frames or (1,), picture, wish.options)

    def traits(self, options: Options) -> Traits:
        return Traits(TOLERANCE, options.samples)

    def open(self, scene: Scene[Options]) -> Session:
        from mesh.engines.rounding.session import RoundingSession

        return RoundingSession(scene)
