"""The problems of requests that are not jobs yet."""

import pytest

from tests.problems.lab import linux_only
from tests.problems.registry import cases_of
from tests.problems.trial import check


@linux_only
@pytest.mark.parametrize("case", cases_of("requests"), ids=lambda case: case.name)
def test_all_views_show_a_problem_until_any_of_its_fixes_is_run(case, tmp_path_factory):
    check(case, tmp_path_factory.mktemp("case"))
