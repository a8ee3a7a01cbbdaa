"""Workloads for objects that accumulate their updates: counters, banks, sets and multisets."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

from ...histories.values import Map, Value
from ..model import Call, Model
from .base import FILLER_ENTRIES, Client, Turn, Workload

SHARED_ELEMENTS: Final = (1, 2, 3)
"""The elements for which the clients of a set or multiset contend."""

SHORT_ELEMENTS: Final = (1, 2)
"""The elements of short programs. There are few, so that removals and queries hit elements that were added."""


class CounterWorkload(Workload):
    """Additions of unique positive amounts, so that lost and repeated additions rarely cancel out."""

    write_actions = frozenset({"add"})
    known_actions = write_actions | {"read"}

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        for number in range(3):
            yield Turn(number, lambda client: self.perform_supported(client, Call("read")))
            yield Turn(number, self.closing)

    def step(self, client: Client) -> None:
        if self.draw_action(client, {}) == "read":
            client.perform(Call("read"))
        else:
            self.closing(client)

    def closing(self, client: Client) -> None:
        self.perform_supported(client, Call("add", None, client.unique()))

    def reads_of(self, write: Call) -> Sequence[Call]:
        return [Call(action, write.key) for action in self.supported("read")]


class BankWorkload(Workload):
    """Transfers between the model's accounts, some of which exceed the balance, and reads of all balances."""

    write_actions = frozenset({"transfer"})
    known_actions = write_actions | {"read"}
    is_plannable = True

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self._balances: dict[str, Any] = dict(model.initial())
        self._accounts = sorted(self._balances)
        self._total = sum(max(0, balance) for balance in self._balances.values())
        self.initial_read = None if self._accounts else Call("read")

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        """Move a little from the richest account, try to overdraw it, and move a little more."""
        for number, amount in enumerate((1, self._total + 1, 2)):
            yield Turn(number, self._read)
            yield Turn(number, partial(self._transfer_from_richest, amount=amount))
        yield Turn(0, self._read)

    def step(self, client: Client) -> None:
        if self.draw_action(client, {}) == "read":
            self._read(client)
        else:
            amount = 1 + client.below(max(2, self._total // len(self._accounts)))
            self._transfer(client, client.choice(self._accounts), amount)

    def closing(self, client: Client) -> None:
        self._read(client)
        self._transfer_from_richest(client, 1)

    def reads_of(self, write: Call) -> Sequence[Call]:
        return [Call(action, write.key) for action in self.supported("read")]

    def _read(self, client: Client) -> None:
        if "read" in self.actions and isinstance(balances := client.perform(Call("read")).result, Map):
            self._balances = {account: balance for account, balance in balances.items() if type(balance) is int}

    def _transfer_from_richest(self, client: Client, amount: int) -> None:
        self._transfer(client, max(self._accounts, key=lambda account: self._balances.get(account, 0)), amount)

    def _transfer(self, client: Client, source: str, amount: int) -> None:
        target = client.choice([account for account in self._accounts if account != source] or [source])
        self.perform_supported(client, Call("transfer", None, Map({"from": source, "to": target, "amount": amount})))


class SetWorkload(Workload):
    """Updates of a few shared elements and additions of unique ones. Each update is followed by a query."""

    write_actions = frozenset({"add", "remove"})
    known_actions = write_actions | {"contains", "read"}
    is_plannable = True
    has_short_steps = False
    _query = "contains"

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        """Add an element twice and remove it three times, which distinguishes a set from a multiset."""
        for number, action in enumerate(self.supported("add", "add", "remove", "remove", "remove", "add")):
            yield Turn(number, partial(self._update, action=action, element=SHARED_ELEMENTS[0], queries=2))
        if self.has_few_steps:
            yield Turn(0, self._fill)

    def step(self, client: Client) -> None:
        action = self.draw_action(client, {"add": 4, "remove": 2, self._query: 2})
        is_new = action == "add" and ("remove" not in self.actions or client.below(2))
        element = self._new_element(client) if is_new else client.choice(SHARED_ELEMENTS)
        if action in self.write_actions:
            self._update(client, action, element, queries=1)
        else:
            client.perform(Call(action, None, None if action == "read" else element))

    def closing(self, client: Client) -> None:
        self.perform_supported(client, Call("add", None, self._new_element(client)))

    def reads_of(self, write: Call) -> Sequence[Call]:
        reads = (Call(self._query, write.key, write.argument), Call("read", write.key))
        return [read for read in reads if read.action in self.actions]

    def without_redundant_reads(self, reads: list[Call]) -> list[Call]:
        return [read for read in reads if read.argument is None] or reads  # a read of everything is enough

    def short_argument(self, action: str, number: int) -> Value:
        return None if action == "read" else SHORT_ELEMENTS[number % len(SHORT_ELEMENTS)]

    def short_reads(self, action: str, key: Value, calls: int) -> list[Call]:
        reads = super().short_reads(action, key, calls)
        return reads if action == "read" else [Call(action, key, each) for each in SHORT_ELEMENTS for _ in reads]

    def _update(self, client: Client, action: str, element: Value, queries: int) -> None:
        write = Call(action, None, element)
        self.perform_supported(client, write, *self.reads_of(write)[:queries])

    def _fill(self, client: Client) -> None:
        """Add many elements. The final reads cover them."""
        for _ in range(FILLER_ENTRIES):
            self.perform_supported(client, Call("add", None, self._new_element(client)))

    def _new_element(self, client: Client) -> int:
        return max(SHARED_ELEMENTS) + client.unique()


class MultisetWorkload(SetWorkload):
    """A set workload whose query is `count`."""

    known_actions = frozenset({"add", "remove", "count"})
    _query = "count"
