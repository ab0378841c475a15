"""The status view names each machine's operating system if the farm has more than one."""

from __future__ import annotations

import pytest
from rich.console import Console

from mesh.model.systems import system_name, system_number
from mesh.ui.status_view import nodes_table
from tests.support.statuses import node_status


@pytest.mark.parametrize(("other", "is_shown"), [("linux", False), ("windows", True)])
def test_systems_are_shown_only_in_a_mixed_farm(other, is_shown):
    nodes = [node_status("ada", system="Linux"), node_status("bob", system=system_name(system_number(other)))]
    console = Console(width=100, record=True)
    console.print(nodes_table(nodes, 100))
    shown = console.export_text()
    assert ("Linux" in shown, "Windows" in shown) == (is_shown, is_shown)


def test_a_system_of_a_later_release_is_unknown():
    assert system_name(200) == "unknown"
