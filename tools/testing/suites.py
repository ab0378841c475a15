"""Which test files belong to which run. Paths are relative to the top of the repository."""

from __future__ import annotations

from collections.abc import Iterable
from pathlib import Path

ROOT = Path(__file__).parents[2]

END_TO_END = ("journeys", "integration", "security")
"""These folders run with the system tests. They start hundreds of real processes, and some need root."""

WITH_SYSTEM = (
    "releases/test_scripts.py",
    "week/test_weeks.py",
    "migration/test_farm.py",
    "sim/test_hostile.py",
    "sim/test_live.py",
    "sim/test_determinism.py",
    "sched/test_audits.py",
    "gossip/test_sites.py",
    "render/test_bsdf.py",
    "render/test_adaptive.py",
    "render/test_accel_queries.py",
)
"""These files also run with the system tests, because they would take `make test` past its time limit."""

CORE = {
    "security": ("security", "system/test_bubblewrap.py"),
    "earlier releases": (
        "releases/test_scripts.py",
        "migration/test_farm.py",
        "system/test_*release*.py",
        "system/test_recorded_*.py",
        "system/test_blender_upgrade.py",
        "system/test_shared_settings.py",
    ),
    "installation": ("system/test_manual.py",),
    "joining a farm": ("journeys/test_several_machines.py",),
    "machines that die": ("integration/test_processes.py",),
    "sites and relays": ("system/test_sites.py",),
    "managing machines": ("journeys/test_managing_machines.py",),
    "cloud machines": ("integration/test_cloud.py",),
    "monitoring": ("journeys/test_monitoring.py",),
    "job controls": ("journeys/test_studio_day.py",),
    "delivery": ("journeys/test_delivery.py",),
    "Blender": ("system/test_blender_submit.py",),
    "the add-on": ("system/test_addon_animation.py",),
    "updating a film": ("system/test_blender_film.py",),
    "every route of a request": ("system/test_routes.py",),
    "progressive stills": ("system/test_blender_progressive.py",),
    "live views": ("integration/test_live.py",),
    "other renderers": ("system/test_programs.py",),
    "movies": ("journeys/test_movies.py",),
    "packages": ("journeys/test_packaging.py",),
    "Windows": ("system/windows/test_farm.py",),
    "the web page": (
        "system/web/test_forms.py",
    ),  # last, because the other browser tests follow on its worker
}
"""The system tests that CI runs even on a slow day, by what they cover."""

LONGEST = ("migration", "releases", "engines")
"""The part of `make test` with a network starts with these folders, so that its workers finish at about the same time."""

COMPUTE = (
    "gossip",
    "sim",
    "sched",
    "roster",
    "render",
    "blocks",
    "scenes",
    "wire",
    "tools",
    "test_layers.py",
    "test_owners.py",
)
"""The folders and files that only compute, in the order in which they run.

Long simulations come first, so that both workers finish at about the same time. `render` comes after them because the
kernels have been compiled by then.
"""


def find_files(patterns: Iterable[str]) -> list[str]:
    """The test files that patterns below tests/ match, each once. A folder stands for all its test files."""
    files: list[Path] = []
    for pattern in patterns:
        matches = sorted((ROOT / "tests").glob(pattern))
        if not matches:
            raise SystemExit(f"Nothing matches tests/{pattern}. Correct it in tools/testing/suites.py.")
        for match in matches:
            files += sorted(match.rglob("test_*.py")) if match.is_dir() else [match]
    return [file.relative_to(ROOT).as_posix() for file in dict.fromkeys(files)]


def folder_of(file: str) -> str:
    """The entry of tests/ that is this file or contains it."""
    return file.split("/")[1]


def system_files() -> list[str]:
    return find_files(("system", *END_TO_END, *WITH_SYSTEM))


def core_files() -> list[str]:
    return find_files(pattern for patterns in CORE.values() for pattern in patterns)


def quick_files() -> tuple[list[str], list[str]]:
    """The files of `make test`: those that use the network, and those that only compute."""
    system = set(system_files())
    files = [file for file in find_files((*LONGEST, *COMPUTE, "**/test_*.py")) if file not in system]
    networked = [file for file in files if folder_of(file) not in COMPUTE]
    computing = [file for file in files if folder_of(file) in COMPUTE]
    return networked, computing
