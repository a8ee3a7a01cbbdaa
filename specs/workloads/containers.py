"""Workloads for queues, stacks and logs. Elements are unique, and the final reads retrieve every one of them."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from threading import Lock
from typing import Any, Final

from ...histories.event import Kind
from ...histories.values import Value, identity
from ..model import Call, DequeShape, Model
from .base import FILLED_SIZE_MAX, Attempt, Client, Turn, Workload

OPENING_ELEMENTS: Final = 5
"""The number of elements that the opening adds beyond those that a relaxed queue may reorder."""

_PRIME: Final = 2**31 - 1


class ContainerWorkload(Workload):
    """Additions, removals and peeks. The final reads remove elements until the container is empty."""

    write_actions = frozenset({"enqueue", "push", "push_back", "push_front"})
    known_actions = write_actions | {"dequeue", "pop", "pop_back", "pop_front", "peek"}

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self._adds = sorted(actions & self.write_actions)
        self._takes = sorted(actions - self.write_actions - {"peek"})
        shape = getattr(model, "as_deque", None) or DequeShape({})
        reach = shape.reach if shape.reach <= FILLED_SIZE_MAX else 1
        self.size = shape.room
        self._opening_elements = self.size + 1 if 0 < self.size <= FILLED_SIZE_MAX else reach + OPENING_ELEMENTS

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        """Fill the container beyond its capacity and empty it, once for each pair of ends."""
        for add in self._adds:
            for take in self._takes:
                yield Turn(0, partial(self._repeat, actions=[add] * self._opening_elements))
                yield Turn(1, partial(self._repeat, actions=["peek", take] * (self._opening_elements + 1)))

    def step(self, client: Client) -> None:
        weights = dict.fromkeys(self._adds, 5) | dict.fromkeys(self._takes, 4)
        self._perform(client, self.draw_action(client, weights))

    def closing(self, client: Client) -> None:
        self._repeat(client, [*self._takes[:1], *self._adds[:1]])  # the removal makes room

    def read_back(self, client: Client, attempts: Sequence[Attempt]) -> int:
        added = [each for each in attempts if self.may_have_written(each)]
        first = len(client.attempts)
        if self._takes and self._drain(client, len(self.model.initial()) + len(added)):
            return 0
        seen = {identity(each.result) for each in (*attempts, *client.attempts[first:]) if each.is_ok}
        return sum(each.is_ok and identity(each.call.argument) not in seen for each in added)

    def _drain(self, client: Client, elements_max: int) -> bool:
        """Remove elements, and return whether the container was seen to be empty."""
        for _ in range(elements_max + 1):
            removal = client.insist(Call(client.choice(self._takes)))
            if not removal.is_ok or removal.result is None:
                return removal.is_ok
        return False

    def _repeat(self, client: Client, actions: Sequence[str]) -> None:
        for action in self.supported(*actions):
            self._perform(client, action)

    def _perform(self, client: Client, action: str) -> Attempt | None:
        return client.perform(Call(action, None, self._element(client) if action in self._adds else None))

    def _element(self, client: Client) -> Value:
        return client.unique()


class PriorityQueueWorkload(ContainerWorkload):
    """A container workload whose elements are unique numbers in no particular order."""

    def _element(self, client: Client) -> Value:
        return client.unique() * 1_327_217_885 % _PRIME  # a permutation; the factor is near the golden section


class BlockingQueueWorkload(ContainerWorkload):
    """A container workload that cannot deadlock on a correct blocking queue.

    Each call first reserves an element or a free place. An indeterminate call uses up its reservation, so
    the counts are lower bounds. Only the opening makes a call that has to wait.
    """

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self._lock = Lock()
        self._available = {"dequeue": 0, "enqueue": self.size or _PRIME}

    def opening(self, clients: int) -> Iterator[Turn]:
        if not (self._adds and self._takes):
            return
        yield Turn(0, partial(self._repeat, actions=["enqueue"] * self._opening_elements))
        if clients > 1 and self.size and not self._available["enqueue"] and self._available["dequeue"]:
            yield Turn(1, partial(self._perform, action="enqueue", may_wait=True), may_block=True)
        yield Turn(0, partial(self._repeat, actions=["peek", "dequeue"] * (self._opening_elements + 1)))

    def _perform(self, client: Client, action: str, *, may_wait: bool = False) -> Attempt | None:
        if action == "peek":
            return super()._perform(client, action)
        with self._lock:
            if self._available[action] <= 0 and not may_wait:
                return None
            self._available[action] -= 1
        attempt = super()._perform(client, action)
        with self._lock:
            if attempt is not None and attempt.outcome is not Kind.INFO:
                opposite = "dequeue" if action == "enqueue" else "enqueue"
                self._available[opposite if attempt.is_ok else action] += 1
        return attempt

    def _drain(self, client: Client, elements_max: int) -> bool:
        for _ in range(elements_max + 1):
            if "peek" in self.actions:
                peek = client.insist(Call("peek"))
                if not peek.is_ok or peek.result is None:
                    return peek.is_ok
            elif self._available["dequeue"] <= 0:
                return False
            self._available["dequeue"] -= 1
            if not client.insist(Call("dequeue")).is_ok:
                return False
        return False


class LogWorkload(Workload):
    """Appends, and reads near the end of the log. The final reads visit every offset, and the one after the last."""

    write_actions = frozenset({"append"})
    known_actions = write_actions | {"read"}
    is_plannable = True

    def __init__(self, model: Model[Any], actions: frozenset[str]) -> None:
        super().__init__(model, actions)
        self._length = len(model.initial())  # an estimate, so races on it are harmless

    def opening(self, clients: int) -> Iterator[Turn]:  # noqa: ARG002
        for number in range(3):
            yield Turn(number, self._read_end)
            yield Turn(number, self.closing)

    def step(self, client: Client) -> None:
        if self.draw_action(client, {}) == "append":
            self.closing(client)
        else:
            client.perform(Call("read", None, max(0, self._length - client.below(5))))

    def closing(self, client: Client) -> None:
        if "append" in self.actions:
            self._length += 1
            client.perform(Call("append", None, client.unique()))

    def read_back(self, client: Client, attempts: Sequence[Attempt]) -> int:
        appends = [each for each in attempts if self.may_have_written(each)]
        uncovered = 0
        for key in dict.fromkeys(each.call.key for each in appends):
            own = [each for each in appends if each.call.key == key]
            offsets = range(len(self.model.initial()) + len(own) + 1 if "read" in self.actions else 0)
            read = {offset for offset in offsets if client.insist(Call("read", key, offset)).is_ok}
            uncovered += sum(each.is_ok and each.result not in read for each in own)
        return uncovered

    def _read_end(self, client: Client) -> None:
        self.perform_supported(client, Call("read", None, max(0, self._length - 1)), Call("read", None, self._length))
