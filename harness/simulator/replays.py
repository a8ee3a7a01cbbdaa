"""Duplicates that arrive long after their originals, all at a moment that the plan chooses.

A duplicate with a random delay rarely arrives just when its receiver is waiting for that kind of message again. So the
network keeps the messages between nodes, and a `duplication` with the mode `replay` delivers them once more. The copies
count as having been in flight all along: a later partition does not stop them, and a restart of the receiver does,
unless the fault `delivery-after-restart` is active.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Container, Iterator

from ...impl.node import Message
from ..plan import Fault
from ..randomness import SeededRng, stream
from .messages import message_kind
from .network import Network
from .routes import Endpoint, InFlight, Route, Rule, Stage
from .rules import ALWAYS


class MessageArchive(Rule):
    """Keeps the messages that enter a link between two nodes before the heal, unless the link is FIFO."""

    kind, stage = "duplication", Stage.CHANGE
    shift, mask, limit = ALWAYS.shift, ALWAYS.mask, 1

    def __init__(self, network: Network, nodes: Container[str]) -> None:
        self._network, self._kernel, self._nodes = network, network.kernel, nodes
        self._kept: defaultdict[Endpoint, list[tuple[int, InFlight]]] = defaultdict(list)
        plan = self._kernel.plan
        self._rng = SeededRng(stream(plan.seed, "replay"))
        if any(fault.mode == "replay" for fault in plan.faults) and not self._kernel.variant.ordered_links:
            deactivate = network.activate(self)
            self._kernel.at(plan.phases.heal_ns, lambda _, __: deactivate())

    def hits(self, sender: str, receiver: str) -> bool:
        return sender in self._nodes and receiver in self._nodes

    def change(self, flight: InFlight) -> bool:
        if not flight.route.fifo:
            self._kept[flight.route.receiver].append((self._kernel.now, flight))
        return False

    def replay(self, receiver: Endpoint, fault: Fault) -> None:
        """Deliver a share `rate` of the messages of the last `amount_ns` again, each after a new delay of its link.

        Equal messages from one sender, such as heartbeats, count as one.
        """
        now, rng = self._kernel.now, self._rng
        counts = Counter[tuple[Route, str]]()
        for sent_ns, flight in self._distinct_messages(receiver, since_ns=now - fault.amount_ns):
            if fault.oldest:
                group = flight.route, message_kind(flight.message)
                counts[group] += 1
                if counts[group] > fault.oldest:
                    continue
            if rng.random() < fault.rate:
                arrival = now + rng.choice(flight.route.delays)
                flight.delays.append(arrival - sent_ns)
                self._network.schedule_arrival(flight, arrival)
                self._kernel.fire(self.kind)

    def _distinct_messages(self, receiver: Endpoint, *, since_ns: int) -> Iterator[tuple[int, InFlight]]:
        """Yield the first of each group of equal messages from one sender, with the time at which it was sent."""
        seen: defaultdict[tuple[Route, int], list[Message]] = defaultdict(list)
        for sent_ns, flight in self._kept[receiver]:
            if sent_ns >= since_ns and (receiver.forwarding_faults or flight.receiver is receiver.incarnation):
                similar = seen[flight.route, _hash_message(flight.message)]
                if flight.message not in similar:
                    similar.append(flight.message)
                    yield sent_ns, flight


def _hash_message(message: Message) -> int:
    """Return the hash of a message, or that of its class if it holds a dict."""
    try:
        return hash(message)
    except TypeError:
        return hash(type(message))
