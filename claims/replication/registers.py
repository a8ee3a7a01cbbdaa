"""A catalog as registers, so that checkers of reads and writes understand it."""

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
"""The place of the price in a product; only who adds one sets it."""
STOCK: Final = 2
"""The place of the stock; whoever adds or updates a product sets it."""


class ProductModel:
    """A model of products that are added and looked at."""

    actions = frozenset({"add", "get"})

    def initial(self) -> Value:
        """There is no such product."""
        return None

    def step(self, state: Value, call: Call) -> Iterator[tuple[Value, Value]]:
        """The product afterwards, and the answer."""
        yield (state, state) if call.action == "get" else (call.argument, None)


def reflects_writes(evidence: Evidence) -> Verdict:
    """Whether every read returns the last price, or one that was set meanwhile.

    Updates are no matter here: where they may answer nothing and do nothing, a read that misses one proves nothing.
    """
    return decide(registers(evidence.history, PRICE), ["register.regular"])["register.regular"]


def reflects_recent_writes(evidence: Evidence) -> Verdict:
    """Whether every read that says how stale it may be is no staler. No clock drifts in these runs."""
    history = evidence.history
    extra: Mapping[str, Any] = history.header.extra
    unbounded = (each for each in history.operations if each.action == "get" and each.argument is None)
    checker = NoStalerThan(t_ns=extra["settings"]["max_staleness_ns"])
    return checker.check(registers(history.without(unbounded), STOCK))


def registers(history: History, field: int) -> History:
    """One field of each product as a register that is put and got; products that are ever removed are left out."""
    removed = {operation.key for operation in history.operations if operation.action == "remove"}
    kept = [each for each in history.operations if each.key not in removed and _concerns(each, field)]
    return History.of_events([_translated(event, field) for event in history.only(kept)], header=history.header)


def _concerns(operation: Operation, field: int) -> bool:
    """Whether an operation reads the field, or may have written it."""
    argument: Any = operation.argument
    match operation.action:
        case "get":
            return True
        case "add" | "update":
            return argument[field] is not None and operation.result != NOT_FOUND
    return False


def _translated(event: Event, field: int) -> Event:
    """The event as one of a register."""
    value: Any = event.value
    if event.action == "get":
        is_found = event.kind is Kind.OK and value is not None
        return replace(event, value=value[field] if is_found else None if event.kind is Kind.OK else MISSING)
    return replace(event, action="put", value=value[field] if event.kind is Kind.INVOKE else MISSING)
