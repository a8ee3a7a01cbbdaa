"""Linearizing the operations on one key of `versioned-register` in the order of their version numbers.

The order is built greedily, in O(n c) time for n operations of which c are concurrent. A failure proves nothing, and
leaves the key to the general strategies.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Iterator, Sequence
from itertools import islice
from math import inf
from typing import Any, Final, NamedTuple

from ...histories.event import Missing, Operation
from ...histories.history import History
from ...histories.values import Value, identity
from ...specs.model import Call
from ...specs.objects.versioned.bindings import shown_version
from ...specs.objects.versioned.results import result_fields
from ...specs.objects.versioned_register import Versioned, VersionedRegister, argument_fields
from ..linearizability.prepare import call_of, result_of

PENDING_TRIED_MAX: Final = 64
"""The number of indeterminate writes that are tried when no completed operation can be placed."""


class _Item(NamedTuple):
    """An operation. `version` is the one that it creates or needs, or -inf if that is unknown."""

    operation: Operation
    call: Call
    result: Value | Missing
    is_write: bool
    version: float


def order_by_version(operations: Sequence[Operation], history: History, model: VersionedRegister) -> list[int] | None:
    """Return the invocation indices of a linearization of one key's operations, or None if none was found."""
    versions = {
        identity(value): version
        for version, value in map(shown_version, operations)
        if type(version) is int and not isinstance(value, Missing)
    }
    items = [_item(each, history, model, versions) for each in operations]
    completed = [each for each in items if not each.operation.is_pending]
    pending = [each for each in items if each.operation.is_pending and each.is_write]
    observed = {each.version: each for each in pending if identity(argument_fields(each.call).get("value")) in versions}
    state, order, admitted, waiting = model.initial(), list[int](), 0, list[_Item]()
    while waiting or admitted < len(completed):
        deadline = min((each.operation.ended or 0 for each in waiting), default=inf)
        while admitted < len(completed) and (each := completed[admitted]).operation.began < deadline:
            waiting.append(each)
            deadline, admitted = min(deadline, each.operation.ended or 0), admitted + 1
        invoked = bisect_left(pending, deadline, key=lambda each: each.operation.began)
        recent = map(pending.__getitem__, range(invoked - 1, max(invoked - PENDING_TRIED_MAX, 0) - 1, -1))
        needed = [observed[each.version] for each in waiting if each.version in observed]
        needed = [each for each in needed if each.operation.began < deadline]
        if (move := next(_moves(model, state, waiting, needed, recent), None)) is None:
            return None
        placed, state = move
        order.append(placed.operation.invocation)
        if placed.operation.is_pending:
            del pending[bisect_left(pending, placed.operation.began, key=lambda each: each.operation.began)]
            observed.pop(placed.version, None)
        else:
            waiting = [each for each in waiting if each is not placed]
    return order


def _item(operation: Operation, history: History, model: VersionedRegister, versions: dict[Any, int]) -> _Item:
    call, result = call_of(model, operation), result_of(history, model, operation)
    fields = {} if isinstance(result, Missing) else result_fields(call.action, result)
    is_write, arguments = call.action != "get" and fields.get("succeeded") is not False, argument_fields(call)
    version, required = fields.get("version"), arguments.get("if_version")
    if version is None and is_write:
        shown = versions.get(identity(arguments.get("value")))
        version = required + 1 if type(required) is int and model.numbering == "counter" else shown
    return _Item(operation, call, result, is_write, version if type(version) is int else -inf)


def _moves(
    model: VersionedRegister,
    state: Versioned,
    waiting: Sequence[_Item],
    needed: Sequence[_Item],
    recent: Iterator[_Item],
) -> Iterator[tuple[_Item, Versioned]]:
    """Yield the operations that can come next with their states: reads, then writes by version, then a repair."""
    reads = [each for each in waiting if not each.is_write]
    writes = sorted((*(each for each in waiting if each.is_write), *needed), key=lambda each: each.version)
    lowest = min((each.version for each in (*reads, *writes) if each.version > -inf), default=inf)
    is_clock = model.numbering == "clock"
    for each in (*sorted(reads, key=lambda each: each.version), *writes):
        if each.version <= lowest or (is_clock and each.is_write):
            for after in model.accepts(state, each.call, each.result):
                if not each.operation.is_pending or after != state:
                    yield each, after
    blocked = [each for each in waiting if each.version <= lowest]
    for each in recent:
        for after in islice((after for after in model.accepts(state, each.call, each.result) if after != state), 1):
            if any(any(model.accepts(after, other.call, other.result)) for other in blocked):
                yield each, after
