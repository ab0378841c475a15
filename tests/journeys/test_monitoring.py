"""A farm that runs unattended reports what happens: notifications, history, metrics and `mesh doctor`."""

from __future__ import annotations

import csv
import html
import http.client
import io
import json
import re
import shlex
import socket
from contextlib import closing

import pytest
from prometheus_client.parser import text_string_to_metric_families

from mesh.model.status import NodeState
from tests.journeys.computers import computers, wait_until
from tests.support.inboxes import mail_server, webhook
from tests.support.real_nodes import wait_for
from tools.harness.ports import free_port

SECRET = "s3cr3t-t0ken"
NAME = "=2+2 $(touch hacked) <b>*x* @all"
TEMPLATES = """
[engines.command.copy]
run = ["cp", "{scene}", "{output}"]
output = ".txt"
[engines.command.broken]
run = ["false", "{output}"]
output = ".txt"
"""
SUBMIT = "mesh submit scene.glb --engine command --template"


def add_settings(computer, text):
    with (computer.home / "mesh.toml").open("a") as file:
        file.write(text)


def edit_settings(computer, old, new):
    file = computer.home / "mesh.toml"
    assert old in file.read_text()
    file.write_text(file.read_text().replace(old, new))


def get(port, path):
    with closing(http.client.HTTPConnection("127.0.0.1", port)) as connection:
        connection.request("GET", path)
        response = connection.getresponse()
        return response.status, response.read().decode()


def metrics(port):
    families = text_string_to_metric_families(get(port, "/metrics")[1])
    return {(one.name, *one.labels.values()): one.value for family in families for one in family.samples}


def findings(said):
    return {
        one["check"]: one for one in json.loads(said.text[said.text.index("{") :])["results"] if one["fix"]
    }


@pytest.fixture
def hook():
    with webhook() as server:
        yield server


def test_a_farm_reports_each_event_once_and_remembers_its_jobs(tmp_path, hook):
    log, port = tmp_path / "events", free_port()
    notify = f"""
[notify]
urls = ["json://{hook.address}/{SECRET}"]
command = 'echo "$MESH_SENDER $MESH_EVENT $MESH_JOB_NAME$MESH_MACHINE" >> {log}'
lost_minutes = 0
stalled_minutes = 0
min_free = 1
"""
    expected = []

    def receives(*lines):
        """Exactly these notifications follow, and no others."""
        expected.extend(lines)

        def arrived():
            return log.read_text().splitlines() if log.exists() else []

        wait_until(lambda: min(len(arrived()), len(hook.received)) >= len(expected), lambda: str(arrived()))
        assert sorted(arrived()) == sorted(expected)
        assert len(hook.received) == len(expected)

    with computers(tmp_path, "ada", "grace", "linus", forking=True) as (ada, grace, linus):
        # given a desk without [notify], and two machines that have it
        add_settings(ada, f"{TEMPLATES}[notify]\nmin_free = 1\n[metrics]\naddress = '127.0.0.1:{port}'\n")
        ada.joins()
        invited = ada.types("mesh invite --uses 2")
        for computer in (grace, linus):
            add_settings(computer, TEMPLATES + notify)
            computer.is_let_in(invited)
        with ada.client() as client:
            wait_for(client, lambda status: sum(one.state is NodeState.ALIVE for one in status.nodes) == 3)
        assert metrics(port)["mesh_nodes", "alive"] == 3

        # when a job is delivered and another one fails, then the longest-running sender reports both
        ada.does(f"{SUBMIT} copy --frames 1-6 --deliver -o frames --name {shlex.quote(NAME)}")
        receives(f"grace job-delivered {NAME}")
        assert len(ada.files("frames")) == 6
        assert NAME in hook.received[0]["message"]
        assert not list(tmp_path.rglob("hacked"))
        ada.does(f"{SUBMIT} broken --detach --name bad")
        receives("grace job-failed bad")
        assert "false" in ada.does(re.search(r"mesh logs [\w-]+", hook.received[1]["message"])[0])

        # and the doctor finds only the failed job, and that the root key has no backup
        report = json.loads(linus.does("mesh doctor --json 2>/dev/null"))["results"]
        assert [(one["machine"], one["check"]) for one in report if one["fix"]] == [
            ("linus", "jobs"),
            ("ada", "root-key"),
        ]
        checks = {
            "ports",
            "firewall",
            "multicast",
            "clocks",
            "releases",
            "engines",
            "devices",
            "sandbox",
            "disk",
            "certificates",
            "services",
        }
        for name in ("ada", "grace", "linus"):
            assert {one["check"] for one in report if one["machine"] == name} >= checks

        # and Prometheus can read the metrics, but nothing else, on the desk's port
        samples = metrics(port)
        # The doctor's test frames load the machine. A node that answers late is suspected for a moment, and is still up.
        up = [value for key, value in samples.items() if key[0] == "mesh_node_up"]
        assert (up, samples["mesh_jobs", "failed"]) == ([1, 1, 1], 1), samples
        assert get(port, "/v1/status")[0] == 404

        # when the sender dies, then the other one takes over, and reports that
        ada.does(f"mesh delete {shlex.quote(NAME)}")
        grace.dies()
        receives("linus machine-lost grace")

        # when that one leaves in order, and things happen while no sender is running
        linus.does("mesh leave")
        ada.does(f"{SUBMIT} copy --detach --name night")
        ada.does(f"{SUBMIT} copy --detach --name stuck --tags gpu")
        with ada.client() as client:
            wait_until(lambda: len(client.notifications().alerts) == 5, lambda: str(client.notifications()))

        # then the history can be read there without a node, and has the deleted job with the time of each phase
        rows = list(csv.DictReader(io.StringIO(linus.does("mesh history --csv 2>/dev/null"))))
        assert [(row["name"], row["state"]) for row in rows] == [("bad", "failed"), (f"'{NAME}", "done")]
        assert all(
            rows[1][f"{phase}_seconds"] for phase in ("queued", "transfer", "load", "render", "delivery")
        )
        assert float(rows[1]["load_seconds"]) > 0

        # and on its return it sends what it has missed, and repeats nothing
        edit_settings(linus, "min_free = 1", "min_free = '999 TB'")
        linus.joins()
        receives("linus job-delivered night", "linus job-stalled stuck", "linus disk-low linus")

        # and all nodes have the same history
        with ada.client() as desk, linus.client() as other:
            wait_until(
                lambda: desk.history() == other.history(), lambda: f"{desk.history()}\n{other.history()}"
            )
            assert sum(machine.frames for machine in other.history().machines) >= 7
            assert "night" in other.history_csv()
            answers = [str(other.notifications()), str(other.status()), other.metrics(), json.dumps(report)]
        assert re.search(r"night +ada +1 +0 ", ada.does("mesh history night"))
        assert re.search(r"machine-lost +linus +grace is lost", ada.does("mesh notify"))

        # and the URL's secret is nowhere but in the settings
        files = [file for file in tmp_path.glob("*/home/**/*") if file.is_file() and file.name != "mesh.toml"]
        assert [file for file in files if SECRET.encode() in file.read_bytes()] == []
        assert SECRET not in "".join(answers)


def test_a_machine_alone_tests_its_destinations_and_keeps_names_as_text(tmp_path, hook):
    with computers(tmp_path, "ada", forking=True) as (ada,), mail_server() as mail:
        # given mail as HTML, a chat, ntfy, and a webhook whose token is wrong
        assert "under [notify]" in ada.types("mesh notify test").text
        urls = [
            f"mailto://{mail.address}?from=farm@example.test&to=ada@example.test&format=html",
            f"mmost://{hook.address}/{'a' * 26}",
            f"ntfy://{hook.address}/farm?mode=private&image=no",
            f"json://{hook.address}/refuse/{SECRET}",
        ]
        add_settings(ada, f"{TEMPLATES}[notify]\nevents = ['job-delivered']\nurls = {json.dumps(urls)}\n")

        # when the owner tests them, then the wrong one is named, without its secret
        said = ada.types("mesh notify test")
        assert (said.code, said.text.count("Sent to URL")) == (1, 3)
        assert "URL 4 (json) failed: the service answered with HTTP status 403" in said.text
        assert SECRET not in said.text
        edit_settings(ada, f', "{urls[3]}"', "")

        # when a job with markup in its name is rendered without a running node, then each service shows the name as text
        del mail.received[:], hook.received[:]
        ada.does(f"{SUBMIT} copy -o frames --name {shlex.quote(NAME)}")
        wait_until(lambda: mail.received and len(hook.received) == 2, lambda: str(hook.received))
        page = mail.received[0].get_body(("html",)).get_content()
        assert "<b>" not in page and NAME in html.unescape(page).replace("\xa0", " ")
        chat, ntfy = sorted(hook.received, key=lambda body: "topic" in body)
        assert "\\<b\\>\\*x\\* @\u200ball" in chat["text"] and "<b>" not in chat["text"]
        assert NAME in ntfy["message"]


def test_without_a_node_the_doctor_finds_what_would_stop_one_and_its_fixes_work(tmp_path):
    with (
        computers(tmp_path, "ada", forking=True) as (ada,),
        socket.create_server(("127.0.0.1", 0)) as occupier,
    ):
        # given a member whose key others can read, whose port is taken, and whose settings have mistakes
        ada.joins("mesh join --create")
        ada.dies()
        (ada.home / "identity.key").chmod(0o644)
        taken = f"port = {occupier.getsockname()[1]}\n[discovery]"
        edit_settings(ada, "port = 0\n[discovery]", taken)
        mistakes = f"[notify]\nmin_free = 1\nurls = ['nosuch://{SECRET}']\n[later]\nx = 1\n"
        add_settings(ada, mistakes)

        said = ada.types("mesh doctor --json")
        found = findings(said)
        assert (said.code, set(found)) == (1, {"settings", "node", "certificates", "ports", "notify"})
        assert SECRET not in said.text

        # when the owner follows each fix, then a node starts, and nothing is wrong
        ada.does(re.search(r"`(chmod [^`]+)`", found["certificates"]["fix"])[1])
        assert "`port` under [listen]" in found["ports"]["fix"]
        edit_settings(ada, taken, "port = 0\n[discovery]")
        edit_settings(ada, mistakes, "[notify]\nmin_free = 1\ncommand = ['true']\n")
        ada.joins(re.search(r"`(mesh join)`", found["node"]["fix"])[1])
        assert "0 problems, 0 warnings." in ada.does("mesh doctor")
        assert ada.does("mesh notify test") == "Sent to the command.\n"
