"""Checkers of causality, sessions, views and staleness agree with the definitions, and what they show can be checked.

First the definitions themselves: what they take for granted, against true enumeration. Then the checkers: on every history of
a few operations, and on random ones. Checkers are those that the lattice names, so that a new one is held to this at once.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from collections.abc import Callable, Iterable, Iterator
from importlib import import_module
from itertools import chain, islice, product
from random import Random
from typing import Any, Final, TypeAlias

import pytest
from sampling import BASE_SEED, PROFILE, SCALE, scale, until

from upheld.checkers.assess import assess
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, describe, is_vacuous, verdict_name
from upheld.histories.history import History
from upheld.specs.consistency.lattice import propagate, refuting
from upheld.specs.consistency.models import MODELS

agreement = import_module("definitions.agreement")
enumerated = import_module("definitions.enumerate")
executions = import_module("definitions.executions")
models = import_module("definitions.models")
small = import_module("definitions.small")
transactions = import_module("definitions.transactions")

Broken, DECIDES, JUDGED, CHECKERS = agreement.Broken, agreement.DECIDES, agreement.JUDGED, agreement.CHECKERS
verdicts_on, words_on = agreement.verdicts_on, agreement.words_on

LONG: Final = PROFILE == "long"
SHARDS: Final = max(1, scale(0, 32))
STRIDE: Final = math.ceil(100 / max(SCALE, 0.1)) if LONG else 1
"""Below its full size, the long profile takes one in so many enumerated histories. The seed selects which."""
RANDOM_HISTORIES: Final = scale(96, 16_000)
"""Alone, against all models; a quarter as many for each of the laws whose histories are judged several times."""
MANY_HISTORIES: Final = scale(480, 1_000_000)
TOGETHER: Final = 64
"""How many are judged side by side."""

shards = pytest.mark.parametrize("shard", range(SHARDS))
Small: TypeAlias = tuple[Any, ...]
Record = Callable[[str, object], None]
OUTSIDE: Final = ("nothing", "start", "anything")
ODD: Final = frozenset({"thin-air-read", "own-future-read"})
"""What no model allows that asks where a value came from."""


def part(histories: Iterable[Small], shard: int) -> Iterator[Small]:
    """The part of these that this shard looks at."""
    return islice(histories, shard * STRIDE + BASE_SEED % STRIDE, None, SHARDS * STRIDE)


def every(sizes: Iterable[int]) -> Iterator[Any]:
    return chain.from_iterable(map(enumerated.every_history, sizes))


# --- the definitions


def test_every_history_is_enumerated_once() -> None:
    for operations, count in enumerated.COUNTS.items():
        if operations < 5 or LONG:
            found = list(enumerated.every_history(operations))
            assert len(found) == len(set(found)) == count


def test_no_history_is_forgotten() -> None:
    """Against all deeds in all sessions, without a thought of symmetry."""
    deeds = [
        enumerated.Deed(*deed) for deed in product((False, True), (0, 1), (0, 1, 2)) if not (deed[0] and not deed[2])
    ]
    found = set()
    for chosen, owners in product(product(deeds, repeat=3), product(range(3), repeat=3)):
        written = [deed[1:] for deed in chosen if deed.is_write]
        read = {deed[1:] for deed in chosen if not deed.is_write and deed.value}
        if len(set(written)) == len(written) and read <= set(written):
            sessions = [tuple(deed for deed, owner in zip(chosen, owners, strict=True) if owner == s) for s in range(3)]
            found.add(enumerated.canonical(tuple(filter(None, sessions))))
    assert found == set(enumerated.every_history(3))


def test_partial_orders_are_all_there_are() -> None:
    """Labelled strict partial orders, sequence A001035 of the encyclopedia of integer sequences."""
    for size, count in enumerate((1, 1, 3, 19, 219, 4231)):
        found = list(small.partial_orders((0,) * size))
        assert len(found) == len(set(found)) == count
        assert all(small.closed(order) == order and small.is_acyclic(order) for order in found)


@shards
def test_what_definitions_leave_out_does_not_matter(shard: int, record_property: Record) -> None:
    """The least visibility, the least causal order and the absence of cycles decide as trying everything does."""
    count, broken = 0, Broken()
    for ops in part(_at_times(every(range(1, 6 if LONG else 4)), of_all=4 if LONG else 3), shard):
        count += 1
        for facts in small.settled(ops):
            for name, definition in models.BY_EVERYTHING.items():
                broken.expect(definition(facts) == models.DEFINITIONS[name](facts), name, "another verdict", ops)
    record_property("histories: definitions", count)
    broken.none()


def _at_times(histories: Iterable[Any], *, of_all: int) -> Iterator[Small]:
    """Each at some time; those of so many operations at all times."""
    for sessions in histories:
        if sum(map(len, sessions)) < of_all:
            yield from enumerated.at_every_time(sessions)
        else:
            yield enumerated.at_some_time(sessions)


# --- the checkers


@shards
@pytest.mark.slow
def test_checkers_and_definitions_agree_on_every_small_history(shard: int, record_property: Record) -> None:
    """In the long run all of up to 5 operations, those of up to 4 at all times, those of up to 4 with pending writes."""
    count, broken = 0, Broken()
    for ops in part(_all_small(), shard):
        count += 1
        _agree(ops, small.history_of(ops), broken)
    record_property("histories: checkers, every one", count)
    broken.none()


def _all_small() -> Iterator[Small]:
    largest = 4 if LONG else 2
    yield from _at_times(every(range(1, largest + 2)), of_all=largest + 1)
    for sessions in every(range(1, largest + 1)):
        yield from enumerated.with_pending(enumerated.at_some_time(sessions))


@shards
def test_checkers_and_definitions_agree_on_random_histories(shard: int, record_property: Record, size) -> None:
    random, broken, words = Random(f"agree {BASE_SEED + shard}"), Broken(), Counter[tuple[str, str]]()
    refutable = [name for name in JUDGED if not name.startswith(NEVER_REFUTED)]

    def is_covered() -> bool:
        return all(words[name, "upheld"] and words[name, "refuted"] for name in refutable)

    for _ in until(range(size(RANDOM_HISTORIES) // SHARDS), is_covered):
        ops = enumerated.random_history(random)
        words.update(
            (name, verdict_name(verdict)) for name, verdict in _agree(ops, small.history_of(ops), broken).items()
        )
    record_property("histories: checkers, random", size(RANDOM_HISTORIES) // SHARDS)
    broken.none()


NEVER_REFUTED: Final = ("session.monotonic-writes", "register.t-visible")
"""What no history of single reads and writes refutes, and what holds for some bound where nothing else is wrong."""


def _agree(ops: Small, history: History, broken: Any) -> dict[str, Verdict]:
    verdicts: dict[str, Verdict] = verdicts_on(history)
    truth = models.allowed(ops, JUDGED)
    for name, verdict in verdicts.items():
        if isinstance(verdict, Undecided):
            broken.expect(verdict.is_vacuous and truth[name], name, f"undecided: {verdict.reason}", ops)
        elif isinstance(verdict, Upheld) != truth[name]:
            broken.note(name, f"is {verdict_name(verdict)}, and should not be", ops)
        elif name in models.BOUNDED and isinstance(verdict, Upheld):
            broken.expect(_is_least(name, ops, verdict), name, f"{dict(verdict.evidence)} is not the least bound", ops)
    try:
        propagate(
            {name: verdict_name(verdict) for name, verdict in verdicts.items() if not isinstance(verdict, Undecided)}
        )  # type: ignore[misc]  # a comprehension of the two words
    except AssertionError as problem:
        broken.note("lattice", str(problem), ops)
    return verdicts


def _is_least(name: str, ops: Small, verdict: Upheld) -> bool:
    told, least, definition = models.BOUNDED[name]
    bound = verdict.evidence[told]
    choices = [facts for facts in small.settled(ops) if facts.is_explained]
    return any(definition(facts, bound) for facts in choices) and (
        bound == least or not any(definition(facts, bound - 1) for facts in choices)
    )


@shards
@pytest.mark.slow
def test_checkers_and_definitions_agree_on_a_great_many_histories(shard: int, record_property: Record) -> None:
    random = Random(f"many {BASE_SEED + shard}")
    histories = (enumerated.random_history(random) for _ in range(MANY_HISTORIES // SHARDS))
    record_property("histories: checkers, a great many", _hold_to_definitions(histories))


@shards
@pytest.mark.slow
def test_checkers_and_definitions_agree_whatever_is_pending(shard: int, record_property: Record) -> None:
    """In the long run every history of 5 operations, with every choice of pending writes."""
    histories = map(enumerated.at_some_time, enumerated.every_history(5 if LONG else 3))
    pending = part(chain.from_iterable(map(enumerated.with_pending, histories)), shard)
    record_property("histories: checkers, every one with pending writes", _hold_to_definitions(pending))


def _hold_to_definitions(histories: Iterable[Small]) -> int:
    """How many there were; what models allow is judged side by side with more of the kind, what they refuse is judged alone.

    Of the models that refuse a history one is asked, another one each time.
    """
    count, broken = 0, Broken()
    allowed: defaultdict[tuple[str, ...], list[Small]] = defaultdict(list)
    for ops in histories:
        truth = models.allowed(ops, JUDGED)
        names = tuple(name for name in JUDGED if truth[name])
        allowed[names].append(ops)
        if len(allowed[names]) == TOGETHER:
            _allow_all(allowed.pop(names), names, broken)
        if refusing := [name for name in JUDGED if not truth[name]]:
            name = refusing[count % len(refusing)]
            verdict = _alone(name, ops)
            broken.expect(isinstance(verdict, Refuted), name, f"is {verdict_name(verdict)}, and should not be", ops)
        count += 1
    for names, left in allowed.items():
        _allow_all(left, names, broken)
    broken.none()
    return count


def _allow_all(histories: list[Small], names: tuple[str, ...], broken: Any) -> None:
    """That the checkers allow these together; otherwise one is noted that they do not allow alone, if there is one."""
    together = enumerated.side_by_side(histories)
    for name, verdict in verdicts_on(small.history_of(together), names).items():
        if not (isinstance(verdict, Upheld) or is_vacuous(verdict)):
            to_blame = (ops for ops in histories if isinstance(_alone(name, ops), Refuted))
            broken.note(name, f"is {verdict_name(verdict)}, and should not be", next(to_blame, together))


def _alone(name: str, ops: Small) -> Verdict:
    verdict: Verdict = DECIDES[name](small.history_of(ops), [name])[name]
    return verdict


@shards
def test_what_verdicts_show_can_be_checked(shard: int, record_property: Record, size) -> None:
    """A witness is re-checked; a counter-example is refuted by itself, by definition too, and needs all of its operations."""
    random, broken = Random(f"evidence {BASE_SEED + shard}"), Broken()
    for _ in range(size(RANDOM_HISTORIES) // SHARDS // 4):
        ops = enumerated.random_history(random)
        history = small.history_of(ops)
        for name, verdict in verdicts_on(history).items():
            if isinstance(verdict, Upheld):
                _recheck(name, verdict, history, ops, broken)
            elif isinstance(verdict, Refuted):
                _is_minimal(name, verdict, ops, broken)
    record_property("histories: evidence", size(RANDOM_HISTORIES) // SHARDS // 4)
    broken.none()


def _recheck(name: str, verdict: Upheld, history: History, ops: Small, broken: Any) -> None:
    try:
        verdict.witness.recheck(history)
    except Exception as problem:  # noqa: BLE001  # whatever it raises, the witness does not stand
        broken.note(name, f"the witness does not stand: {problem!r}", ops)


def _is_minimal(name: str, verdict: Refuted, ops: Small, broken: Any) -> None:
    kind, smallest = verdict.anomaly.kind, verdict.anomaly.history
    if smallest is None:
        broken.note(name, "no counter-example of its own", ops)
        return
    broken.expect(kind in refuting(name) or kind in ODD, name, f"{kind} refutes no model that it implies", ops)
    broken.expect(
        not models.allowed(small.small_of(smallest), [name])[name], name, f"{kind}: counter-example holds", ops
    )
    broken.expect(_kind(name, smallest) == kind, name, f"{kind}: counter-example is of another kind", ops)
    for each in smallest.operations:
        broken.expect(_kind(name, smallest.without([each])) != kind, name, f"{kind}: not minimal", ops)


def _kind(name: str, history: History) -> str | None:
    verdict = DECIDES[name](history, [name])[name]
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else None


@shards
def test_what_says_the_same_is_judged_the_same(shard: int, record_property: Record, size) -> None:
    """Names tell nothing; a pending write that nobody read tells nothing; judging one model or many is the same.

    In a safe register such a write does tell something: a read that overlaps any write may return anything.
    """
    random, broken = Random(f"same {BASE_SEED + shard}"), Broken()
    for _ in range(size(RANDOM_HISTORIES) // SHARDS // 4):
        ops = enumerated.random_history(random)
        verdicts = verdicts_on(small.history_of(ops))
        words = {name: verdict_name(verdict) for name, verdict in verdicts.items()}
        for what, alike in (
            ("renamed", enumerated.renamed(random, ops)),
            ("with an unread write", enumerated.with_unread_write(random, ops)),
        ):
            others = words_on(small.history_of(alike))
            for name in JUDGED:
                if name != "register.safe" or what == "renamed":
                    broken.expect(others[name] == words[name], name, f"{what}: another verdict", alike)
        alone = random.choice(JUDGED)
        told = describe(DECIDES[alone](small.history_of(ops), [alone])[alone])
        broken.expect(told == describe(verdicts[alone]), alone, "alone: another verdict", ops)
    record_property("histories: the same", size(RANDOM_HISTORIES) // SHARDS // 4)
    broken.none()


@shards
def test_what_is_not_known_refutes_nothing(shard: int, record_property: Record, size) -> None:
    """A part of a history: as if it were all, with keys that began with whatever suits the reads, and as an excerpt.

    As a part of all, values may come from nowhere. As an excerpt, it is upheld where the whole is.
    """
    random, broken = Random(f"outside {BASE_SEED + shard}"), Broken()
    for _ in range(size(RANDOM_HISTORIES) // SHARDS // 4):
        whole = enumerated.random_history(random)
        upheld = {name for name, told in words_on(small.history_of(whole)).items() if told == "upheld"}
        ops = tuple(op for op in whole if random.random() < 0.8)
        history, begun = small.history_of(ops), models.begun_somehow(ops)
        for decide, names in CHECKERS.values():
            as_all, of_start, as_excerpt = (decide(history, names, outside=known) for known in OUTSIDE)
            truth, truths = models.allowed(ops, names), [models.allowed(each, names) for each in begun]
            for name in names:
                broken.expect(isinstance(as_all[name], Refuted) != truth[name], name, "as all: another verdict", ops)
                is_allowed = any(each[name] for each in truths)
                # `begun_somehow` tries no initial value that is also written, which the checker cannot rule out.
                may_be_written = "was also written later" in getattr(of_start[name], "reason", "")
                agrees = may_be_written or isinstance(of_start[name], Refuted) != is_allowed
                broken.expect(agrees, name, "start: another verdict", ops)
                if name in upheld:
                    broken.expect(not isinstance(as_excerpt[name], Refuted), name, "excerpt: refuted", ops)
    record_property("histories: something unknown", size(RANDOM_HISTORIES) // SHARDS // 4)
    broken.none()


@shards
def test_checker_and_definition_agree_on_transactions(shard: int, record_property: Record) -> None:
    random, words, name = Random(f"transactions {BASE_SEED + shard}"), Counter[str](), "isolation.causal"
    decide = import_module(f"upheld.checkers.{MODELS[name].checker}").decide
    count = RANDOM_HISTORIES // SHARDS // 4
    for _ in until(range(count), lambda: min(words["upheld"], words["refuted"]) * 10 >= count):
        txns = transactions.random_transactions(random)
        history = transactions.history_of(txns)
        verdict = decide(history, [name])[name]
        words[verdict_name(verdict)] += 1
        expected = Upheld if transactions.is_causal(txns) else Refuted
        assert isinstance(verdict, expected), f"{expected.__name__} expected, {verdict}\n{transactions.told(txns)}"
        if isinstance(verdict, Upheld):
            verdict.witness.recheck(history)
        if not any(txn.reads and not txn.is_pending for txn in txns):  # `decide` leaves this rule to its callers
            assert is_vacuous(assess(history, consistency=name).verdict), transactions.told(txns)
    record_property("histories: transactions", words.total())
