"""`upheld explain`: what a model promises, what follows from it, and what an anomaly refutes."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from upheld.specs.consistency.models import MODELS


def test_a_model_is_told_with_its_axioms_and_its_place_in_the_lattice(upheld: Callable[..., Any]) -> None:
    told = upheld("explain", "causal.convergence")
    assert told.status == 0
    assert "causal-visibility: an operation that sees another also sees its causes" in told.out
    assert "linearizable" in told.out
    assert "fifo.pram" not in told.out


def test_causal_is_explained_as_either_of_two_models(upheld: Callable[..., Any]) -> None:
    described = json.loads(upheld("explain", "causal", "--json").out)
    assert {"causal.memory", "causal.convergence", "sequential"} <= set(described["is implied by"])
    assert "causal.weak" in described["implies"]
    assert "fifo.pram" not in described["implies"]


def test_an_anomaly_is_told_with_the_models_that_it_refutes(upheld: Callable[..., Any]) -> None:
    told = json.loads(upheld("explain", "thin-air-read", "--json").out)
    assert told["anomaly"] == "thin-air-read"
    assert {"causal.no-circularity", "linearizable"} <= set(told["refutes"])
    assert "eventual.visibility" not in told["refutes"]


def test_whatever_a_list_names_is_explained(upheld: Callable[..., Any]) -> None:
    assert json.loads(upheld("explain", "raft.durable", "--json").out)["claims"][0]["kind"] == "always"
    assert "a node votes for every candidate of a term" in upheld("explain", "votes-twice").out


def test_a_name_that_stands_for_several_models_is_refused_with_all_of_them(upheld: Callable[..., Any]) -> None:
    told = upheld("explain", "snapshot")
    assert told.status == 2
    assert "isolation.snapshot.strong-session" in told.err


def test_who_decides_a_model_and_at_which_cost_is_told_by_explain_and_list(upheld: Callable[..., Any]) -> None:
    listed = json.loads(upheld("list", "consistency", "--json").out)["consistency"]
    assert [row["consistency"] for row in listed] == list(MODELS)
    for row in listed:
        model = MODELS[row["consistency"]]
        told = json.loads(upheld("explain", model.id, "--json").out)
        assert row["decided by"] == told["decided by"] == model.checker
        assert told["cost"] == model.cost
        assert len(told["demands"]) == len(model.axioms)
    assert {"linearizability", "isolation.decision"} <= {row["decided by"] for row in listed}


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("name", "place"),
    [
        ("vector-clocks", "chapter 5, Vector Clocks"),
        ("CAP theorem", "chapter 1, CAP Theorem"),
        ("master-slave", "upheld verify catalog"),
        ("range-based", "chapter 4, Range-Based Sharding"),
        ("profiles", "chapter 3, Master-Master Replication"),
        ("raft.election_safety", "chapter 2, Raft Algorithm"),
        ("raft.election_safety", "known bug The guide's Raft counts votes of an earlier term."),
        ("raft-kv", "commits with two of four nodes. (not shown by the simulation)"),
        ("cache.ttl", "port assumption A duplicated message"),
        ("cache.no_hot_spots", "guide, chapter 4, Hash-Based Sharding"),
    ],
)
def test_it_gives_the_place_in_the_guide(upheld, name: str, place: str) -> None:
    assert place in " ".join(upheld("explain", name).out.split())


@pytest.mark.slow
def test_a_claim_of_a_suite_is_explained(upheld) -> None:
    result = upheld("explain", "ap.durable")
    assert result.status == 0
    assert "available-store" in result.out
    assert "A key that was written" in result.out
