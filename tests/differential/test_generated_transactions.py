"""Generated transactions satisfy their isolation level and no stronger one, and planted anomalies keep their names."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any, TypeAlias

import pytest
from definitions.isolation import LEVELS, find_upheld, transactions_of

from upheld import History, Refuted, Upheld, read_history
from upheld.checkers.assess import assess
from upheld.histories.errors import UsageError
from upheld.specs.consistency.lattice import weaker
from upheld.specs.generation import GenerationOptions, generate
from upheld.specs.generation.transactions.anomalies import TRANSACTION_ANOMALIES

Make: TypeAlias = Callable[..., History]


@pytest.fixture(params=TRANSACTION_ANOMALIES)
def model(request: pytest.FixtureRequest) -> str:
    return request.param


@pytest.fixture
def make(tmp_path: Path, model: str) -> Make:
    def read(**options: Any) -> History:
        path = tmp_path / "generated.jsonl"
        path.write_bytes(b"".join(generate(GenerationOptions(model=model, pending=0.05, failing=0.1, **options))))
        return read_history(path)

    return read


@pytest.mark.slow
def test_brute_force_upholds_the_level(make: Make, seeds) -> None:
    for level in LEVELS:
        for seed in seeds(4, 200):
            history = make(consistency=level, operations=8, processes=2 + seed % 4, keys=2 + seed % 3, seed=seed)
            assert find_upheld(transactions_of(history), [level]), (level, seed)


@pytest.mark.slow
def test_checker_upholds_the_level(make: Make) -> None:
    for level in LEVELS:
        (verdict,) = assess(make(consistency=level, operations=150), consistency=level).verdicts
        assert isinstance(verdict, Upheld), level


@pytest.mark.long
@pytest.mark.parametrize("level", LEVELS)
def test_long_history_satisfies_no_stronger_level(make: Make, level: str) -> None:
    strongest = "isolation.serializable" if level == "isolation.repeatable-read" else level
    verdicts = assess(make(consistency=level, operations=5000), consistency="isolation").verdicts
    upheld = {strongest, *weaker(strongest)}
    if "isolation.monotonic-atomic-view" in upheld:  # the store commits the transactions of a session in order
        upheld.add("isolation.read-committed.monotonic")
    if level == "isolation.read-committed.monotonic":  # a view has the appends that precede the transaction's own
        upheld.add("isolation.monotonic-atomic-view")
    expected = {each: Upheld if each in upheld else Refuted for each in LEVELS}
    assert {each.consistency: type(each) for each in verdicts} == expected


@pytest.mark.slow
def test_planted_anomaly_is_reported_under_its_name(make: Make, model: str) -> None:
    for seed, anomaly in enumerate(TRANSACTION_ANOMALIES[model]):
        history = make(anomaly=anomaly, operations=40, seed=seed)
        (verdict,) = assess(history).verdicts
        assert isinstance(verdict, Refuted), anomaly
        assert verdict.anomaly.kind == anomaly
        assert min(each.invocation for each in verdict.anomaly.operations) >= history.header.extra["planted"]["event"]
        assert not find_upheld(transactions_of(verdict.anomaly.history), [verdict.consistency]), anomaly


def test_seed_determines_the_history(make: Make) -> None:
    first, again, other = (list(make(consistency="isolation.causal", operations=100, seed=seed)) for seed in (1, 1, 2))
    assert first == again != other
    kinds = Counter(event.kind for event in first)
    assert kinds.keys() == {"invoke", "ok", "fail", "info"}
    assert kinds["invoke"] == 100


@pytest.mark.parametrize(
    ("options", "message"),
    [
        pytest.param({"model": "queue", "consistency": "isolation.snapshot"}, "applies only to", id="no transactions"),
        pytest.param({"consistency": "isolation"}, "one isolation level", id="family"),
        pytest.param({"consistency": "sequential"}, "one isolation level", id="not an isolation level"),
        pytest.param({"anomaly": "G0"}, "cannot plant 'G0' in rw-register", id="needs lists"),
        pytest.param({"anomaly": "long-fork", "processes": 3}, "needs 4 processes", id="too few processes"),
    ],
)
def test_invalid_options(options: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        GenerationOptions(**{"model": "rw-register"} | options)
