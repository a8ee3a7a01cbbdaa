"""Hypothesis strategies for what upheld works with: histories of any object, and plans of runs under faults.

    from hypothesis import given
    from upheld import CasRegister, Upheld, check_linearizability
    from upheld.testing.strategies import linearizable_histories

    @given(linearizable_histories(CasRegister()))
    def test_the_checker_believes_what_is_true(history):
        assert isinstance(check_linearizability(history, CasRegister()), Upheld)

They shrink to what a person would have written: the smallest register that lies is a write and a read.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from functools import cache
from typing import Any, Final, TypeVar

from hypothesis import strategies as st

from ..checkers.linearizability.observed import observed
from ..checkers.linearizability.prepare import prepare
from ..histories.errors import UsageError
from ..histories.event import MISSING, Event, Kind, Operation
from ..histories.history import History
from ..histories.values import Map, Value, freeze
from ..specs.model import Call, Model, model_name
from .execution import Execution, Use
from .schedules import fault_schedules, plans

__all__ = [
    "built",
    "calls",
    "events",
    "fault_schedules",
    "histories",
    "linearizable_histories",
    "mutated_histories",
    "operations",
    "plans",
    "values",
]

T = TypeVar("T")


@st.composite
def built(draw: st.DrawFn, kind: Callable[..., T], *fields: st.SearchStrategy[Any]) -> T:
    """Calls and messages from strategies for their fields, in order.

    (`hypothesis.strategies.builds` reads annotations, and the recursive ones of JSON values are beyond it.)
    """
    return kind(*map(draw, fields))


# --- values and events

TEXT: Final = st.text(st.characters(codec="utf-8"), max_size=8)
ODD: Final = ("null", "true", "a b", "n-1", "x:", "a=b", "7", "#", '"', "[", "", "\u2028", "\x0b")
NAMES: Final = TEXT | st.sampled_from(ODD)
"""Strings, those among them that a reader may take for something else."""

FIELDS: Final = frozenset(
    {"index", "process", "type", "f", "key", "value", "time", "session", "node", "error", "upheld"}
)
"""What a line of a file says by itself, and no extra field can be called."""


@cache
def values() -> st.SearchStrategy[Value]:
    """Everything that a history can hold: JSON, frozen."""
    scalars = st.none() | st.booleans() | st.integers() | st.floats(allow_nan=False, allow_infinity=False) | NAMES
    return st.recursive(
        scalars, lambda inner: st.lists(inner, max_size=3) | st.dictionaries(NAMES, inner, max_size=3)
    ).map(freeze)


@cache
def events() -> st.SearchStrategy[Event]:
    """Single events with whatever their fields can hold, for readers and writers; several need not fit together."""
    processes = st.integers(-3, 9) | NAMES
    extras = st.dictionaries(NAMES.filter(lambda name: name not in FIELDS), values(), max_size=2).map(Map)
    return st.builds(
        Event,
        process=processes,
        kind=st.sampled_from(Kind),
        action=NAMES,
        key=values(),
        value=values() | st.just(MISSING),
        time=st.none() | st.integers(-(2**63) + 1, 2**63 - 1),
        session=st.none() | processes,
        node=st.none() | NAMES,
        error=values(),
        extra=extras,
    )


# --- what is asked of an object

SMALL: Final = st.integers(1, 3)
KEYS: Final = st.sampled_from("xy")
NOTHING: Final = st.none()
PAIRS: Final = st.tuples(SMALL, SMALL)

TRANSACTIONS: Final = st.lists(
    st.tuples(st.just("r"), KEYS, NOTHING) | st.tuples(st.just("w"), KEYS, SMALL), min_size=1, max_size=3
).map(tuple)

LOCK: Final = {"acquire": NOTHING, "release": NOTHING}

QUEUE: Final = {"dequeue": NOTHING, "enqueue": SMALL, "peek": NOTHING}

ASKED: Final[Mapping[str, Mapping[str, st.SearchStrategy[Any]]]] = {
    "register": {"read": NOTHING, "write": SMALL},
    "cas-register": {"read": NOTHING, "write": SMALL, "cas": PAIRS},
    "kv": {
        "get": NOTHING,
        "put": SMALL | st.sampled_from("ab"),
        "append": st.sampled_from("ab"),
        "delete": NOTHING,
        "cas": PAIRS,
    },
    "lossy-map": {"get": NOTHING, "set": SMALL, "delete": NOTHING},
    "multi-register": {"txn": TRANSACTIONS},
    **dict.fromkeys(("queue", "priority-queue", "bag", "bounded-queue", "blocking-queue", "relaxed-queue"), QUEUE),
    "deque": {"pop_front": NOTHING, "push_front": SMALL, "pop_back": NOTHING, "push_back": SMALL},
    "stack": {"pop": NOTHING, "push": SMALL, "peek": NOTHING},
    "counter": {"read": NOTHING, "add": SMALL},
    "mutex": LOCK,
    "owned-mutex": LOCK,
    "reentrant-mutex": LOCK,
    "fenced-mutex": LOCK,
    "semaphore": LOCK,
    "set": {"contains": SMALL, "add": SMALL, "remove": SMALL, "read": NOTHING},
    "multiset": {"count": SMALL, "add": SMALL, "remove": SMALL},
    "log": {"read": SMALL, "append": SMALL},
    "unique-ids": {"generate": NOTHING},
    "lru-cache": {"get": NOTHING, "put": SMALL},
    "append-list": {"read": NOTHING, "append": SMALL},
    "grow-only-map": {"list": NOTHING, "get": KEYS, "create": st.tuples(KEYS, SMALL)},
    "one-value": {"propose": SMALL},
}
"""The arguments of each action, by the name of the model; the simplest action first."""

KEYED: Final = frozenset({"kv", "lossy-map", "lru-cache"})


def calls(model: Model[Any]) -> st.SearchStrategy[Call]:
    """What may be asked of a shipped model: few values and keys, so that operations meet.

    Raises:
        UsageError: it is none of ours; whoever wrote it knows what may be asked.
    """
    name = model_name(model)
    if name == "bank":
        return _transfers(sorted(map(str, model.initial())))
    if name not in ASKED or model.actions != set(ASKED[name]):
        raise UsageError(f"nobody knows what may be asked of {name}; name it: a strategy of `upheld.Call`")
    keys = KEYS if name in KEYED else NOTHING
    return st.one_of([built(Call, st.just(action), keys, argument) for action, argument in ASKED[name].items()])


def _transfers(accounts: Sequence[str]) -> st.SearchStrategy[Call]:
    read = st.just(Call("read"))
    if not accounts:
        return read
    names = st.sampled_from(accounts)
    transfer = st.fixed_dictionaries({"from": names, "to": names, "amount": SMALL}).map(freeze)
    return read | built(Call, st.just("transfer"), NOTHING, transfer)


def operations(model: Model[Any], asked: st.SearchStrategy[Call] | None = None) -> st.SearchStrategy[Operation]:
    """Single operations of histories of that object, with any outcome."""
    return histories(model, asked).map(lambda history: history.operations).filter(bool).flatmap(st.sampled_from)


# --- histories


def linearizable_histories(
    model: Model[Any],
    asked: st.SearchStrategy[Call] | None = None,
    *,
    processes_max: int = 4,
    operations_max: int = 12,
) -> st.SearchStrategy[History]:
    """Histories of concurrent clients of such an object, which answers as it should.

    Operations may fail, end without a known outcome, or stay open at the end. In each history some answer could have been
    wrong, so that a checker can uphold it.

    Args:
        model: the object.
        asked: what is asked of it; for a shipped model, `calls` by default.
        processes_max: how many clients there may be at once.
        operations_max: how many operations there are at most.
    """
    made = built(Execution.history, _executions(model, asked, processes_max, operations_max))
    return made.filter(lambda history: any(observed(prepare(history, model))))


def mutated_histories(
    model: Model[Any],
    asked: st.SearchStrategy[Call] | None = None,
    *,
    processes_max: int = 4,
    operations_max: int = 12,
) -> st.SearchStrategy[History]:
    """Likewise, but one answer was exchanged for another one that the object might give at another time.

    Most of them are not linearizable any more. In some the lie is true after all, since another order explains it: a checker
    decides.
    """
    executions = _executions(model, asked, processes_max, operations_max).filter(Execution.lies)
    return built(Execution.mutated, executions, st.integers(0, 63))


def histories(
    model: Model[Any],
    asked: st.SearchStrategy[Call] | None = None,
    *,
    processes_max: int = 4,
    operations_max: int = 12,
) -> st.SearchStrategy[History]:
    """Both kinds: `linearizable_histories` and `mutated_histories`."""
    honest = linearizable_histories(model, asked, processes_max=processes_max, operations_max=operations_max)
    return honest | mutated_histories(model, asked, processes_max=processes_max, operations_max=operations_max)


def _executions(
    model: Model[Any], asked: st.SearchStrategy[Call] | None, processes_max: int, operations_max: int
) -> st.SearchStrategy[Execution]:
    uses = built(
        Use,
        calls(model) if asked is None else asked,
        st.integers(0, processes_max - 1),
        st.integers(0, 3),
        st.integers(0, 3),
        st.sampled_from((*[Kind.OK] * 8, Kind.INFO, Kind.FAIL, None)),
        st.booleans(),
        st.integers(0, 3),
    )
    return st.lists(uses, max_size=operations_max).map(lambda drawn: Execution(model, drawn, processes_max))
