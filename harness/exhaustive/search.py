"""Visits all states breadth first, so that the first schedule that refutes is a shortest one.

Two reductions leave schedules out. For each that they leave out, one stays that is no longer and shows observers the same.

- *Partial order.* A step that sends nothing and shows nothing commutes with all later steps of other actors. It can wait until
  just before the next step of its own actor, or be left out if there is none. So after such a step only that actor goes on.
- *Covering.* No message has to arrive, and no bound has to be used up. So a state can do nothing new where an earlier one had
  the same actors and observers, and at least its messages and as much of each bound left.
"""

from __future__ import annotations

import gc
from collections import defaultdict, deque
from collections.abc import Callable, Mapping, Sequence
from contextlib import suppress
from dataclasses import dataclass
from math import inf
from time import monotonic
from typing import Final, TypeAlias

from ...checkers.verdict import Judge
from ...histories.errors import UsageError
from ..guards import fenced
from ..guards.garbage import collector_paused
from ..plan import Plan
from ..system import System
from .covering import ANYBODY, Covering, Means, Uncovered
from .observer import StartOver
from .observers import observers_of
from .schedule import ScheduleBounds
from .space import REFUTED, SPENT, StateSpace, Transition

INTERRUPTED: Final = "it was interrupted"

Parts: TypeAlias = tuple[int, ...]
"""The state of each actor, and last that of all observers."""


@dataclass(frozen=True, kw_only=True)
class SearchOptions:
    """How to search.

    Attributes:
        reduces: whether schedules are left out that others stand for.
        states_max, seconds_max: when to give up.
        progress: is told now and then how many states there are, and how long their schedules.
    """

    reduces: bool = True
    states_max: int = 2_000_000
    seconds_max: float | None = None
    progress: Callable[[int, int], None] | None = None


class ScheduleSearch:
    """One search. States are numbered as they are found.

    Attributes:
        space: what is searched.
        steps: how many were tried.
        is_refuted: whether the last state refutes a claim.
        cut_short: why not all states were visited, although none refutes.
    """

    def __init__(self, space: StateSpace, options: SearchOptions) -> None:
        self.space, self._options = space, options
        self.steps, self.is_refuted, self.cut_short = 0, False, ""
        self._parents: list[int] = []
        self._ways: list[Transition] = []
        self._known: dict[Parts, Covering | Uncovered] = defaultdict(Covering if options.reduces else Uncovered)
        self._waiting: deque[tuple[Parts, Means]] = deque()

    @property
    def states(self) -> int:
        """How many were found."""
        return len(self._ways) + 1

    @property
    def depth(self) -> int:
        """How many steps lead to the last of them."""
        return len(self.path(self.states - 1))

    def path(self, state: int) -> list[Transition]:
        """The steps that led to a state first."""
        found = []
        while state:
            found.append(self._ways[state - 1])
            state = self._parents[state - 1]
        return found[::-1]

    def run(self, bounds: ScheduleBounds, deadline: float) -> None:
        """Search until all is seen, a claim is refuted, or a limit is reached."""
        self._begin(bounds)
        options, state = self._options, 0
        while self._waiting and not self.is_refuted:
            if self.states > options.states_max:
                self.cut_short = f"there are more than {options.states_max:,} states; lower --bounds or raise --states"
                return
            if not state % 64:
                gc.collect(0)  # nodes that have done their step; to look through all states each time would take long
                if monotonic() > deadline:
                    self.cut_short = (
                        "the time is up, and another machine may get further; lower --bounds or raise --timeout"
                    )
                    return
                if options.progress:
                    options.progress(self.states, self.depth)
            self._expand(state, *self._waiting.popleft())
            state += 1

    def _begin(self, bounds: ScheduleBounds) -> None:
        space = self.space
        sent = space.flight.numbers(space.started.sent)
        if len(sent) > bounds.messages:
            raise UsageError(f"the nodes send {len(sent)} messages when they start; raise the bound on messages")
        left = tuple(getattr(bounds, name) - (len(sent) if name == "messages" else 0) for name in SPENT)
        parts = (*(0 for _ in space.automata), space.observed(0, space.sight(space.started.seen)))
        self._admit(parts, (space.flight.with_sent(0, sent), left, ANYBODY))
        self.is_refuted = parts[-1] == REFUTED

    def _expand(self, state: int, parts: Parts, means: Means) -> None:
        space, flight, reduces = self.space, self.space.flight, self._options.reduces
        bag, left, turn = means
        actors: Sequence[int] = range(len(space.automata)) if turn == ANYBODY else (turn,)
        for actor in actors:
            address = space.automata[actor].states[parts[actor]].address
            after = list(parts)
            for bit, way in space.steps(actor, parts[actor], bag & flight.to.get(address, 0), left):
                self.steps += 1
                _, _, after[actor], sent, seen, then_left = way
                after[-1] = space.observed(parts[-1], seen) if seen else parts[-1]
                then_bag = flight.with_sent(bag ^ bit, sent) if sent else bag ^ bit
                if self._admit(tuple(after), (then_bag, then_left, ANYBODY if sent or seen or not reduces else actor)):
                    self._parents.append(state)
                    self._ways.append(way)
                    if after[-1] == REFUTED:
                        self.is_refuted = True
                        return

    def _admit(self, parts: Parts, means: Means) -> bool:
        """Let a state wait for its turn, if it is new; answers whether it is."""
        if not self._known[parts].admit(means):
            return False
        self._waiting.append((parts, means))
        return True


def search(
    plan: Plan, system: System, bounds: ScheduleBounds, judges: Mapping[str, Judge], options: SearchOptions
) -> ScheduleSearch:
    """Go through all schedules of a plan's nodes and operations, with the judges of these claims looking on.

    Raises:
        UsageError: there is no such variant or mutant, or the system misuses the world.
        NondeterministicRun: a handler reached out of the world, or did two things in one state.
    """
    variant = system.variant(plan.variant, plan.mutants)
    observers = {claim: observers_of(judge, plan) for claim, judge in judges.items()}
    deadline = inf if options.seconds_max is None else monotonic() + options.seconds_max
    while True:  # once more at most for each table of a monitor
        with suppress(StartOver), collector_paused(), fenced(plan, (variant.nodes, variant.client)):
            found = ScheduleSearch(StateSpace(plan, variant, bounds, observers), options)
            try:
                found.run(bounds, deadline)
            except KeyboardInterrupt:
                found.cut_short = INTERRUPTED
            return found
