"""Membership faults and transfers of leadership. Each is requested from the system under test (see `Variant.operator`)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ....histories.event import TRANSFER
from ...plan import Fault
from ..cluster import Action, Cluster
from ..machine import Machine, Undo
from ..operators import Order


def _join(cluster: Cluster, fault: Fault) -> Undo:
    cluster.admit(fault.joins)
    cluster.operator.request(Order("join", fault.joins))
    cluster.kernel.fire(fault.fault)
    return _nothing


def _leave(cluster: Cluster, fault: Fault) -> Undo:
    (machine,) = cluster.targets_of(fault)

    kernel = cluster.kernel
    was_leader = cluster.find_leader() == machine.name

    def stop(_: None = None, __: None = None) -> None:
        machine.retire(fault.fault)

    def on_removed(responder: str | None) -> None:
        # A removed follower may never learn of its removal, and would disturb a correct cluster with its elections.
        if fault.amount_ns and (was_leader or machine.name in {responder, cluster.find_leader()}):
            kernel.at(kernel.now + fault.amount_ns, stop)
        else:
            stop()
        kernel.fire(fault.fault)

    cluster.operator.request(Order("leave", machine.name, on_removed))
    return _nothing


def _transfer(cluster: Cluster, fault: Fault) -> Undo:
    (machine,) = cluster.targets_of(fault)
    kernel = cluster.kernel
    is_undone = False

    def is_wanted() -> bool:
        return not is_undone and not machine.is_removed and machine.name in kernel.members

    def undo() -> None:
        nonlocal is_undone
        is_undone = not kernel.is_healed  # once the faults are over, the transfer must complete

    cluster.balancer.request(Order(TRANSFER, machine.name, lambda _: kernel.fire(TRANSFER), is_wanted))
    return undo


def _wipe(cluster: Cluster, fault: Fault) -> Undo:
    (machine,) = cluster.targets_of(fault)
    machine.crash(fault.fault)
    cluster.kernel.fire(fault.fault)
    if fault.joins:
        cluster.admit(fault.joins)
        return _replace_node(cluster, machine, fault.joins)
    machine.wipe()
    return machine.restart


def _roll_back(cluster: Cluster, fault: Fault) -> Undo:
    (machine,) = cluster.targets_of(fault)
    machine.crash(fault.fault)
    machine.roll_back(cluster.kernel.now - fault.amount_ns)
    cluster.kernel.fire(fault.fault)
    if fault.joins:
        cluster.admit(fault.joins, machine.disk)
        return _replace_node(cluster, machine, fault.joins)
    return machine.restart


def _replace_node(cluster: Cluster, machine: Machine, joins: str) -> Undo:
    """Remove a node permanently, and ask the cluster to replace it with `joins`."""
    machine.retire("replaced")
    cluster.operator.request(Order("leave", machine.name))
    cluster.operator.request(Order("join", joins))
    return _nothing


def _nothing() -> None:
    """Do nothing: membership changes are not undone."""


ACTIONS: Final[Mapping[str, Action]] = {
    "join": _join,
    "leave": _leave,
    "wipe": _wipe,
    "rollback": _roll_back,
    TRANSFER: _transfer,
}
