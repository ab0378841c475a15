"""An admin manages a real node from another machine, as docs/machines.md describes."""

import json
from datetime import datetime, timedelta

from mesh.engines.registry import TEST_ENGINES
from mesh.model.status import JobState, NodeState
from tests.journeys.computers import CTRL_C, computers, wait_until
from tests.support.real_nodes import wait_for
from tests.support.renderers import renderers_of, wait_for_end

ENDLESS = "mesh submit scene.glb --engine sleep --milliseconds 9000000 --frames 1 --name endless --detach"


def node_called(status, name):
    return next((node for node in status.nodes if node.name == name), None)


def until(client, name, wanted):
    status = wait_for(client, lambda status: (node := node_called(status, name)) and wanted(node))
    return node_called(status, name)


def test_an_admin_drains_configures_restarts_and_stops_another_machine(tmp_path, monkeypatch):
    monkeypatch.setenv(TEST_ENGINES, "1")
    with computers(tmp_path, "ada", "grace", forking=True) as (ada, grace):
        ada.joins("mesh join --create --no-render")
        terminal = grace.is_let_in(ada.types("mesh invite"), "--tags desk")
        with ada.client() as admin:
            with grace.client() as client:
                pid = client.program().pid
            until(admin, "grace", lambda node: node.engines)
            ada.does(ENDLESS)
            until(admin, "grace", lambda node: node.activities)
            renderers = renderers_of(pid)

            # A drain leaves the current frame alone. Its user can still take the machine back at once.
            drained = ada.types("mesh machine drain --tag desk")
            assert "grace is drained after its current frame" in drained.text
            assert until(admin, "grace", lambda node: node.hold == "drained").activities
            assert "until you run `mesh free`" in grace.does("mesh busy")
            wait_for_end(renderers)
            waiting = (
                wait_for(admin, lambda status: "grace is busy" in status.jobs[0].waiting).jobs[0].waiting
            )
            assert "grace is busy until its user frees it" in waiting
            ada.does(drained.proposed("machine resume"))
            assert until(admin, "grace", lambda node: node.hold == "busy").engines

            # The status view gives the same orders.
            view = ada.starts("mesh status")
            view.until("select")
            view.press("jjr")
            view.until("grace is resumed, but it is busy")
            view.press("q")
            assert view.ended().code == 0

            # Only admins manage other machines.
            refused = grace.types("mesh machine drain ada")
            assert (refused.code, "Run the command on ada" in refused.text) == (4, True)

            # Settings apply at once, and survive a restart.
            day = f"{datetime.now() + timedelta(days=3):%a}"
            ada.does(f"mesh machine set grace --threads 3 --memory 2GiB --tags gpu --schedule '{day} 19-21'")
            assert f"outside its hours until {day} 19:00" in grace.does("mesh free")
            wait_until(lambda: "gpu" in admin.machines()[1].tags, lambda: str(admin.machines()))
            assert "grace restarts" in ada.does("mesh machine restart --tag gpu")
            wait_until(lambda: terminal.shown.count("stop with Ctrl-C") == 2, terminal.__str__)
            node = until(admin, "grace", lambda node: node.hold == "off-schedule")
            assert (node.slots, node.memory_bytes, node.tags) == (3, 2**31, ("gpu",))
            assert f"outside its hours until {day} 19:00" in ada.does("mesh nodes")

            # A restart does not take a machine off the farm because of a typing error.
            settings = grace.home / "mesh.toml"
            correct = settings.read_text()
            settings.write_text(f"threads = many\n{correct}")
            refused = ada.types("mesh machine restart grace")
            assert (refused.code, "refused the order" in refused.text) == (4, True)
            with grace.client() as client:
                (reason,) = [each.text for each in client.status().events if "not start again" in each.text]
            assert f"{settings} is wrong: line 1" in reason
            settings.write_text(correct)

            # A stop waits for the frame and its copy, and the program exits without an error.
            ada.does("mesh cancel endless && mesh machine set grace --reset schedule")
            ada.does(
                "mesh submit scene.glb --engine sleep --milliseconds 4000 --frames 1 --name last --detach"
            )
            # The activity lasts only seconds, so polling can miss it. The job's state stays.
            wait_for(
                admin,
                lambda status: (
                    any(one.job_name == "last" for one in node_called(status, "grace").activities)
                    or status.jobs[0].state is JobState.DONE
                ),
            )
            ada.does("mesh machine stop grace")
            assert terminal.ended().code == 0
            assert admin.job("last").status.state is JobState.DONE
            assert until(admin, "grace", lambda node: node.state is NodeState.LEFT).hold == "stopping"

            # An order waits for the machine, which does not obey the old stop again.
            assert "It gets the order when it returns" in ada.does("mesh machine drain --tag gpu")
            _, entry = json.loads(ada.does("mesh machine list --json"))
            assert (entry["state"], entry["pending"]) == ("off, stopped by an order", ["drain"])
            terminal = grace.joins()
            until(admin, "grace", lambda node: node.state is NodeState.ALIVE and node.hold == "drained")

            # The owner's veto ends the orders that were in effect.
            terminal.press(CTRL_C)
            terminal.ended()
            with (grace.home / "mesh.toml").open("a") as file:
                file.write("[machine]\nremote_control = false\n")
            grace.joins()
            node = until(admin, "grace", lambda node: node.state is NodeState.ALIVE and not node.hold)
            assert (node.slots, node.tags) == (1, ("desk",))
            wait_until(lambda: not admin.machines()[1].remote_control, lambda: str(admin.machines()))
            refused = ada.types("mesh machine stop grace")
            assert (refused.code, "remote_control = false" in refused.text) == (4, True)

            log = grace.does("mesh log")
            for line in (
                "ada drained grace",
                "ada set threads to 3 on grace",
                "ada ordered grace to stop",
                "as busy",
            ):
                assert line in log
