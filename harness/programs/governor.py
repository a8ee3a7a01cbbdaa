"""What all ways to let the time of a program pass have in common; and the simplest, where it says when it is done."""

from __future__ import annotations

import json
import time
from abc import ABC, abstractmethod
from collections.abc import Iterator
from typing import ClassVar, Final

from ...histories.errors import UsageError
from ...impl.node import Clock
from ..plan import Timing
from .child import Child, Launch
from .protocol import Body, Output, body_of, parse_output

GLANCE_S: Final = 0.1
"""After so long a silence somebody looks what the program is doing."""


class Ungoverned(UsageError):
    """Time cannot pass for this program in this way; `instead` is the way that it offers itself."""

    def __init__(self, why: str, instead: Timing | None = None) -> None:
        super().__init__(why)
        self.instead = instead


class Governor(ABC):
    """Lets one process run, a step at a time.

    Args:
        clock: of its node.
        patience_s: how long a step may take.
        takes_offer: whether a program that says when it is done is to be run that way instead.

    Attributes:
        sent: the messages that it has printed, and to whom.
    """

    has_clock: ClassVar[bool] = False
    """Whether the program learns the time from the clock of its node."""

    def __init__(self, clock: Clock, patience_s: float, *, takes_offer: bool) -> None:
        self.child = Child()
        self.sent: list[tuple[str, Body]] = []
        self._clock, self._patience_s, self._takes_offer = clock, patience_s, takes_offer

    def start(self, launch: Launch) -> None:
        """Start the process."""
        self.child.start(launch, {})

    def line(self, sender: str, receiver: str, body: Body) -> bytes:
        """A message as the program reads it."""
        return f'{{"src":{json.dumps(body.src or sender)},"dest":"{receiver}","body":{body.json}}}\n'.encode()

    def alarm(self, node: str) -> bytes:  # noqa: ARG002  # for those that write a line
        """What the program reads when its time has come."""
        return b""

    @abstractmethod
    def step(self, line: bytes) -> int | None:
        """Give it this input, and let it run until it waits; answers after how many nanoseconds it wants to go on.

        Raises:
            Ungoverned: nobody can tell in this way.
            Misbehaviour: it has ended, or printed what is no message.
        """

    def _read(self) -> Output | None:
        """Take in what it has printed; answers the line that says that it is done, if there is one."""
        done = None
        for line in self.child.lines():
            output, body = parse_output(line)
            if body is not None:
                self.sent.append((output.dest, body))
            elif self._takes_offer:
                raise Ungoverned("it says when it is done", "says")
            else:
                done = output
        return done

    def _patiently(self) -> Iterator[None]:
        """Again and again, for as long as a step may take."""
        yield from (None, None, None)  # most steps end sooner, and behind the fences of a run the clock is dear
        until = time.monotonic() + self._patience_s
        while time.monotonic() < until:
            yield

    def _impatience(self, what: str) -> Ungoverned:
        return Ungoverned(f"it did not {what} within {self._patience_s:g} s (--patience allows more)")


class Saying(Governor):
    """The program prints `{"done": true}` after each input, which tells it the time."""

    has_clock = True

    def line(self, sender: str, receiver: str, body: Body) -> bytes:
        """With both clocks."""
        clocks = f'{{"monotonic_ns":{self._clock.monotonic_ns()},"wall_ns":{self._clock.wall_ns()},'
        return clocks.encode() + super().line(sender, receiver, body)[1:]

    def alarm(self, node: str) -> bytes:
        """A message from itself."""
        return self.line(node, node, body_of({"type": "wake"}))

    def step(self, line: bytes) -> int | None:
        """Until it says so."""
        self.child.write(line)
        for _ in self._patiently():
            if self.child.wait(0.001 if self.child.unsent else GLANCE_S) and (done := self._read()):
                return done.wake_after_ns
            self.child.write()
        raise self._impatience("say that it is done")
