"""The problems of machines and the network, and what older nodes report."""

import pytest

from tests.problems.lab import linux_only
from tests.problems.registry import cases_of
from tests.problems.trial import check


@linux_only
@pytest.mark.parametrize("case", cases_of("machines"), ids=lambda case: case.name)
def test_all_views_show_a_problem_until_any_of_its_fixes_is_run(case, tmp_path_factory):
    check(case, tmp_path_factory.mktemp("case"))
