"""Projects a catalog history onto registers, so that register checkers apply to it."""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.staleness.decision import NoStalerThan, decide
from ...checkers.verdict import Verdict
from ...histories.event import MISSING, Event, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import Value
from ...impl.replication.catalog.messages import NOT_FOUND
from ...specs.model import Call

PRICE: Final = 1
"""Index of the price in a product tuple. Only `add` sets it."""
STOCK: Final = 2
"""Index of the stock in a product tuple. Both `add` and `update` set it."""


class ProductModel:
    """A sequential model of one product, with `add` and `get`."""

    actions = frozenset({"add", "get"})

    def initial(self) -> Value:
        """Return the initial state, in which the product does not exist."""
        return None

    def step(self, state: Value, call: Call) -> Iterator[tuple[Value, Value]]:
        """Yield the next state and the result of `call`."""
        yield (state, state) if call.action == "get" else (call.argument, None)


def check_regular_reads(evidence: Evidence) -> Verdict:
    """Check that each price is a regular register: a read returns the last price written or a concurrent one.

    Updates are ignored. An update may return null without taking effect, so a read that misses one proves nothing.
    """
    return decide(registers(evidence.history, PRICE), ["register.regular"])["register.regular"]


def check_bounded_staleness(evidence: Evidence) -> Verdict:
    """Check that every read with a staleness bound meets it. These runs have no clock drift."""
    history = evidence.history
    extra: Mapping[str, Any] = history.header.extra
    unbounded = (each for each in history.operations if each.action == "get" and each.argument is None)
    checker = NoStalerThan(t_ns=extra["settings"]["max_staleness_ns"])
    return checker.check(registers(history.without(unbounded), STOCK))


def registers(history: History, field: int) -> History:
    """Return a put/get register history of one field of each product, omitting products that are ever removed."""
    removed = {operation.key for operation in history.operations if operation.action == "remove"}
    relevant = [each for each in history.operations if each.key not in removed and _accesses_field(each, field)]
    return History.of_events(
        [_to_register_event(event, field) for event in history.only(relevant)], header=history.header
    )


def _accesses_field(operation: Operation, field: int) -> bool:
    """Return whether the operation reads the field or may have written it."""
    argument: Any = operation.argument
    match operation.action:
        case "get":
            return True
        case "add" | "update":
            return argument[field] is not None and operation.result != NOT_FOUND
    return False


def _to_register_event(event: Event, field: int) -> Event:
    value: Any = event.value
    if event.action == "get":
        is_found = event.kind is Kind.OK and value is not None
        return replace(event, value=value[field] if is_found else None if event.kind is Kind.OK else MISSING)
    return replace(event, action="put", value=value[field] if event.kind is Kind.INVOKE else MISSING)
