"""`upheld explain`: what a model promises, what follows from it, and what an anomaly refutes."""

from __future__ import annotations

import json
from collections.abc import Callable
from typing import Any

import pytest

from upheld.checkers.linearizability.conditions import CONDITIONS
from upheld.claims.scripts.consistency import AMBIGUOUS_NAMES
from upheld.specs.consistency.causal_name import required_models
from upheld.specs.consistency.models import MODELS

FAMILIES = sorted({each.rpartition(".")[0] for each in MODELS} - {""})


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


def test_a_part_of_several_ids_is_explained_as_the_model_that_check_takes_it_for(upheld: Callable[..., Any]) -> None:
    told = json.loads(upheld("explain", "snapshot", "--json").out)
    assert (told["consistency"],) == required_models("snapshot")
    assert "isolation.snapshot.strong-session" in told["is implied by"]


@pytest.mark.sampled
@pytest.mark.parametrize("name", [*FAMILIES, "causal.*", "Eventual"])
def test_a_family_is_explained_by_its_members(upheld, name):
    described = upheld("explain", name)
    assert described.status == 0
    assert all(member in described.out for member in required_models(name))


@pytest.mark.slow
def test_every_name_that_check_takes_is_explained(upheld):
    last_parts = {each.rpartition(".")[2] for each in MODELS} - set(AMBIGUOUS_NAMES)
    for name in (*sorted(last_parts), *CONDITIONS, "CAUSAL", "converges", "valid_reads"):
        assert upheld("explain", name).status == 0, name
    durable = json.loads(upheld("explain", "durable", "--json").out)
    assert [row["condition"] for row in durable["conditions"]] == ["durable"]
    assert {"raft.durable", "ap.durable"} <= {row["claim"] for row in durable["claims"]}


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
@pytest.mark.parametrize(("name", "word"), [("power-loss", "synced"), ("reset", "TCP"), ("torn", "ext4")])
def test_a_fault_of_services_is_explained(upheld, name, word):
    [row] = json.loads(upheld("explain", name, "--json").out)["faults"]
    assert word in row["in a service"]


def test_a_claim_of_a_suite_is_explained(upheld) -> None:
    result = upheld("explain", "ap.durable")
    assert result.status == 0
    assert "available-store" in result.out
    assert "A key that was written" in result.out
