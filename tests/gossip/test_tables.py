"""The design pages show the transition tables as the code has them."""

from __future__ import annotations

import pytest

from tools.draw_tables import TABLES, drawn


@pytest.mark.parametrize("name", TABLES)
def test_the_tables_in_the_design_pages_are_current(name: str) -> None:
    text = TABLES[name][0].read_text()
    assert drawn(name, text) == text, "run: python -m tools.draw_tables"


def test_a_document_without_a_place_for_a_table_is_refused() -> None:
    with pytest.raises(ValueError, match="no place for the table 'membership'"):
        drawn("membership", "# Architecture\n")
