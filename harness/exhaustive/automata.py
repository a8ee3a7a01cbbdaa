"""The state machine of one actor, discovered by running its code.

Code objects are never copied, because coroutines cannot be. A state is restored by replaying the steps that first led
to it, and each step must have the same effects as before.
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
    """The steps that led to an actor's state, its address there, and its enabled local steps."""

    past: Past
    address: str
    moves: tuple[Move, ...]


class Automaton:
    """The states of one actor across all schedules.

    Attributes:
        states: The states by number. The initial state is 0.
        started: The effects of starting the actor.
        is_opaque: Whether some state had no snapshot, and so was not merged with any other.
    """

    def __init__(self, actor: Actor) -> None:
        self.states: Numbering[ActorState] = Numbering()
        self.started = actor.start()
        self.is_opaque = False
        self._actor = actor
        self._repeated: set[Move] = set()
        self._intern(actor, ())

    def step(self, state: int, move: Move, message: Message | None) -> tuple[int, Reaction]:
        """Return the successor state and the effects of a step.

        Raises:
            NondeterministicRun: The same steps had different effects earlier.
        """
        past = self.states[state].past
        actor = self._replay(past)
        reaction = self._take(actor, move, message)
        past = (*past, (move, message, reaction))
        if move not in self._repeated:
            # Repeat each step once to detect nondeterminism, even if it leads to no new state.
            self._repeated.add(move)
            self._replay(past)
        return self._intern(actor, past), reaction

    def _replay(self, past: Past) -> Actor:
        actor = self._actor.fresh_copy()
        if actor.start() != self.started:
            raise self._nondeterminism("two starts had different effects")
        for move, message, reaction in past:
            if self._take(actor, move, message) != reaction:
                raise self._nondeterminism(f"'{move}' has two outcomes")
        return actor

    def _take(self, actor: Actor, move: Move, message: Message | None) -> Reaction:
        if message is None and not actor.is_enabled(move):
            raise self._nondeterminism("the same steps set different timers")
        return actor.take(move, message)

    def _nondeterminism(self, symptom: str) -> NondeterministicRun:
        return NondeterministicRun(self._actor.name, f"{symptom}; do not store state in a module or class")

    def _intern(self, actor: Actor, past: Past) -> int:
        key = actor.state()
        self.is_opaque |= key is None
        return self.states.number(key, ActorState(past, actor.address, tuple(actor.moves())))
