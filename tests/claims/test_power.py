"""Which claims refute which mutants is kept as data, and that data is about the mutants that there are."""

from __future__ import annotations

from pathlib import Path

import pytest
from stored_results.matrix import kill_jobs, measure, weaknesses

from upheld.claims import stored_kills as power
from upheld.claims.mutations import mutations
from upheld.claims.registry import open_registry
from upheld.claims.stored_kills import KILLS, killed_by, kills_of, kills_provenance, read_kills, vagueness
from upheld.harness.campaigns.executors import Inline

REGISTRY = open_registry()


@pytest.mark.parametrize("system", REGISTRY.systems)
def test_every_mutant_has_its_row_and_every_row_its_mutant(system: str) -> None:
    bred = {"+".join(mutation.names) for mutation in mutations(REGISTRY.system(system).variants["reference"])}
    assert set(kills_of(system) or ()) == bred, f"run: python benchmarks/stored.py --write --only kills {system}"


@pytest.mark.parametrize("system", REGISTRY.systems)
def test_every_claim_refutes_what_it_must_and_something_at_least(system: str) -> None:
    assert list(weaknesses(REGISTRY, system, kills_of(system) or {})) == []


def test_there_is_no_file_without_a_system() -> None:
    assert {path.stem for path in KILLS.glob("*")} <= set(REGISTRY.systems)


def test_a_claim_judges_every_mutant_and_whoever_refutes_none_is_named() -> None:
    counters = open_registry([str(Path(__file__).with_name("systems.py"))])
    kills = measure(counters, ["counter"], engine=Inline())["counter"]
    assert kills.keys() == {"stops-counting"}
    assert kills["stops-counting"].keys() == {"counter.counts"}
    assert list(weaknesses(counters, "counter", kills)) == []
    assert list(weaknesses(counters, "counter", {"stops-counting": {}})) == ["counter.counts refutes no mutant"]


@pytest.mark.parametrize(("system", "mutant"), [("chat", "no-deduplication"), ("directory", "forgets-too-early")])
@pytest.mark.slow
@pytest.mark.determinism
def test_a_recomputed_sample_equals_the_stored_results(system: str, mutant: str) -> None:
    jobs = [job for job in kill_jobs(REGISTRY, [system]) if f"+{mutant} " in job.key]
    recomputed = {claim: seeds for job in jobs for claim, seeds in job.work(job.seeds[0])[1].items()}
    assert recomputed
    assert recomputed == (kills_of(system) or {})[mutant]


@pytest.mark.parametrize("is_stale", [False, True])
def test_a_stale_digest_changes_the_label_but_not_the_ranking(
    *, is_stale: bool, monkeypatch: pytest.MonkeyPatch
) -> None:
    stored = read_kills("chat")
    assert stored is not None
    monkeypatch.setattr(power, "kills_digest", lambda *_: "other code" if is_stale else stored.code)
    assert kills_provenance("chat", REGISTRY) == {
        "seeds": stored.seeds,
        "seeds_max": 4_000,
        "is_stale": is_stale,
        "command": "python benchmarks/stored.py --only kills chat",
    }
    assert vagueness(REGISTRY.claim("chat.no_duplicates"), "chat", ()) == 2


def test_what_was_measured_is_found_by_claim() -> None:
    assert killed_by("chat.no_duplicates", "chat") == ("no-deduplication",)
    assert killed_by("counter.counts", "counter") is None
