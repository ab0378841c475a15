"""Jobs that lack machines."""

from __future__ import annotations

import errno
import re
import shutil
import time
from collections.abc import Callable
from dataclasses import replace
from datetime import datetime, timedelta
from functools import partial
from importlib.metadata import EntryPoint
from pathlib import Path
from types import SimpleNamespace
from unittest.mock import patch

import trio

from mesh.engines import registry
from mesh.engines.contract import Build
from mesh.engines.sleep import Sleep
from mesh.model.features import Feature
from mesh.model.installs import InstallReport, InstallState
from mesh.model.problems.kinds import job_machines as kinds
from mesh.node.membership.trust import Trust
from mesh.node.presence.metadata import NodeMetadata
from mesh.services.machines.installer import InstallService
from mesh.sites.diagnosis import Diagnosis, FailureCause
from tests.problems.job_steps import (
    for_good,
    let_desk_render,
    reconfigure,
    shrink_disks,
    status_of,
    submit_sleeping,
    wait_for_problem,
)
from tests.problems.lab import Lab
from tests.problems.machine_steps import (
    SETTLE_SECONDS,
    block_connections,
    closed_link_to_rack,
    edit_settings,
    expire_while_off,
    id_of,
    kill,
    refuse_writes,
    restart,
    restart_with,
)
from tests.problems.registry import Situation, case
from tests.week.model import DESK, RACK


def _changed(lab: Lab, command: str, *options: str) -> str:
    job = lab.submit("--paused")
    lab.mesh(command, job, *options)
    lab.mesh("resume", job)
    return job


@case(kinds.no_machine)
def no_machine_has_its_tag(lab: Lab) -> Situation:
    job = _changed(lab, "edit", "--tags", "gpu")
    assert "`mesh machine set NAME --tags A,B`" in wait_for_problem(lab, job, kinds.no_machine.name).message
    lab.is_spent = True
    return Situation(job, otherwise=lambda: lab.mesh("machine", "set", RACK, "--tags", "gpu", on=RACK))


@case(kinds.no_machine)
def no_machine_is_at_its_site(lab: Lab) -> Situation:
    job = lab.submit("--site", "paris")
    wait_for_problem(lab, job, kinds.no_machine.name)
    assert lab.mesh("show", job).count("without --site") == 1
    return Situation(job)


@case(kinds.no_machine)
def its_only_machine_is_excluded(lab: Lab) -> Situation:
    return Situation(_changed(lab, "exclude", RACK))


@case(kinds.too_large)
def needs_more_memory_than_any_machine_has(lab: Lab) -> Situation:
    return Situation(lab.submit("--memory", "900 GB"))


@case(kinds.too_large)
def the_only_render_machine_is_off_and_too_small(lab: Lab) -> Situation:
    job = lab.submit("--memory", "900 GB")
    time.sleep(5)  # virtual time, in which the machines exchange their profiles
    lab.stop(RACK)
    restart(lab, DESK)  # it now knows the rack from its profile alone
    return Situation(job)


@case(kinds.memory_limited)
def the_memory_of_its_only_machine_is_limited(lab: Lab) -> Situation:
    lab.mesh("machine", "set", RACK, "--memory", "300MB", on=RACK)
    time.sleep(SETTLE_SECONDS)
    lab.is_spent = True
    return Situation(lab.submit("--memory", "400 MB"), seen_on=RACK)


@case(kinds.memory_limited)
def the_settings_file_of_its_only_machine_limits_the_memory(lab: Lab) -> Situation:
    restart_with(lab, RACK, "[machine]\nmemory = '300 MB'")
    time.sleep(SETTLE_SECONDS)
    job = lab.submit("--memory", "400 MB")
    wait_for_problem(lab, job, kinds.memory_limited.name)
    assert f"{RACK} has a memory limit below 0.4 GB" in lab.mesh("show", job)
    return Situation(job)


@case(kinds.memory_limited)
def its_only_machine_is_off_and_has_a_memory_limit(lab: Lab) -> Situation:
    lab.mesh("machine", "set", RACK, "--memory", "300MB", on=RACK)
    time.sleep(SETTLE_SECONDS)
    lab.is_spent = True
    lab.stop(RACK)
    time.sleep(5)
    job = lab.submit("--memory", "400 MB")
    lift, start = wait_for_problem(lab, job, kinds.memory_limited.name).fixes
    assert (lift.text, start.text) == (
        f"Lift the limit on {RACK} (ask the admin of {RACK})",
        f"Then start {RACK}",
    )
    return Situation(job, prepare=lambda: lab.start(RACK))


@case(kinds.no_machine)
def its_only_machine_is_reserved(lab: Lab) -> Situation:
    edit_settings(lab, RACK, first="exclusive = true")
    restart(lab, RACK)
    time.sleep(SETTLE_SECONDS)
    job = lab.submit()
    assert wait_for_problem(lab, job, kinds.no_machine.name).fixes[0].text == f"Ask for {RACK}"
    assert lab.mesh("show", job).count("--on") == 1
    return Situation(job)


@case(kinds.machines_removed)
def restricted_to_a_machine_that_is_removed(lab: Lab) -> Situation:
    job = lab.submit("--paused", on=RACK)
    lab.mesh("edit", job, "--on", DESK, on=RACK)
    lab.mesh("resume", job, on=RACK)
    lab.stop(DESK)
    lab.mesh("remove", DESK, on=RACK)
    lab.is_spent = True
    return Situation(job, seen_on=RACK)


@case(kinds.machine_reinstalled)
def restricted_to_a_machine_that_is_reinstalled(lab: Lab) -> Situation:
    job = lab.submit("--paused", on=RACK)
    lab.mesh("edit", job, "--on", DESK, on=RACK)
    kill(lab, DESK)
    settings = (lab.farm.nodes[RACK].home / "mesh.toml").read_text()
    (lab.farm.root / "reinstalled").mkdir()
    (lab.farm.root / "reinstalled" / "mesh.toml").write_text(settings)
    lab.start_namesake(DESK, "reinstalled", code=lab.client(RACK).invite(1, 1.0))
    lab.mesh("resume", job, on=RACK)
    return Situation(job, seen_on=RACK)


@case(kinds.machines_do_not_render)
def restricted_to_a_machine_that_only_submits(lab: Lab) -> Situation:
    return Situation(_changed(lab, "edit", "--on", DESK))


@case(kinds.machines_off)
def its_only_machine_is_off(lab: Lab) -> Situation:
    job = lab.submit("--paused")
    lab.stop(RACK)
    lab.mesh("resume", job)
    wait_for_problem(lab, job, kinds.machines_off.name)
    assert "Jobs need you" in lab.run(DESK, "doctor").stdout.splitlines()[-1]
    return Situation(job, otherwise=lambda: lab.start(RACK))


@case(kinds.machines_off)
def its_only_machine_went_off_with_a_full_disk(lab: Lab) -> Situation:
    repair = refuse_writes(lab, RACK, errno.ENOSPC)
    job = lab.submit()
    wait_for_problem(lab, job, kinds.disks_full.name)
    lab.stop(RACK)
    assert wait_for_problem(lab, job, kinds.machines_off.name).facts["full"] == RACK

    def free_and_start() -> None:
        repair()
        lab.start(RACK)

    return Situation(job, otherwise=free_and_start)


def _its_only_machine_is_silent(lab: Lab, cause: FailureCause) -> Situation:
    """Loopback has no firewall, and a node of this farm cannot freeze, so the diagnosis is given."""
    diagnosis = Diagnosis(cause, ("192.0.2.5", 7401))
    for_good(lab, patch("mesh.node.status.machine_problems.diagnose", return_value=diagnosis))
    job, rack = lab.submit("--paused"), id_of(lab, RACK)
    kill(lab, RACK)
    lab.mesh("resume", job)
    (fix,) = wait_for_problem(lab, job, kinds.machine_unreachable.name).fixes
    (own,) = (problem for problem in lab.client().problems() if problem.subject.id == rack)
    assert own.fixes[0].text.lower() in fix.text.lower(), "the job and the machine give different advice"
    assert not re.search(f"(?i)start {RACK}|VPN", lab.mesh("jobs") + lab.mesh("show", job))
    return Situation(job, otherwise=lambda: lab.start(RACK))


@case(kinds.machine_unreachable)
def its_only_machine_runs_behind_a_firewall(lab: Lab) -> Situation:
    return _its_only_machine_is_silent(lab, FailureCause.FIREWALL)


@case(kinds.machine_unreachable)
def its_only_machine_is_frozen(lab: Lab) -> Situation:
    return _its_only_machine_is_silent(lab, FailureCause.FROZEN)


@case(kinds.machine_off_and_drained)
def its_only_machine_is_drained_and_switched_off(lab: Lab) -> Situation:
    let_desk_render(lab)
    job = lab.submit("--paused", "--on", DESK, on=RACK)
    lab.mesh("machine", "drain", DESK, on=RACK)
    lab.stop(DESK)
    lab.mesh("resume", job, on=RACK)
    return Situation(job, seen_on=RACK)


@case(kinds.machine_expired)
def the_certificate_of_its_only_machine_ends_while_that_is_off(lab: Lab) -> Situation:
    """The rack is an admin, which would renew its own certificate, so it is presented as a worker."""
    job = lab.submit("--paused")
    for_good(lab, patch.object(Trust, "role_of", return_value="worker"))
    bring_back = expire_while_off(lab, RACK)
    lab.mesh("resume", job)
    problem = wait_for_problem(lab, job, kinds.machine_expired.name)
    assert "`mesh invite --role worker`" in problem.message
    return Situation(job, otherwise=bring_back)


@case(kinds.machines_drained)
def drained_machine_as_an_artist_sees_it(lab: Lab) -> Situation:
    lab.mesh("machine", "drain", RACK, on=RACK)
    return Situation(lab.submit())


@case(kinds.machines_drained)
def drained_machine_as_an_admin_sees_it(lab: Lab) -> Situation:
    lab.mesh("machine", "drain", RACK, on=RACK)
    return Situation(lab.submit(), seen_on=RACK)


@case(kinds.machines_held)
def its_machine_is_busy_for_an_hour(lab: Lab) -> Situation:
    lab.mesh("busy", "--for", "1h", on=RACK)
    return Situation(lab.submit())


def _busy_without_an_end(lab: Lab, seen_on: str) -> Situation:
    lab.mesh("busy", on=RACK)
    job = lab.submit()
    (fix,) = wait_for_problem(lab, job, kinds.machines_drained.name, seen_on).fixes
    assert (fix.command, fix.where) == ("mesh free", "" if seen_on == RACK else RACK)
    assert "will render again" not in lab.mesh("show", job, on=seen_on)
    resumed = lab.mesh("machine", "resume", RACK, on=RACK)
    assert "but it is busy" in resumed and "`mesh free`" in resumed
    return Situation(job, seen_on=seen_on)


@case(kinds.machines_drained)
def busy_machine_as_its_user_sees_it(lab: Lab) -> Situation:
    return _busy_without_an_end(lab, RACK)


@case(kinds.machines_drained)
def busy_machine_as_others_see_it(lab: Lab) -> Situation:
    return _busy_without_an_end(lab, DESK)


@case(kinds.machines_drained)
def drained_machine_that_takes_no_orders_from_an_admin(lab: Lab) -> Situation:
    let_desk_render(lab)
    edit_settings(lab, DESK, last="[machine]\nremote_control = false")
    restart(lab, DESK)
    lab.mesh("machine", "drain", "local")
    time.sleep(5)  # virtual time, in which the machines exchange their profiles
    return Situation(lab.submit("--on", DESK, on=RACK), seen_on=RACK)


@case(kinds.machines_held)
def its_machine_starts_work_in_three_hours(lab: Lab) -> Situation:
    starts = datetime.fromtimestamp(time.time()) + timedelta(hours=3)
    hours = f"{starts:%H:%M}-{starts + timedelta(hours=1):%H:%M}"
    schedule = partial(lab.mesh, "machine", "set", RACK, "--schedule", on=RACK)
    schedule(hours)
    assert f"Its schedule was daily {hours}" in schedule("always")
    schedule(hours)
    time.sleep(SETTLE_SECONDS)  # virtual time, in which gossip carries the last of these changes
    job = lab.submit()
    problem = wait_for_problem(lab, job, kinds.machines_held.name, RACK)
    assert problem.fixes[0].action == "lift-schedules", problem
    assert "but it is outside its hours" in lab.mesh("machine", "resume", RACK, on=RACK)
    return Situation(job, seen_on=RACK)


@case(kinds.build_gone)
def its_renderer_is_upgraded(lab: Lab) -> Situation:
    job = lab.submit("--paused")
    table, upgraded = "[engines.command.paint]", "[engines.command.paint]\nversion = '2'"
    reconfigure(lab, RACK, (table, upgraded))
    lab.mesh("resume", job)
    return Situation(job, otherwise=lambda: reconfigure(lab, RACK, (upgraded, table)))


@case(kinds.template_missing)
def its_template_is_removed_and_another_remains(lab: Lab) -> Situation:
    job = lab.submit("--paused")
    restore = _replace_setting(lab, "[engines.command.paint]", "[engines.command.other]")
    lab.mesh("resume", job)
    assert lab.run(DESK, "resubmit", job).returncode != 0, "resubmitting would help, so it should be offered"
    return Situation(job, otherwise=restore)


@case(kinds.renderer_missing)
def its_engine_is_removed(lab: Lab) -> Situation:
    _give_blender(lab, rack="3.6.1")
    job = submit_sleeping(lab, "shot", engine="blender", build="3.6.1")
    restore = _replace_setting(lab, f"[engines.blender]\nrelease = '{lab.folder / RACK}'\n[jobs]", "[jobs]")
    lab.mesh("resume", job)
    return Situation(job, otherwise=restore)


def _replace_setting(lab: Lab, old: str, new: str) -> Callable[[], None]:
    """Restart the rack with other settings, and return the function that restarts it with the present ones."""
    file = lab.farm.nodes[RACK].home / "mesh.toml"
    before = file.read_text()
    assert old in before

    def restart_with_text(settings: str) -> None:
        file.write_text(settings)
        restart(lab, RACK)

    lab.is_spent = True
    restart_with_text(before.replace(old, new))
    return lambda: restart_with_text(before)


@case(kinds.needs_newer_release)
def the_render_machine_is_downgraded(lab: Lab) -> Situation:
    """The rack only reports an older release. It is drained, because it would otherwise render the job all the same."""
    meta = NodeMetadata.meta

    def without_controls(metadata):
        told = meta(metadata)
        return replace(told, features=told.features & ~Feature.JOB_CONTROLS) if told.engines else told

    lab.mesh("machine", "drain", RACK, on=RACK)
    job = lab.submit("--frame-timeout", "1h")
    stop_pretending = for_good(lab, patch.object(NodeMetadata, "meta", without_controls))
    restart(lab, RACK)

    def upgrade() -> None:
        stop_pretending()
        restart(lab, RACK)

    return Situation(job, otherwise=upgrade)


@case(kinds.disk_unwritable)
def the_render_machines_cache_is_read_only(lab: Lab) -> Situation:
    repair = refuse_writes(lab, RACK, errno.EROFS)
    job = lab.submit()
    assert wait_for_problem(lab, job, kinds.disk_unwritable.name).facts["cause"] == "read-only"
    for command in (("show", job), ("nodes",), ("jobs",)):
        assert not re.search("full disk|space|no room|delete", lab.mesh(*command))
    return Situation(job, otherwise=repair)


@case(kinds.disks_full)
def the_render_machines_disk_is_full_of_another_job(lab: Lab) -> Situation:
    shrink_disks(lab, desk=1, rack=8)
    other = lab.submit(frames="1-12", delivers=False)
    wait_for_problem(lab, other, kinds.disks_full_uncollected.name)
    job = lab.submit(frames="21-32")
    return Situation(job, otherwise=lambda: lab.mesh("delete", other))


@case(kinds.disks_full_uncollected)
def frames_that_nobody_collects_fill_the_disks(lab: Lab) -> Situation:
    free_disks = shrink_disks(lab, desk=3, rack=5)
    job = lab.submit(frames="1-6", delivers=False)
    return Situation(job, values={"FOLDER": lab.folder / "collected"}, otherwise=free_disks)


@case(kinds.disks_full_delivering)
def frames_that_cannot_be_written_fill_the_disks(lab: Lab) -> Situation:
    shrink_disks(lab, desk=3, rack=5)
    job = lab.submit("--paused", frames="1-6")
    in_the_way = Path(status_of(lab, job).destination).parent
    shutil.rmtree(in_the_way, ignore_errors=True)
    in_the_way.parent.mkdir(exist_ok=True)
    in_the_way.touch()
    lab.mesh("resume", job)
    return Situation(job, otherwise=in_the_way.unlink)


@case(kinds.site_unreachable)
def its_site_loses_its_power(lab: Lab) -> Situation:
    restart_with(lab, RACK, "[site]\npath = 'berlin'")
    restart_with(lab, DESK, "[site]\npath = 'paris'")
    job = lab.submit("--paused", "--site", "berlin")
    time.sleep(SETTLE_SECONDS)
    lab.stop(RACK, kill=True)
    lab.mesh("resume", job)
    return Situation(job, otherwise=lambda: lab.start(RACK))


@case(kinds.no_connection)
def no_connection_reaches_its_only_machine(lab: Lab) -> Situation:
    unblock = block_connections(lab)
    job = lab.submit()
    assert not status_of(lab, job).problems, "the first failures are no problem yet"
    return Situation(job, otherwise=unblock)


@case(kinds.outside_transfer_hours)
def the_link_to_its_machine_opens_in_three_hours(lab: Lab) -> Situation:
    restart_with(lab, RACK, "[site]\npath = 'berlin'")
    _, link = closed_link_to_rack(lab)
    restart_with(lab, DESK, f"[site]\npath = 'paris'\n{link}")
    job = lab.submit("--site", "berlin")
    return Situation(job, otherwise=lambda: reconfigure(lab, DESK, (link, link.rpartition("\n")[0])))


class SleepingBlender(Sleep):
    """The engine that sleeps, as a Blender of which each machine has the release that its settings name."""

    name = "blender"

    def builds(self, settings):
        return (Build(Path(settings["release"]).read_text()),) if settings else ()

    def installer(self):
        return SimpleNamespace(mark_used=lambda _releases: None)


def _give_blender(lab: Lab, **releases: str) -> None:
    """Both machines render, and each has a file with its release of Blender."""
    points = registry._points() | {"blender": EntryPoint("blender", f"{__name__}:SleepingBlender", "")}
    for_good(lab, patch.object(registry, "_points", lambda: points))
    registry.engines.cache_clear()
    for machine, release in releases.items():
        (lab.folder / machine).write_text(release)
        table = f"[engines.blender]\nrelease = '{lab.folder / machine}'\n[jobs]"
        reconfigure(lab, machine, (f"slots = {int(machine == RACK)}", "slots = 1"), ("[jobs]", table))


@case(kinds.machines_lack_software)
def one_of_two_machines_has_another_patch_release(lab: Lab) -> Situation:
    """Nobody can download these releases."""
    _give_blender(lab, rack="3.6.1", desk="3.6.2")
    job = submit_sleeping(lab, "shot", engine="blender", build="3.6.1")
    return Situation(job, otherwise=lambda: (lab.folder / DESK).write_text("3.6.1"))


def _job_for_a_blender_that_the_rack_lacks(lab: Lab) -> str:
    """The order to install is real. Only the download is left out, which tests/journeys/test_getting_blender.py covers."""

    async def download(service: InstallService, report: InstallReport, *, fluids: bool) -> InstallReport:
        await trio.Path(service._settings["release"]).write_text(report.version)
        return replace(report, state=InstallState.DONE)

    for_good(lab, patch.object(InstallService, "_run_worker", download))
    _give_blender(lab, rack="4.2.0", desk="4.5.0")
    return submit_sleeping(lab, "shot", engine="blender", build="4.5.0")


@case(kinds.machines_lack_software)
def an_admin_can_install_the_jobs_blender(lab: Lab) -> Situation:
    job = _job_for_a_blender_that_the_rack_lacks(lab)
    assert "install" in [fix.action for fix in status_of(lab, job, on=RACK).machines.fixes]
    return Situation(job, seen_on=RACK)


@case(kinds.machines_lack_software)
def an_artist_must_ask_an_admin_to_install_the_jobs_blender(lab: Lab) -> Situation:
    return Situation(_job_for_a_blender_that_the_rack_lacks(lab))
