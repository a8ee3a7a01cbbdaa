"""Searches for a sequential run that has the results of a concurrent one.

Source: Burckhardt, Dern, Musuvathi and Tan, "Line-Up: A Complete and Automatic Linearizability Checker" (2010). The
order must respect real time, and a call that stayed blocked must also block at the end of it. A cancelled call is either
left out or, unless its method must be cancel-safe, takes full effect at any time after its invocation.

That alone would refute barriers and conditions, whose calls cannot complete one at a time. So in a second pass, a call
that blocks may stay waiting while others run, as in the dual data structures of Scherer and Scott (2004). To keep lost
and stolen wakeups from passing, such a call must either continue as soon as it is woken, or its waiting must change the
result of a call that ran in the meantime. Waiting never explains an InvalidStateError, which means that a waiter's future
was completed twice.

Sleeps overlap in a concurrent run but add up in a sequential one. So if time passed, the search is repeated with the
clock as an input: each call gets its recorded readings, or starts at the recorded time of its invocation or completion.
A stall counts as one more call, which advances the clock and may be placed anywhere among the calls that it overlaps.

Cost: exponential in the number of overlapping calls. The first order tried is usually the right one.
"""

from __future__ import annotations

from asyncio import InvalidStateError
from collections.abc import Collection, Iterator, Mapping
from typing import Final, NamedTuple

from ..caller import SLEEP
from ..control.clock import duration_us
from ..control.log import Stall
from ..plan import ThreadOperation
from ..recording import NEVER, CallRecord, StressRun
from ..results import Outcome
from .runs import Inconclusive, Node, SequentialRuns, Step

RUNS_MAX: Final = 5_000
"""The number of sequential runs after which the search for one concurrent run gives up."""

RESUMPTIONS_MAX: Final = 4
"""The number of times that one waiting call is continued."""

STALL_INDEX: Final = -NEVER
"""The index of a call that stands for a stall."""


class Mismatch(NamedTuple):
    """The longest order that matches the concurrent run, the call that cannot follow it, and what that call does."""

    order: tuple[CallRecord, ...]
    call: CallRecord
    expected: str


class _State(NamedTuple):
    """A partial order.

    Attributes:
        remaining: The calls that have not started.
        ended: The calls that have ended, in order.
        waiting: For each call that waits, the node before its start.
        objects: The number in the sequential run of each object of the concurrent run.
    """

    node: Node
    remaining: tuple[CallRecord, ...]
    ended: tuple[CallRecord, ...]
    waiting: Mapping[CallRecord, Node]
    objects: Mapping[int, int]


def find_mismatch(run: StressRun, runs: SequentialRuns, cancel_safe: Collection[str] = ()) -> Mismatch | None:
    """Return why no sequential run matches `run`, or None if one does.

    A cancelled call of an action in `cancel_safe` must have no effect.

    Raises:
        Inconclusive: The search reached its limit, or the object is not deterministic.
    """

    def likely_position(call: CallRecord) -> int:
        return NEVER if call.is_blocked else max(run.log.locked_at.get(call.index, call.completed), call.invoked)

    recorded = (*run.calls, *map(_as_call, run.log.stalls))
    calls = tuple(sorted(recorded, key=likely_position if run.noun == "thread" else lambda call: call.completed))
    times = {
        time for call in calls if not call.operation.first for time in (call.start_us, call.end_us or call.start_us)
    }
    clocks = ("", "readings", "invocation", "completion") if len(times) > 1 and run.uses_clock else ("",)
    likely_clocks = sorted(clocks, key=lambda clock: clock != runs.last_clock)
    searches = {
        (clock, each): _Search(runs, clock, cancel_safe, is_strict=each)
        for each in (True, False)
        for clock in likely_clocks
    }
    try:
        for (clock, is_strict), search in searches.items():
            strict = searches["", True].mismatch
            if not is_strict and strict is not None and isinstance(strict.call.error, InvalidStateError):
                break
            if (end := search.extend(_State(runs.root(run.argument), calls, (), {}, {}))) is not None:
                runs.last_clock = clock or runs.last_clock
                if run.log.errors:
                    runs.finish(end)
                return None
    finally:
        runs.close()
    assert searches["", True].mismatch is not None
    return searches["", True].mismatch


def _as_call(stall: Stall) -> CallRecord:
    operation = ThreadOperation(0, SLEEP, None, stall.duration_s, last=True)
    end_us = stall.start_us + duration_us(stall.duration_s)
    return CallRecord(STALL_INDEX, operation, stall.at, stall.at, stall.start_us, end_us, outcome=Outcome("None"))


class _Search:
    """A depth-first search.

    Args:
        clock: Which recorded times each call gets: `readings`, `invocation`, `completion`, or "" for none.
        is_strict: Whether calls run one at a time, and background work finishes between them.
    """

    def __init__(self, runs: SequentialRuns, clock: str, cancel_safe: Collection[str], *, is_strict: bool) -> None:
        self._runs, self._clock, self._cancel_safe, self._is_strict = runs, clock, cancel_safe, is_strict
        self._count_max = runs.count + RUNS_MAX
        self.mismatch: Mismatch | None = None

    def extend(self, state: _State) -> Node | None:
        """Return the end of a matching run that continues `state`, or None."""
        stack = [iter([state])]
        while stack:
            if self._runs.count > self._count_max:
                raise Inconclusive(f"no matching order was found in {RUNS_MAX:,} sequential runs; lower --operations")
            if (current := next(stack[-1], None)) is None:
                stack.pop()
            elif self._is_complete(current):
                return current.node
            else:
                stack.append(self._successors(current))
        return None

    def _successors(self, state: _State) -> Iterator[_State]:
        for call, start in () if self._is_strict else state.waiting.items():
            kinds = [each.step.kind for each in state.node.path(start) if each.step.worker == call.worker]
            if len(kinds) > RESUMPTIONS_MAX:
                continue
            for node in self._settled(state.node):
                if call.worker in node.woken:
                    yield from self._take(state, node, call, Step("resume", call.worker))
                elif (expired := self._runs.after(node, Step("expire", call.worker))).has_ended:
                    yield from self._end(state, expired, call)
                if call.is_cancelled and "cancel" not in kinds:
                    yield from self._take(state, node, call, Step("cancel", call.worker))
        deadline = min((call.completed for call in (*state.remaining, *state.waiting) if call.outcome), default=NEVER)
        busy = [call.worker for call in state.waiting]
        for call in state.remaining:
            if (
                call.invoked > deadline
                or call.worker in busy
                or (self._is_strict and call.is_blocked and deadline < NEVER)
            ):
                continue
            before = state.node
            if self._clock and not call.operation.first:
                time_us = call.end_us if self._clock == "completion" and not call.is_blocked else call.start_us
                time_us = max([time_us, *(each.end_us for each in state.ended if each.index == STALL_INDEX)])
                before = self._runs.after(before, Step("clock", time_us=time_us))
            readings = tuple(call.readings) if self._clock == "readings" else ()
            rest = tuple(each for each in state.remaining if each is not call)
            for node in self._settled(before, is_optional=call.operation.is_concurrent or call.operation.last):
                started = state._replace(remaining=rest, waiting={**state.waiting, call: node})
                yield from self._take(
                    started, node, call, Step("start", call.worker, call.operation, readings=readings)
                )

    def _settled(self, node: Node, *, is_optional: bool = True) -> Iterator[Node]:
        if node.has_background_work:
            yield self._runs.after(node, Step("settle"))
        if not node.has_background_work or (is_optional and not self._is_strict):
            yield node

    def _take(self, state: _State, node: Node, call: CallRecord, step: Step) -> Iterator[_State]:
        """Yield the states in which, after the step, the call has ended as it should or is left waiting."""
        node = self._runs.after(node, step)
        expired = node if node.has_ended else self._runs.after(node, Step("expire", call.worker))
        if expired.has_ended:
            yield from self._end(state, expired, call)
        elif call.outcome is not None:
            self._note(state, call, expired)
        # A call that merely sleeps is not waiting for another call, so it has to be atomic.
        is_waiting = not expired.has_ended or (expired is not node and expired.has_timed_out)
        if is_waiting and (call.is_blocked or not self._is_strict):
            yield state._replace(node=node)

    def _end(self, state: _State, node: Node, call: CallRecord) -> Iterator[_State]:
        if call.is_interrupted and node.outcome is not None and call.operation.action in self._cancel_safe:
            return
        objects = None if call.is_blocked else self._match(call, node, state.objects)
        if objects is None:
            self._note(state, call, node)
        elif self._is_prompt(call, state.waiting[call], node) or self._is_visible(call, state.waiting[call], node):
            waiting = {each: start for each, start in state.waiting.items() if each is not call}
            yield _State(node, state.remaining, (*state.ended, call), waiting, objects)

    def _match(self, call: CallRecord, node: Node, objects: Mapping[int, int]) -> Mapping[int, int] | None:
        """Return the extended correspondence of objects if the outcomes are equal, and otherwise None."""
        actual, expected = self._runs.outcome_of(call), node.outcome
        if actual is None:
            return objects
        if expected is None or (actual.text, actual.is_raised) != (expected.text, expected.is_raised):
            return None
        extended = dict(objects)
        is_function = all(
            extended.setdefault(one, other) == other
            for one, other in zip(actual.objects, expected.objects, strict=True)
        )
        return extended if is_function and len(set(extended.values())) == len(extended) else None

    def _is_complete(self, state: _State) -> bool:
        if any(call.outcome or call.is_blocked for call in state.remaining):
            return False
        if not all(call.is_blocked for call in state.waiting):
            return False
        for call, start in state.waiting.items():
            if (expired := self._runs.after(state.node, Step("expire", call.worker))).has_ended:
                self._note(state, call, expired)
                return False
            if any(each.has_ended for each in state.node.path(start)) and not self._is_visible(call, start, state.node):
                return False
        return True

    def _is_prompt(self, call: CallRecord, start: Node, end: Node) -> bool:
        """Return whether the call ran to its end, and no other call started while it could have continued."""
        return end.outcome is not None and not any(
            each.step.kind == "start" and each.parent is not None and call.worker in each.parent.woken
            for each in end.path(start)
        )

    def _is_visible(self, call: CallRecord, start: Node, end: Node) -> bool:
        """Return whether another call between the two nodes would have ended differently without this one."""
        node = start
        for known in end.path(start):
            if known.step.worker != call.worker:
                node = self._runs.after(node, known.step)
                if (node.has_ended, node.outcome) != (known.has_ended, known.outcome):
                    return True
        return False

    def _note(self, state: _State, call: CallRecord, node: Node) -> None:
        """Keep the mismatch after the longest order, and among those, one with an exception."""
        best, order = self.mismatch, tuple(each for each in state.ended if each.index != STALL_INDEX)
        if best is None or (len(order), bool(call.error)) > (len(best.order), bool(best.call.error)):
            names = {number: name for name, number in state.objects.items()}
            expected = node.describe()
            if node.outcome is not None and node.outcome.objects:
                numbers = tuple(names.get(number, 0) for number in node.outcome.objects)
                expected = node.outcome._replace(objects=numbers).describe().replace(" 0>", ", a new one>")
            self.mismatch = Mismatch(order, call, expected)
