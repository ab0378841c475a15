"""Processors of other ages make the same picture. The whole path tracer is compiled anew for each, which takes a minute."""

from __future__ import annotations

import hashlib
import os
import subprocess
import sys
from pathlib import Path

from mesh.render.cachekey import kernel_environment
from mesh.render.sky import sky_map
from tests.render.test_exactness import SETTINGS
from tests.support.render_scenes import picture, still_life


def digest_here() -> str:
    return hashlib.sha256(picture(still_life(), SETTINGS, sky_map()).tobytes()).hexdigest()


def test_the_oldest_processor_of_the_family_makes_the_same_picture() -> None:
    """numpy goes without its fast paths as well."""
    code = "from tests.system.test_processors import digest_here; print(digest_here())"
    environment = os.environ | {"NUMBA_CPU_NAME": "generic", "NUMBA_CPU_FEATURES": ""}
    environment["NPY_DISABLE_CPU_FEATURES"] = _dispatched_features()
    root = Path(__file__).parents[2]
    # tests/conftest.py does this for us, but only under pytest.
    kernels = Path(os.environ["NUMBA_CACHE_DIR"]).parent
    environment |= kernel_environment(kernels, environment) | {"PYTHONPATH": str(root)}
    done = subprocess.run(
        [sys.executable, "-c", code], env=environment, cwd=root, capture_output=True, text=True, check=False
    )
    assert done.returncode == 0, done.stderr
    assert done.stdout.strip() == digest_here()


def _dispatched_features() -> str:
    from numpy._core._multiarray_umath import __cpu_dispatch__, __cpu_features__

    return " ".join(name for name in __cpu_dispatch__ if __cpu_features__.get(name))
