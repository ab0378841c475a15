"""Folders of compiled kernels: one for each state of the sources, and none kept for ever."""

from __future__ import annotations

import os
import random
import time
from pathlib import Path
from typing import Any

import pytest
from numba import config, njit, typeof

from mesh.engines.builtin.settings import RenderSettings
from mesh.render.blank import blank_world
from mesh.render.cachekey import UNUSED_SECONDS, cache_folder, prune
from mesh.render.kept import KernelCache
from mesh.scenes.description import Material
from tests.support.render_scenes import Still, ball, build, even_light, facing
from tools.soak import damage

NOW = float(int(time.time()))


def folder_last_used(base: Path, name: str, seconds_ago: float) -> Path:
    folder = base / name
    (folder / "kernels").mkdir(parents=True)
    (folder / "kernels" / "one.nbc").write_bytes(b"code")
    os.utime(folder, (NOW - seconds_ago, NOW - seconds_ago))
    return folder


def test_only_kernels_that_no_process_used_for_long_are_removed(tmp_path: Path) -> None:
    old = folder_last_used(tmp_path, "a" * 24, UNUSED_SECONDS + 1)
    recent = folder_last_used(tmp_path, "b" * 24, UNUSED_SECONDS - 1)
    used = folder_last_used(tmp_path, "c" * 24, UNUSED_SECONDS + 1)
    foreign = folder_last_used(tmp_path, "notes", UNUSED_SECONDS + 1)

    prune(tmp_path, used, NOW)

    assert not old.exists()
    assert all((folder / "kernels" / "one.nbc").exists() for folder in (recent, used, foreign))


def test_using_kernels_keeps_them(tmp_path: Path) -> None:
    used = folder_last_used(tmp_path, "a" * 24, UNUSED_SECONDS)
    prune(tmp_path, used, NOW)

    prune(tmp_path, tmp_path / ("b" * 24), NOW + UNUSED_SECONDS - 1)

    assert used.exists()


def test_a_folder_that_cannot_be_made_is_no_error(tmp_path: Path) -> None:
    base = tmp_path / "file"
    base.write_text("in the way")

    prune(base, cache_folder(base), NOW)

    assert base.read_text() == "in the way"


def test_what_is_compiled_for_a_blank_world_serves_every_scene() -> None:
    still = Still((ball(0, 1.0, 4),), (Material(),), facing())
    rendered = build(still, RenderSettings(), even_light(1.0))
    assert [typeof(part) for part in rendered] == [typeof(part) for part in blank_world()]


# --- damaged files --------------------------------------------------------------------------------------


def double(number: int) -> int:
    return 2 * number


def as_a_new_process_has_it() -> Any:
    kernel = njit(double)
    kernel._cache = KernelCache(double)
    return kernel


def was_kept(kernel: Any) -> bool:
    return bool(kernel.stats.cache_hits)


def test_kernels_that_a_disk_has_changed_are_compiled_anew(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(config, "CACHE_DIR", str(tmp_path))
    assert as_a_new_process_has_it()(21) == 42
    for seed in range(16):
        files = sorted(path for path in tmp_path.rglob("*.nb?") if path.is_file())
        assert len(files) == 2
        what = damage.spoil(files[seed % 2], random.Random(seed))
        spoilt = as_a_new_process_has_it()
        assert spoilt(21) == 42, what
        assert not was_kept(spoilt), what
        again = as_a_new_process_has_it()
        assert again(21) == 42
        if "put_folder" not in what:
            assert was_kept(again), what
        for path in tmp_path.rglob("*.nb?"):
            if path.is_dir():
                (path / "inside").unlink()
                path.rmdir()
        as_a_new_process_has_it()(21)


def test_where_kernels_cannot_be_kept_they_are_compiled_each_time(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(config, "CACHE_DIR", str(tmp_path))
    kernel = as_a_new_process_has_it()

    def full(*_: object) -> None:
        raise OSError("full")

    monkeypatch.setattr(kernel._cache._impl.locator, "ensure_cache_path", full)
    assert kernel(21) == 42
    assert not list(tmp_path.rglob("*.nb?"))
