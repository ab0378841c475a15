"""A day in a studio, on real nodes whose shared clock the test moves from the afternoon to the next morning."""

import json
from datetime import datetime, timedelta

from mesh.engines.registry import TEST_ENGINES
from mesh.model.delivery import DeliveryState
from mesh.model.status import JobState
from tests.journeys.computers import CTRL_C, computers, wait_until
from tests.support.inboxes import webhook
from tests.support.real_nodes import wait_for

FRAMES = 24


def working(status):
    return {node.name for node in status.nodes if node.activities}


def have_rendered(status):
    return {share.name for share in status.jobs[0].shares if share.buckets}


def test_frames_submitted_in_the_evening_are_in_the_folder_next_morning(tmp_path, monkeypatch):
    monkeypatch.setenv(TEST_ENGINES, "1")
    # The day lies in the past, because OpenSSL checks certificates against the real clock.
    clock, day = tmp_path / "clock", datetime.now().replace(minute=0) - timedelta(days=3)

    def set_clock(hour):
        ahead = day.replace(hour=0) + timedelta(hours=hour) - datetime.now()
        clock.with_suffix(".new").write_text(str(round(ahead.total_seconds())))
        clock.with_suffix(".new").replace(clock)

    with webhook() as inbox, computers(tmp_path, "desk", "ada", "grace") as (desk, ada, grace):
        set_clock(17)
        for computer in (desk, ada, grace):
            computer.follows_clock(clock)
            with (computer.home / "mesh.toml").open("a") as settings:
                settings.write(f'[notify]\nurls = ["json://{inbox.address}/farm"]\n')
                if computer is not desk:
                    settings.write('[machine]\nschedule = "daily 19:00-08:00"\n')
        node = desk.joins("mesh join --create --no-render")
        for workstation in (ada, grace):
            workstation.is_let_in(desk.types("mesh invite"))

        # At five, the artist submits a shot and shuts the desk down. The workstations are still in use.
        desk.does(
            f"mesh submit scene.glb --engine sleep --milliseconds 500 --frames 1-{FRAMES} --deliver -o frames/"
        )
        with desk.client() as client:
            wait_for(client, lambda status: status.jobs[0].durable and "outside" in status.jobs[0].waiting)
        node.press(CTRL_C)
        assert node.ended().code == 0

        with ada.client() as client:
            assert client.jobs()[0].frames_done == 0

            # In the evening both workstations begin. Then the owner of one comes back.
            set_clock(20)
            wait_for(client, lambda status: have_rendered(status) == {"ada", "grace"})
            grace.does("mesh busy")
            wait_for(client, lambda status: "grace" not in working(status))
            job = wait_for(client, lambda status: status.jobs[0].state is JobState.DONE).jobs[0]
            assert (job.frames_delivered, job.delivery) == (0, DeliveryState.PENDING)
            assert not desk.files("frames")

            # In the morning the desk boots, and no command is typed.
            set_clock(24 + 9)
            desk.joins()
            wait_for(client, lambda status: status.jobs[0].delivery is DeliveryState.DELIVERED)
            assert len(desk.files("frames")) == FRAMES

        # Every node has the receipt of the one notification, so none will send it again.
        for computer in (desk, ada, grace):
            with computer.client() as client:
                wait_until(
                    lambda client=client: (
                        [bool(one.sent_by) for one in client.notifications().alerts] == [True]
                    ),
                    lambda client=client: str(client.notifications()),
                )
        assert ["delivered" in message["title"] for message in inbox.received] == [True]
        with grace.client() as client:
            wait_until(
                lambda: any(job.delivery_seconds for job in client.history().jobs),
                lambda: str(client.history()),
            )
        (record,) = json.loads(grace.does("mesh history --json"))["jobs"]
        assert {machine["name"] for machine in record["machines"]} == {"ada", "grace"}
        assert record["delivery_seconds"] > 12 * 3600
