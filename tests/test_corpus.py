"""What was kept is judged again: the folder of a history is its verdict, and a kept plan still refutes its claim.

A history with a plan beside it is that of the plan's run; any other one was written down or recorded for a model. One in
a folder `consistency` says in its header what it expects for models of the lattice: `"expect":{"causal.weak":"upheld"}`.

After an intended change of the simulator, `pytest -m "" --rewrite` renews the digests and histories of the kept plans.
"""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterable
from importlib import import_module
from pathlib import Path

import pytest
from stored_results.corpus import history_path_of, renew_entry

import upheld
from upheld.checkers.assess import check_linearizability
from upheld.checkers.verdict import Refuted, Verdict, verdict_name
from upheld.claims.claim import Trials
from upheld.claims.registry import Registry, open_registry
from upheld.claims.replay import replay
from upheld.harness.plan import Plan, read_plan
from upheld.harness.plan_edits import without_kinds
from upheld.harness.simulator.run import run_plan
from upheld.histories.files import read_history
from upheld.histories.values import thaw
from upheld.specs.consistency.models import MODELS

CORPUS = Path(str(upheld.__file__)).parent / "histories" / "corpus"
PLANS = sorted(CORPUS.rglob("*.plan.json"))
KEPT = {path: history for path in PLANS if (history := history_path_of(path)).exists()}
"""The history beside a plan."""
OF_LATTICE = sorted(path for path in CORPUS.rglob("*.jsonl") if path.parent.name == "consistency")
HISTORIES = sorted({*CORPUS.rglob("*.jsonl")} - {*OF_LATTICE} - {*KEPT.values()})


def blamed(plan: Plan) -> frozenset[str]:
    """The faults that the claim of a kept plan blames."""
    by = open_registry().claim(*plan.claims).by
    return by.blames if isinstance(by, Trials) else frozenset()


def name_of(path: Path) -> str:
    return path.relative_to(CORPUS).as_posix()


@pytest.fixture(scope="module")
def registry() -> Registry:
    return open_registry()


@pytest.mark.parametrize("path", HISTORIES, ids=name_of)
def test_a_history_gets_the_verdict_of_its_folder(path: Path) -> None:
    assert verdict_name(check_linearizability(read_history(path))) == path.parent.name


@pytest.mark.sampled
@pytest.mark.parametrize("path", OF_LATTICE, ids=name_of)
def test_models_of_the_lattice_get_the_verdicts_that_a_history_expects(path: Path) -> None:
    history = read_history(path)
    expected = thaw(history.header.extra["expect"])
    assert expected
    got: dict[str, Verdict] = {}
    for checker, ids in by_checker(expected).items():
        got |= import_module(f"upheld.checkers.{checker}").decide(history, ids)
    assert {name: verdict_name(verdict) for name, verdict in got.items()} == expected


def by_checker(ids: Iterable[str]) -> dict[str, list[str]]:
    found: dict[str, list[str]] = {}
    for name in ids:
        found.setdefault(MODELS[name].checker, []).append(name)
    return found


@pytest.mark.parametrize("path", [*HISTORIES, *OF_LATTICE], ids=name_of)
def test_a_history_says_where_it_came_from_and_for_which_model_it_is(path: Path) -> None:
    header = read_history(path).header
    assert header.note
    assert header.model == path.parent.parent.name


@pytest.mark.sampled
@pytest.mark.parametrize("path", PLANS, ids=name_of)
@pytest.mark.determinism
def test_a_kept_plan_gives_the_same_run_with_the_same_anomaly(
    path: Path, registry: Registry, request: pytest.FixtureRequest
) -> None:
    if request.config.getoption("--rewrite"):
        renew_entry(path, replay(path, registry))
    replayed = replay(path, registry)
    run, plan = replayed.cited_run, replayed.run.plan
    assert replayed.digest == replayed.expected != ""
    assert {row.id: row.anomaly for row in replayed.results if row.verdict == path.parent.name} == plan.expect.anomaly
    assert path.parent.parent.name == plan.system
    if path in KEPT:
        history = read_history(KEPT[path])
        assert history == run.evidence.history
        assert list(history.kept.trace) == [note for note in run.evidence.trace if not note.is_transport]
        assert (history.header.system, history.header.variant) == (plan.system, plan.variant)
        (claim,) = plan.claims
        built = "+".join((plan.variant, *plan.mutants))
        failure = f"failure of {claim} in {plan.system} {built}"
        assert str(history.header.note).startswith((f"the minimal {failure}", f"a scripted {failure}"))


@pytest.mark.parametrize("path", PLANS, ids=name_of)
def test_a_file_alone_gets_the_verdict_and_the_anomaly_of_its_replay(path: Path, upheld) -> None:
    """The test above compares the replay with the plan's folder and expectation."""
    shutil.copy(KEPT[path], "alone.jsonl")
    result = upheld("check", "alone.jsonl", "--json")
    (verdict,) = json.loads(result.out)["histories"][0]["verdicts"]
    assert (verdict["verdict"], result.status) == (path.parent.name, int(path.parent.name == "refuted"))
    assert {verdict["claim"]: verdict["anomaly"]["kind"]} == read_plan(path).expect.anomaly


def test_the_corpus_stays_small() -> None:
    assert sum(path.stat().st_size for path in CORPUS.rglob("*.json*")) <= 8_000_000


BLAMING = [path for path in PLANS if path.parent.name == "upheld" and blamed(read_plan(path))]


@pytest.mark.parametrize("path", BLAMING, ids=name_of)
def test_what_a_claim_blames_on_a_fault_is_gone_without_it(path: Path, registry: Registry) -> None:
    plan = read_plan(path)
    by = registry.claim(*plan.claims).by
    assert isinstance(by, Trials)
    spared = run_plan(without_kinds(plan, by.blames), registry.system(plan.system))
    assert not isinstance(by.checker(spared.evidence), Refuted)
