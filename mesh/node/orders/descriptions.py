"""Describes orders for the event log and `mesh log`."""

from __future__ import annotations

from collections.abc import Callable

from mesh.identity.certificates import node_id_of
from mesh.model.ids import NodeId
from mesh.model.machines import moment
from mesh.model.words import listed
from mesh.wire.orders import MachineOrder, OrderKind


def describe_order(order: MachineOrder, name: Callable[[NodeId], str]) -> str:
    """Return text such as `desk drained render3 at once`."""
    author, target = name(node_id_of(order.author)), name(order.target)
    when = " at once" if order.now else ""
    match order.kind:
        case OrderKind.DRAIN:
            return f"{author} drained {target}{when}"
        case OrderKind.RESUME:
            return f"{target} was resumed by its user" if author == target else f"{author} resumed {target}"
        case OrderKind.STOP | OrderKind.RESTART:
            return f"{author} ordered {target} to {order.kind.value}{when}"
        case OrderKind.WAKE:
            return f"{author} had {listed(map(name, order.wakers))} wake {target}"
        case OrderKind.SET if order.value is None:
            return f"{author} reset {order.setting} on {target}"
        case OrderKind.SET:
            return f"{author} set {order.setting} to {order.value or 'none'} on {target}"
        case OrderKind.INSTALL:
            return f"{author} ordered {target} to install Blender {order.value}"
        case OrderKind.BUSY:
            until = f" until {moment(order.until_ms, order.at_ms)}" if order.until_ms else ""
            return f"{target} was marked as busy by its user{until}"
        case OrderKind.FREE:
            return f"{target} was marked as free by its user"
        case _:
            return f"{author} gave {target} an order that needs a newer release ({order.kind})"  # type: ignore[unreachable]
