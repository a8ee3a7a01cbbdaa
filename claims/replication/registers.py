"""The sequential model of a product, and projections of a catalog history that register checkers apply to."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from math import inf
from typing import Any, Final

from msgspec.structs import replace

from ...checkers.evidence import require_evidence, vacuous
from ...checkers.grouping import group_by
from ...checkers.linearizability import LinearizabilityCheck
from ...checkers.staleness.decision import NoStalerThan, decide
from ...checkers.verdict import Refuted, Upheld, Verdict, conclude, is_vacuous, most_severe
from ...histories.event import MISSING, Event, Kind, Operation
from ...histories.evidence import Evidence
from ...histories.history import History
from ...histories.values import Value
from ...impl.replication.catalog.client import READS
from ...impl.replication.catalog.messages import NOT_FOUND
from ...specs.model import Call
from .checkers.replica_reads import may_find, must_find

PRICE: Final = 1
"""Index of the price in a product tuple. Only `add` sets it."""
STOCK: Final = 2
"""Index of the stock in a product tuple. Both `add` and `update` set it."""


class ProductModel:
    """A sequential model of one product, without `search`."""

    actions = frozenset({"add", "update", "remove", "get"})

    def initial(self) -> Value:
        """Return the initial state, in which the product does not exist."""
        return None

    def step(self, state: Value, call: Call) -> Iterator[tuple[Value, Value]]:
        """Yield the next state and the result of `call`."""
        if call.action == "get":
            yield state, state
        elif call.action == "add":
            yield call.argument, None
        elif not isinstance(state, tuple):
            yield state, NOT_FOUND
        elif isinstance(call.argument, tuple):
            yield tuple(old if new is None else new for old, new in zip(state, call.argument, strict=True)), None
        else:
            yield None, None


class SearchedProductModel(ProductModel):
    """A product with its part of a `search`, which takes the word and returns the product if its name matches."""

    actions = ProductModel.actions | {"search"}

    def step(self, state: Value, call: Call) -> Iterator[tuple[Value, Value]]:
        """Yield the next state and the result of `call`."""
        if call.action != "search":
            yield from super().step(state, call)
            return
        if may_find(str(call.argument), state):
            yield state, state
        if not must_find(str(call.argument), state):
            yield state, None


def check_products(evidence: Evidence) -> Verdict:
    """Check that writes and bounded reads are linearizable, if each read may take effect up to its bound early."""
    events: list[Event] = []
    history = evidence.history
    added = dict.fromkeys(each.key for each in history.operations if each.action == "add")
    for each in history.operations:
        bound_ns = _bound_ns(each)
        if each.action in READS and bound_ns is None:
            continue
        indices = (each.invocation,) if each.completion is None else (each.invocation, each.completion)
        invocation, *completion = (replace(history[at], process=each.invocation, session=None) for at in indices)
        if bound_ns is not None:
            invocation = replace(invocation, time=max(0, (invocation.time or 0) - bound_ns), value=MISSING)
        if each.action == "search":
            events += _split_search(invocation, completion[0], added)
        else:
            events += [invocation, *completion]
    events.sort(key=lambda event: (event.time, event.kind is not Kind.INVOKE))
    by_product = group_by(events, lambda event: event.key).values()
    model = SearchedProductModel() if any(event.action == "search" for event in events) else ProductModel()
    verdicts = [LinearizabilityCheck(model).check(History.of_events(product)) for product in by_product]
    decided = [verdict for verdict in verdicts if not is_vacuous(verdict)]
    return (
        most_severe(decided, Upheld(checker="linearizability")) if decided else conclude(vacuous="no product was read")
    )


def _bound_ns(operation: Operation) -> int | None:
    """Return the staleness bound of a successful read, or None if it has none or is another operation."""
    if operation.action in READS and operation.outcome is Kind.OK and isinstance(operation.argument, int):
        return operation.argument
    return None


def _split_search(invocation: Event, completion: Event, keys: Iterable[Value]) -> Iterator[Event]:
    """Yield the events of one search for each of these products, and for any other that was found."""
    hits: Any = completion.value
    found = dict.fromkeys(keys) | {hit[0]: hit[1:] for hit in hits}
    for key, product in found.items():
        yield replace(invocation, key=key, value=invocation.key)
        yield replace(completion, key=key, value=product)


def check_regular_reads(evidence: Evidence) -> Verdict:
    """Check that each price is a regular register: a read returns the last price written or a concurrent one.

    Updates are ignored. An update may return null without taking effect, so a read that misses one proves nothing.
    """
    prices = registers(evidence.history, PRICE)
    return require_evidence(decide(prices, ["register.regular"])["register.regular"], prices)


def check_bounded_staleness(evidence: Evidence) -> Verdict:
    """Check that every read with a staleness bound meets it. These runs have no clock drift.

    The stock counts come first, because their anomaly says how stale a read was. They leave out the other fields,
    removals and searches, so only `check_products` can uphold the bound.
    """
    history = evidence.history
    bounded = [(each, bound_ns) for each in history.operations if (bound_ns := _bound_ns(each)) is not None]
    unbounded = (each for each in history.operations if each.action == "get" and not isinstance(each.argument, int))
    loosest_ns = max([0, *(bound_ns for _, bound_ns in bounded)])
    stocks = NoStalerThan(t_ns=loosest_ns).check(registers(history.without(unbounded), STOCK))
    if isinstance(stocks, Refuted):
        return stocks
    verdict = check_products(evidence)
    if isinstance(verdict, Refuted):
        writes = History.of_events([event for event in history if event.action not in READS])
        if isinstance(check_products(replace(evidence, history=writes)), Refuted):
            return conclude(
                vacuous="the writes alone are not linearizable, so there is no state to compare a read with"
            )
    if isinstance(verdict, Upheld) and not _must_see_a_write(bounded, history):
        return vacuous(verdict, "no read followed a write by more than its bound")
    return verdict


def _must_see_a_write(bounded: Iterable[tuple[Operation, int]], history: History) -> bool:
    """Return whether one of these reads began more than its bound after a write that it covers."""
    written_ns: dict[Value, float] = {}
    for each in history.operations:
        if each.action not in READS and each.outcome is Kind.OK and each.result != NOT_FOUND:
            written_ns[each.key] = min(written_ns.get(each.key, inf), each.completed_ns or 0)
    any_written_ns = min(written_ns.values(), default=inf)
    for read, bound_ns in bounded:
        first_ns = any_written_ns if read.action == "search" else written_ns.get(read.key, inf)
        if first_ns + bound_ns < (read.invoked_ns or 0):
            return True
    return False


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
