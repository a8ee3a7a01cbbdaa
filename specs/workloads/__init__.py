"""Workloads: the calls that clients make to a real system, and the final reads that cover their writes.

A model names its workload in the attribute `workload`: a key of `WORKLOADS`, or a subclass of `Workload`. One that names
none gets a workload derived from its `call_mix`, or else from its `step`.

A call of `multi-register` is a transaction such as `(("r", "x", None), ("w", "y", 7))`. One of `list-append` or
`rw-register` has one to four steps on three integer keys, with unique integers, and a new key replaces a key after 16
writes. The first turns of `lru-cache` test which key is evicted. The final reads of `blocking-queue` use `peek` and
`dequeue`, so that they never wait.

The results of writes are treated as follows, by `exercise` and on real servers:

| Result of a write | Treatment |
|---|---|
| None, `True`, `"OK"`, a 2xx status, or an echo of the request | ignored |
| None from `cas` | a match, if none returns True and mismatches return False or raise; otherwise unchecked |
| Booleans, or 0 and 1, from a `delete` of `kv` or an `add` or `remove` of `set` | checked: whether anything changed |
| Booleans that follow whether a value was there before | accepted |
| `False`, an error message or an error status from some calls only | unchecked, because it may be a refusal |
| Anything else, such as a constant, the previous or removed value, a length or a response object | accepted |

An accepted result is listed in the notes and the coverage, and does not change the verdict. With a built-in model, a
JSON value of up to 1,000 bytes is recorded, and `upheld check` on the saved history may ask for `--accept` for it.

These entries of the coverage make the verdict of `exercise` undecided, unless `accept` names them:

| Name | Meaning |
|---|---|
| `final-reads` | Acknowledged writes were not read back: the final reads failed, or `actions` has no suitable read. |
| an action, or `put.result` and the like | It never succeeded (the first error is quoted), or its results may be refusals. |
| `timeouts` | A call did not return, and its client was stopped. |
| `capacity` | The size is above 1,024, so the object was not filled. |
| `contention` | A lock or an isolation level was tested with one client. |
| `commits` | No transaction that both reads and writes committed. |
| `visibility` | No transaction read a write of another, as when the client forgets to commit. |

A refutation stands despite these entries, unless its counterexample has a result that may be a refusal. In a run with
an unchecked entry, no isolation level is upheld.
"""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final

from ...histories.errors import UsageError, no_such
from ..model import Model, model_name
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
        UsageError: There are no actions, the model lacks one of them, or it names an unknown workload.
    """
    chosen = checked_actions(model, actions)
    return workload_class(model, chosen)(model, chosen)


def checked_actions(model: Model[Any], actions: Collection[str] | None) -> frozenset[str]:
    """Return `actions` (default: all of the model), or raise `UsageError` if there are none or the model lacks one."""
    chosen = frozenset(model.actions if actions is None else actions)
    if isinstance(actions, str) or not chosen:
        raise UsageError(f"actions is {actions!r}; give a list with some of {', '.join(sorted(model.actions))}")
    if unknown := sorted(chosen - model.actions):
        raise no_such("action", unknown[0], sorted(model.actions), of=model_name(model))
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
