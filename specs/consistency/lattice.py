"""The implication order of consistency models, and the propagation of verdicts along it.

A history that violates a model violates every stronger one. A history that satisfies a model satisfies every weaker
one.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from functools import cache
from typing import Final, Literal, TypeAlias

import msgspec

from ...histories.errors import UsageError, no_such
from ...histories.truth import require_upheld
from .elle_names import model_named
from .models import MODELS, Consistency

Word: TypeAlias = Literal["upheld", "refuted"]

ATOMIC_VIEW: Final = "isolation.monotonic-atomic-view"
"""It explains another level only if nothing else does. All its cycles are named `non-monotonic-read`, whereas the stronger
levels tell fractured reads, non-repeatable reads and phantoms apart, and saved runs identify a failure by that name."""

CAUSAL_ORDERS: Final = frozenset(
    {"causal.weak", "session.monotonic-writes", "session.writes-follow-reads", "session.three.local"}
)
"""The weakest models that forbid a reader to see a write to one key without an earlier write to another."""


class Conclusion(msgspec.Struct, frozen=True):
    """The verdict for a model, and the model whose check implies it (the same one if it was checked directly)."""

    word: Word
    because: str

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return require_upheld(self.word, f"{self.because} is {self.word}")


class Contradiction(AssertionError):
    """A model was upheld while a weaker one was refuted, so one of the checkers has a bug."""


def consistency(name: str) -> Consistency:
    """Return the model with this ID, or with this name in Jepsen or Elle, or raise `UsageError`."""
    if name in MODELS:
        return MODELS[name]
    if model := model_named(name):
        return MODELS[model]
    if name == "convergence":  # the name of the checker of eventual consistency
        raise UsageError("there is no consistency model 'convergence'; did you mean eventual or causal.convergence?")
    raise no_such("consistency model", name, MODELS)


@cache
def family(name: str) -> tuple[str, ...]:
    """Return the ID `name` if it exists, or else all IDs in that family, such as `session` or `causal.*`.

    Raises:
        UsageError: There is no such model or family.
    """
    prefix = name.lower().removesuffix(".*")
    members = tuple(each for each in MODELS if each.startswith(f"{prefix}."))
    return members if members and prefix not in MODELS else (consistency(name).id,)


@cache
def weaker(name: str) -> frozenset[str]:
    """Return the other models that `name` implies."""
    below = MODELS[name].implies
    return frozenset(below).union(*map(weaker, below))


@cache
def stronger(name: str) -> frozenset[str]:
    """Return the other models that imply `name`."""
    return frozenset(other for other in MODELS if name in weaker(other))


def involves_causality(models: Iterable[str]) -> bool:
    """Return whether a test of these models needs writes that depend on each other.

    Linearizability implies causality, but does not count: it is already violated by the stale read of one write.
    """
    implied = {each for name in models for each in (name, *weaker(name))}
    return "linearizable" not in implied and not implied.isdisjoint(CAUSAL_ORDERS)


def refuting(name: str) -> tuple[str, ...]:
    """Return the anomalies that refute `name` or a weaker model, in lattice order."""
    implied = weaker(name) | {name}
    kinds = (kind for each, model in MODELS.items() if each in implied for kind in model.refuted_by)
    return tuple(dict.fromkeys(kinds))


def propagate(verdicts: Mapping[str, Word]) -> dict[str, Conclusion]:
    """Return every conclusion that follows from the verdicts on one history, in lattice order.

    Raises:
        Contradiction: A model is upheld although one that it implies is refuted.
    """
    affected: Final = {"upheld": weaker, "refuted": stronger}
    conclusions: dict[str, Conclusion] = {}
    for name, outcome in sorted(verdicts.items(), key=lambda item: item[0] == ATOMIC_VIEW):
        for other in (name, *sorted(affected[outcome](name))):
            previous = conclusions.get(other)
            if previous is not None and previous.word != outcome:
                raise Contradiction(
                    f"{name} is {outcome}, which implies that {other} is too, but {previous.because} is {previous.word}: "
                    f"one of the two checkers is wrong, {_checker(name)} or {_checker(previous.because)}"
                )
            if previous is None or other == name:
                conclusions[other] = Conclusion(outcome, name)
    return {name: conclusions[name] for name in MODELS if name in conclusions}


def _checker(name: str) -> str:
    return f"that of {name} ({MODELS[name].checker or 'no checker'})"


class Frontier(msgspec.Struct, frozen=True):
    """The weakest models that a history violates, and the strongest that it satisfies."""

    refuted: tuple[str, ...]
    upheld: tuple[str, ...]


def frontier(conclusions: Mapping[str, Conclusion]) -> Frontier:
    refuted = {name for name, conclusion in conclusions.items() if conclusion.word == "refuted"}
    upheld = {name for name, conclusion in conclusions.items() if conclusion.word == "upheld"}
    return Frontier(
        refuted=tuple(name for name in MODELS if name in refuted and not weaker(name) & refuted),
        upheld=tuple(name for name in MODELS if name in upheld and not stronger(name) & upheld),
    )
