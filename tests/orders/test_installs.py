"""Orders to install Blender: who may give them, what they can name, and what a restart keeps."""

from dataclasses import replace

import pytest

from mesh.config.machine import SETTABLE, MachineConfig
from mesh.config.settings import NodeConfig
from mesh.engines.blender.versions import can_install
from mesh.model.extensible import features_of, without_additions
from mesh.model.installs import MAX_INSTALLS, MAX_REASON, InstallReport, InstallState
from mesh.orders.book import MAX_REGISTERS, Receipt
from mesh.orders.events import Whereabouts
from mesh.orders.installs import install_setting
from mesh.wire.codec import encode_record
from mesh.wire.gossip import EngineBuild
from mesh.wire.orders import MAX_CARD_NAME, MAX_CARD_NAMES, OrderKind
from tests.orders.test_machine import ARTIST, ME, Desk

WAITING = InstallReport("4.5.4", ordered=True)


def order(desk, version, **fields):
    return desk.order(OrderKind.INSTALL, setting="blender_4_5", value=version, **fields)


def installs(desk):
    return desk.machine.book.profile(ME.node).installs


def test_an_install_order_needs_an_admin_and_remote_control():
    desk, private = Desk(), Desk(remote_control=False)
    order(desk, "4.5.4", by=ARTIST)
    order(private, "4.5.4")
    assert installs(desk) == installs(private) == ()
    order(desk, "4.5.4")
    order(private, "4.5.4", by=ME)
    assert installs(desk) == installs(private) == (WAITING,)


@pytest.mark.parametrize(
    "value", [None, "4.5.4/../x", "4.5.4 --pre", "http://127.0.0.1/4.5", "4.5.4\n", "5.0"]
)
def test_an_order_can_name_only_a_version(value):
    desk = Desk()
    assert desk.machine.book.receipt(order(desk, value)) is Receipt.REFUSED
    assert installs(desk) == ()


def test_an_interrupted_order_continues_and_a_finished_one_is_not_repeated():
    desk = Desk()
    signed = order(desk, "4.5.4")
    desk.tell(replace(WAITING, state=InstallState.DOWNLOADING, percent=40))
    desk.tell(InstallReport("4.5.9", InstallState.DOWNLOADING))
    desk.start()
    assert installs(desk) == (WAITING,)
    desk.tell(replace(WAITING, state=InstallState.DONE))
    desk.start()
    desk.hear(signed)
    assert installs(desk) == ()


def test_forbidding_remote_control_cancels_a_waiting_order():
    desk = Desk()
    order(desk, "4.5.4")
    desk.start(NodeConfig(machine=MachineConfig(remote_control=False)))
    assert installs(desk) == ()


def test_an_order_outlasts_the_failure_of_an_automatic_download():
    desk = Desk()
    desk.tell(InstallReport("4.5.4", InstallState.DOWNLOADING))
    order(desk, "4.5.4")
    desk.tell(InstallReport("4.5.4", InstallState.FAILED))
    assert installs(desk) == (WAITING,)


def test_the_list_stays_small_enough_for_older_releases():
    desk = Desk()
    engines = (EngineBuild("blender", "4.5.4", (), ("x" * 92,) * 4),)
    desk.tell(Whereabouts("", (), engines, ("x" * MAX_CARD_NAME,) * MAX_CARD_NAMES, memory=2**24))
    *_, last = (order(desk, f"4.5.{100 + patch}") for patch in range(MAX_INSTALLS + 1))
    assert desk.machine.book.receipt(last) is Receipt.REFUSED
    for one in installs(desk):
        desk.tell(replace(one, state=InstallState.FAILED, reason="x" * MAX_REASON))
    order(desk, "4.5.4")
    profile = desk.machine.book.profile(ME.node)
    assert (profile.all_engines, features_of(profile.engines)) == (engines, 0)
    assert profile.installs[-1] == WAITING
    assert len(encode_record(profile)) - len(encode_record(without_additions(profile))) < 1024


def test_install_orders_cannot_displace_other_orders():
    series = filter(can_install, (f"{major}.{minor}" for major in range(20) for minor in range(10)))
    assert len(set(map(install_setting, series))) + len(SETTABLE) + 3 <= MAX_REGISTERS
