"""Simulated lists and text, in all units of position and forms of delete: no correct one is refuted.

Updates arrive in any order, some time out, and values repeat. The replicas share no code with the checkers.
"""

from __future__ import annotations

from collections.abc import Callable
from dataclasses import dataclass, field
from fractions import Fraction
from random import Random
from typing import Any, NamedTuple

import pytest

from upheld import Event, History, Kind
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name
from upheld.histories.event import MISSING
from upheld.histories.values import freeze

REPLICAS = 3


class Update(NamedTuple):
    """An inserted element if it has a value, and otherwise a delete. `place` is its position."""

    number: int
    place: Any
    value: Any
    seen: frozenset[int]
    clock: tuple[int, int]


@dataclass
class Run:
    rng: Random
    has: list[dict[int, Update]] = field(default_factory=lambda: [{} for _ in range(REPLICAS)])
    log: list[Update] = field(default_factory=list)
    events: list[Event] = field(default_factory=list)

    def apply(self, replica: int, place: Any, value: Any, seen: frozenset[int] = frozenset()) -> None:
        here = self.has[replica]
        clock = 1 + max((each.clock[0] for each in here.values()), default=0), replica
        self.log.append(Update(len(self.log), place, value, seen, clock))
        here[len(self.log) - 1] = self.log[-1]

    def record(self, replica: int, action: str, *, kind: Kind = Kind.OK, **values: Any) -> None:
        for each, name in ((Kind.INVOKE, "argument"), (kind, "result")):
            value = freeze(values[name]) if name in values and each is not Kind.INFO else MISSING
            process = len(self.events) // 2
            self.events.append(Event(process=process, kind=each, action=action, value=value, node=f"n{replica}"))

    def history(self, edit: Callable[[int, Kind], None], read: Callable[[int], None]) -> History:
        rng, writers = self.rng, self.rng.choice((1, REPLICAS, REPLICAS))
        for _ in range(rng.randrange(2, 25)):
            edit(rng.randrange(writers), Kind.INFO if rng.random() < 0.05 else Kind.OK)
            for update in rng.sample(self.log, min(len(self.log), rng.choice((0, 0, 2, 99)))):
                self.has[rng.randrange(REPLICAS)][update.number] = update
            if rng.random() < 0.6:
                read(rng.randrange(REPLICAS))
        self.events += [
            Event(process="phases", kind=Kind.INFO, action=each) for each in ("heal", "quiet", "final", "x")
        ]
        for replica in range(REPLICAS):
            self.has[replica] |= {each.number: each for each in self.log}
            read(replica)
        return History.of_events(each for each in self.events if each.action != "x")


# --- lists: each function returns the elements, given the updates in order of arrival


def ordered(updates: list[Update]) -> list[Update]:
    deleted = {number for each in updates if not each.value for number in each.seen}
    return sorted((each for each in updates if each.value and each.number not in deleted), key=lambda each: each.place)


def drops_early_deletes(updates: list[Update]) -> list[Update]:
    arrived = [{each.number for each in updates[:at]} for at in range(len(updates))]
    return ordered([each._replace(seen=each.seen & before) for each, before in zip(updates, arrived, strict=True)])


def never_deletes(updates: list[Update]) -> list[Update]:
    return ordered([each for each in updates if each.value])


def loses_concurrent_inserts(updates: list[Update]) -> list[Update]:
    return [
        each for each in ordered(updates) if each.clock >= max(o.clock for o in updates if o.clock[0] == each.clock[0])
    ]


def duplicates(updates: list[Update]) -> list[Update]:
    return ordered(updates + [each for each in updates if each.number == 3])


def run_list(semantics: Callable[[list[Update]], list[Update]], seed: int) -> History:
    """The seed also chooses text or a list, the unit of positions, and the form of deletes."""
    run = Run(rng := Random(seed))
    is_text, form = rng.random() < 0.5, rng.choice(("count", "end", "clamped", "result", "named"))
    encoding = rng.choice(("utf-8", "utf-16-le", "utf-32-le")) if is_text else "utf-32-le"

    def size(elements: list[Update]) -> int:
        return len("".join(each.value for each in elements).encode(encoding)) // len("a".encode(encoding))

    def content(values: list[str]) -> Any:
        return "".join(values) if is_text else values

    def edit(replica: int, kind: Kind) -> None:
        shown = semantics([*run.has[replica].values()])
        if shown and rng.random() < 0.3:
            at, count = rng.randrange(len(shown)), rng.randrange(1, 4)
            start, gone = size(shown[:at]), shown[at : at + count]
            run.apply(replica, None, None, frozenset(each.number for each in gone))
            removed = content([each.value for each in gone])
            last = {"end": start + size(gone), "clamped": size(gone) + count - len(gone), "named": removed}
            results = {"result": removed} if form == "result" else {}
            run.record(replica, "delete", kind=kind, argument=[start, last.get(form, size(gone))], **results)
            return
        at, values = rng.randrange(len(shown) + 1), rng.choices("abcdé日🙂", k=rng.randrange(1, 3))
        low, high = shown[at - 1].place if at else Fraction(0), shown[at].place if at < len(shown) else Fraction(1)
        for value in values:
            low += (high - low) * Fraction(rng.randrange(1, 10**9), 10**9)
            run.apply(replica, low, value)
        run.record(replica, "insert", kind=kind, argument=[size(shown[:at]), content(values)])

    def read(replica: int) -> None:
        run.record(replica, "read", result=content([each.value for each in semantics([*run.has[replica].values()])]))

    return run.history(edit, read)


def verdict_on(semantics: Any, seed: int) -> str:
    return verdict_name(assess(run_list(semantics, seed), consistency="eventual").verdict)


def test_correct_replicas_are_never_refuted(seeds) -> None:
    for seed in seeds(50, 2_000):
        assert verdict_on(ordered, seed) != "refuted", seed


def test_correct_replicas_are_rarely_undecided() -> None:
    assert sum(verdict_on(ordered, seed) == "upheld" for seed in range(20)) >= 19


@pytest.mark.sampled
@pytest.mark.parametrize("semantics", [drops_early_deletes, never_deletes, loses_concurrent_inserts, duplicates])
def test_broken_replicas_are_refuted(semantics: Any) -> None:
    assert "refuted" in (verdict_on(semantics, seed) for seed in range(40))
