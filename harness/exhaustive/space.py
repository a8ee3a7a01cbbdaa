"""The states of all actors, messages and observers together, and the steps between them; all of it in small numbers.

The code of an actor runs once for each of its own states and each input, however many states of the whole have that part.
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
from .observer import Halt, Observer, StartOver, failure_of_checker
from .replay import together
from .schedule import Envelope, Move, ScheduleBounds
from .snapshot import snapshot

SPENT: Final = ("crashes", "timers", "duplicates", "messages")
"""The bounds that steps use up."""

Amounts: TypeAlias = tuple[int, ...]
"""So much of each of them."""

REFUTED: Final = -1
"""In the place of the state of all observers."""


class Transition(NamedTuple):
    """A step in one state of its actor.

    Attributes:
        move, reaction: what is done, and what others can tell of it.
        target: the state of the actor afterwards.
        sent: the messages, by number.
        seen: what observers heed of it, by number; 0: nothing.
        left: what is left of the bounds afterwards.
    """

    move: Move
    reaction: Reaction
    target: int
    sent: tuple[int, ...]
    seen: int
    left: Amounts


def bits_of(bits: int) -> Iterator[int]:
    """Each bit that is set, the lowest first."""
    while bits:
        bit = bits & -bits
        bits ^= bit
        yield bit


class Flight:
    """Bags of messages as bits of an integer: one for the first copy of a message, one for the second, and so on.

    Attributes:
        envelopes: all messages, by number.
        message_of: the number of the message that a bit is a copy of.
        next_copy: the bit of the copy after it.
        to: all bits of messages to an address.
    """

    def __init__(self) -> None:
        self.envelopes: Numbering[Envelope] = Numbering()
        self.message_of: dict[int, int] = {}
        self.next_copy: dict[int, int] = {}
        self.to: dict[str, int] = {}
        self._first_copy: dict[int, int] = {}

    def numbers(self, envelopes: Iterable[Envelope]) -> tuple[int, ...]:
        """The number of each."""
        return tuple(self.envelopes.number(snapshot(each), each) for each in envelopes)

    def with_sent(self, bag: int, messages: Iterable[int]) -> int:
        """The bag with one more of each."""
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
    """What can happen under a plan, as far as somebody has asked.

    Attributes:
        automata: of nodes, then of clients.
        started: what all of them did before the first step.
        flight: the messages.
        steps: given an actor, its state, the bag of messages to it and what is left of the bounds: all its steps, each with the
            bit of the message that it uses up.
        observed: given the state of all observers and what they see: their next state, or REFUTED.
        watched: the states of all observers, by number; None for one that has given up.
        doubts: why an observer gave up, by claim.
        reached: the bounds that have kept some step from being taken.
        findings: exceptions in handlers.
    """

    def __init__(
        self, plan: Plan, variant: Variant, bounds: ScheduleBounds, observers: Mapping[str, Sequence[Observer]]
    ) -> None:
        self.automata = [Automaton(actor) for actor in actors_of(plan, variant)]
        self.started = together(each.started for each in self.automata)
        self.flight = Flight()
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
                ways = self._inputs(actor, state, self.flight.message_of[bit], left)
                found += [(0 if way.move.stays else bit, way) for way in ways]
        found += [(0, way) for way in self._inputs(actor, state, None, left)]
        return sorted(found, key=lambda each: each[1].move.crash_in_sync)  # of two failures, the plainer is told

    def _with_input(self, actor: int, state: int, message: int | None, left: Amounts) -> list[Transition]:
        """All ways to take a message, or to do without one."""
        moves = self.automata[actor].states[state].moves
        if message is not None:
            delivery = self.flight.envelopes[message].delivery()
            moves = (delivery, replace(delivery, stays=True))
        return [way for move in moves for way in self._ways(actor, state, move, message, left)]

    def _ways(self, actor: int, state: int, move: Move, message: int | None, left: Amounts) -> Iterator[Transition]:
        """The step as a whole, and with a crash in each of its syncs, as far as the bounds allow."""
        if self._paid(left, move, 0) is None:
            return
        way = self._taken(actor, state, move, message)
        if self._is_beyond_terms(way.reaction):
            self.reached.add("terms")
        elif (after := self._paid(left, move, len(way.sent))) is not None:
            self.findings.update(way.reaction.findings)
            yield way._replace(left=after)
        for sync in range(0 if move.crash_in_sync else way.reaction.syncs):
            yield from self._ways(actor, state, replace(move, crash_in_sync=sync + 1), message, left)

    def _take(self, actor: int, state: int, move: Move, message: int | None) -> Transition:
        delivered: Message | None = None if message is None else self.flight.envelopes[message].message
        target, reaction = self.automata[actor].after(state, move, delivered)
        return Transition(move, reaction, target, self.flight.numbers(reaction.sent), self.sight(reaction.seen), ())

    def _paid(self, left: Amounts, move: Move, sent: int) -> Amounts | None:
        costs = (move.do == "crash" or move.crash_in_sync > 0, move.do in {"fire", "give-up"}, move.stays, sent)
        after = tuple(map(sub, left, costs))
        if min(after) >= 0:
            return after
        self.reached.update(name for name, amount in zip(SPENT, after, strict=True) if amount < 0)
        return None

    def _is_beyond_terms(self, reaction: Reaction) -> bool:
        terms = (each for each in reaction.seen if isinstance(each, Note) and each.kind in {"term", "restored"})
        return self._terms is not None and any(number(note, "term") > self._terms for note in terms)

    # --- observers

    def sight(self, seen: Sequence[Observation]) -> int:
        """The number for what each observer heeds of this."""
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
        except (StartOver, MemoryError):
            raise
        except Exception as error:  # noqa: BLE001  # it may rely on what only timed runs have
            after = Halt(failure_of_checker(error))
        if not isinstance(after, Halt):
            return after
        if not after.doubt:
            return REFUTED
        self.doubts.setdefault(claim, after.doubt)
        return None
