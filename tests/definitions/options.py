"""Every checker of reads and writes beside what brute force says, on the same history."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from random import Random
from typing import Final

from upheld.checkers.linearizability import LinearizabilityCheck
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous
from upheld.histories.history import History
from upheld.specs.consistency.lattice import Contradiction, propagate

from .agreement import CHECKERS, JUDGED
from .requests import Requests, TooMany, Way, allowed, history_of, is_clear, is_sane, side_by_side, told
from .wild import random_requests, random_way

OPTIONS: Final = ("plain", "initial", "start", "excerpt", "failed-cas", "nil-read", "time", "sessions", "all")
"""One option alone each, none, and any of them together."""
LINEARIZABLE: Final = "linearizable"
TOGETHER: Final = 50
"""How many histories are recorded and read in the same way, and judged side by side as far as that tells the same."""
ALONE_EVERY: Final = 25
"""Of so many one is judged by itself, whatever it is."""
_MODELS: Final = {"register": "cas-register", "map": "kv", "transactions": "multi-register"}


@dataclass(slots=True)
class Tally:
    """What came of many histories.

    Attributes:
        histories: how many were judged; `skipped` are those that may mean too many things for brute force.
        verdicts: how many were upheld or refuted, and how many undecided.
        contradictions: in how many histories the verdicts break an implication of the lattice.
        wrong: what was wrong, how often, and the smallest history that shows it.
    """

    histories: int = 0
    skipped: int = 0
    verdicts: Counter[str] = field(default_factory=Counter)
    contradictions: int = 0
    wrong: dict[str, tuple[int, str]] = field(default_factory=dict)

    @property
    def disagreements(self) -> int:
        return sum(times for times, _ in self.wrong.values())

    def note(self, what: str, history: str, times: int = 1) -> None:
        before, smallest = self.wrong.get(what, (0, history))
        self.wrong[what] = before + times, min(smallest, history, key=len)

    def count(self, verdicts: dict[str, Verdict], times: int = 1) -> None:
        open_ones = sum(isinstance(each, Undecided) for each in verdicts.values())
        self.verdicts.update(decided=times * (len(verdicts) - open_ones), undecided=times * open_ones)

    def add(self, other: Tally) -> None:
        self.histories += other.histories
        self.skipped += other.skipped
        self.verdicts += other.verdicts
        self.contradictions += other.contradictions
        for what, (times, history) in other.wrong.items():
            self.note(what, history, times)


def tally(option: str, seed: object, count: int) -> Tally:
    """So many random histories under an option; the same for the same seed."""
    random, found = Random(f"{option} {seed}"), Tally()
    while count > 0:
        way = random_way(random, option)
        histories = [random_requests(random, way) for _ in range(min(count, TOGETHER))]
        try:
            _compare_many(histories, way, found)
        except Exception as problem:  # noqa: BLE001  # whatever a checker raises is wrong, and the others are to be judged all the same
            found.note(f"a checker raises {problem!r}", next(_raising(histories, way), told(histories[0], way)))
        count -= TOGETHER
    return found


def _raising(histories: Iterable[Requests], way: Way) -> Iterator[str]:
    """The histories that no checker may raise anything for, and one does."""
    for requests in histories:
        try:
            dict(_verdicts(history_of(requests, way), way))
        except Exception:  # noqa: BLE001  # see above
            yield told(requests, way)


def _compare_many(histories: Sequence[Requests], way: Way, found: Tally) -> None:
    """Some are judged by themselves. Of the others, those of which brute force says the same are judged as one history.

    Nothing in one of them says anything of another, so a model allows them together exactly when it allows each. What brute
    force refuses, or allows only since a key began with what was written later, is judged by itself in each.
    """
    alike: dict[tuple[str, ...], list[Requests]] = {}
    for number, requests in enumerate(histories):
        truth = _truth(requests, way, found)
        if truth is None:
            continue
        if number % ALONE_EVERY == 0 or not is_clear(requests, way):
            compare(requests, way, truth, found)
            continue
        simply = truth if way.outside == "nothing" else allowed(requests, way._replace(began_strange=True))
        if by_itself := [name for name, holds in simply.items() if not holds]:
            verdicts = dict(_verdicts(history_of(requests, way), way, by_itself))
            _note(verdicts, truth, requests, way, found)
        alike.setdefault(tuple(name for name, holds in simply.items() if holds), []).append(requests)
    for names, some in alike.items():
        _compare_together(some, names, way, found)


def _compare_together(histories: Sequence[Requests], names: Collection[str], way: Way, found: Tally) -> None:
    """Judge these as one history, and each by itself where that is refuted, or where nobody can tell."""
    verdicts = dict(_verdicts(history_of(side_by_side(histories), way), way, names))
    doubtful = {name for name, each in verdicts.items() if not (isinstance(each, Upheld) or is_vacuous(each))}
    if len(histories) == 1:
        _note(verdicts, dict.fromkeys(names, True), histories[0], way, found)
        return
    found.count({name: each for name, each in verdicts.items() if name not in doubtful}, len(histories))
    for requests in histories if doubtful else ():
        _compare_together([requests], doubtful, way, found)


def _truth(requests: Requests, way: Way, found: Tally) -> dict[str, bool] | None:
    """What brute force says; None where there is too much to try."""
    try:
        truth = allowed(requests, way)
    except TooMany:
        found.skipped += 1
        return None
    found.histories += 1
    return truth


def compare(requests: Requests, way: Way, truth: dict[str, bool], found: Tally) -> None:
    """Judge one history by itself with all there is: every checker, the witnesses, and what follows from what."""
    history = history_of(requests, way)
    verdicts = dict(_verdicts(history, way))
    _note(verdicts, truth, requests, way, found)
    for what in _broken(verdicts, history):
        found.note(what, told(requests, way))
    words = {
        name: "upheld" if isinstance(each, Upheld) else "refuted"
        for name, each in verdicts.items()
        if not isinstance(each, Undecided)
    }
    try:
        propagate(words)
    except Contradiction:
        found.contradictions += 1


def _note(verdicts: dict[str, Verdict], truth: dict[str, bool], requests: Requests, way: Way, found: Tally) -> None:
    found.count(verdicts)
    for what in _lies(verdicts, truth, way, sane=is_sane(requests, way)):
        found.note(what, told(requests, way))


def _verdicts(
    history: History, way: Way, wanted: Collection[str] = (*JUDGED, LINEARIZABLE)
) -> Iterator[tuple[str, Verdict]]:
    for decide, names in CHECKERS.values():
        if asked := [name for name in names if name in wanted]:
            yield from decide(history, asked, outside=way.outside).items()
    if LINEARIZABLE in wanted:
        yield LINEARIZABLE, LinearizabilityCheck(_MODELS[way.kind], outside=way.outside).check(history)


def _lies(verdicts: dict[str, Verdict], truth: dict[str, bool], way: Way, *, sane: bool) -> Iterator[str]:
    """What is upheld though nothing explains it, or refuted though something does.

    In an excerpt others may have written anything, so that only a transaction that contradicts itself is wrong for certain.
    A safe register may well contradict itself within one, as long as somebody writes.
    """
    for name, verdict in verdicts.items():
        if name == "register.safe" and not sane:
            continue
        explained = sane if way.outside == "anything" else truth[name]
        if isinstance(verdict, Upheld) and not truth[name]:
            yield f"{name} is upheld, and nothing explains it"
        elif isinstance(verdict, Refuted) and explained:
            yield f"{name} is refuted, and something explains it"


def _broken(verdicts: dict[str, Verdict], history: History) -> Iterable[str]:
    """Witnesses that do not stand."""
    for name, verdict in verdicts.items():
        if isinstance(verdict, Upheld) and hasattr(verdict.witness, "recheck"):
            try:
                verdict.witness.recheck(history)
            except Exception as problem:  # noqa: BLE001  # whatever it raises, the witness does not stand
                yield f"{name}: the witness does not stand ({type(problem).__name__})"
