"""Services that a machine is set up for, and that do not work."""

from __future__ import annotations

import errno
import os
from unittest.mock import Mock, patch

import trio

from mesh.model.problems.kinds import services as kinds
from mesh.node.storage.volumes.reader import VolumeReader
from mesh.services.cloud.commands import ProviderFailed
from mesh.services.cloud.providers import ScriptProvider
from mesh.services.web.certificates import GeneratedCertificate, OwnersCertificate
from tests.problems.job_steps import for_good, wait_for_problem
from tests.problems.lab import Lab
from tests.problems.machine_steps import during, id_of, restart, restart_with
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK


@case(kinds.notifications_failing)
def the_command_for_notifications_fails(lab: Lab) -> Situation:
    errors = ["it ended with exit status 1"]

    async def run_command(*_) -> str:
        return "".join(errors)

    during(lab, patch("mesh.node.journal.sending._run_command", run_command))
    restart_with(lab, DESK, "[notify]\ncommand = 'tell-the-team'")
    lab.submit()

    def repair() -> None:
        errors.clear()
        lab.mesh("notify", "test")

    return Situation(id_of(lab, DESK), otherwise=repair)


@case(kinds.metrics_not_served)
def the_port_for_metrics_is_in_use(lab: Lab) -> Situation:
    in_use = OSError(errno.EADDRINUSE, os.strerror(errno.EADDRINUSE))
    during(lab, patch("mesh.services.monitoring.service.open_listeners", side_effect=in_use))
    correct = restart_with(lab, DESK, "[metrics]\naddress = '127.0.0.1:9401'")
    return Situation(id_of(lab, DESK), otherwise=correct)


@case(kinds.web_page_not_served)
def the_certificate_of_the_web_page_is_missing(lab: Lab) -> Situation:
    missing = ValueError("studio.pem cannot be read")
    repair = for_good(lab, patch("mesh.daemon.node_service.NodeService._serve_site", side_effect=missing))
    restart(lab, DESK)

    def repair_and_restart() -> None:
        repair()
        restart(lab, DESK)

    return Situation(id_of(lab, DESK), otherwise=repair_and_restart)


@case(kinds.cloud_failing)
def a_cloud_has_no_command_that_stops_its_machines(lab: Lab) -> Situation:
    correct = restart_with(lab, RACK, "[site.cloud]\nstart = 'rent'")
    return Situation(id_of(lab, RACK), seen_on=RACK, otherwise=correct)


@case(kinds.cloud_failing)
def the_provider_refuses_to_start_a_machine(lab: Lab) -> Situation:
    during(lab, patch.object(ScriptProvider, "stop"))
    start = lab.keep(patch.object(ScriptProvider, "start", side_effect=ProviderFailed(reason="no quota")))
    restart_with(lab, RACK, "[site.cloud]\nstart = 'rent'\nstop = 'return'\ntags = ['rented']")
    lab.submit("--tags", "rented")
    rack = id_of(lab, RACK)
    wait_for_problem(lab, rack, kinds.cloud_failing.name, RACK)
    listing = lab.run(RACK, "jobs")
    assert "could not be started: no quota" in listing.stdout + listing.stderr
    return Situation(
        rack, seen_on=RACK, otherwise=lambda: start.configure_mock(side_effect=None), views=("api",)
    )


@case(kinds.volume_silent)
def a_read_from_a_volume_hangs(lab: Lab) -> Situation:
    answer = for_good(lab, patch.object(VolumeReader, "silent_volumes", return_value=["projects"]))
    return Situation(id_of(lab, DESK), otherwise=answer)


@case(kinds.certificate_not_reloaded)
def a_renewal_leaves_half_a_certificate(lab: Lab) -> Situation:
    GeneratedCertificate(lab.folder, DESK, lambda: "localhost", ())
    file = lab.folder / "certificate.pem"
    whole, certificate = file.read_bytes(), OwnersCertificate(str(file), "", lambda _: None)

    async def serve(_service, _shared, task_status) -> None:
        task_status.started(Mock(tls=certificate, url="https://localhost"))
        await trio.sleep_forever()

    def renew(content: bytes) -> None:
        file.write_bytes(content)
        certificate.context()

    for_good(lab, patch("mesh.daemon.node_service.NodeService._serve_site", serve))
    restart(lab, DESK)
    renew(whole[:100])
    return Situation(id_of(lab, DESK), otherwise=lambda: renew(whole))
