"""Membership faults. The operator requests each change from the system under test (see `Variant.operator`)."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Final

from ...plan import Fault
from ..cluster import Action, Cluster
from ..machine import Machine, Undo


def _join(cluster: Cluster, fault: Fault) -> Undo:
    cluster.admit(fault.joins)
    cluster.operator.request("join", fault.joins)
    cluster.kernel.fire(fault.fault)
    return _nothing


def _leave(cluster: Cluster, fault: Fault) -> Undo:
    (machine,) = cluster.targets_of(fault)

    def stop() -> None:
        machine.retire(fault.fault)
        cluster.kernel.fire(fault.fault)

    cluster.operator.request("leave", machine.name, stop)
    return _nothing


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
    cluster.operator.request("leave", machine.name)
    cluster.operator.request("join", joins)
    return _nothing


def _nothing() -> None:
    """Do nothing: membership changes are not undone."""


ACTIONS: Final[Mapping[str, Action]] = {"join": _join, "leave": _leave, "wipe": _wipe, "rollback": _roll_back}
