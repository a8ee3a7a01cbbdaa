"""Narrow vector clocks give the verdicts of exact ones, and their width does not grow with the history."""

from __future__ import annotations

from collections import Counter
from random import Random

import pytest
from sampling import until

from upheld import native
from upheld.checkers.causality import decision, joined_order
from upheld.checkers.causality.patterns import BadPatterns
from upheld.checkers.limits import search_limits
from upheld.checkers.reads_from.inference import reads_from
from upheld.checkers.sequential import views
from upheld.checkers.verdict import Refuted, Upheld, Verdict, verdict_name
from upheld.histories.event import Kind
from upheld.histories.history import History, HistoryBuilder

HISTORIES = (12, 1_000)
MODELS = ("causal.weak", "causal.convergence", "causal.real-time")


def replicated(seed: int, operations: int, *, lag: int, timeouts: float, errors: float = 0.0) -> History:
    """Three clients of a store with one log, of which a client may miss the last `lag` writes, unless it wrote one.

    After a timeout a client usually gets a new process. A share `errors` of the reads ignores what the client knew.
    """
    rng, builder, log = Random(seed), HistoryBuilder(), list[int]()
    processes, known = [0, 1, 2], Counter[int]()
    for _ in range(operations):
        client, key = rng.randrange(3), rng.randrange(2)
        process, is_lost = processes[client], rng.random() < timeouts
        if rng.random() < 0.5:
            builder.add(process, Kind.INVOKE, "write", key=key, value=len(log))
            builder.add(process, Kind.INFO if is_lost else Kind.OK, "write", key=key)
            log.append(key)
            known[process] = known[process] if is_lost else len(log)
        else:
            seen = known[process] = max(known[process], len(log) - rng.randint(0, lag))
            seen = rng.randint(0, seen) if rng.random() < errors else seen
            value = next((at for at in reversed(range(seen)) if log[at] == key), None)
            builder.add(process, Kind.INVOKE, "read", key=key)
            builder.add(process, Kind.OK, "read", key=key, value=value)
        processes[client] += 3 * (is_lost and rng.random() < 0.8)
    return builder.build()


def verdicts(history: History) -> dict[str, Verdict]:
    return decision.decide(history, MODELS) | views.decide(history, ["causal.memory", "fifo.pram"])


@pytest.mark.sampled
@pytest.mark.parametrize("engine", ["native", "pure"])
def test_narrow_clocks_agree_with_exact_ones(engine: str, monkeypatch: pytest.MonkeyPatch, seeds) -> None:
    if engine == "pure":
        monkeypatch.setattr(native, "core", None)
    seen = Counter[str]()
    sample = seeds(*HISTORIES)
    for seed in until(sample, lambda: min(seen["joined"], seen["upheld"], seen["refuted"]) > len(sample) / 4):
        history = replicated(seed, 70, lag=(0, 2, 12)[seed % 3], timeouts=0.4, errors=(0, 0.1)[seed % 2])
        expected = verdicts(history)
        with monkeypatch.context() as patched:
            patched.setattr(joined_order, "EXACT_ENTRIES_MAX", 0)
            patched.setattr(joined_order, "SPARE_LANES_MIN", 1)
            order = BadPatterns.with_narrow_clocks(reads_from(history)).causal_order
            seen["joined"] += order is not order.exact
            found = verdicts(history)
        for name, verdict in found.items():
            assert verdict_name(verdict) == verdict_name(expected[name]), (seed, name)
            seen[verdict_name(verdict)] += 1
            if isinstance(verdict, Upheld):
                verdict.witness.recheck(history)
            elif isinstance(verdict, Refuted):
                assert isinstance(verdicts(verdict.anomaly.history)[name], Refuted), (seed, name)


@pytest.mark.parametrize("errors", [pytest.param(0.0, id="causal"), pytest.param(0.002, id="reads of ancient values")])
@pytest.mark.slow
def test_clock_width_does_not_grow_with_the_number_of_processes(errors: float) -> None:
    history = replicated(0, 6_000, lag=5, timeouts=0.1, errors=errors)
    assert len(history.clients) > 400
    with search_limits({"clock-entries": 6_000 * 30}):
        found = decision.decide(history, ["causal.convergence"]) | views.decide(history, ["causal.memory"])
    assert {verdict_name(verdict) for verdict in found.values()} == {"refuted" if errors else "upheld"}
