"""Old answers that arrive in place of new ones: a `duplication` with the mode `stale`.

The network does not know the protocol. It takes a message for an answer to the last one in the other direction. A wrong
guess does no harm, because the effect is always the loss of one message and a late copy of another.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from collections.abc import Container
from typing import Final

from ..plan import Fault
from .messages import message_kind
from .network import Network
from .routes import DELAY_BITS, InFlight, Stage
from .rules import AMOUNT, DUPLICATE, LATE, LinkRule

ANSWERS_MAX: Final = 8
"""The number of recent answers to one kind of message, from which the old one is chosen."""


class StaleAnswers(LinkRule):
    """Loses a message between nodes or its answer, and repeats an earlier answer to that kind of message.

    The n-th replacement of a kind has the probability `rate / n`, so that frequent kinds still get through.
    """

    stage = Stage.ADMIT

    def __init__(self, fault: Fault, network: Network, nodes: Container[str]) -> None:
        super().__init__(fault)
        self._network, self._members, self._selected = network, nodes, DUPLICATE.limit(fault.rate)
        self._unanswered: dict[tuple[str, str], str] = {}  # the kind of the last message, by sender and receiver
        self._answers: defaultdict[tuple[str, str], list[tuple[int, InFlight]]] = defaultdict(list)  # by asker and kind
        self._replaced: Counter[str] = Counter()

    def hits(self, sender: str, receiver: str) -> bool:
        return super().hits(sender, receiver) and sender in self._members and receiver in self._members

    def change(self, flight: InFlight) -> bool:
        if flight.route.fifo:
            return False
        sender, receiver, kind = flight.route.sender.name, flight.route.receiver.name, message_kind(flight.message)
        question = self._unanswered.pop((receiver, sender), "")
        earlier = self._answers[receiver, question]
        if DUPLICATE.of(flight.bits) * (1 + self._replaced[kind]) < self._selected:
            answers = (self._answers[sender, kind] if LATE.of(flight.bits) % 4 else earlier)[-ANSWERS_MAX:]
            if answers and self._repeat(*answers[AMOUNT.of(flight.bits) % len(answers)], flight.bits):
                flight.dropped_by = "loss"
                self._replaced[kind] += 1
                return True
        self._unanswered[sender, receiver] = kind
        if question and not (earlier and earlier[-1][1].message == flight.message):
            earlier.append((self._network.kernel.now, flight))
        return False

    def _repeat(self, sent_ns: int, answer: InFlight, bits: int) -> bool:
        """Deliver a copy of the answer, or return False if a crash of its receiver rules that out."""
        if answer.receiver.find_recipient(answer.route.sender.address) is None:
            return False
        arrival = self._network.kernel.now + answer.route.delays[bits & DELAY_BITS]
        answer.delays.append(arrival - sent_ns)
        self._network.schedule_arrival(answer, arrival)
        return True
