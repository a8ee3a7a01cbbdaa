"""`upheld exhaust`, the replay of what it finds, and what `upheld verify` shows of it."""

from __future__ import annotations

import json
import os
import shutil
from pathlib import Path

import pytest

from upheld import Scope
from upheld.claims.exhaustive import builtin_scopes as shipped
from upheld.claims.exhaustive import stored as kept
from upheld.claims.exhaustive import transaction_scopes
from upheld.harness.campaigns.store import Store

CELL = Path(__file__).resolve().parents[2] / "examples" / "cell.py"
LONG = pytest.mark.long


@pytest.fixture
def cell(upheld):
    return Path(shutil.copy(CELL, "cell.py"))


def search_of(result):
    (found,) = json.loads(result.out)["searches"]
    return found


@pytest.mark.parametrize("how", ["--reduce", pytest.param("--no-reduce", marks=LONG)])
@pytest.mark.parametrize(
    ("system", "mutant", "claim", "steps"),
    [
        ("transactions", "aborts-while-prepared", "txn.refines", 7),
        ("transactions", "decision-not-persisted", "txn.ac2", 10),
        ("transactions", "ignores-one-vote", "txn.ac3", 11),
        ("raft-kv", "vote-not-persisted", "raft.refines_election", 2),
        ("raft-kv", "votes-twice", "raft.refines_election", 3),
        ("raft-kv", "counts-a-stale-grant", "raft.refines_election", 4),
        pytest.param("transactions", "takes-no-locks", "txn.strictly_serializable", 16, marks=LONG),
        pytest.param("raft-kv", "votes-twice", "raft.election_safety", 6, marks=LONG),
        pytest.param("raft-kv", "vote-not-persisted", "raft.election_safety", 6, marks=LONG),
    ],
)
@pytest.mark.slow
def test_a_mutant_fails_in_its_shortest_schedule_and_again_in_the_replay(upheld, system, mutant, claim, steps, how):
    result = upheld("exhaust", system, "--mutant", mutant, "--claim", claim, how, "--json")
    assert (result.status, len(search_of(result)["schedule"])) == (1, steps)
    replayed = upheld("replay", "latest", "--json")
    assert (replayed.status, json.loads(replayed.out)["digest"]) == (1, search_of(result)["claims"][0]["digest"])


@LONG
@pytest.mark.parametrize(
    ("system", "scope", "states"),
    [
        ("transactions", "commit", 588_060),
        ("transactions", "crossing", 145_257),
        ("raft-kv", "election", 306_210),
        ("raft-kv", "pre-vote", 909_604),
    ],
)
def test_a_reference_is_upheld_in_all_states(upheld, system, scope, states):
    result = upheld("exhaust", system, "--scope", scope, "--json")
    assert (result.status, search_of(result)["states"]) == (0, states)


@LONG
def test_the_answer_is_the_same_for_any_hash_seed(start, tmp_path):
    line = ("exhaust", "raft-kv", "--mutant", "counts-a-stale-grant")
    (out,) = {start(*line, cwd=tmp_path, env=os.environ | {"PYTHONHASHSEED": seed}).communicate()[0] for seed in "123"}
    assert b"has 4 moves" in out


def changed_plan(**fields):
    Path("plan.json").write_text(
        json.dumps(json.loads((Store(Path("runs")).find("latest") / "plan.json").read_text()) | fields)
    )
    return "plan.json"


@pytest.mark.slow
def test_a_schedule_no_longer_fails_once_the_system_is_mended(upheld, cell):
    assert upheld("exhaust", cell, "--mutant", "forgetful-cell").status == 1
    result = upheld("replay", changed_plan(mutants=[], expect={"anomaly": {"cell.linearizable": ""}}), cell)
    assert result.status == 0
    assert "no longer refutes it" in result.out


@pytest.mark.parametrize(
    ("step", "said"), [({"do": "crash", "at": "n7"}, "step 1 names unknown actor 'n7'"), ({"do": "fly"}, "schedule[0]")]
)
def test_a_step_that_makes_no_sense_is_named(upheld, cell, step, said):
    upheld("exhaust", cell, "--mutant", "forgetful-cell")
    result = upheld("replay", changed_plan(schedule=[step]), cell)
    assert result.status == 2
    assert said in result.err


@pytest.mark.parametrize(
    ("option", "said"),
    [
        ("--states=10", "more than 10 states"),
        ("--timeout=0s", "the time limit was reached"),
        ("--bounds=crashes=0", "puts it at risk"),
    ],
)
def test_a_search_that_proves_nothing_is_undecided_and_not_kept(upheld, cell, option, said):
    result = upheld("exhaust", cell, option)
    assert result.status == 3
    assert said in result.out
    assert not Path("runs").exists()


@pytest.mark.parametrize(
    ("line", "said"),
    [
        ("", "name a system"),
        ("raft-kv --bounds crashs=1", "crashes"),
        ("raft-kv --bounds nodes=0", "1 or more"),
        ("raft-kv --bounds operations=1", "--scope small"),
        ("raft-kv --scope elections", "no scope"),
        ("raft-kv --claim raft.reelection", "not an `always` claim"),
        ("raft-kv --claim txn.ac1", "no claim"),
        ("raft-kv --renew", "omit it"),
        ("transactions --bounds nodes=1", "an operation at n2"),
    ],
)
def test_misuse_is_told_in_a_sentence(upheld, line, said):
    result = upheld("exhaust", *line.split())
    assert (result.status, result.err.count("\n")) == (2, 1)
    assert said in result.err


@pytest.mark.parametrize("changed", ["cell.py", "constants"])
@pytest.mark.slow
def test_verify_shows_a_search_until_any_file_of_the_system_changes(upheld, cell, changed):
    constants = Path(f"limits_{changed[:4]}.py")
    constants.write_text("LIMIT = 1\n")
    cell.write_text(f"{cell.read_text()}\nfrom {constants.stem} import LIMIT\n")
    states = search_of(upheld("exhaust", cell, "--json"))["states"]
    verify = ("verify", cell, "--variant", "reference", "--runs", 1)
    shown = upheld(*verify).out
    for text in ("Stored", f"upheld in all {states:,} states", "crashes=1", "upheld exhaust cell.py --scope "):
        assert text in shown
    assert f"all {states:,} states" in Path("runs/report.html").read_text()
    file = cell if changed == "cell.py" else constants
    file.write_text(file.read_text() + '# A comment.\n"""A docstring."""\n')
    assert f"all {states:,} states" in upheld(*verify).out
    file.write_text(file.read_text() + "LIMIT = 2\n")
    assert "states" not in upheld(*verify).out


@pytest.mark.slow
def test_renewed_results_are_shown_without_a_store_and_for_this_code_alone(upheld, monkeypatch, tmp_path):
    scope = Scope(
        name="tiny", bounds={"nodes": 2, "timers": 0}, clients=[transaction_scopes.CROSS_SHARD_TXN], claims=["txn.ac1"]
    )
    monkeypatch.setattr("upheld.cli.exhaust.SHIPPED", tmp_path / "results.json")
    monkeypatch.setattr(kept, "SHIPPED", tmp_path / "results.json")
    monkeypatch.delitem(shipped.SCOPES, "raft-kv")
    monkeypatch.setitem(shipped.SCOPES, "transactions", (scope,))
    assert upheld("exhaust", "--renew").status == 0
    assert not Path("runs").exists()
    assert "upheld in all " in upheld("verify", "txn.ac1", "--runs", 1).out
    monkeypatch.setattr(kept, "search_digest", lambda *_: "other code")
    assert "upheld in all " not in upheld("verify", "txn.ac1", "--runs", 1).out


@pytest.mark.slow
def test_a_stored_search_is_not_shown_for_another_file_whose_system_has_the_same_name(upheld, cell):
    assert upheld("exhaust", cell).status == 0
    other = Path("other_cell.py")
    other.write_text(cell.read_text().replace("out.sync()", "pass"))
    assert "upheld in all " in upheld("verify", cell, "--variant", "reference", "--runs", 1).out
    assert "upheld in all " not in upheld("verify", other, "--variant", "reference", "--runs", 1).out
