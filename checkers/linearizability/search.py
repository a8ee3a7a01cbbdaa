"""The search for a linearization: clear, slow, and the definition of the fast one.

Wing and Gong (1993) try every operation that may come next. This is the just-in-time form of Lowe ("Testing for
linearizability", 2017): events in order, and operations take effect only when the next completion needs one of them. A
*level* is the number of completions passed. Five rules keep it small, and none of them changes the answer:

- *memory*: a configuration is (level, operations that took effect and have not completed, pending ones used, state), and
  none is looked at twice;
- *eager pure operations*: what changes no state in which it is possible takes effect as soon as it is possible. Being
  without effect in the present state alone would not do: a pending write of what is there already may be needed later;
- *symmetry*: of operations of the same form the one that completes first goes first, of pending ones the oldest;
- *dominance*: of two configurations alike but for the pending operations used, the one that used fewer of each can do
  whatever the other can;
- *useful crashes*: in a shortest linearization a pending operation changes the state, and makes a pure operation
  possible or leads the next operation to a state that it could not have led to without.

Among the operations that may come next the one that completes first is tried first: honest systems are nearly always right.
Where that leads nowhere, other orders are tried before operations that nobody answered, but only some levels back: what went
wrong was mostly near. So the search is depth first, with one pending operation more weighing as much as some levels.
"""

from __future__ import annotations

from bisect import bisect_left, insort
from collections.abc import Callable, Iterator, Sequence
from heapq import heappop, heappush
from itertools import pairwise
from typing import Final, NamedTuple, TypeAlias

import msgspec
import numpy as np
import numpy.typing as npt

from .prepare import NEVER, Shard

Transition = Callable[[int, int], tuple[int, ...]]
"""From the codes of a state and a form to the codes of the states that may follow."""

REMEMBER_EVERY: Final = 16
"""Levels passed without a choice are remembered this rarely; it bounds both memory and what is walked twice."""

PATIENCE: Final = (16, 8, 4)
"""So many levels back other orders are tried before another pending operation is: in turn, since none is best everywhere."""

FIRST_TURN: Final = 1 << 15
"""After so many configurations it is the next one's turn, which lasts twice as long."""


class Stretch(NamedTuple):
    """Some operations of an object that have no order from these states, so that all of them have none.

    `anchor` is the invocation of the one among them that tells the state, where that is not the initial one.
    """

    shard: Shard
    starts: Sequence[int]
    anchor: int | None = None


class Found(msgspec.Struct, frozen=True):
    """What came of a search.

    Attributes:
        order: a linearization, as places of operations in the shard; None where there is none, or none was found.
        steps: how many configurations were looked at.
        stuck: None where there is an order; else the operation whose completion no configuration could pass.
        decided: whether everything was looked at; if not, the events before the completion of `stuck` are verified. Of an order:
            whether it held when it was replayed.
        ends: the codes of the states in which configurations were stuck there, sorted; none where there is an order.
        stretch: where there is no order: a part that proves so, if one is known.
        is_repaired: whether it was decided by repairing an order, and not by a search.
    """

    order: Sequence[int] | npt.NDArray[np.uint32] | None
    steps: int
    stuck: int | None
    decided: bool
    ends: Sequence[int] = ()
    stretch: Stretch | None = None
    is_repaired: bool = False

    @property
    def refuted(self) -> bool:
        """Whether there certainly is no order."""
        return self.decided and self.order is None


Used: TypeAlias = tuple[tuple[int, int], ...]

Taken: TypeAlias = "tuple[int, int, Taken] | None"
"""The last operation that took effect, the state that it left, and those before it."""


class Configuration(NamedTuple):
    """Where a search stands: the levels passed, and what took effect.

    `done` are the operations that took effect and whose completion is still to come, `used` how many of the pending ones
    of each form took effect, sorted by form. `before` is the state before the last operation where that was a pending one that still
    has to prove useful, else None. `taken` is how it was reached.
    """

    level: int
    done: frozenset[int]
    used: Used
    state: int
    before: int | None
    taken: Taken

    def way(self) -> list[tuple[int, int]]:
        """The operations that led here, each with the state that it left."""
        way, taken = [], self.taken
        while taken is not None:
            operation, state, taken = taken
            way.append((operation, state))
        return way[::-1]


class _Choices(NamedTuple):
    """What a configuration leads to, having used so many pending operations, and `later` what it leads to by one more."""

    level: int
    spent: int
    next: Iterator[Configuration]
    later: Iterator[Configuration] | None = None

    def promise(self, patience: int) -> int:
        """How promising it is."""
        return self.level - patience * self.spent


def search(
    shard: Shard,
    pure: Sequence[bool],
    step: Transition,
    starts: Sequence[int],
    *,
    steps_max: int,
) -> Found:
    """Look for a linearization from any of the states `starts`, in at most `steps_max` configurations."""
    return _Search(shard, pure, step, steps_max).run(starts)


def follows(shard: Shard, step: Transition, start: int, way: Sequence[tuple[int, int]]) -> bool:
    """The proof that these operations, each with the state that it left, are an order; it has none of the rules above."""
    order, states = np.array([each for each, _ in way], dtype=np.int64), pairwise((start, *(state for _, state in way)))
    steps = zip(shard.form[order].tolist(), states, strict=True)
    return shard.is_order(order) and all(after in step(before, form) for form, (before, after) in steps)


class OpenOperations:
    """The operations that are open at a level: begun before its completion, and not completed before it."""

    def __init__(self, shard: Shard) -> None:
        began, ended = shard.began.tolist(), shard.ended.tolist()
        complete = [at for at in range(len(shard)) if ended[at] != NEVER]
        self.due = sorted(complete, key=lambda at: ended[at])
        """The operations by completion: `due[level]` is the one whose completion is next."""
        self.until: list[int] = [ended[at] for at in self.due]
        self._rank = {at: rank for rank, at in enumerate(self.due)}
        self._entering: list[list[int]] = [[] for _ in self.due]
        for at in complete:
            self._entering[bisect_left(self.until, began[at])].append(at)
        self.pending: dict[int, tuple[list[int], list[int]]] = {}
        """By form: the pending operations, oldest first, and where they began."""
        for at, form in enumerate(shard.form.tolist()):
            if ended[at] == NEVER:
                places, begins = self.pending.setdefault(form, ([], []))
                places.append(at)
                begins.append(began[at])
        self.level = 0
        self._open: list[tuple[int, int]] = []
        if self.due:
            self._enter()

    def at(self, level: int) -> list[int]:
        """The complete operations open at that level, the one that completes first at the front."""
        while self.level < level:
            del self._open[0]
            self.level += 1
            self._enter()
        while self.level > level:
            for at in self._entering[self.level]:
                self._open.remove((self._rank[at], at))
            self.level -= 1
            self._open.insert(0, (self.level, self.due[self.level]))
        return [at for _, at in self._open]

    def pending_at(self, level: int) -> Iterator[tuple[int, list[int]]]:
        """By form, the last one first, the pending operations that began before the completion of that level."""
        for form, (places, begins) in reversed(self.pending.items()):
            yield form, places[: bisect_left(begins, self.until[level])]

    def _enter(self) -> None:
        for at in self._entering[self.level]:
            insort(self._open, (self._rank[at], at))


class _Agenda:
    """What waits to be looked at; whatever promises the same is taken last in, first out."""

    def __init__(self, patience: int) -> None:
        self._patience = patience
        self._waiting: dict[int, list[_Choices]] = {}
        self._promises: list[int] = []

    def __bool__(self) -> bool:
        return bool(self._promises)

    def add(self, what: _Choices) -> None:
        promise = what.promise(self._patience)
        if promise not in self._waiting:
            self._waiting[promise] = []
            heappush(self._promises, -promise)
        self._waiting[promise].append(what)

    def best(self) -> _Choices:
        """The most promising."""
        return self._waiting[-self._promises[0]][-1]

    def take(self) -> None:
        """Take the most promising out."""
        promise = -self._promises[0]
        self._waiting[promise].pop()
        if not self._waiting[promise]:
            del self._waiting[promise]
            heappop(self._promises)

    def with_patience(self, patience: int) -> _Agenda:
        """The same by other promises; what promises the same stays in its order."""
        agenda = _Agenda(patience)
        for promise in sorted(self._waiting):
            for what in self._waiting[promise]:
                agenda.add(what)
        return agenda


class _OutOfSteps(Exception):
    pass


class _Search:
    def __init__(self, shard: Shard, pure: Sequence[bool], step: Transition, steps_max: int) -> None:
        self.form: list[int] = shard.form.tolist()
        self.shard, self.pure, self.step, self.steps_max = shard, pure, step, steps_max
        self.window = OpenOperations(shard)
        self.steps = 0
        self.deepest = 0
        self.ends: set[int] = set()
        self.visited: dict[tuple[int, frozenset[int], int, int | None], list[Used]] = {}

    def run(self, starts: Sequence[int]) -> Found:
        try:
            for state in starts:
                reached = self.walk(Configuration(0, frozenset(), (), state, None, None))
                if reached is not None:
                    way = reached.way()
                    holds = follows(self.shard, self.step, state, way)
                    return Found([each for each, _ in way], self.steps, None, decided=holds)
        except _OutOfSteps:
            return self.not_found(decided=False)
        return self.not_found(decided=True)

    def not_found(self, *, decided: bool) -> Found:
        return Found(None, self.steps, self.window.due[self.deepest], decided, sorted(self.ends))

    def walk(self, root: Configuration) -> Configuration | None:
        """The most promising first; where the last completion was passed."""
        waiting, turn, until = _Agenda(PATIENCE[0]), 0, self.steps + FIRST_TURN
        reached = self.advance(root)
        while reached is None or reached.level < len(self.window.due):
            if reached is not None:
                spent = sum(times for _, times in reached.used)
                waiting.add(_Choices(reached.level, spent, self.choices(reached), self.pending_choices(reached)))
            if self.steps >= until:
                turn += 1
                until += FIRST_TURN << turn
                waiting = waiting.with_patience(PATIENCE[turn % len(PATIENCE)])
            if not waiting:
                return None
            best = waiting.best()
            to = next(best.next, None)
            if to is None:
                waiting.take()
                if best.later is not None:
                    waiting.add(_Choices(best.level, best.spent + 1, best.later))
            reached = None if to is None else self.advance(to)
        return reached

    def advance(self, at: Configuration) -> Configuration | None:
        """Go on while there is nothing to choose; None where a configuration that can do as much was seen before."""
        while at.level < len(self.window.due):
            if at.level > self.deepest:
                self.deepest = at.level
                self.ends.clear()
            if self.steps == self.steps_max:
                raise _OutOfSteps
            self.steps += 1
            at = self.close(at)
            due = self.window.due[at.level]
            must_choose = due not in at.done
            if (must_choose or at.level % REMEMBER_EVERY == 0) and self.seen(at):
                return None
            if must_choose:
                if at.level == self.deepest:
                    self.ends.add(at.state)
                return at
            at = at._replace(level=at.level + 1, done=at.done - {due}, before=None)
        return at

    def close(self, at: Configuration) -> Configuration:
        """Let every pure operation take effect that can."""
        ready = [
            operation
            for operation in self.window.at(at.level)
            if operation not in at.done
            and self.pure[self.form[operation]]
            and self.step(at.state, self.form[operation])
        ]
        if not ready:
            return at
        taken = at.taken
        for operation in ready:
            taken = operation, at.state, taken
        return at._replace(done=at.done.union(ready), before=None, taken=taken)

    def seen(self, at: Configuration) -> bool:
        """Whether a configuration was seen that can do as much; if not, remember this one."""
        for before in (None, at.before):
            for used in self.visited.get((at.level, at.done, at.state, before), ()):
                if _within(used, at.used):
                    return True
        self.visited.setdefault((at.level, at.done, at.state, at.before), []).append(at.used)
        return False

    def choices(self, at: Configuration) -> Iterator[Configuration]:
        """The configurations that one more complete operation leads to."""
        tried = set()
        for operation in self.window.at(at.level):
            form = self.form[operation]
            if operation in at.done or self.pure[form] or form in tried:
                continue
            tried.add(form)
            for state in self.useful(at, form):
                yield at._replace(
                    done=at.done | {operation}, state=state, before=None, taken=(operation, state, at.taken)
                )

    def pending_choices(self, at: Configuration) -> Iterator[Configuration]:
        """Those that one more pending operation leads to, the form that was begun last first."""
        for form, available in self.window.pending_at(at.level):
            counts = dict(at.used)
            count = counts.get(form, 0)
            if count == len(available):
                continue
            used = tuple(sorted({**counts, form: count + 1}.items()))
            for state in self.useful(at, form):
                if state == at.state:
                    continue
                to = at._replace(used=used, state=state, before=at.state, taken=(available[count], state, at.taken))
                if self.leads_on(to):
                    yield to
                elif to.level == self.deepest:
                    self.ends.add(state)

    def leads_on(self, at: Configuration) -> bool:
        """Whether anything is possible now that was not before the last operation, which was a pending one."""
        left = [self.form[operation] for operation in self.window.at(at.level) if operation not in at.done]
        if any(self.step(at.state, form) if self.pure[form] else [*self.useful(at, form)] for form in left):
            return True
        pending = (form for form, available in self.window.pending_at(at.level) if available)
        return any(state != at.state for form in pending for state in self.useful(at, form))

    def useful(self, at: Configuration, form: int) -> Iterator[int]:
        """The states that an operation leads to, less those that it could lead to without the pending one before it."""
        without = () if at.before is None else self.step(at.before, form)
        return (state for state in self.step(at.state, form) if state not in without)


def _within(few: Used, many: Used) -> bool:
    """Whether the one holds no form more often than the other does."""
    counts = dict(many)
    return all(times <= counts.get(form, 0) for form, times in few)
