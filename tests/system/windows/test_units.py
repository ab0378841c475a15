"""Runs unit tests with Windows' Python under Wine."""

from __future__ import annotations

import pytest

from tools.wine.install import ROOT
from tools.wine.machine import WindowsMachine

FILES = (
    "tests/system/windows/system_layer.py",
    "tests/system_layer/test_windows_rules.py",
    "tests/identity/test_folder.py",
    "tests/blocks/test_store.py",
    "tests/blocks/test_records.py",
    "tests/blocks/test_whole_files.py",
    "tests/config/test_volumes.py",
    "tests/control/test_listening.py",
    "tests/control/test_api.py",
)


def test_the_tests_of_stores_identity_paths_and_control_pass(windows: WindowsMachine) -> None:
    done = windows.run(
        "python", "-m", "pytest", "-p", "no:cacheprovider", "--tb=short", *FILES, cwd=ROOT, timeout=1800
    )
    if done.returncode:
        pytest.fail(done.stdout + done.stderr, pytrace=False)
