"""The farm notices machines that are missing or cloned, and an admin that cannot be replaced."""

from __future__ import annotations

import json
import shutil

from tests.journeys.computers import Said, computers, wait_until
from tests.support.real_nodes import wait_for


def findings(computer, *checks):
    text = computer.types("mesh doctor --json 2>/dev/null").text
    return [one for one in json.loads(text)["results"] if one["fix"] and one["check"] in checks]


def test_after_a_power_cut_every_member_is_listed_until_it_is_removed(tmp_path):
    with computers(tmp_path, "desk", "burnt", "laptop", "spare", forking=True) as (
        desk,
        burnt,
        laptop,
        spare,
    ):
        # Given a laptop that was switched off in order, and then a power cut that only the desk survives
        node = desk.joins("mesh join --no-render")
        invited = desk.types("mesh invite --uses 3")
        for computer in (burnt, laptop):
            computer.is_let_in(invited, "--no-render")
        desk.sees(3)
        laptop.does("mesh leave")
        desk.sees(2)
        desk.does("mesh leave")  # the goodbye is then on its disk
        node.ended()
        burnt.dies()
        desk.joins()
        with desk.client() as client:
            status = wait_for(client, lambda status: len(status.nodes) == 3)

        # Then every view has both, and only the lost one is a warning
        assert [(one.name, one.state, one.offline, one.role) for one in status.nodes[1:]] == [
            ("burnt", "dead", True, "artist"),
            ("laptop", "left", True, "artist"),
        ]
        assert desk.does("mesh nodes").count("offline") == 2
        assert "offline, has not come back" in desk.does("mesh nodes burnt")
        assert "2 offline" in desk.does("mesh status --once")
        assert 'mesh_nodes{state="dead"} 1' in desk.does("mesh metrics")
        assert "It was stopped" in desk.does("mesh doctor laptop")
        key, lost = findings(desk, "node", "root-key")
        assert (key["machine"], lost["machine"]) == ("desk", "burnt")

        # And its name means the machine that has replaced it, with a note on how to remove the lost one
        spare.is_let_in(invited, "--no-render --name burnt")
        desk.sees(2)
        assert "alive" in desk.does("mesh nodes burnt")
        removal = Said(0, lost["fix"]).proposed("remove")
        assert f"run `{removal}`" in desk.does("mesh remove burnt 2>&1")

        # And the proposed commands end both warnings
        desk.does(removal)
        desk.does(f"echo a long passphrase | {Said(0, key['fix']).proposed('root')}")
        assert findings(desk, "node", "root-key") == []
        assert status.nodes[1].short not in desk.does("mesh nodes")


def test_the_doctor_names_a_cloned_machine_everywhere_until_it_has_its_own_identity(tmp_path):
    with computers(tmp_path, "desk", "render", "clone", forking=True) as (desk, render, clone):
        desk.joins("mesh join --no-render")
        invited = desk.types("mesh invite --uses 2")
        node = render.is_let_in(invited, "--no-render")
        render.does("mesh leave")
        node.ended()
        shutil.copytree(render.home, clone.home, dirs_exist_ok=True)
        terminals = render.joins(), clone.joins()
        for terminal in terminals:
            terminal.until("data folder was copied")

        for computer in (desk, render, clone):
            wait_until(lambda: findings(computer, "identity"), lambda: "no clone is reported")  # noqa: B023
        (found,) = findings(desk, "identity")
        assert found["severity"] == "problem"
        assert found["message"].count("127.0.0.1:") == 2

        for computer, terminal in zip((render, clone), terminals, strict=True):
            computer.does("mesh leave")
            terminal.ended()
        shutil.rmtree(clone.home / "identity")
        (clone.home / "identity.key").unlink()
        render.joins()
        clone.is_let_in(invited, "--name clone")
        desk.sees(3)
        assert findings(desk, "identity") == []
