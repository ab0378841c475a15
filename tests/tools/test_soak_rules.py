"""No test runs only in the soak, unless it names the test that covers its behaviour in CI."""

import re
from pathlib import Path

import pytest

TESTS = Path(__file__).parents[1]


@pytest.fixture(scope="module")
def sources():
    files = set(TESTS.rglob("*.py")) - {Path(__file__), TESTS / "support/soak.py"}
    return {file: file.read_text("utf-8") for file in files}


def test_a_repeated_test_runs_in_ci(sources):
    text = "\n".join(sources.values())
    repeats = re.findall(r'@soak_repeats\(\s*"(\w+)".*?\ndef (\w+)', text, re.DOTALL)
    in_ci = set(re.findall(r"\ndef (test_\w+)", text)) - {test for _, test in repeats}

    assert len(repeats) == text.count("soak_repeats(")
    assert [original for original, _ in repeats if original not in in_ci] == []


def test_only_the_helpers_ask_whether_this_is_the_soak(sources):
    assert [file for file, text in sources.items() if re.search("IS_SOAK|MESH_TEST_SOAK", text)] == []
