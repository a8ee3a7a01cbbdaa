"""What the operations of a counter-example say by themselves: of those that nobody answered, and of the last one."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final, NamedTuple

from ...histories.event import Kind
from .engine import Searcher
from .lines import LINES_MAX
from .outlook import Asker, Outlook
from .prefix import Part
from .prepare import Forms
from .reduce import Counterexample

STEPS_MAX: Final = 2_000
"""Configurations that may be looked at for each of these questions."""


class Unanswered(NamedTuple):
    """What became of an operation that nobody answered, as far as the others but the last one tell.

    Attributes:
        part: the operation.
        is_needed: whether they cannot be without it.
        outlook: what it answered, if it took effect; None where nobody knows.
    """

    part: Part
    is_needed: bool
    outlook: Outlook | None


def fates(example: Counterexample, forms: Forms, engine: Searcher) -> Iterator[Unanswered]:
    """Of each such operation, where a story tells them one by one."""
    others = example.others if len(example.kept) <= LINES_MAX else []
    for part in others:
        if part.operation.ended is None:
            rest = example.prefix.shard([each for each in others if each is not part])
            without = engine.search_by(engine.transitions, example.starts, rest, steps_max=STEPS_MAX)
            if without.decided:
                yield Unanswered(part, without.refuted, _outlook(part, example, forms, engine))


def own_outlook(example: Counterexample, forms: Forms, engine: Searcher) -> Outlook | None:
    """What the last operation may answer if the others of the counter-example are all there was."""
    return _outlook(example.last, example, forms, engine) if len(example.kept) <= LINES_MAX else None


def _outlook(part: Part, example: Counterexample, forms: Forms, engine: Searcher) -> Outlook | None:
    asker = Asker(example.prefix, part, forms, engine, example.starts)
    return asker.ask([each for each in example.others if each.operation.outcome is not Kind.FAIL], steps_max=STEPS_MAX)[
        0
    ]
