"""Workloads: the calls that clients make to a real system, and the final reads that cover their writes.

A model names its workload in the attribute `workload`: a key of `WORKLOADS`, or a subclass of `Workload`. One that names
none gets a workload derived from its `call_mix`, or else from its `step`.

`cell_calls` chooses the actions, keys and values of the calls to a register or key-value store, for all worlds. `cells`
has the edge cases, and `short` has the calls for the short programs of `stress`.

See docs/reference/live.md.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

from ...histories.errors import UsageError, no_such
from ..model import Model, model_name
from ..objects.base import BuiltinModel
from .base import Attempt, Client, Turn, Workload
from .cells import CacheWorkload, CellWorkload, TransactionWorkload
from .containers import BlockingQueueWorkload, ContainerWorkload, LogWorkload, PriorityQueueWorkload
from .derived import DerivedWorkload
from .isolation import IsolationWorkload
from .locks import LockWorkload
from .totals import BankWorkload, CounterWorkload, MultisetWorkload, SetWorkload

__all__ = [
    "WORKLOADS",
    "Attempt",
    "Client",
    "Turn",
    "Workload",
    "checked_actions",
    "declared_workload",
    "plannable_workload",
    "workload_for",
]

WORKLOADS: Final[Mapping[str, type[Workload]]] = {
    "bank": BankWorkload,
    "blocking-queue": BlockingQueueWorkload,
    "cache": CacheWorkload,
    "cells": CellWorkload,
    "container": ContainerWorkload,
    "counter": CounterWorkload,
    "isolation": IsolationWorkload,
    "lock": LockWorkload,
    "log": LogWorkload,
    "multiset": MultisetWorkload,
    "priority-queue": PriorityQueueWorkload,
    "set": SetWorkload,
    "transactions": TransactionWorkload,
}
"""The standard workloads by name."""


def workload_for(model: Model[Any], actions: Collection[str] | None = None) -> Workload:
    """Return a new workload for one run, restricted to `actions` (default: all of the model).

    A standard workload is used only if it knows all of the actions, since a subclass of a model may add its own.

    Raises:
        UsageError: `checked_actions` rejects the actions, or the model names an unknown workload.
    """
    chosen = checked_actions(model, actions)
    return workload_class(model, chosen)(model, chosen)


def checked_actions(model: Model[Any], actions: Collection[str] | None) -> frozenset[str]:
    """Return `actions` (default: all of the model).

    Raises:
        UsageError: There are none, the model lacks one, or one depends on an action that is omitted.
    """
    chosen = frozenset(model.actions if actions is None else actions)
    if isinstance(actions, str) or not chosen:
        raise UsageError(f"actions is {actions!r}; give a list with some of {', '.join(sorted(model.actions))}")
    if unknown := sorted(chosen - model.actions):
        raise no_such("action", unknown[0], sorted(model.actions), of=model_name(model))
    for action, needed in model.prerequisites.items() if isinstance(model, BuiltinModel) else ():
        if action in chosen and needed in model.actions - chosen:
            raise UsageError(f"the calls of {action} depend on {needed}; add {needed} to the actions, or omit {action}")
    return chosen


def plannable_workload(model: Model[Any], actions: Collection[str]) -> Workload | None:
    """Return a new workload if the model's calls can be drawn in advance, and otherwise None."""
    return workload_for(model, actions) if workload_class(model, frozenset(actions)).is_plannable else None


def declared_workload(model: Model[Any]) -> type[Workload] | None:
    """Return the workload that the model names, if any, or raise `UsageError` if there is no such workload."""
    declared = getattr(model, "workload", "")
    if isinstance(declared, type) and issubclass(declared, Workload):
        return declared
    if declared and declared not in WORKLOADS:
        raise no_such("workload", str(declared), sorted(WORKLOADS))
    return WORKLOADS.get(str(declared))


def workload_class(model: Model[Any], actions: frozenset[str]) -> type[Workload]:
    """Return the class that `workload_for` would instantiate."""
    declared = declared_workload(model)
    if declared is None or (declared in WORKLOADS.values() and not actions <= declared.known_actions):
        return DerivedWorkload
    return declared
