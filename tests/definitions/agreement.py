"""The checkers that are held to the definitions, and a list of where they differ.

Checkers are those that the lattice names, so that a new one is held to this at once.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Mapping
from importlib import import_module
from typing import Final

from upheld.checkers.verdict import Verdict, verdict_name
from upheld.histories.history import History
from upheld.specs.consistency.models import MODELS

from .models import DEFINITIONS
from .small import Small, told

Decide = Callable[..., Mapping[str, Verdict]]


def checkers() -> dict[str, tuple[Decide, list[str]]]:
    """Every checker that decides models which are defined here, with those."""
    found: dict[str, tuple[Decide, list[str]]] = {}
    for name in DEFINITIONS:
        module = MODELS[name].checker
        decide = module and getattr(import_module(f"upheld.checkers.{module}"), "decide", None)
        if decide:
            found.setdefault(module, (decide, []))[1].append(name)
    return found


CHECKERS: Final = checkers()
JUDGED: Final = [name for _, names in CHECKERS.values() for name in names]
DECIDES: Final = {name: decide for decide, names in CHECKERS.values() for name in names}


def verdicts_on(history: History, names: Collection[str] = tuple(JUDGED)) -> dict[str, Verdict]:
    verdicts: dict[str, Verdict] = {}
    for decide, judged in CHECKERS.values():
        if wanted := [name for name in judged if name in names]:
            verdicts |= decide(history, wanted)
    return verdicts


def words_on(history: History) -> dict[str, str]:
    return {name: verdict_name(verdict) for name, verdict in verdicts_on(history).items()}


class Broken:
    """What laws were broken, each with the smallest history that shows it."""

    def __init__(self) -> None:
        self.shown: dict[tuple[str, str], Small] = {}
        self.times: Counter[tuple[str, str]] = Counter()

    def note(self, name: str, what: str, ops: Small) -> None:
        self.times[name, what] += 1
        known = self.shown.setdefault((name, what), ops)
        if len(ops) < len(known):
            self.shown[name, what] = ops

    def expect(self, holds: object, name: str, what: str, ops: Small) -> None:
        if not holds:
            self.note(name, what, ops)

    def none(self) -> None:
        assert not self.shown, "\n\n".join(
            f"{name}: {what} ({self.times[name, what]} times)\n{told(ops)}"
            for (name, what), ops in sorted(self.shown.items())
        )
