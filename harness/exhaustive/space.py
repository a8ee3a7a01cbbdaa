"""The combined state space of actors, messages and observers, with all states interned as integers.

An actor's code runs once per local state and input, however many global states contain that local state.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from functools import cache
from operator import sub
from typing import Final, NamedTuple, TypeAlias

from msgspec.structs import replace

from ...checkers.runs.notes import number
from ...histories.trace import Note
from ...impl.node import Message
from ..plan import Plan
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
        seen: The number of the relevant observations, or 0 if there are none.
        left: The remaining bounds after the step.
    """

    move: Move
    reaction: Reaction
    target: int
    sent: tuple[int, ...]
    seen: int
    left: Amounts


def bits_of(bits: int) -> Iterator[int]:
    """Yield each set bit, lowest first."""
    while bits:
        bit = bits & -bits
        bits ^= bit
        yield bit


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

    def with_sent(self, bag: int, messages: Iterable[int]) -> int:
        """Return `bag` with one more copy of each message."""
        for message in messages:
            bit = self._first_copy.get(message) or self._first_copy.setdefault(message, self._bit(message))
            while bag & bit:
                bit = self.next_copy.get(bit) or self.next_copy.setdefault(bit, self._bit(message))
            bag |= bit
        return bag

    def _bit(self, message: int) -> int:
        bit, to = 1 << len(self.message_of), self.envelopes[message].to
        self.message_of[bit] = message
        self.to[to] = self.to.get(to, 0) | bit
        return bit


class StateSpace:
    """The state space of a plan, computed on demand.

    Attributes:
        automata: The automata of the nodes, then of the clients.
        started: The combined effects of starting all actors.
        flight: The message encoding.
        steps: Given an actor, its state, its inbox and the remaining bounds, returns its transitions, each with the bit
            of the message that it consumes.
        observed: Given the observer state and an observation number, returns the next state or REFUTED.
        watched: The combined observer states, by number. An observer that gave up has the state None.
        doubts: The reason why an observer gave up, by claim.
        reached: The bounds that have blocked a step.
        findings: The exceptions in handlers.
    """

    def __init__(
        self, plan: Plan, variant: Variant, bounds: ScheduleBounds, observers: Mapping[str, Sequence[Observer]]
    ) -> None:
        self.automata = [Automaton(actor) for actor in actors_of(plan, variant)]
        self.started = merge_reactions(each.started for each in self.automata)
        self.flight = MessageEncoding()
        self.doubts: dict[str, str] = {}
        self.reached: set[str] = set()
        self.findings = set(self.started.findings)
        self._terms = bounds.terms
        self._observers = [(claim, each) for claim, some in observers.items() for each in some]
        self.watched: Numbering[tuple[int | None, ...]] = Numbering()
        self.watched.number((0,) * len(self._observers), (0,) * len(self._observers))
        self._parts: Numbering[tuple[Observation, ...]] = Numbering()
        self._sights: Numbering[tuple[int, ...]] = Numbering()
        self.sight(())
        self.steps, self.observed = cache(self._steps), cache(self._observed)
        self._inputs, self._taken, self._one = cache(self._with_input), cache(self._take), cache(self._observed_by)

    # --- actors

    def _steps(self, actor: int, state: int, inbox: int, left: Amounts) -> list[tuple[int, Transition]]:
        found = []
        for bit in bits_of(inbox):
            if not inbox & self.flight.next_copy.get(bit, 0):
                transitions = self._inputs(actor, state, self.flight.message_of[bit], left)
                found += [(0 if transition.move.stays else bit, transition) for transition in transitions]
        found += [(0, transition) for transition in self._inputs(actor, state, None, left)]
        return sorted(found, key=lambda each: each[1].move.crash_in_sync)  # prefer the simpler of two failures

    def _with_input(self, actor: int, state: int, message: int | None, left: Amounts) -> list[Transition]:
        """Return the transitions that deliver `message`, or the local transitions if it is None."""
        moves = self.automata[actor].states[state].moves
        if message is not None:
            delivery = self.flight.envelopes[message].delivery()
            moves = (delivery, replace(delivery, stays=True))
        return [transition for move in moves for transition in self._variants(actor, state, move, message, left)]

    def _variants(self, actor: int, state: int, move: Move, message: int | None, left: Amounts) -> Iterator[Transition]:
        """Yield the complete step, and the step with a crash in each of its syncs, within the bounds."""
        if self._paid(left, move, 0) is None:
            return
        transition = self._taken(actor, state, move, message)
        if self._is_beyond_terms(transition.reaction):
            self.reached.add("terms")
        elif (after := self._paid(left, move, len(transition.sent))) is not None:
            self.findings.update(transition.reaction.findings)
            yield transition._replace(left=after)
        for sync in range(0 if move.crash_in_sync else transition.reaction.syncs):
            yield from self._variants(actor, state, replace(move, crash_in_sync=sync + 1), message, left)

    def _take(self, actor: int, state: int, move: Move, message: int | None) -> Transition:
        delivered: Message | None = None if message is None else self.flight.envelopes[message].message
        target, reaction = self.automata[actor].after(state, move, delivered)
        return Transition(move, reaction, target, self.flight.numbers(reaction.sent), self.sight(reaction.seen), ())

    def _paid(self, left: Amounts, move: Move, sent: int) -> Amounts | None:
        costs = (move.do == "crash" or move.crash_in_sync > 0, move.do in {"fire", "give-up"}, move.stays, sent)
        after = tuple(map(sub, left, costs))
        if min(after) >= 0:
            return after
        self.reached.update(name for name, amount in zip(CONSUMABLE_BOUNDS, after, strict=True) if amount < 0)
        return None

    def _is_beyond_terms(self, reaction: Reaction) -> bool:
        terms = (each for each in reaction.seen if isinstance(each, Note) and each.kind in {"term", "restored"})
        return self._terms is not None and any(number(note, "term") > self._terms for note in terms)

    # --- observers

    def sight(self, seen: Sequence[Observation]) -> int:
        """Return the number that identifies each observer's relevant part of `seen`."""
        heeded = (tuple(filter(observer.heeds, seen)) for _, observer in self._observers)
        parts = tuple(self._parts.number(snapshot(part), part) for part in heeded)
        return self._sights.number(parts, parts)

    def _observed(self, watched: int, sight: int) -> int:
        states = list(self.watched[watched])
        for place, part in enumerate(self._sights[sight]):
            if part and states[place] is not None:
                states[place] = self._one(place, states[place], part)
        return REFUTED if REFUTED in states else self.watched.number(tuple(states), tuple(states))

    def _observed_by(self, place: int, state: int, part: int) -> int | None:
        claim, observer = self._observers[place]
        try:
            after = observer.after(state, self._parts[part])
        except (RestartSearch, MemoryError):
            raise
        except Exception as error:  # noqa: BLE001  # the checker may require a timed run
            after = Halt(describe_checker_error(error))
        if not isinstance(after, Halt):
            return after
        if not after.doubt:
            return REFUTED
        self.doubts.setdefault(claim, after.doubt)
        return None
