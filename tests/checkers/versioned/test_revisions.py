"""`versioned-kv` is decided in the order of its revisions, and the verdict is that of a search through all orders."""

from __future__ import annotations

import json
from random import Random
from typing import Any

import pytest
from msgspec.structs import replace
from versioned_stores import BUGS, has_order, store_history

from upheld import History, Refuted, Undecided, Upheld, Verdict, check_linearizability, parse
from upheld.checkers.linearizability.witness import find_witness_error
from upheld.checkers.versioned.check import RevisionChecker
from upheld.checkers.versioned.operations import parse_operations
from upheld.checkers.versioned.search import Search
from upheld.checkers.versioned.timeline import Timeline
from upheld.histories.errors import MalformedHistory
from upheld.histories.event import MISSING, Event, Kind
from upheld.histories.header import Header
from upheld.histories.values import freeze, thaw
from upheld.specs.objects import VersionedKeyValue

Step = tuple[str, Any, Any, Any]
"""An action, a key, an argument and a result. A result of `...` makes the operation indeterminate."""


def sequential(*steps: Step, model: str | None = "versioned-kv") -> History:
    events = []
    for process, (action, key, argument, result) in enumerate(steps):
        common: dict[str, Any] = {"process": process, "action": action, "key": key}
        kind, value = (Kind.INFO, MISSING) if result is ... else (Kind.OK, freeze(result))
        events += [Event(kind=Kind.INVOKE, value=freeze(argument), **common), Event(kind=kind, value=value, **common)]
    return History.of_events(events, header=Header(model=model))


def kind_of(verdict: Verdict) -> str:
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else type(verdict).__name__.lower()


def put(key: str, value: Any, revision: int | None, **more: Any) -> Step:
    return "put", key, {"value": value, **more}, ... if revision is None else {"revision": revision}


def get(key: str, value: Any, modified: int, revision: int, /, **argument: Any) -> Step:
    return "get", key, argument, {"value": value, "mod_revision": modified, "revision": revision}


def event(key: str, value: Any, revision: int, **more: Any) -> dict[str, Any]:
    return {"type": "put", "key": key, "value": value, "revision": revision, **more}


def watch(*events: dict[str, Any], key: str = "", start: int = 2, **more: Any) -> Step:
    return "watch", key, {"prefix": True, "revision": start, "stream": 1}, {"events": events, **more}


WRITES = (put("a", 1, 2), put("b", 2, 3), put("a", 3, 4))
A1, B2, A3 = event("a", 1, 2), event("b", 2, 3), event("a", 3, 4)
BOTH: Step = (
    "txn",
    None,
    {"then": [{"f": "put", "key": "a", "value": 1}, {"f": "put", "key": "b", "value": 1}]},
    {"revision": 2},
)
GRANT: Step = ("grant", None, {"lease": 7}, {"revision": 1})
COMPACT: Step = ("compact", None, {"revision": 4}, None)

CASES: dict[str, tuple[str, tuple[Step, ...]]] = {
    "read of the last write": ("upheld", (*WRITES, get("a", 3, 4, 4))),
    "read of an old revision": ("upheld", (*WRITES, get("a", 1, 2, 4, revision=3))),
    "store that starts at a later revision": ("upheld", (put("a", 1, 900), get("a", 1, 900, 900))),
    "indeterminate write in a gap": ("upheld", (put("a", 1, 2), put("b", 2, None), put("a", 3, 4))),
    "gap without a write": ("revision-gap", (put("a", 1, 2), put("a", 3, 4))),
    "falling revision": ("stale-revision", (*WRITES, get("a", 1, 2, 3))),
    "stale entry": ("stale-read", (*WRITES, get("a", 1, 2, 4))),
    "new entry at an old revision": ("future-read", (*WRITES, get("a", 3, 4, 4, revision=3))),
    "revision of two writes": ("duplicate-revision", (put("a", 1, 2), put("b", 1, 2))),
    "outdated condition": ("lost-update", (*WRITES, put("a", 4, 5, **{"if": {"mod_revision": 2}}))),
    "true condition that fails": (
        "impossible-result",
        (*WRITES, ("put", "a", {"value": 4, "if": {"mod_revision": 4}}, {"succeeded": False, "revision": 4})),
    ),
    "indeterminate write with a false condition": (
        "impossible-write",
        (put("a", 1, 2), put("a", 2, None, **{"if": {"version": 9}}), get("a", 2, 3, 3)),
    ),
    "half a transaction": ("impossible-result", (BOTH, get("b", None, 0, 2))),
    "range without a key": ("lost-write", (*WRITES, ("range", "b", None, {"entries": [], "revision": 4}))),
    "count of a limited range": ("impossible-result", (*WRITES, ("range", "a", {"limit": 1}, {"count": 1}))),
    "count of a range delete": ("upheld", (*WRITES, ("delete", "", {"prefix": True}, {"deleted": 2, "revision": 5}))),
    "wrong previous value": ("impossible-result", (*WRITES, ("put", "a", 4, {"previous": 1, "revision": 5}))),
    "read below a compaction": ("impossible-result", (*WRITES, COMPACT, get("a", 1, 2, 4, revision=3))),
    "refused read below a compaction": (
        "upheld",
        (*WRITES, (*COMPACT[:3], ...), ("get", "a", {"revision": 3}, {"error": "compacted"})),
    ),
    "key that goes with its lease": (
        "upheld",
        ((*GRANT[:3], ...), put("a", 1, 2, lease=7), ("revoke", None, 7, ...), get("a", None, 0, 3)),
    ),
    "key that outlives its lease": (
        "impossible-result",
        (GRANT, put("a", 1, 2, lease=7), ("revoke", None, 7, {"revision": 3}), get("a", 1, 2, 3)),
    ),
    "value that nobody wrote": ("thin-air-read", (get("a", 1, 1, 1),)),
    "complete stream": ("upheld", (*WRITES, watch(A1), watch(progress=2), watch(B2, A3, progress=4))),
    "stream that ends early": ("upheld", (*WRITES, watch(A1))),
    "stream that starts at its first event": ("upheld", (*WRITES, watch(B2, A3, start=0))),
    "stream of a prefix": ("upheld", (*WRITES, watch(A1, A3, key="a"))),
    "event of an indeterminate write": ("upheld", (put("a", 1, None), watch(A1))),
    "dropped event": ("watch-missing-event", (*WRITES, watch(A1), watch(A3))),
    "dropped first event": ("watch-missing-event", (*WRITES, watch(B2, A3))),
    "progress past an event": ("watch-missing-event", (*WRITES, watch(A1), watch(progress=3))),
    "event after progress": ("watch-progress", (*WRITES, watch(A1, progress=3), watch(B2))),
    "repeated event": ("watch-duplicate", (*WRITES, watch(A1), watch(A1))),
    "reordered events": ("watch-order", (*WRITES, watch(A1, A3, B2))),
    "event of another key": ("watch-filter", (*WRITES, watch(A1, B2, key="a"))),
    "event before the start": ("watch-filter", (*WRITES, watch(A1, start=3))),
    "split revision": ("watch-split-revision", (BOTH, watch(A1), watch(event("b", 1, 2)))),
    "event with another value": ("conflicting-revision", (*WRITES, watch(event("a", 9, 2)))),
    "event before its write": ("stale-revision", (watch(A1), put("a", 1, 2))),
    "wrong create flag": ("impossible-result", (*WRITES, watch(A1, B2, A3 | {"created": True}))),
    "wrong previous entry": ("impossible-result", (*WRITES, watch(A1, B2, A3 | {"previous": {"value": 2}}))),
    "unknown field of a result": ("undecided", (("put", "a", 1, {"revision": 2, "term": 1}),)),
    "expiry time that may explain a loss": ("undecided", (put("a", 1, 2, ttl=5), get("a", None, 0, 3))),
}


@pytest.mark.sampled
@pytest.mark.parametrize("name", CASES)
def test_verdict(name: str) -> None:
    expected, steps = CASES[name]
    verdict = check_linearizability(sequential(*steps))
    assert kind_of(verdict) == expected, verdict
    if isinstance(verdict, Refuted) and verdict.anomaly.history is not None:
        assert kind_of(check_linearizability(verdict.anomaly.history)) == expected


def test_explanation_states_the_violation_and_shows_both_writes() -> None:
    verdict = check_linearizability(sequential(*WRITES, get("a", 1, 2, 4)))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[0] == (
        'According to the get of process 3, key "a" had value 1 and mod_revision 2 at revision 4, '
        'but key "a" was set to 3 at revision 4.'
    )
    assert [each.process for each in verdict.anomaly.operations] == [0, 2, 3]


def test_model_is_guessed_from_the_results() -> None:
    verdict = check_linearizability(sequential(*WRITES, watch(A1, A3), model=None))
    assert (verdict.model, kind_of(verdict)) == ("versioned-kv", "watch-missing-event")


@pytest.mark.parametrize(
    ("step", "message"),
    [
        pytest.param(("put", "a", {"lease": 1}, None), 'a put needs a "value"', id="put without a value"),
        pytest.param(("txn", None, {"then": [{"f": "swap"}]}, {}), 'a step needs an "f"', id="unknown step"),
        pytest.param(("range", "a", {"limit": "2"}, {}), "limit must be a non-negative integer", id="limit as text"),
        pytest.param(("put", "a", 1, {"revision": "2"}), "revision must be an integer", id="revision as text"),
        pytest.param(("watch", "a", None, {"events": [{"key": "a"}]}), "an event needs", id="incomplete event"),
    ],
)
def test_malformed_operation_is_located(step: Step, message: str) -> None:
    with pytest.raises(MalformedHistory, match=f"line [12].*{message}"):
        check_linearizability(sequential(step))


def test_history_without_results_is_vacuous() -> None:
    verdict = check_linearizability(parse(f"0 invoke put {json.dumps(1)}\n0 ok put"), "versioned-kv")
    assert isinstance(verdict, Undecided)
    assert verdict.is_vacuous


@pytest.mark.parametrize(
    ("name", "expected"),
    [
        ("value that nobody wrote", "undecided"),
        ("count of a limited range", "undecided"),
        ("stale entry", "stale-read"),
    ],
)
def test_unknown_start_excuses_only_what_it_may_explain(name: str, expected: str) -> None:
    assert kind_of(RevisionChecker(outside="start").check(sequential(*CASES[name][1]))) == expected


def test_step_limit_gives_a_next_step() -> None:
    verdict = RevisionChecker(steps_max=2).check(sequential(*WRITES))
    assert isinstance(verdict, Undecided)
    assert "--steps" in verdict.reason


def perturbed(history: History, rng: Random) -> History:
    """Return the history with some optional fields of results left out, and maybe with one number changed."""
    events, omitted = list(history), rng.choice((0, 0, 0.5))
    results = {at: thaw(each.value) for at, each in enumerate(events) if each.kind is Kind.OK}
    for result in results.values():
        for name in ("revision", "mod_revision", "version", "deleted"):
            if rng.random() < omitted:
                result.pop(name, None)
    records = [record for each in results.values() for record in (each, *each.get("entries", each.get("events", ())))]
    numbers = [(record, name) for record in records for name, value in record.items() if type(value) is int]
    if numbers and rng.random() < 0.6:
        record, name = rng.choice(numbers)
        record[name] = max(record[name] + rng.choice((-1, 1)), 0)
    for at, result in results.items():
        events[at] = replace(events[at], value=freeze(result))
    return History.of_events(events, header=history.header)


@pytest.mark.parametrize(
    "seeds", [pytest.param(range(300), id="some"), pytest.param(range(300, 6000), id="many", marks=pytest.mark.long)]
)
@pytest.mark.slow
def test_verdict_agrees_with_brute_force(seeds: range) -> None:
    for seed in seeds:
        rng = Random(seed)
        bug, timeouts = rng.choice((*BUGS, *[""] * len(BUGS))), rng.choice((0, 0.2, 0.5))
        history = store_history(seed, rng.randint(3, 10), bug=bug, keys=2, timeouts=timeouts, values=rng.choice((0, 2)))
        history = perturbed(history, rng)
        verdict = RevisionChecker().check(history)
        assert not isinstance(verdict, Undecided) or verdict.is_vacuous, seed
        assert isinstance(verdict, Refuted) != has_order(history, VersionedKeyValue()), seed


@pytest.mark.slow
@pytest.mark.parametrize("watches", [True, False])
@pytest.mark.parametrize("values", [0, 3])
@pytest.mark.sampled
def test_correct_store_is_upheld_with_a_witness(values: int, *, watches: bool) -> None:
    history = store_history(1, 500, clients=8, keys=10, values=values, watches=watches)
    verdict = check_linearizability(history)
    assert isinstance(verdict, Upheld), verdict
    assert verdict.evidence["pending_placed"]
    assert find_witness_error(verdict.witness, history, VersionedKeyValue()) is None


@pytest.mark.parametrize("bug", BUGS)
@pytest.mark.sampled
def test_broken_store_is_refuted_with_a_few_operations(bug: str) -> None:
    verdict = RevisionChecker().check(store_history(1, 600, bug=bug, clients=4, keys=5, timeouts=0.02))
    assert isinstance(verdict, Refuted), verdict
    assert len(verdict.anomaly.operations) <= 5


@pytest.mark.parametrize("operations", [200, 2000])
@pytest.mark.slow
def test_search_takes_a_few_steps_per_operation(operations: int) -> None:
    parsed, _ = parse_operations(store_history(2, operations, clients=8, keys=10), VersionedKeyValue())
    assert Search(parsed, Timeline(parsed), steps_max=2 * operations).run(1) is not None
