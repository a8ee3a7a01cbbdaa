"""From a history that cannot be to the smallest part of it that cannot be either, and that a reader believes.

*The first impossible event* is the first one with which the history so far is not linearizable; what is open then may
have any answer. That is monotone (a linearizable history has only linearizable prefixes), so bisection finds it. It is the
end of an operation, the *last* one, whose answer was not allowed.

*Leaving out* must not lie. Operations are struck as if they had never been, so what remains could be impossible for a reason
that the whole history does not have: `lock` by one, `lock` by another, and the `unlock` between them left out. Therefore
what remains has to allow the last operation the same answers as the whole does (`outlook`). That its answer is none of
them refutes both.

Operations that nobody answered are left out first where the others refute the answer: they may have taken no effect. That
they do not explain the answer either is known from the whole.

*Whoever wrote what was read* stays, although the rest may be impossible without: a reader looks for that first.

What remains is 1-minimal: no single operation more can be left out. The scheme of halves is that of Zeller and Hildebrandt,
"Simplifying and isolating failure-inducing input" (2002), section 3. It begins with the last operations, where they suffice.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import chain, combinations
from typing import Final, TypeAlias

import msgspec

from ...histories.event import Kind, Operation, Process
from ..minimal import without_chunks
from .engine import Searcher
from .outlook import Asker, Outlook
from .prefix import Part, Prefix
from .prepare import Forms, Shard
from .search import Found
from .transitions import START
from .writers import by_value, writers

STEPS_MAX: Final = 200_000
"""Configurations that may be looked at to reduce one counter-example, unless it took many to find it."""

WINDOW: Final = 4
"""How many operations are looked at first, before the event that is impossible."""

ANSWERS_MAX: Final = 16
"""If more answers were allowed, what remains need not allow the same; then the story does not say which they are."""

SOON: Final = 20
"""What may be left out at once is tried with one of so many parts of the steps."""

PAIRED_MAX: Final = 12
"""Of so many operations any two are left out together, too: an element that came and went, a lock that was released."""

IN_TURN_MAX: Final = 200
"""Of so many, two are left out together that one process did in turn."""

ORDER_STEPS: Final = 100_000
"""Configurations that may be looked at to find the order that a counter-example is drawn with."""

WillDo: TypeAlias = Callable[[Sequence[Part]], bool]
"""Whether these operations, with the last one, are a counter-example."""


class Counterexample(msgspec.Struct, frozen=True):
    """The smallest part that was found.

    Attributes:
        parts: all operations of the object.
        prefix: those of them that it may need.
        event: the operation that completes at the first impossible event.
        last: the operation whose answer was not allowed; mostly the same.
        kept: its operations, `last` among them, in order; those, too, that wrote what it read and failed, or began later.
        sources: those of them that wrote what `last` read, or what they read themselves.
        outlook: what `last` could have answered; None where nobody knows.
        silent: how many operations were left out that nobody answered: with them more may be allowed, and not what was seen.
        minimal: whether no single one can be left out; if not, the steps ran out.
        is_anchored: whether one of its operations tells the state, and all that may have come after it was searched.
        starts: the codes of the states from which it was searched.
    """

    parts: Sequence[Part]
    prefix: Prefix
    event: Part
    last: Part
    kept: tuple[Part, ...]
    sources: tuple[Part, ...]
    outlook: Outlook | None
    silent: int
    minimal: bool
    is_anchored: bool
    starts: Sequence[int]

    @property
    def others(self) -> list[Part]:
        """Those of its operations that may have taken effect before the last one."""
        kept = {part.operation.invocation for part in self.kept if part is not self.last}
        return [part for part in self.prefix.parts if part.operation.invocation in kept]


class Reducer:
    """Reduces the history of one object that is not linearizable, from what the search found."""

    def __init__(
        self, parts: Sequence[Part], forms: Forms, engine: Searcher, found: Found, starts: Sequence[int] = START
    ) -> None:
        self._all, self._parts, self._forms, self._engine, self._starts = parts, parts, forms, engine, starts
        self._remaining = max(STEPS_MAX, 4 * found.steps)
        self._anchor: int | None = None
        if found.stretch is not None:
            shard, self._starts, self._anchor = found.stretch
            codes = dict(zip(shard.invocation.tolist(), shard.form.tolist(), strict=True))
            self._parts = [
                Part(part.operation, codes.get(part.operation.invocation, part.form))
                for part in parts
                if part.operation.invocation in codes or part.operation.outcome is Kind.FAIL
            ]

    def first_impossible(self, from_place: int, *, known: int | None = None) -> int:
        """The place of the first completion, from this one on, by which the history is not linearizable.

        Where the steps run out it is a completion by which it is not, and perhaps not the first. `known` is the place up to
        which it is known which operations failed, as if it had been known from the beginning.
        """
        ends = sorted(end for part in self._parts if (end := part.operation.ended) is not None and end >= from_place)
        low, high = 0, len(ends) - 1
        middle = 0
        while low < high:
            if self._search(Prefix(self._parts, ends[middle], self._forms, known=known).shard()).refuted:
                high = middle
            else:
                low = middle + 1
            middle = (low + high) // 2
        return ends[low]

    def reduced(self, place: int) -> Counterexample:
        """The smallest part of the history up to a place, which is that of a first impossible event.

        Where that event says that an operation failed, so that somebody cannot have seen it, the last operation is that of
        whoever saw it.
        """
        event = self._ended_at(place)
        last, prefix = event, Prefix(self._parts, place, self._forms)
        if event.operation.outcome is Kind.FAIL:
            prefix = Prefix(self._parts, self.first_impossible(0, known=place), self._forms, known=place)
            last = self._ended_at(prefix.place)
        sources = writers(self._forms, last, self._all, prefix)
        known = {self._anchor, *(part.operation.invocation for part in sources)}
        others = [part for part in prefix.parts if part is not last]
        rest = [part for part in others if part.operation.invocation not in known]
        needed = [part for part in others if part.operation.invocation in known]
        asker = Asker(prefix, last, self._forms, self._engine, self._starts)
        answered = [part for part in rest if part.operation.ended is not None]
        silent = 0
        if len(answered) < len(rest):
            changing = [
                part for part in answered if not self._forms.pure[part.form]
            ]  # reads may need whom nobody answered
            proven = (some for some in (answered, changing) if self._proves_soon(asker, [*needed, *some]))
            if (enough := next(proven, None)) is not None:
                silent, rest = len(rest) - len(answered), enough
        whole = self._ask(asker, [*needed, *rest])
        adds_up = getattr(self._forms.model, "adds_up", False)
        if whole is not None and len(whole.answers) > ANSWERS_MAX and not adds_up:
            whole = None
        elif whole is None and adds_up:
            needed, rest = [*needed, *rest], []  # without any one of them the sum would be wrong anyway

        def will_do(more: Sequence[Part]) -> bool:
            return self._remaining > 0 and self._proves(asker, whole, [*needed, *more])

        size = WINDOW
        while size < len(rest) and not will_do(rest[-size:]):
            size *= 4
        least = self._minimal(will_do, rest[-size:])
        kept = {part.operation.invocation: part for part in (*least, *sources, *needed, last, event)}
        in_order = sorted(kept.values(), key=lambda part: part.operation.began)
        return Counterexample(
            self._all,
            prefix,
            event,
            last,
            tuple(in_order),
            tuple(sources),
            whole,
            silent,
            minimal=self._remaining > 0,
            is_anchored=self._anchor is not None,
            starts=self._starts,
        )

    def _ended_at(self, place: int) -> Part:
        return next(part for part in self._parts if part.operation.ended == place)

    def whole(self, example: Counterexample) -> Counterexample:
        """The same with every operation that had begun by then."""
        kept = {part.operation.invocation: part for part in (*example.prefix.parts, *example.kept)}
        everything = tuple(sorted(kept.values(), key=lambda part: part.operation.began))
        return msgspec.structs.replace(example, kept=everything, silent=0, minimal=False)

    def order(self, example: Counterexample) -> tuple[Operation, ...]:
        """An order in which the others may have taken effect, and then the last one, whose answer it does not allow.

        Nothing where no order was found in a few steps.
        """
        others = example.others
        shard, step = example.prefix.shard(others), self._engine.transitions
        found = self._engine.search_by(step, self._starts, shard, steps_max=ORDER_STEPS)
        if found.order is None:
            return ()
        begun = {part.operation.invocation: part.operation for part in others}
        return (*(begun[int(shard.invocation[place])] for place in found.order), example.last.operation)

    def _proves(self, asker: Asker, whole: Outlook | None, kept: Sequence[Part]) -> bool:
        """Whether what is kept is possible, refutes the last operation, and does so for the reason that the whole has."""
        found = self._ask(asker, kept)
        if found is None or (whole is not None and found.told != whole.told):
            return False
        if found.answers and not hasattr(self._forms.model, "accepts"):
            return not found.allows(self._forms[asker.last.form].result)
        return self._search(asker.prefix.shard([*kept, asker.last])).refuted

    def _proves_soon(self, asker: Asker, kept: Sequence[Part]) -> bool:
        """Whether what is kept is seen to refute the last operation by itself, at a small part of the steps."""
        others = self._remaining - self._remaining // SOON
        self._remaining -= others
        proves = self._proves(asker, None, kept)
        self._remaining = max(self._remaining, 0) + others
        return proves

    def _ask(self, asker: Asker, kept: Sequence[Part]) -> Outlook | None:
        """What the last operation may answer when these are all there was; None where nobody knows."""
        outlook, steps = asker.ask(kept, steps_max=max(self._remaining, 0))
        self._remaining -= steps
        return outlook

    def _minimal(self, will_do: WillDo, rest: Sequence[Part]) -> list[Part]:
        """So many of these operations that no single one more can be left out."""
        changing = [part for part in rest if not self._forms.pure[part.form]]
        left = changing if len(changing) < len(rest) and will_do(changing) else list(rest)
        if len(left) > PAIRED_MAX:
            left = _without_groups(by_value(self._forms, left), will_do)
        size = len(left)
        while size and self._remaining > 0:
            smaller = without_chunks(left, size, will_do)
            size = 1 if size == 1 and len(smaller) < len(left) else size // 2
            left = smaller
        while len(left) > PAIRED_MAX and len(smaller := _without_pairs(left, _in_turn(left), will_do)) < len(left):
            left = smaller
        return _without_pairs(left, combinations(left, 2), will_do) if len(left) <= PAIRED_MAX else left

    def _search(self, shard: Shard) -> Found:
        found = self._engine.search_by(self._engine.transitions, self._starts, shard, steps_max=max(self._remaining, 0))
        self._remaining -= found.steps
        return found


def _without_groups(groups: Sequence[Sequence[Part]], will_do: WillDo) -> list[Part]:
    """Leave out whole groups of operations, many at a time and then fewer."""

    def joined(some: Sequence[Sequence[Part]]) -> list[Part]:
        return sorted(chain.from_iterable(some), key=lambda part: part.operation.began)

    size = len(groups)
    while size:
        groups = without_chunks(groups, size, lambda some: will_do(joined(some)))
        size //= 2
    return joined(groups)


def _in_turn(parts: Sequence[Part]) -> Iterator[tuple[Part, Part]]:
    """Each of the last operations with the one that its process did before, where that was something else."""
    latest: dict[Process, Part] = {}
    for part in parts[-IN_TURN_MAX:]:
        before, latest[part.operation.process] = latest.get(part.operation.process, part), part
        if before.operation.action != part.operation.action:
            yield before, part


def _without_pairs(rest: Sequence[Part], pairs: Iterable[tuple[Part, Part]], will_do: WillDo) -> list[Part]:
    """Leave out those of these pairs that can be; such operations can only be left out together."""
    left = list(rest)
    for pair in pairs:
        shorter = [part for part in left if part not in pair]
        if len(shorter) == len(left) - 2 and will_do(shorter):
            left = shorter
    return left
