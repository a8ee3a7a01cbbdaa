"""The depth-first search for one run, which decides a log at which the validator has stopped without a final result.

The validator stops when a log omits so many arguments that it cannot track all possible states, although one run would
be enough. It also inserts unlogged steps only before an event that does not match without them, although a later event
may need such a step to have happened before an earlier one.

This search tries every choice and every placement. Its nodes are a position in the log, the next event and a state. It
prefers nodes that are far into the log and follow few consecutive unlogged steps, so it backs up gradually, and an
endless supply of unlogged steps at one event does not starve the earlier ones.

Cost: at most `unlogged-states` nodes (`checkers.limits`), or a multiple of `trace-states` if all steps are logged. Each
event that it gets past allows `NODES_PER_EVENT` more, besides the choices for that event.
"""

from __future__ import annotations

from dataclasses import dataclass, field, replace
from heapq import heappop, heappush
from itertools import chain, count
from typing import Any, Final, NamedTuple

from ..limits import search_limit
from .errors import located_error
from .orders import Candidates, EventOrder, Positions
from .prepared import Entry
from .progress import Progress
from .relation import Steps
from .validator import Trail, Validator, limit_reason, run_of_trail, unlink

NODES_PER_EVENT: Final = 100

NODES_PER_TRACE_STATE: Final = 20

LATE_SEARCH_DIVISOR: Final = 10
"""The factor by which the budget shrinks if the validator has already used up its own."""


@dataclass(frozen=True)
class LongestRun:
    """The longest sequence of events that was found to be a run of the protocol.

    Attributes:
        validator: The validator after these events.
        positions: The number of them in each chain.
        order: The events, as a linked list of (earlier, last entry) pairs.
        undecided_reason: The reason why a longer run may exist, or "" if there is none.
        has_too_many_states: Whether the search ended because the validator could not track all possible states.
    """

    validator: Validator
    positions: Positions
    order: tuple[Any, Entry] | None = None
    undecided_reason: str = ""
    has_too_many_states: bool = field(default=False, kw_only=True)

    @property
    def entries(self) -> list[Entry]:
        return unlink(self.order)[1]


class _Node(NamedTuple):
    """A state that follows the events of `order` and then `unlogged`, and the event `entry` that is tried in it."""

    positions: Positions
    entry: Entry
    following: Positions
    state: Any
    trail: Trail
    unlogged: Steps
    order: Any


def search_with_backtracking(
    start: Validator, order: EventOrder, progress: Progress, *, is_late: bool = False
) -> LongestRun:
    """Return a run with all events of `order`, or else the longest one. `start` is a validator before its first event."""
    if start.relation.unlogged_steps is None:
        progress.start("searching depth first")
        limit, nodes_max = "trace-states", search_limit("trace-states") * NODES_PER_TRACE_STATE
    else:
        progress.start("searching for unlogged steps")
        limit, nodes_max = "unlogged-states", search_limit("unlogged-states") // (LATE_SEARCH_DIVISOR if is_late else 1)
    found = _Search(start, order, progress).run(nodes_max, limit)
    progress.start("")
    return found


class _Search:
    def __init__(self, start: Validator, order: EventOrder, progress: Progress) -> None:
        self.start, self.relation, self.order, self.progress = start, start.relation, order, progress
        self.steps_max = search_limit("unlogged-steps")
        self.queue: list[tuple[int, int, int, bool, _Node]] = []
        self.sequence = count()
        self.depths: dict[tuple[Positions, Positions, Any], int] = {}
        self.too_deep: list[tuple[Positions, Positions, Any]] = []
        self.candidates: dict[Positions, Candidates] = {}
        self.best, self.best_order, self.best_states = order.start, None, dict(start.states)

    def run(self, nodes_max: int, limit: str) -> LongestRun:
        for state, trail in self.start.states.items():
            self._arrive(self.order.start, state, trail, None)
        nodes_max += len(self.depths)
        while self.queue and self.candidates[self.best]:
            if len(self.depths) > nodes_max + NODES_PER_EVENT * (sum(self.best) - self.start.events):
                return self._result(limit)
            *_, is_tried, node = heappop(self.queue)
            try:
                arrivals = self._expand(node) if is_tried else self._try(node)
            except Exception as error:  # noqa: BLE001  # the user's code may raise anything
                raise located_error(error, node.entry.place(), node.entry.event)  # noqa: B904  # the cause is set
            if sum(node.following) > sum(self.best):
                nodes_max += len(arrivals)
            for state, trail in arrivals:
                self._arrive(node.following, state, trail, (node.order, node.entry))
        is_cut = self.candidates[self.best] and any(key not in self.depths for key in self.too_deep)
        return self._result("unlogged-steps" if is_cut else "")

    def _arrive(self, positions: Positions, state: Any, trail: Trail, order: Any) -> None:
        if positions not in self.candidates:
            self.candidates[positions] = self.order.candidates(positions)
        if sum(positions) > sum(self.best):
            self.best, self.best_order, self.best_states = positions, order, {}
            for entry, _ in self.candidates[positions][:1]:
                self.progress.reach(sum(positions), entry)
        if positions == self.best:
            self.best_states.setdefault(state, trail)
        for entry, following in self.candidates[positions]:
            self._add(_Node(positions, entry, following, state, trail, (), order))

    def _add(self, node: _Node) -> None:
        key, depth = (node.positions, node.following, node.state), len(node.unlogged)
        if depth >= self.depths.get(key, depth + 1):
            return
        if depth > self.steps_max:
            self.too_deep.append(key)
        else:
            self.depths[key] = depth
            self._enqueue(node, is_tried=False)

    def _enqueue(self, node: _Node, *, is_tried: bool) -> None:
        events = sum(node.positions)
        heappush(self.queue, (len(node.unlogged) + is_tried - events, -events, next(self.sequence), is_tried, node))

    def _try(self, node: _Node) -> list[tuple[Any, Trail]]:
        """Return the states after the node's event, and leave the node's unlogged steps for later."""
        if self.relation.unlogged_steps is not None:
            self._enqueue(node, is_tried=True)
        states: dict[Any, Trail] = {}
        for after, steps, _ in self.relation.matches(node.entry.event, node.state):
            if not (self.relation.has_skips and after in states):
                states[after] = node.trail, node.unlogged + steps
        return [(state, trail) for state, trail in states.items() if not self.relation.violated_invariant(state)]

    def _expand(self, node: _Node) -> list[tuple[Any, Trail]]:
        positions, entry, following, state, trail, unlogged, order = node
        for after, step in self.relation.after_unlogged(entry.event, state):
            self._add(_Node(positions, entry, following, after, trail, (*unlogged, step), order))
        return []

    def _result(self, limit: str) -> LongestRun:
        """Return the longest run, with a validator that has counted its events."""
        validator = replace(self.start.fork(), states=self.best_states, has_all_states=False, stop_reason=None)
        found = LongestRun(validator, self.best, self.best_order, limit and limit_reason(limit))
        state, steps = run_of_trail(validator)
        state = self.relation.apply(state, chain.from_iterable(steps[: self.start.events]))
        for entry, each in zip(found.entries, steps[self.start.events :], strict=True):
            state = self.relation.apply(state, each)
            validator.record(entry.event, self.relation.expected_fields(entry.event, state))
        return found
