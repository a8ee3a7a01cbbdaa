"""Accounts between which money moves."""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property
from typing import ClassVar, NamedTuple, cast

from ...histories.errors import MalformedHistory
from ...histories.event import MISSING, Missing
from ...histories.values import Map, Value, to_json
from ..model import NO_SUCH_SUM, Call, Shift


class Transfer(NamedTuple):
    """What a transfer asks for."""

    source: str
    target: str
    amount: int


class Bank:
    """`transfer` moves an amount from one account to another, or answers false where the balance is short; `read` shows all.

    A transfer is {"from": ..., "to": ..., "amount": ...}. One to the same account changes nothing. One of nothing, of less
    than nothing, or between accounts that there are not is impossible: a bank refuses it with an error.

    Args:
        initial: the first balances by account; MISSING means no accounts, unless the header of a history says otherwise.
    """

    name: ClassVar = "bank"
    adds_up: ClassVar = True
    actions: ClassVar = frozenset({"read", "transfer"})
    acknowledgements: ClassVar[Mapping[str, Value]] = {"transfer": True}

    def __init__(self, initial: Value | Missing = MISSING) -> None:
        self._initial = initial

    def starting(self, value: Value) -> Bank:
        """The same bank, with these balances at first unless it was told others."""
        return Bank(value) if isinstance(self._initial, Missing) else self

    def initial(self) -> Map:
        """The first balances.

        Raises:
            MalformedHistory: they are none.
        """
        match self._initial:
            case Missing():
                return Map()
            case Map() as balances if all(type(balance) is int for balance in balances.values()):
                return balances
        hint = 'A bank begins with balances by account, such as {"a":10,"b":5}'
        raise MalformedHistory(f"{to_json(self._initial)} are no balances", field="initial", hint=hint)

    def examine(self, call: Call) -> None:
        """A transfer says from where, to where, and how much."""
        if call.action == "transfer":
            asked_for(call)

    def step(self, state: Map, call: Call) -> Iterator[tuple[Map, Value]]:
        """The balances afterwards, and the answer."""
        if call.action == "read":
            yield state, state
            return
        source, target, amount = asked_for(call)
        if amount <= 0 or source not in state or target not in state:
            return
        balances = cast("dict[str, int]", dict(state))
        if balances[source] < amount:
            yield state, False
            return
        balances[source] -= amount
        balances[target] += amount
        yield Map(balances), True

    def is_pure(self, call: Call, result: Value) -> bool:
        """A read changes nothing, nor does a transfer for which the balance was short."""
        return call.action == "read" or result is False

    def puts(self, call: Call) -> tuple[Value, ...]:  # noqa: ARG002  # the contract's
        """Nothing that a read shows by itself."""
        return ()

    def shows(self, call: Call, result: Value) -> tuple[Value, ...]:  # noqa: ARG002  # the contract's
        """Balances do not show what was moved."""
        return ()

    @cached_property
    def _began(self) -> dict[str, int]:
        return cast("dict[str, int]", dict(self.initial()))

    @property
    def sums(self) -> Sequence[tuple[str, int]]:
        """One for each account."""
        return [(f"the balance of {to_json(account)}", first) for account, first in self._began.items()]

    def shifts(self, call: Call, result: Value | Missing) -> Iterator[Shift]:
        """What is moved and what that needs, or what is read."""
        began = self._began
        if call.action == "transfer":
            source, target, amount = asked_for(call)
            if amount <= 0 or source not in began or target not in began:
                yield NO_SUCH_SUM
            elif result is False:
                yield Shift([*began].index(source), most=amount - 1 - began[source])
            else:
                moved = amount * (source != target)
                yield Shift([*began].index(source), -moved, least=amount - began[source])
                yield Shift([*began].index(target), moved)
        elif isinstance(result, Map) and len(result) == len(began):
            for place, (account, first) in enumerate(began.items()):
                balance = result.get(account)
                yield Shift(place, 0, balance - first, balance - first) if type(balance) is int else NO_SUCH_SUM
        elif result is not MISSING:
            yield NO_SUCH_SUM

    def leaves(self, call: Call, result: Value) -> Iterator[Map]:
        """A read tells all balances."""
        if call.action == "read" and isinstance(result, Map) and all(type(each) is int for each in result.values()):
            yield result

    def explain(self, state: Map, call: Call) -> str:  # noqa: ARG002  # whatever is asked, all balances are what counts
        """The balances, in words."""
        return f"the balances are {to_json(state)}"


def asked_for(call: Call) -> Transfer:
    """The parts of a transfer.

    Raises:
        MalformedHistory: one is missing, or the amount is no integer.
    """
    match call.argument:
        case {"from": source, "to": target, "amount": amount} if type(amount) is int:
            return Transfer(account_name(source), account_name(target), amount)
    raise MalformedHistory(
        f"{call.action} moves money, and {to_json(call.argument)} does not say from where, to where and how much",
        field="value",
        hint='Its argument is {"from": ACCOUNT, "to": ACCOUNT, "amount": INTEGER}',
    )


def account_name(account: Value) -> str:
    """What reads call an account that a transfer names, perhaps by a number: keys of JSON objects are strings."""
    return account if isinstance(account, str) else to_json(account)
