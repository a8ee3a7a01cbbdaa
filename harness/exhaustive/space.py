"""The combined state space of actors, messages and observers, with all states interned as integers.

An actor's code runs once per local state and input, however many global states contain that local state.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from operator import sub
from typing import Final, NamedTuple, TypeAlias

from msgspec.structs import replace

from ...checkers.bit_sets import ascending
from ...checkers.runs.notes import number
from ...histories.node_error import NodeError
from ...histories.trace import Note
from ...impl.node import Message
from ...usercode.blame import blaming
from ..plan import Plan
from ..simulator.node_errors import first_programming_error
from ..system import Variant
from .actor import Observation, Reaction
from .actors import actors_of
from .automata import Automaton
from .numbering import Numbering
from .observer import Halt, Observer, RestartSearch, describe_checker_error
from .replay import merge_reactions
from .schedule import Envelope, Move, ScheduleBounds
from .snapshot import snapshot

CONSUMABLE_BOUNDS: Final = ("crashes", "timers", "duplicates", "messages")
"""The bounds that steps consume."""

Amounts: TypeAlias = tuple[int, ...]
"""One amount for each consumable bound."""

REFUTED: Final = -1
"""The observer state that means a claim is refuted."""


class Transition(NamedTuple):
    """A step from one state of its actor.

    Attributes:
        move, reaction: The step and its visible effects.
        target: The actor's next state.
        sent: The numbers of the messages sent.
        observation_id: The number of the relevant observations, or 0 if there are none.
        remaining: The remaining bounds after the step.
    """

    move: Move
    reaction: Reaction
    target: int
    sent: tuple[int, ...]
    observation_id: int
    remaining: Amounts


class MessageEncoding:
    """Encodes multisets of messages as integers, with one bit for each copy of a message.

    Attributes:
        envelopes: All messages, by number.
        message_of: The message number for each bit.
        next_copy: The bit of the next copy, for each bit.
        to: The bits of all messages to each address.
    """

    def __init__(self) -> None:
        self.envelopes: Numbering[Envelope] = Numbering()
        self.message_of: dict[int, int] = {}
        self.next_copy: dict[int, int] = {}
        self.to: dict[str, int] = {}
        self._first_copy: dict[int, int] = {}

    def numbers(self, envelopes: Iterable[Envelope]) -> tuple[int, ...]:
        return tuple(self.envelopes.number(snapshot(each), each) for each in envelopes)

    def with_sent(self, multiset: int, messages: Iterable[int]) -> int:
        """Return `multiset` with one more copy of each message."""
        for message in messages:
            bit = self._first_copy.get(message) or self._first_copy.setdefault(message, self._allocate_bit(message))
            while multiset & bit:
                bit = self.next_copy.get(bit) or self.next_copy.setdefault(bit, self._allocate_bit(message))
            multiset |= bit
        return multiset

    def _allocate_bit(self, message: int) -> int:
        bit, to = 1 << len(self.message_of), self.envelopes[message].to
        self.message_of[bit] = message
        self.to[to] = self.to.get(to, 0) | bit
        return bit


class StateSpace:
    """The state space of a plan, computed on demand.

    Attributes:
        automata: The automata of the nodes, then of the clients.
        started: The combined effects of starting all actors.
        encoding: The message encoding.
        steps: Given an actor, its state, its inbox and the remaining bounds, returns its transitions, each with the bit
            of the message that it consumes.
        observed: Given the observer state and an observation number, returns the next state or REFUTED.
        observer_states: The combined observer states, by number. An observer that gave up has the state None.
        undecided_reasons: The reason why an observer gave up, by claim.
        reached: The bounds that have blocked a step.
        findings, error_types: The exceptions in handlers, and the names of their classes.
        programming_error: The first mistake in a handler and the step that raised it (None for the start), or None.
        observers: Each observer with the id of its claim.
    """

    def __init__(
        self, plan: Plan, variant: Variant, bounds: ScheduleBounds, observers: Mapping[str, Sequence[Observer]]
    ) -> None:
        self.automata = [Automaton(actor) for actor in actors_of(plan, variant)]
        self.started = merge_reactions(each.started for each in self.automata)
        self.encoding = MessageEncoding()
        self.undecided_reasons: dict[str, str] = {}
        self.reached: set[str] = set()
        self.findings = set(self.started.findings)
        self.error_types = {error.type for error in self.started.errors}
        error = first_programming_error(self.started.errors)
        self.programming_error: tuple[NodeError, Move | None] | None = (error, None) if error else None
        self._terms = bounds.terms
        self.observers = [(claim, each) for claim, claim_observers in observers.items() for each in claim_observers]
        self.observer_states: Numbering[tuple[int | None, ...]] = Numbering()
        self.observer_states.number((0,) * len(self.observers), (0,) * len(self.observers))
        self._parts: Numbering[tuple[Observation, ...]] = Numbering()
        self._observation_ids: Numbering[tuple[int, ...]] = Numbering()
        self.intern_observations(())
        self.steps, self.observed = cache(self._steps), cache(self._advance_observers)
        self._inputs, self._cached_take, self._step_observer = (
            cache(self._transitions_for_input),
            cache(self._take),
            cache(self._advance_observer),
        )

    # --- actors

    def _steps(self, actor: int, state: int, inbox: int, remaining: Amounts) -> list[tuple[int, Transition]]:
        steps = []
        for index in ascending(inbox):
            bit = 1 << index
            if not inbox & self.encoding.next_copy.get(bit, 0):
                transitions = self._inputs(actor, state, self.encoding.message_of[bit], remaining)
                steps += [(0 if transition.move.stays else bit, transition) for transition in transitions]
        steps += [(0, transition) for transition in self._inputs(actor, state, None, remaining)]
        return sorted(steps, key=lambda each: each[1].move.crash_in_sync)  # prefer the simpler of two failures

    def _transitions_for_input(
        self, actor: int, state: int, message: int | None, remaining: Amounts
    ) -> list[Transition]:
        """Return the transitions that deliver `message`, or the local transitions if it is None."""
        moves = self.automata[actor].states[state].moves
        if message is not None:
            delivery = self.encoding.envelopes[message].delivery()
            moves = (delivery, replace(delivery, stays=True))
        return [
            transition
            for move in moves
            for transition in self._transitions_with_crashes(actor, state, move, message, remaining)
        ]

    def _transitions_with_crashes(
        self, actor: int, state: int, move: Move, message: int | None, remaining: Amounts
    ) -> Iterator[Transition]:
        """Yield the complete step, and the step with a crash in each of its syncs, within the bounds."""
        if self._consume_bounds(remaining, move, 0) is None:
            return
        transition = self._cached_take(actor, state, move, message)
        if self._is_beyond_terms(transition.reaction):
            self.reached.add("terms")
        elif (next_remaining := self._consume_bounds(remaining, move, len(transition.sent))) is not None:
            self.findings.update(transition.reaction.findings)
            self.error_types.update(each.type for each in transition.reaction.errors)
            if self.programming_error is None and (error := first_programming_error(transition.reaction.errors)):
                self.programming_error = error, move
            yield transition._replace(remaining=next_remaining)
        for sync in range(0 if move.crash_in_sync else transition.reaction.syncs):
            yield from self._transitions_with_crashes(
                actor, state, replace(move, crash_in_sync=sync + 1), message, remaining
            )

    def _take(self, actor: int, state: int, move: Move, message: int | None) -> Transition:
        delivered: Message | None = None if message is None else self.encoding.envelopes[message].message
        target, reaction = self.automata[actor].step(state, move, delivered)
        return Transition(
            move,
            reaction,
            target,
            self.encoding.numbers(reaction.sent),
            self.intern_observations(reaction.observations),
            (),
        )

    def _consume_bounds(self, remaining: Amounts, move: Move, sent: int) -> Amounts | None:
        costs = (move.do == "crash" or move.crash_in_sync > 0, move.do in {"fire", "give-up"}, move.stays, sent)
        next_remaining = tuple(map(sub, remaining, costs))
        if min(next_remaining) >= 0:
            return next_remaining
        self.reached.update(name for name, amount in zip(CONSUMABLE_BOUNDS, next_remaining, strict=True) if amount < 0)
        return None

    def _is_beyond_terms(self, reaction: Reaction) -> bool:
        terms = (each for each in reaction.observations if isinstance(each, Note) and each.kind in {"term", "restored"})
        return self._terms is not None and any(number(note, "term") > self._terms for note in terms)

    # --- observers

    def intern_observations(self, seen: Sequence[Observation]) -> int:
        """Return the number that identifies each observer's relevant part of the observations."""
        relevant = []
        for claim, observer in self.observers:
            with blaming(f"the checker of {claim}"):
                relevant.append(tuple(filter(observer.is_relevant, seen)))
        parts = tuple(self._parts.number(snapshot(part), part) for part in relevant)
        return self._observation_ids.number(parts, parts)

    def _advance_observers(self, combined_state: int, observation_id: int) -> int:
        states = list(self.observer_states[combined_state])
        for index, part in enumerate(self._observation_ids[observation_id]):
            if part and states[index] is not None:
                states[index] = self._step_observer(index, states[index], part)
        return REFUTED if REFUTED in states else self.observer_states.number(tuple(states), tuple(states))

    def _advance_observer(self, index: int, state: int, part: int) -> int | None:
        claim, observer = self.observers[index]
        try:
            successor = observer.advance(state, self._parts[part])
        except RestartSearch, MemoryError:
            raise
        except Exception as error:  # noqa: BLE001  # the checker may require a timed run
            successor = Halt(describe_checker_error(error, claim))
        if not isinstance(successor, Halt):
            return successor
        if not successor.undecided_reason:
            return REFUTED
        self.undecided_reasons.setdefault(claim, successor.undecided_reason)
        return None
