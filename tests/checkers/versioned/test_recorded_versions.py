"""Histories that keep versions, ETags or conditions in extra fields, or whose writes return the previous value."""

from __future__ import annotations

from pathlib import Path
from random import Random
from typing import Any

import pytest
from msgspec.structs import replace
from versioned_stores import FIELDS, KEY_BUGS, has_order, key_history

from upheld import History, Refuted, Undecided, Upheld, check_linearizability, read_history
from upheld.checkers.inference.versions import infer_versioned
from upheld.checkers.inference.view import OperationView
from upheld.checkers.verdict import verdict_name
from upheld.checkers.versioned import registers
from upheld.checkers.versioned.layout import find_layout, records_of
from upheld.checkers.versioned.translation import Translator, register_form, rewrite
from upheld.histories.event import MISSING, Event, Kind
from upheld.histories.values import Map, freeze
from upheld.specs.generation.generator import generate
from upheld.specs.generation.options import GenerationOptions
from upheld.specs.objects import KeyValue, VersionedRegister

Events = list[Event]


def call(
    action: str, value: Any, result: Any, sent: Any, received: Any, *, key: str = "k", error: Any = None
) -> Events:
    """Return the events of an operation. It is indeterminate if the error is a timeout, and fails for any other."""
    kind = Kind.OK if error is None else Kind.INFO if error in {"timeout", "ErrMaybe"} else Kind.FAIL
    extras = [Map({name: freeze(each) for name, each in fields.items()}) for fields in (sent, received)]
    return [
        Event(process=0, kind=Kind.INVOKE, action=action, key=key, value=freeze(value), extra=extras[0]),
        Event(process=0, kind=kind, action=action, key=key, value=result, error=error, extra=extras[1]),
    ]


def history_of(*operations: Events) -> History:
    return History.of_events(replace(event, process=at) for at, events in enumerate(operations) for event in events)


def lab_put(value: str, version: int, error: str | None = None) -> Events:
    return call("put", value, MISSING, {"request": {"Version": version}}, {"response": {"Version": 0}}, error=error)


def lab_get(value: str | None, version: int) -> Events:
    return call("get", None, value, {"request": {"Version": 0}}, {"response": {"Version": version}})


def tag_put(value: str, tag: str | None, error: Any = None, **sent: str) -> Events:
    return call("PUT", value, MISSING, sent, {"etag": tag} if tag else {}, error=error)


def tag_get(value: str, tag: str) -> Events:
    return call("GET", None, value, {}, {"etag": tag})


def put(value: Any, key: str = "k", **received: Any) -> Events:
    return call("put", value, MISSING, {}, received, key=key)


def get(value: Any, key: str = "k", **received: Any) -> Events:
    return call("get", None, value, {}, received, key=key)


def write(action: str, value: Any, result: Any) -> Events:
    return call(action, value, result, {}, {})


CASES: dict[str, tuple[str, list[Events]]] = {
    "lab: refusal and maybe": (
        "upheld",
        [
            lab_get(None, 0),
            lab_put("a", 0),
            lab_put("b", 0, "ErrVersion"),
            lab_put("c", 1, "ErrMaybe"),
            lab_get("c", 2),
        ],
    ),
    "lab: two winners": ("refuted", [lab_put("a", 0), lab_put("b", 1), lab_put("c", 1)]),
    "lab: wrong refusal": ("refuted", [lab_put("a", 0), lab_put("b", 1, "ErrVersion")]),
    "lab: wrong ErrNoKey": ("refuted", [lab_put("a", 0), lab_put("b", 5, "ErrNoKey")]),
    "lab: put applied twice": ("refuted", [lab_put("a", 0), lab_put("b", 7, "ErrMaybe"), lab_get("a", 2)]),
    "lab: maybe with a false condition": ("refuted", [lab_put("a", 0), lab_put("b", 0, "ErrMaybe"), lab_get("b", 2)]),
    "etag: chain": (
        "upheld",
        [
            tag_put("a", '"x"', if_none_match="*"),
            tag_put("b", 'W/"y"', if_match="x"),
            tag_put("c", None, 412, if_match='"x"'),
            tag_get("b", "y"),
        ],
    ),
    "etag: hash that returns": (
        "upheld",
        [tag_put("a", "x"), tag_put("b", "y", if_match="x"), tag_put("a", "x"), tag_put("c", "z", if_match="x")],
    ),
    "etag: 409 shows nothing": (
        "upheld",
        [tag_put("a", "x"), tag_put("b", None, 409, if_match="x"), tag_get("a", "x")],
    ),
    "etag: lost update": (
        "refuted",
        [tag_put("a", "x"), tag_put("b", "y", if_match="x"), tag_put("c", "z", if_match="x")],
    ),
    "etag: lost update beside a timeout": (
        "refuted",
        [
            tag_put("a", "x"),
            tag_put("t", None, "timeout"),
            tag_put("b", "y", if_match="x"),
            tag_put("c", "z", if_match="x"),
        ],
    ),
    "etag: two creations": ("refuted", [tag_put("a", "x", if_none_match="*"), tag_put("b", "y", if_none_match="*")]),
    "etag: wrong 412": ("refuted", [tag_put("a", "x"), tag_put("b", None, 412, if_match="x")]),
    "etag: old tag with a new value": ("refuted", [tag_put("a", "x"), tag_put("b", "y"), tag_get("b", "x")]),
    "revision: falls": ("refuted", [put("a", revision=3), put("b", revision=2)]),
    "revision: two values": ("refuted", [put("a", revision=2), put("b", revision=3), get("a", revision=3)]),
    "version: another one for the same value": (
        "refuted",
        [put("a", version=1), put("b", version=2), get("b", version=3)],
    ),
    "version: starts at 0": ("upheld", [put("a", version=0), put("b", version=1), get("b", version=1)]),
    "previous: chain": ("upheld", [write("put", "a", None), write("put", "b", "a"), write("remove", None, "b")]),
    "previous: seen twice": ("refuted", [write("put", "a", None), write("put", "b", "a"), write("put", "c", "a")]),
    "previous: null for a present key": (
        "refuted",
        [write("put", 1, None), write("put", 2, 1), write("put", 3, MISSING)],
    ),
    "previous: getAndSet": ("refuted", [write("getAndSet", 1, None), write("getAndSet", 2, None)]),
    "previous: putIfAbsent": ("refuted", [write("put", 1, None), write("put", 2, 1), write("putIfAbsent", 3, None)]),
    "previous: only of deletes": (
        "upheld",
        [write("put", "a", None), write("put", "b", None), write("remove", None, "b")],
    ),
}


@pytest.mark.sampled
@pytest.mark.parametrize("name", CASES)
def test_verdict(name: str) -> None:
    expected, operations = CASES[name]
    verdict = check_linearizability(history_of(*operations))
    assert (verdict_name(verdict), verdict.model[:9]) == (expected, "versioned"), verdict
    assert not verdict.coverage.unchecked


@pytest.mark.parametrize(
    ("operations", "meaning", "is_lenient"),
    [
        pytest.param(
            [put(1, version=1), put(2, "j", version=1), put(3, version=2)], "rises by one", False, id="counter"
        ),
        pytest.param([put(1, version=5), put(2, "j", version=6), get(1, version=5)], "last write", False, id="key's"),
        pytest.param(
            [put(1, revision=5), put(2, "j", revision=6), get(1, revision=6)], "store-wide", False, id="store's"
        ),
        pytest.param([put(1, version=10), put(2, version=30), get(2, version=30)], "any amount", True, id="gaps"),
        pytest.param([put(1, revision=10), put(2, revision=30), get(2, revision=35)], "never falls", True, id="clock"),
        pytest.param([put(1, version=0), get(1, version=1), put(2, version=1)], "must match", False, id="condition"),
    ],
)
def test_upheld_meaning_is_named(operations: list[Events], meaning: str, *, is_lenient: bool) -> None:
    verdict = check_linearizability(history_of(*operations))
    assert isinstance(verdict, Upheld), verdict
    assert any("is treated as" in note and meaning in note for note in verdict.notes), verdict.notes
    assert any("is refuted if" in note for note in verdict.notes) == is_lenient


def test_counterexample_does_not_rest_on_omitted_puts(tmp_path: Path) -> None:
    options = GenerationOptions(model="versioned-register", operations=600, anomaly="stale-read", pending=0.02)
    (tmp_path / "generated.jsonl").write_bytes(b"".join(generate(options)))
    verdict = check_linearizability(read_history(tmp_path / "generated.jsonl"))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.operations[-1].invocation == 604, verdict  # the planted read


@pytest.mark.parametrize("start", [1, 7])
def test_versions_count_from_the_unknown_version_of_an_initial_value(start: int) -> None:
    for step, expected in ((0, Refuted), (1, Upheld), (2, Refuted)):
        history = history_of(
            write("get", None, freeze({"value": "a", "version": start})),
            write("put", {"value": "b"}, freeze({"version": start + step})),
            write("get", None, freeze({"value": "b", "version": start + step})),
        )
        assert isinstance(check_linearizability(history, VersionedRegister("a")), expected), step
        assert isinstance(check_linearizability(history, VersionedRegister()), Refuted), step


def test_named_model_fixes_the_meaning() -> None:
    history = history_of(put(1, revision=10), put(2, revision=30))
    assert isinstance(check_linearizability(history), Upheld)
    assert isinstance(check_linearizability(history, "versioned-kv"), Refuted)
    assert isinstance(check_linearizability(history, "versioned-register"), Refuted)
    assert infer_versioned(OperationView(history), KeyValue()) is None


@pytest.mark.parametrize(
    "operations",
    [
        pytest.param([put(1, server="n1"), get(1, server="n2")], id="other field"),
        pytest.param([put(1, version="3.5.1"), put(2, version="3.5.2")], id="version of a program"),
        pytest.param([put(each, version=2) for each in range(4)], id="constant version"),
        pytest.param([write("put", each, each) for each in (1, 2, 1)], id="echo"),
        pytest.param([write("put", each, 1) for each in (1, 2, 3)], id="acknowledgement among the values"),
        pytest.param([write("put", 0, 1), write("put", 1, 0), write("put", 2, 0)], id="flag for a new key"),
        pytest.param([put(1, version=1), put(2, version=2), write("append", 3, None)], id="other action"),
        pytest.param(
            [lab_put("a", 0), lab_put("b", 1), call("get", None, "a", {"request": {"Version": 1}}, {})], id="old read"
        ),
    ],
)
def test_other_histories_are_left_alone(operations: list[Events]) -> None:
    assert infer_versioned(OperationView(history_of(*operations)), None) is None


@pytest.mark.parametrize("style", FIELDS)
@pytest.mark.sampled
def test_correct_store_is_upheld(style: str) -> None:
    verdict = check_linearizability(key_history(1, 300, style, clients=10))
    assert isinstance(verdict, Upheld), verdict


@pytest.mark.parametrize("style", ["counter", "revision", "opaque"])
@pytest.mark.parametrize("bug", KEY_BUGS)
@pytest.mark.sampled
def test_broken_store_is_refuted(style: str, bug: str) -> None:
    assert isinstance(check_linearizability(key_history(1, 60, style, bug=bug, timeouts=0)), Refuted)


@pytest.mark.parametrize(
    "seeds", [pytest.param(range(150), id="some"), pytest.param(range(150, 3000), id="many", marks=pytest.mark.long)]
)
@pytest.mark.slow
def test_verdict_agrees_with_brute_force(seeds: range, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(registers, "ORDERED_OPERATIONS_MIN", 1)
    for seed in seeds:
        rng = Random(seed)
        options: dict[str, Any] = {"bug": rng.choice((*KEY_BUGS, "", "")), "values": rng.choice((0, 2)), "keys": 1}
        recorded = key_history(seed, 10, rng.choice([*FIELDS]), timeouts=0.2, deletes=seed % 3 == 0, **options)
        records = records_of(recorded) or []
        if (layout := find_layout(recorded, records)) is None:
            continue
        operations = Translator(records, layout, sent_in_version=False).translate()
        history = rewrite(recorded, operations, register_form, VersionedRegister.name)
        numbering: Any = "opaque" if layout.is_opaque else rng.choice(("counter", "increasing", "clock"))
        model = VersionedRegister(numbering=numbering)
        verdict = registers.RegisterChecker(model, explains=False).check(history)
        assert not isinstance(verdict, Undecided) or verdict.is_vacuous, seed
        assert isinstance(verdict, Refuted) != has_order(history, model), seed
