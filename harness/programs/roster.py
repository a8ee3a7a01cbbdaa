"""What the programs of one run share: the addresses that they see, message IDs, and the progress of their start."""

from __future__ import annotations

import re
from collections.abc import Callable, Collection
from itertools import count
from typing import Final

CLIENT: Final = re.compile(r"c(0|[1-9]\d{0,17})")


class Roster:
    """The roster of plans of revision 0, in which programs see the simulator's addresses and start independently.

    Attributes:
        greeter: The address that sends `init`. No client has it.
        is_strict: Whether messages must satisfy Maelstrom's schemas, and replies with a wrong ID are ignored.
    """

    greeter, is_strict = "c00", False

    def to_program(self, address: str) -> str:
        """Return the name that a program sees for an address of the simulator."""
        return address

    def from_program(self, name: str) -> str:
        return name

    def exists(self, name: str) -> bool:  # noqa: ARG002  # used by the subclass
        return True

    def next_id(self) -> int | None:
        return None

    def note_answer(self, node: str, greetings: int) -> None:
        """Record that a node has answered this many greetings."""

    def have_all_answered(self, greetings: int, resume: Callable[[], object] | None = None) -> bool:  # noqa: ARG002  # as above
        """Return whether every node has answered this many greetings. If not, call `resume` when they have."""
        return True


class MaelstromRoster(Roster):
    """Names clients with plain numbers, numbers the messages, and starts the nodes in step, as Maelstrom does.

    Clients keep their numbers. The greeter has the next one, and each replacement of a client has a higher one.
    """

    is_strict = True

    def __init__(self, nodes: Collection[str], services: Collection[str], clients: int) -> None:
        self.greeter, self._stride = f"c{clients}", clients + 1
        self._answered = dict.fromkeys(nodes, 0)
        self._answered_by_all = 0
        self._services, self._ids = services, count()
        self._waiting: list[Callable[[], object]] = []

    def to_program(self, address: str) -> str:
        if address[0] != "c" or "." not in address:
            return address
        client, _, incarnation = address[1:].partition(".")
        return f"c{int(client) + (int(incarnation) - 1) * self._stride}"

    def from_program(self, name: str) -> str:
        if match := CLIENT.fullmatch(name):
            replacements, client = divmod(int(match[1]), self._stride)
            return f"c{client}.{replacements + 1}" if replacements else name
        return name

    def exists(self, name: str) -> bool:
        return name in self._answered or name in self._services or bool(CLIENT.fullmatch(name))

    def next_id(self) -> int:
        return next(self._ids)

    def note_answer(self, node: str, greetings: int) -> None:
        self._answered[node] = max(self._answered[node], greetings)
        if (least := min(self._answered.values())) > self._answered_by_all:
            self._answered_by_all, waiting, self._waiting = least, self._waiting, []
            for resume in waiting:
                resume()

    def have_all_answered(self, greetings: int, resume: Callable[[], object] | None = None) -> bool:
        if self._answered_by_all < greetings and resume:
            self._waiting.append(resume)
        return self._answered_by_all >= greetings
