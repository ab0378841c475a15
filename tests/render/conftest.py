"""Shares the path tracer's most expensive table between the processes that run these tests."""

from __future__ import annotations

import os
from collections.abc import Iterator
from pathlib import Path

import numpy as np
import pytest

from mesh.render import albedo, brushed
from mesh.render.cachekey import KERNEL_FOLDER
from mesh.system import locks


@pytest.fixture(scope="module", autouse=True)
def _shared_brushed_table() -> Iterator[None]:
    """The table is kept with the kernels, whose folder changes with every edit of the renderer."""
    file = Path(os.environ[KERNEL_FOLDER]) / "brushed-for-tests.npy"

    def brushed_metal(wanted: bool) -> np.ndarray:
        if not wanted:
            return brushed.brushed_metal(wanted)
        file.parent.mkdir(parents=True, exist_ok=True)
        with file.with_suffix(".lock").open("w") as lock:
            locks.acquire(lock.fileno())
            if not file.exists():
                partial = file.with_suffix(".partial.npy")
                np.save(partial, brushed.brushed_metal(wanted))
                partial.replace(file)
        return np.load(file)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(albedo, "brushed_metal", brushed_metal)
        yield
