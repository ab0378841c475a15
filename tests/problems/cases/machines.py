"""Machines, their certificates and their templates."""

from __future__ import annotations

import errno
import os
import shutil
import time
from dataclasses import replace
from datetime import timedelta
from functools import partial
from unittest.mock import patch

from mesh.identity.certificates import utc_now
from mesh.identity.folder import load
from mesh.model.ids import Digest, JobId, NodeId
from mesh.model.problems.kinds import certificates, templates
from mesh.model.problems.kinds import machines as kinds
from mesh.model.units import Unit
from mesh.node.doctor import service as doctor
from mesh.node.loading import InstallationChanged
from mesh.node.membership.absences import Absences
from mesh.node.monitoring.service_health import SHOWN_SECONDS
from mesh.node.rendering.engine_discovery import EngineDiscovery
from mesh.node.runtime import Node
from mesh.sched.trust.bans import BanList
from mesh.wire.effects import MessageReceived
from mesh.wire.ledger import AuditFact
from mesh.wire.trust import Conviction, Convictions, Finding
from tests.problems.cases import job_machines
from tests.problems.job_steps import wait_for_problem
from tests.problems.lab import Lab
from tests.problems.machine_steps import (
    SETTLE_SECONDS,
    during,
    edit_settings,
    expire_while_off,
    id_of,
    kill,
    refuse_writes,
    restart,
    restart_with,
)
from tests.problems.registry import Situation, case
from tests.support.one_process.disks import small_disks
from tests.week.model import DESK, RACK


@case(kinds.lost)
def a_machine_dies(lab: Lab) -> Situation:
    rack = id_of(lab, RACK)
    kill(lab, RACK)
    return Situation(rack, otherwise=lambda: lab.start(RACK))


@case(kinds.not_back)
def a_machine_stays_off_after_a_power_cut(lab: Lab) -> Situation:
    desk, lab.is_spent = id_of(lab, DESK), True
    time.sleep(SETTLE_SECONDS)
    lab.stop(DESK, kill=True)
    restart(lab, RACK)
    time.sleep(SETTLE_SECONDS)
    return Situation(desk, seen_on=RACK, otherwise=lambda: lab.start(DESK))


@case(kinds.reinstalled)
def a_machine_joins_again_with_a_new_identity(lab: Lab) -> Situation:
    desk = id_of(lab, DESK)
    kill(lab, DESK)
    lab.start_namesake(DESK, "reinstalled", code=lab.client(RACK).invite(1, 1.0))
    return Situation(desk, seen_on=RACK)


@case(kinds.reinstalled)
def the_only_machine_of_a_site_is_reinstalled_without_its_site(lab: Lab) -> Situation:
    restart_with(lab, RACK, "[site]\npath = 'berlin'")
    restart_with(lab, DESK, "[site]\npath = 'paris'")
    time.sleep(SETTLE_SECONDS)
    situation = a_machine_joins_again_with_a_new_identity.provoke(lab)
    wait_for_problem(lab, situation.subject, kinds.reinstalled.name, RACK)
    assert [problem.kind for problem in lab.client(RACK).problems()] == [kinds.reinstalled.name]
    assert "paris" not in lab.run(RACK, "doctor").stdout
    return situation


@case(kinds.cloned)
def a_data_folder_is_copied(lab: Lab) -> Situation:
    desk = id_of(lab, DESK)
    lab.stop(DESK)
    shutil.copytree(lab.farm.nodes[DESK].home, lab.farm.root / "copy")
    lab.start(DESK)
    time.sleep(1)
    copy = lab.start_namesake(DESK, "copy")

    def keep_the_original() -> None:
        copy.end()
        restart(lab, DESK)

    return Situation(desk, seen_on=RACK, otherwise=keep_the_original)


@case(kinds.disk_full)
def a_disk_is_full(lab: Lab) -> Situation:
    home = lab.farm.nodes[RACK].home
    during(lab, small_disks({home: 10**7}))
    (home / "filler.bin").write_bytes(bytes(10**7))
    return Situation(id_of(lab, RACK), otherwise=(home / "filler.bin").unlink)


@case(kinds.disk_full_delivering)
def a_disk_is_full_of_frames_that_are_being_delivered(lab: Lab) -> Situation:
    of_job = job_machines.frames_that_cannot_be_written_fill_the_disks.provoke(lab)
    wait_for_problem(lab, of_job.subject, job_machines.kinds.disks_full_delivering.name)
    rack, free_space = id_of(lab, RACK), refuse_writes(lab, RACK, errno.ENOSPC)
    wait_for_problem(lab, rack, kinds.disk_full_delivering.name)
    assert not any(found.needs_person for found in lab.client().problems() if found.subject.id == rack)

    def deliver() -> None:
        of_job.otherwise()
        free_space()

    return Situation(rack, otherwise=deliver)


@case(kinds.disk_unwritable)
def a_cache_loses_its_write_permission(lab: Lab) -> Situation:
    rack, repair = id_of(lab, RACK), refuse_writes(lab, RACK, errno.EACCES)
    assert wait_for_problem(lab, rack, kinds.disk_unwritable.name).facts["cause"] == "no permission"
    assert "cannot write to its disk  " in lab.mesh("nodes").replace("\n", "  ")
    return Situation(rack, otherwise=repair)


@case(kinds.disk_low)
def a_disk_is_nearly_full(lab: Lab) -> Situation:
    sizes = {lab.farm.nodes[DESK].home: 10**11}
    during(lab, small_disks(sizes))
    restart_with(lab, DESK, "[notify]\nmin_free = '200 GB'")
    return Situation(id_of(lab, DESK), otherwise=lambda: sizes.update(dict.fromkeys(sizes, 10**12)))


@case(kinds.banned)
def two_auditors_have_found_a_result_incorrect(lab: Lab) -> Situation:
    """This farm has too few machines for an audit, so the ban is handed to its nodes. Lifting it is real."""
    job, rack, desk = lab.submit("--paused"), id_of(lab, RACK), id_of(lab, DESK)
    liar, auditors = NodeId(bytes.fromhex(rack)), (NodeId(b"a" * 32), NodeId(b"b" * 32))
    fact = AuditFact(liar, Digest(bytes(32)), Unit(1, 0, 1), equal=False)
    findings = tuple(Finding(auditor, fact) for auditor in auditors)
    ban = Conviction(JobId(bytes.fromhex(job)), NodeId(bytes.fromhex(desk)), findings)
    during(lab, patch.object(BanList, "_is_signed", return_value=True))
    with patch.object(Node, "feed", autospec=True, side_effect=Node.feed) as feed:
        time.sleep(40)  # every node feeds itself a reading of its clock
    for node in {call.args[0] for call in feed.call_args_list}:
        node.feed(MessageReceived(liar if node.me != liar else ban.submitter, Convictions((ban,))))
    lab.is_spent = True
    return Situation(rack)


@case(kinds.quarantined)
def gossip_has_quarantined_a_machine(lab: Lab) -> Situation:
    """A real quarantine needs more accusers than this farm has. tests/gossip covers how it begins and ends."""
    rack, view = id_of(lab, RACK), Absences.view

    def quarantined(absences, node):
        member = view(absences, node)
        return member and replace(member, quarantined=node.hex() == rack)

    def everyone(absences):
        return tuple(quarantined(absences, member.node) for member in absences._membership.members())

    release = during(lab, patch.multiple(Absences, view=quarantined, everyone=everyone))
    return Situation(rack, otherwise=release)


@case(kinds.no_renderer)
def a_machine_finds_no_renderer(lab: Lab) -> Situation:
    install = during(lab, patch.object(EngineDiscovery, "_explore", return_value=()))
    return Situation(id_of(lab, RACK), seen_on=RACK, otherwise=install)


@case(kinds.engine_unusable)
def a_configured_renderer_cannot_start(lab: Lab) -> Situation:
    explore = EngineDiscovery._explore

    def without_commands(discovery):
        return tuple(found for found in explore(discovery) if found.told.name != "command")

    repair = during(lab, patch.object(EngineDiscovery, "_explore", without_commands))
    return Situation(id_of(lab, RACK), seen_on=RACK, otherwise=repair)


@case(kinds.settings_invalid)
def a_setting_gets_a_wrong_value(lab: Lab) -> Situation:
    return Situation(id_of(lab, DESK), otherwise=edit_settings(lab, DESK, first="keep_awake = 'often'"))


@case(kinds.settings_invalid)
def a_key_of_a_template_is_misspelt(lab: Lab) -> Situation:
    correct = edit_settings(lab, DESK, last="[engines.command.copy]\nrun = ['cp']\nouput = '.png'")
    return Situation(id_of(lab, DESK), otherwise=correct)


@case(kinds.settings_changed)
def a_template_is_added_while_the_node_runs(lab: Lab) -> Situation:
    edit_settings(lab, RACK, last="[engines.command.copy]\nrun = ['cp', '{output}']\noutput = '.png'")
    return Situation(id_of(lab, RACK), seen_on=RACK, otherwise=lambda: restart(lab, RACK))


@case(templates.program_missing)
def the_program_of_a_template_is_misspelt(lab: Lab) -> Situation:
    correct = restart_with(lab, RACK, "[engines.command.copy]\nrun = ['ccp', '{output}']\noutput = '.png'")
    return Situation(id_of(lab, RACK), seen_on=RACK, otherwise=correct)


@case(templates.refused)
def a_template_reads_a_missing_folder(lab: Lab) -> Situation:
    table = f"[engines.command.copy]\nrun = ['cp']\noutput = '.png'\nread = ['{lab.folder / 'textures'}']"
    correct = restart_with(lab, RACK, table)
    return Situation(id_of(lab, RACK), seen_on=RACK, otherwise=correct)


def _break_a_service(lab: Lab):
    return during(lab, patch.object(EngineDiscovery, "scan", side_effect=InstallationChanged()))


@case(kinds.service_down)
def a_service_keeps_failing(lab: Lab) -> Situation:
    repair = _break_a_service(lab)
    time.sleep(70)  # the pause before its next start is now a minute
    return Situation(id_of(lab, DESK), otherwise=repair)


@case(kinds.service_restarted)
def a_service_has_failed_for_a_moment(lab: Lab) -> Situation:
    repair = _break_a_service(lab)
    time.sleep(6)
    repair()
    a_day_later = patch("mesh.node.monitoring.service_health.SHOWN_SECONDS", SHOWN_SECONDS - 24 * 3600)
    return Situation(id_of(lab, DESK), otherwise=partial(during, lab, a_day_later))


@case(kinds.clock_wrong)
def a_clock_is_five_minutes_ahead(lab: Lab) -> Situation:
    """Both nodes have this process's clock, so the times in the answer are moved."""
    measure = doctor.clock_offset

    def ahead(sent_ms, answer, received_ms):
        times = {name: getattr(answer, name) + 300_000 for name in ("received_ms", "answered_ms")}
        return round(measure(sent_ms, replace(answer, **times), received_ms)[0], -2), 0.0

    set_clock = during(lab, patch.object(doctor, "clock_offset", ahead))
    lab.client(DESK).doctor()
    return Situation(id_of(lab, RACK), otherwise=set_clock)


def _near_the_end_of_a_certificate(lab: Lab, days_left: int) -> Situation:
    """Only the check's date moves, because TLS has the real one. tests/node/test_renewal.py renews a real certificate."""
    ends = load(lab.farm.nodes[RACK].paths.identity).certificate.not_valid_after_utc
    assert ends - timedelta(days_left) > utc_now()
    later = patch("mesh.node.status.machine_problems.utc_now", return_value=ends - timedelta(days_left))
    return Situation(id_of(lab, RACK), otherwise=during(lab, later))


@case(certificates.expiring)
def a_certificate_ends_in_three_days(lab: Lab) -> Situation:
    return _near_the_end_of_a_certificate(lab, 3)


@case(certificates.expired)
def a_certificate_has_ended(lab: Lab) -> Situation:
    return _near_the_end_of_a_certificate(lab, -3)


@case(certificates.expired)
def a_certificate_ends_while_its_machine_is_off(lab: Lab) -> Situation:
    desk = id_of(lab, DESK)
    bring_back = expire_while_off(lab, DESK, restarted=(RACK,))
    problem = wait_for_problem(lab, desk, certificates.expired.name, RACK)
    assert "`mesh invite --role artist`" in problem.fixes[0].text
    return Situation(desk, seen_on=RACK, otherwise=bring_back)


@case(certificates.keys_damaged)
def other_users_can_read_a_key(lab: Lab) -> Situation:
    key = lab.farm.nodes[DESK].home / "identity.key"
    os.chmod(key, 0o644)
    return Situation(id_of(lab, DESK), otherwise=lambda: os.chmod(key, 0o600))
