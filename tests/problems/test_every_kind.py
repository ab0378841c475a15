"""Every kind of problem has a case, and a test runs every case."""

from mesh.model.problems.table import all_kinds
from tests.problems.registry import GROUPS, all_cases, cases_of


def test_every_kind_has_a_case():
    assert {case.kind for case in all_cases()} == set(all_kinds())


def test_every_case_is_in_a_group():
    assert {case for group in GROUPS for case in cases_of(group)} == set(all_cases())
