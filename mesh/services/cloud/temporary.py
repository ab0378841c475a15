"""Stops the node of a cloud machine that is idle near the end of a billing period.

The machine decides this itself, so it also stops if the node that started it has died.
"""

from __future__ import annotations

import time

import psutil
import trio

from mesh.api.bodies.machines import MachineRequest
from mesh.cloud import billing
from mesh.model.status import Stage
from mesh.node.runtime import Node
from mesh.services.cloud.survey import is_working
from mesh.services.machines.protocol import MachineControl
from mesh.wire.orders import OrderKind


async def stop_when_idle(node: Node, machines: MachineControl) -> None:
    period = node.config.site.cloud.billing_minutes * 60
    booted = psutil.boot_time()  # billing begins with the machine, not with the node
    worked = trio.current_time()
    while not billing.should_stop(time.time() - booted, trio.current_time() - worked, period):
        await trio.sleep(min(1.0, billing.margin(period) / 4))
        me = node.members.view(node.me)
        if me is not None and (
            is_working(me) or me.meta.stage == Stage.EXPLORING or node.rendering.is_working()
        ):
            worked = trio.current_time()
    node.event_log.say("cloud-idle", "this machine is idle, and stops before its next billing period")
    await machines.order(OrderKind.STOP, MachineRequest(names=("local",), wait=0.0))
