"""Registers by key, read and written by transactions."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from contextlib import suppress
from functools import cached_property
from operator import itemgetter
from typing import Any, ClassVar, Final, TypeAlias, cast

import numpy as np

from ...histories.columns import ABSENT, CODES
from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Kind, Missing, Operation
from ...histories.history import History
from ...histories.pairing import operations
from ...histories.values import Value, identities, identity, same, to_json
from ..model import NEVER_SO, Call, Touch
from .cell import present
from .pages import Registers

Step: TypeAlias = tuple[Value, Value, Value]
"""What is done, to which key, and the value that is read or written."""

Asked: TypeAlias = tuple[Value, bool, tuple[Step, ...]]
"""The key of a transaction, whether it is ok, and its steps, as answered where they were."""

WRITES: Final = frozenset({"w", ":w"})
KINDS: Final = frozenset({"r", ":r"}) | WRITES


class MultiRegister:
    """A register for every key, and `txn`: a list of reads and writes that take effect all at once.

    A transaction is [["r", KEY, null], ["w", KEY, VALUE], ...], and is answered with the reads filled in; they see what the
    transaction itself has written before them. So a history that is linearizable by this model is strictly serializable.

    The state is what registers hold that do not hold what they began with.

    Args:
        initial: what every register holds at first; MISSING means null, unless the header of a history says otherwise.
    """

    name: ClassVar = "multi-register"
    actions: ClassVar = frozenset({"txn"})
    steps_tell: ClassVar = True

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        self._initial = initial
        self._bound: Mapping[Any, Value] | None = None
        self._told: Sequence[Asked] | None = None
        self._skips_null = False

    def starting(self, value: Value) -> MultiRegister:
        """The same registers, holding `value` at first unless they were told what they hold."""
        return MultiRegister(value) if isinstance(self._initial, Missing) else self

    def knowing(self, history: History) -> MultiRegister:
        """The same registers in shards: keys that no transaction of this history binds together are independent.

        Raises:
            MalformedHistory: an answer is not that of the transaction which was asked for.
        """
        found = MultiRegister(self._initial)
        found._told = _transactions(history)
        found._bound = bound_keys(found._told)
        found._skips_null = history.header.nil_read == "unknown"
        return found

    def shard(self, call: Call) -> Value:
        """One register for all that are bound to those of this transaction; its key while no history is known."""
        steps: Any = call.argument
        if self._bound is None or not steps:
            return call.key
        key = next((key for action, key, _ in steps if action in WRITES), steps[0][1])
        key = self._bound.get((identity(call.key), identity(key)), key)
        return key if call.key is None and not isinstance(key, tuple) else (call.key, key)

    def initial(self) -> Registers:
        """Every register holds what it begins with."""
        return Registers()

    def examine(self, call: Call) -> None:
        """A transaction is made of reads and writes; of those of a known history that was seen already."""
        if self._told is None:
            steps_of(call)

    def step(self, state: Registers, call: Call) -> Iterator[tuple[Registers, Value]]:
        """All registers afterwards, and the transaction with what its reads have found."""
        began = present(self._initial)
        written, told = dict[Any, Value](), list[Value]()
        for action, key, value in steps_of(call):
            register = identity(key)
            if action in WRITES:
                written[register] = value
                told.append((action, key, value))
            else:
                told.append((action, key, written[register] if register in written else state.get(register, began)))
        for register, value in written.items():
            state = state.without(register) if same(value, began) else state.holding(register, value)
        yield state, tuple(told)

    def accepts(self, state: Registers, call: Call, result: Value | Missing) -> Iterator[Registers]:
        """All registers afterwards, where that can be the answer.

        A transaction without a known answer may as well never take effect if nobody in the history saw any of its values.
        """
        if isinstance(result, Missing) and not self._may_be_seen(call):
            yield state
            return
        yield from (
            after
            for after, told in self.step(state, call)
            if isinstance(result, Missing) or self._is_told(told, result)
        )

    def _is_told(self, told: Value, result: Value) -> bool:
        """Whether this was the answer; where a read of null observes nothing, it may have found anything."""
        if not self._skips_null or not isinstance(told, tuple) or not isinstance(result, tuple):
            return same(told, result)
        return len(told) == len(result) and all(
            same(step, said) or (isinstance(said, tuple) and said[0] not in WRITES and said[2] is None)
            for step, said in zip(told, result, strict=True)
        )

    @cached_property
    def _seen(self) -> frozenset[Any] | None:
        return None if self._told is None else seen_values(self._told)

    def _may_be_seen(self, call: Call) -> bool:
        seen = self._seen
        return seen is None or any(
            action in WRITES and (identity((call.key, key)), identity(value)) in seen
            for action, key, value in steps_of(call)
        )

    def is_pure(self, call: Call, result: Value) -> bool:  # noqa: ARG002  # the contract's; reads are pure whatever they read
        """A transaction that only reads changes nothing."""
        return WRITES.isdisjoint(map(itemgetter(0), cast("tuple[Step, ...]", call.argument)))

    def may_begin(self, told: Sequence[tuple[Call, Value | Missing]]) -> Iterator[Registers]:
        """Every register holds what was read in it first, unless somebody had written to it."""
        state, known = Registers(), set[Any]()
        for call, result in told:
            for action, key, value in (
                steps_of(call) if isinstance(result, Missing) else cast("tuple[Step, ...]", result)
            ):
                register = identity(key)
                if register not in known and action not in WRITES and value is not None:
                    state = state.holding(register, value)
                known.add(register)
        yield state

    def puts(self, call: Call) -> tuple[Value, ...]:
        """The registers that are written, each with its value."""
        return tuple((key, value) for action, key, value in steps_of(call) if action in WRITES)

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:  # noqa: ARG002  # an answer repeats the transaction
        """The registers that are read, each with its value."""
        told = cast("tuple[Step, ...]", result)
        return tuple((key, value) for action, key, value in told if action not in WRITES and value is not None)

    @property
    def cells_start(self) -> Value:
        """What every register holds at first."""
        return present(self._initial)

    def touches(self, call: Call, result: Value | Missing) -> Iterator[Touch]:
        """What was read before the transaction wrote to a register, and what it wrote last."""
        is_known = result is not MISSING
        written: dict[Any, Touch] = {}
        for action, key, value in cast("tuple[Step, ...]", result if is_known else call.argument):
            if action in WRITES:
                written[identity(key)] = Touch(key, MISSING, value)
            elif is_known and not (value is None and self._skips_null):
                own = written.get(identity(key)) if written else None
                if own is None:
                    yield Touch(key, value)
                elif not same(own.left, value):
                    yield NEVER_SO
        yield from written.values()

    def explain(self, state: Registers, call: Call) -> str:
        """What it would have read, in words."""
        ((_, told),) = self.step(state, call)
        return f"it would have answered {to_json(told)}"


def steps_of(call: Call) -> tuple[Step, ...]:
    """The reads and writes of a transaction, in order.

    Raises:
        MalformedHistory: it is made of something else.
    """
    steps = call.argument
    for step in steps if isinstance(steps, tuple) else (steps,):
        if not (isinstance(step, tuple) and len(step) == 3 and step[0] in KINDS):
            raise MalformedHistory(
                f'a transaction is made of ["r", key, null] and ["w", key, value]; {to_json(step)} is neither',
                field="value",
                hint='Its argument is a list of reads and writes: [["r","x",null],["w","y",1]]',
            )
    return cast("tuple[Step, ...]", steps)


def bound_keys(told: Sequence[Asked]) -> Mapping[Any, Value]:
    """For each register the key of the one that stands for all which transactions bind to it.

    Registers are meant by the identity of the key of the operation, where it has one, with their own. A transaction binds
    what it writes, and what it reads where its answer is known.
    """
    keys: dict[Any, Value] = {}
    above: dict[Any, Any] = {}

    def top(register: Any) -> Any:
        while above[register] != register:
            above[register] = register = above[above[register]]
        return register

    met = set()
    for name, is_known, steps in told:
        touched = [key for action, key, _ in steps if is_known or action in WRITES]
        if (shape := identities((name, *touched))) in met:
            continue
        met.add(shape)
        bound = [((shape[0], identity(key)), key) for key in touched]
        for register, key in bound:
            above.setdefault(register, register)
            keys.setdefault(register, key)
            above[top(register)] = top(bound[0][0])
    return {register: keys[top(register)] for register in above}


def seen_values(told: Sequence[Asked]) -> frozenset[Any]:
    """Each register with each value that a transaction has read in it."""
    return frozenset(
        (identity((name, key)), identity(value))
        for name, is_known, steps in told
        for action, key, value in steps
        if is_known and action not in WRITES
    )


def _transactions(history: History) -> list[Asked]:
    """Each distinct transaction; of other actions whoever prepares the history will tell.

    Raises:
        MalformedHistory: one is not made of reads and writes, or its answer is that of another one.
    """
    columns, found = history.columns, []
    pairing = history.pairing.take(columns.does(MultiRegister.actions)[history.pairing.invocation])
    is_ok = (pairing.completion != ABSENT) & (columns.kind[pairing.completion] == CODES[Kind.OK])
    answered = np.where(is_ok, columns.value[pairing.completion], ABSENT)
    rows = (each.tolist() for each in (columns.key[pairing.invocation], columns.value[pairing.invocation], answered))
    values: list[Any] = [*columns.values, None]
    with suppress(MalformedHistory):
        for key, argument, result in dict.fromkeys(zip(*rows, strict=True)):
            steps = steps_of(Call("txn", None, values[argument]))
            if result not in {ABSENT, argument} and not answers(steps, values[result]):
                break
            found.append((values[key], result != ABSENT, steps if result == ABSENT else values[result]))
        else:
            return found
    for operation in operations(columns, pairing):
        _steps_in(history, operation)
    raise AssertionError("one of them is malformed")


def _steps_in(history: History, operation: Operation) -> tuple[Step, ...]:
    """The steps of a transaction, which its answer must repeat."""
    try:
        steps = steps_of(Call(operation.action, argument=operation.argument))
    except MalformedHistory as problem:
        raise problem.located(**history.where(operation.invocation)) from problem
    if operation.outcome is Kind.OK and operation.completion is not None and not answers(steps, operation.result):
        raise MalformedHistory(
            f"{to_json(operation.result)} does not answer {to_json(operation.argument)}",
            field="value",
            hint="An answer repeats the transaction, with the values of its reads filled in",
            **history.where(operation.completion),
        )
    return steps


def answers(asked: tuple[Step, ...], told: Value | Missing) -> bool:
    """Whether this can be what a transaction is answered: itself, with the values of its reads filled in."""
    if isinstance(told, Missing):
        return True  # nothing was answered, which is another fault
    return isinstance(told, tuple) and len(told) == len(asked) and all(map(_repeats, asked, told))


def _repeats(asked: Step, told: Value) -> bool:
    if not (isinstance(told, tuple) and len(told) == 3 and told[0] == asked[0]):
        return False
    return (told[1] is asked[1] or same(told[1], asked[1])) and (asked[0] not in WRITES or same(told[2], asked[2]))
