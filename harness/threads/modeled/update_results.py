"""Finds out what the updates of a set, map or semaphore return, although the model expects only an acknowledgement.

A concurrent run is too short to tell a flag from a constant, or an old value from a count. So one sequential run
decides for all, and the plan saves the decision.
"""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final

from ....checkers.inference.optional_results import reports_changes
from ....checkers.inference.view import OperationView
from ....histories.event import Kind
from ....histories.history import History
from ....specs.model import Model, acknowledgements
from ....specs.objects.element_set import ElementSet
from ....specs.objects.kv import KeyValue
from ....specs.objects.lossy_map import LossyMap
from ....specs.objects.popping_map import PoppingMap
from ....specs.objects.reporting_kv import Replies, ReportingKeyValue
from ....specs.objects.semaphore import Semaphore, UnboundedSemaphore
from ....specs.workloads.base import is_result_required
from ....specs.workloads.cells import SHARED_KEYS, UNSHARED_INTEGER_MIN, calls_for
from ..caller import Program
from ..plan import ResultKind, ThreadOperation
from ..recording import CallRecord, StressRun
from .subject import Subject

REPETITIONS: Final = 5
"""How often the probe makes the same update. With too few calls, a flag that is sometimes wrong looks like a constant."""


def find_modeled_results(model: Model[Any]) -> dict[str, ResultKind]:
    """Return the updates whose optional results the model itself checks, such as the version that a put returns."""
    optional = sorted(action for action, result in acknowledgements(model).items() if result is None)
    return {action: "modeled" for action in optional if is_result_required(model, action, True)}


def build_probe(subject: Subject) -> Program:
    """Return updates that change the object and repetitions that do not, or nothing if no result can be checked.

    The object holds other entries, so that its size or the index of an element reaches 2 and cannot be taken for a flag.
    """
    model = subject.model
    operations = []
    if type(model) is ElementSet:
        kept, other, removed = 1, 2, 3
        operations += [ThreadOperation(0, "add", None, kept)] * REPETITIONS
        operations += [ThreadOperation(0, "add", None, each) for each in (other, removed)]
        operations += [ThreadOperation(0, "remove", None, removed)] * REPETITIONS
    elif type(model) is Semaphore:
        operations.append(ThreadOperation(0, "release"))
    elif type(model) in {KeyValue, LossyMap} and "delete" in subject.actions:
        cells = calls_for(model, subject.actions)
        write = "put" if "put" in model.actions else "set"
        actions = (write, *["delete"] * REPETITIONS, write, write, "delete")
        steps = [(write, SHARED_KEYS[1])]
        steps += [(action, SHARED_KEYS[0]) for action in actions]
        for number, (action, key) in enumerate(steps, UNSHARED_INTEGER_MIN):  # no count or version is that large
            call = cells.call(action, key, number)
            operations.append(ThreadOperation(0, action, call.key, call.argument))
    return tuple(each for each in operations if each.action in subject.actions)


def classify_results(probe: StressRun, model: Model[Any]) -> dict[str, ResultKind]:
    """Return the kind of result of each update whose results can be checked."""
    if isinstance(model, Semaphore):
        is_silent = any(call.has_returned and call.value is None for call in probe.calls)
        return {"release": "unbounded"} if is_silent else {}
    if all(call.value is None for call in probe.calls):
        return {}
    if _deletes_return_values(probe, model):
        return {"delete": "old-value"}
    view = OperationView(History.of_events(probe.events(_completion)))
    return {action: "changed" for action in sorted(view.actions) if reports_changes(view, model, action)}


def with_results(model: Model[Any], results: Mapping[str, ResultKind]) -> Model[Any]:
    """Return the variant of the model that checks these results."""
    if isinstance(model, ElementSet) and "changed" in results.values():
        return model.reporting_changes()
    if isinstance(model, KeyValue | LossyMap) and results.get("delete") == "old-value":
        return PoppingMap(model)
    if isinstance(model, KeyValue) and results.get("delete") == "changed":
        return ReportingKeyValue(model.absent_reads, replies=Replies(delete=(False, True)))
    if isinstance(model, Semaphore) and results.get("release") == "unbounded":
        return UnboundedSemaphore(model.initial())
    return model


def _deletes_return_values(probe: StressRun, model: Model[Any]) -> bool:
    """Return whether deletes return values that were written, and otherwise only the value of an absent key."""
    written = {call.operation.argument for call in probe.calls}
    returned = {call.value for call in probe.calls if call.operation.action == "delete"}
    returned -= {None, getattr(model, "absent_reads", None)}
    return bool(returned) and returned <= written


def _completion(call: CallRecord) -> dict[str, Any]:
    return {"kind": Kind.OK, "value": call.value} if call.has_returned else {"kind": Kind.FAIL}
