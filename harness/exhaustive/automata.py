"""The states of one actor, found by running its code.

Code is never copied, for a coroutine cannot be. A state is reached again by the steps that led to it first, and each of them
must do what it did then.
"""

from __future__ import annotations

from typing import NamedTuple

from ...histories.errors import NondeterministicRun
from ...impl.node import Message
from .actor import Actor, Reaction
from .numbering import Numbering
from .schedule import Move

Past = tuple[tuple[Move, Message | None, Reaction], ...]


class ActorState(NamedTuple):
    """How an actor came to a state, its address there, and what it can do without a message."""

    past: Past
    address: str
    moves: tuple[Move, ...]


class Automaton:
    """One actor in all schedules.

    Attributes:
        states: by number; it starts in 0.
        started: what it did when it started.
        is_opaque: some state had no snapshot, and is taken for no other.
    """

    def __init__(self, actor: Actor) -> None:
        self.states: Numbering[ActorState] = Numbering()
        self.started = actor.start()
        self.is_opaque = False
        self._actor = actor
        self._repeated: set[Move] = set()
        self._number(actor, ())

    def after(self, state: int, move: Move, message: Message | None) -> tuple[int, Reaction]:
        """The state that a step leads to, and what others can tell of it.

        Raises:
            NondeterministicRun: the same steps did something else before.
        """
        past = self.states[state].past
        actor = self._after(past)
        reaction = self._take(actor, move, message)
        past = (*past, (move, message, reaction))
        if move not in self._repeated:  # even one that leads to no new state is taken twice somewhere
            self._repeated.add(move)
            self._after(past)
        return self._number(actor, past), reaction

    def _after(self, past: Past) -> Actor:
        actor = self._actor.anew()
        if actor.start() != self.started:
            raise self._strays("it starts in two ways")
        for move, message, reaction in past:
            if self._take(actor, move, message) != reaction:
                raise self._strays(f"'{move}' has two outcomes")
        return actor

    def _take(self, actor: Actor, move: Move, message: Message | None) -> Reaction:
        if message is None and not actor.can(move):
            raise self._strays("the same steps set other timers")
        return actor.take(move, message)

    def _strays(self, how: str) -> NondeterministicRun:
        return NondeterministicRun(self._actor.name, f"{how}; keep no state in a module or a class")

    def _number(self, actor: Actor, past: Past) -> int:
        key = actor.state()
        self.is_opaque |= key is None
        return self.states.number(key, ActorState(past, actor.address, tuple(actor.moves())))
