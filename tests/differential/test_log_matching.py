"""A log with repeated entries and pending appends is decided by matching, without a search."""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest
from definitions.orders import is_linearizable

from upheld import parse
from upheld.checkers.linearizability import LinearizabilityCheck, find_witness_error
from upheld.checkers.linearizability.monitors import log, log_matching, python_backend, run_monitor
from upheld.checkers.verdict import Refuted, Upheld
from upheld.histories.event import Kind
from upheld.histories.history import History, HistoryBuilder
from upheld.histories.notation import render
from upheld.specs.objects import Log


def crowded_log(seed: int, operations: int, *, lies: float = 0.0) -> History:
    """Overlapping operations on a log with two distinct entries. Most appends time out, and some of those are lost."""
    rng, builder, entries = Random(seed), HistoryBuilder(), list[str]()
    completions: list[tuple[int, Kind, str, object]] = []
    for process in range(operations):
        if rng.random() < 0.6:
            entry, is_pending = rng.choice("ab"), rng.random() < 0.7
            builder.add(process, Kind.INVOKE, "append", value=entry)
            completions.append((process, Kind.INFO if is_pending else Kind.OK, "append", len(entries)))
            entries += [entry] * (not is_pending or rng.random() < 0.8)
        else:
            offset = max(len(entries) - rng.randrange(3), 0)
            builder.add(process, Kind.INVOKE, "read", value=offset)
            result = rng.choice(("a", "b", None)) if rng.random() < lies else [*entries[offset:], None][0]
            completions.append((process, Kind.OK, "read", result))
        while completions and (rng.random() < 0.7 or process == operations - 1):
            client, kind, action, value = completions.pop(rng.randrange(len(completions)))
            builder.add(client, kind, action, value=value if kind is Kind.OK else None)
    return builder.build()


def test_matching_agrees_with_brute_force(monkeypatch: pytest.MonkeyPatch, seeds) -> None:
    monkeypatch.setattr(python_backend, "decide", lambda columns, _: [(None, None)] * len(columns.keys))
    seen = Counter[type]()
    for seed in seeds(200, 20_000):
        history = crowded_log(seed, 7, lies=0.5)
        monitor = run_monitor(history, Log(), "pure")
        assert (monitor.refuted is None) == is_linearizable(history, Log()), render(history)
        verdict = LinearizabilityCheck(Log(), engine="pure").check(history)
        seen[type(verdict)] += 1
        if isinstance(verdict, Upheld):
            assert find_witness_error(verdict.witness, history, Log()) is None, render(history)
        elif isinstance(verdict, Refuted):
            assert not is_linearizable(verdict.anomaly.history, Log()), render(history)
    assert min(seen[Upheld], seen[Refuted]) > seen.total() / 10, seen  # each has about half


@pytest.mark.parametrize(
    ("later_entry", "expected"),
    [
        pytest.param("a", Upheld, id="the later append takes the offset that was read"),
        pytest.param("b", Refuted, id="one early append cannot fill two offsets"),
    ],
)
def test_an_unread_offset_needs_an_early_append(later_entry: str, expected: type) -> None:
    history = parse(f"""
        0 invoke append "a"
        1 invoke append "c"
        1 ok append 1
        2 invoke append "{later_entry}"
        3 invoke read 2
        3 ok read "a"
    """)
    verdict = LinearizabilityCheck(Log()).check(history)
    assert (type(verdict), verdict.method) == (expected, log.METHOD)


@pytest.mark.parametrize("engine", [None, "pure"])
def test_a_long_log_needs_no_search(engine, monkeypatch: pytest.MonkeyPatch) -> None:
    calls, decide = [], log_matching.decide
    monkeypatch.setattr(log_matching, "decide", lambda operations: calls.append(1) or decide(operations))
    verdict = LinearizabilityCheck(Log(), steps_max=1, engine=engine).check(crowded_log(0, 2_000))
    assert (type(verdict), verdict.method, calls) == (Upheld, log.METHOD, [1])
