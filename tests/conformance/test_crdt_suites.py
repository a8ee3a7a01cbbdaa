"""The CRDT suites uphold correct libraries, refute wrong ones with a short explanation, and name mistakes in adapters."""

from __future__ import annotations

import itertools
import json
import os
import threading
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from upheld.checkers.verdict import Refuted, Upheld, Verdict, is_vacuous
from upheld.claims.conformance.crdts.causes import suggest_causes
from upheld.claims.conformance.crdts.host import PARENT
from upheld.claims.conformance.crdts.kinds import KINDS
from upheld.claims.conformance.crdts.profile import profile_of
from upheld.claims.conformance.crdts.suites import RUNS, build
from upheld.conformance import CounterAdapter, TextAdapter
from upheld.harness.modules import import_plugin
from upheld.harness.simulator.run import run_plan
from upheld.harness.swarm import generate_plan
from upheld.harness.system import kebab
from upheld.histories.errors import UsageError
from upheld.histories.trace import Note
from upheld.impl.convergence.crdts import adapters
from upheld.platforms.ancestry import parent_pid

FILE = Path(__file__).with_name("crdt_libraries.py")
LIBRARIES = import_plugin(str(FILE))
SKELETON = import_plugin(str(Path(__file__).parents[2] / "examples" / "suites" / "crdts.py"))
NAMES = [kind.base.__name__.removesuffix("Adapter") for kind in KINDS]
REFERENCES = [getattr(adapters, name) for name in NAMES]
OTHERS = (
    "SummingCounter SessionCounter TaggedSet TwoPhaseSet ClockRegister SiblingMap FractionList NativeText NanosecondMap"
    " CounterIndexedById VectorSet"
)
CORRECT = [*REFERENCES, *(getattr(LIBRARIES, name) for name in OTHERS.split())]


@pytest.fixture(autouse=True)
def short_preflight(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("upheld.claims.conformance.crdts.preflight.REPEATS", 2)
    monkeypatch.setattr("upheld.claims.conformance.crdts.library.LibraryError.has_panicked", False)


def verdicts(adapter: type[Any], seeds: int, *mutants: str) -> Iterator[tuple[str, Verdict]]:
    system, claims = build(next(kind for kind in KINDS if issubclass(adapter, kind.base)), "library", adapter)
    system.variant("reference").trial(system)
    for seed in range(seeds):
        evidence = run_plan(generate_plan(system, workload="rounds", seed=seed, mutants=mutants), system).evidence
        yield from (
            (claim.id.split(".")[1], claim.by.checker(evidence)) for claim in claims if not claim.not_applicable
        )


@pytest.mark.slow
@pytest.mark.parametrize("seeds", [3, pytest.param(300, marks=pytest.mark.long)])
@pytest.mark.parametrize("adapter", CORRECT, ids=lambda adapter: adapter.__name__)
@pytest.mark.sampled
def test_a_correct_library_is_never_refuted(adapter: type[Any], seeds: int) -> None:
    assert [each for _, each in verdicts(adapter, seeds) if not isinstance(each, Upheld) and not is_vacuous(each)] == []


@pytest.mark.sampled
@pytest.mark.parametrize("name", NAMES)
def test_the_skeleton_is_correct(name: str) -> None:
    assert not any(isinstance(verdict, Refuted) for _, verdict in verdicts(getattr(SKELETON, name), 1))


@pytest.mark.parametrize(
    ("name", "claim"),
    [
        ("CounterWithDuplicates", "exactly_once"),
        ("CounterWithOldIds", "local_effect"),
        ("SetInAnyOrder", "converges"),
        ("SetSaidToBeRemoveWins", "semantics"),
        ("SetThatLosesLaterAdds", "local_effect"),
        ("MapInAnyOrder", "delivers"),
        ("RegisterWithTies", "merge_laws"),
        ("MapWithoutTieBreaker", "converges"),
        ("MapThatNeedsUniqueValues", "local_effect"),
        ("MapThatDeletesByPrefix", "local_effect"),
        ("SetWithoutEmptyElement", "local_effect"),
        ("CounterThatOrdersIdsAsText", "exactly_once"),
        ("ListThatNeedsUniqueElements", "local_effect"),
        ("TextThatMergesEqualInsertions", "exactly_once"),
        ("TextThatSendsPartOfATransaction", "exactly_once"),
        ("ListThatInterleaves", "no_interleaving"),
        ("ListThatForgetsDeletes", "save_and_load"),
        ("TextThatInterleavesBackward", "no_interleaving"),
        ("TextThatCountsUnitsAsCharacters", "local_effect"),
        ("TextThatDropsEarlyDeletes", "converges"),
        ("TextThatPanics", "no_exceptions"),
    ],
)
@pytest.mark.sampled
def test_a_bug_refutes_its_claim(name: str, claim: str) -> None:
    assert any(
        each == claim and isinstance(verdict, Refuted) for each, verdict in verdicts(getattr(LIBRARIES, name), 40)
    )


@pytest.mark.slow
def test_a_merge_that_is_wrong_only_for_old_states_is_found_within_the_default_runs() -> None:
    assert any(isinstance(verdict, Refuted) for _, verdict in verdicts(LIBRARIES.SetThatRevivesOldTags, RUNS))


@pytest.mark.long
def test_a_bug_that_needs_equal_values_at_three_replicas_is_found_within_the_default_runs() -> None:
    assert any(isinstance(verdict, Refuted) for _, verdict in verdicts(LIBRARIES.MapThatSkipsEqualValues, RUNS))


@pytest.mark.long
@pytest.mark.parametrize(
    ("adapter", "mutant"), [(each, kebab(m.__name__)) for each in REFERENCES for m in each.mutants]
)
def test_every_mutant_of_a_reference_is_refuted(adapter: type[Any], mutant: str) -> None:
    assert any(isinstance(verdict, Refuted) for _, verdict in verdicts(adapter, 60, mutant))


def test_a_caught_exception_is_in_the_coverage_of_another_claim() -> None:
    converges = (verdict for name, verdict in verdicts(LIBRARIES.CounterThatRaisesAtThree, 10) if name == "converges")
    entries = (entry for verdict in converges if not isinstance(verdict, Refuted) for entry in verdict.coverage)
    assert any(entry.kind == "exception" and "OverflowError" in entry.name for entry in entries)


@pytest.mark.slow
@pytest.mark.parametrize(("options", "status"), [([], 3), (["--skip=no_exceptions"], 0)])
def test_an_exception_is_no_pass_of_another_claim(upheld, options: list[str], status: int) -> None:
    source = f"{FILE}:CounterThatRaisesAtThree"
    result = upheld("conform", "crdt-counter", source, "--claim=converges", "--runs=10", *options)
    assert result.status == status
    assert "OverflowError in `a" in " ".join(result.out.split())


@pytest.mark.slow
def test_a_panic_is_shrunk_explained_and_replayed(upheld) -> None:
    result = upheld("conform", "crdt-text", f"{FILE}:TextThatPanics", "--claim", "no_exceptions", "--json")
    (claim,) = json.loads(result.out)["claims"]
    assert (result.status, claim["anomaly"]) == (1, "exception-in-apply")
    assert claim["plan_operations"] <= 8
    assert "raised PanicException: no origin in block ... (crdt_libraries.py:" in claim["story"][0]
    assert claim["story"][1].startswith("  1. n")
    assert [line for line in claim["story"] if line.startswith("  ")][-1].endswith("-> PanicException")
    replayed = upheld("replay", claim["plan"], "--json")
    assert (replayed.status, json.loads(replayed.out)["claims"][0]["digest"]) == (1, claim["digest"])


@pytest.mark.parametrize("is_worker", [False, True])
@pytest.mark.slow
def test_a_worker_discards_standard_error_before_its_first_panic(monkeypatch, capfd, *, is_worker: bool) -> None:
    def value(self):
        os.write(2, b"panicked")
        return self.total

    monkeypatch.setenv(PARENT, str(parent_pid()) if is_worker else "")
    list(verdicts(type("Noisy", (LIBRARIES.SummingCounter,), {"value": value}), 1))
    assert ("panicked" in capfd.readouterr().err) != is_worker


def notes_of(script: str) -> Iterator[Note]:
    """Yield the notes of calls such as `n1 apply(n2/1)`. A call that ends with `!` raises an exception."""
    for step in script.split("; "):
        node, call = step.split(" ", 1)
        if call.endswith("!"):
            yield Note(0, node, "raised", (call[:-1], "apply", "KeyError", "KeyError"))
            continue
        yield Note(0, node, "called", ("", call))
        if " as " in call:
            yield Note(0, node, "edited", (call.split(" as ")[1], "insert", 0, ""))
        else:
            yield Note(0, node, "received", ((call[6:-1],) if call.startswith("apply") else (), ()))


EDITS = "n1 insert(0, a) as n1/1; n1 insert(0, b) as n1/2"


@pytest.mark.parametrize(
    ("script", "expected"),
    [
        pytest.param(f"{EDITS}; n2 apply(n1/1); n2 apply(n1/2)", [], id="ASCII in order"),
        pytest.param("n1 insert(0, é) as n1/1", ["`index_unit"], id="beyond ASCII"),
        pytest.param("n1 insert(0, é) as n1/1!", ["`characters`"], id="exception beyond ASCII"),
        pytest.param(f"{EDITS}; n2 apply(n1/2); n3 apply(n1/2)", ["n2 gets n1/2 before n1/1"], id="early twice"),
        pytest.param(f"{EDITS}; n2 apply(n1/2)!", ['`delivery = "causal"`'], id="exception when early"),
        pytest.param(f"{EDITS}; n2 apply(n1/1); n2 restarts; n2 apply(n1/2)", ["before n1/1"], id="lost in a restart"),
        pytest.param(
            "n1 insert(0, a) as n1/1; n2 apply(n1/1); n2 insert(0, b) as n2/1; n3 apply(n2/1)",
            ["n3 gets n2/1 before n1/1"],
            id="dependency from another origin",
        ),
        pytest.param(f"{EDITS}; n1 apply(n1/1)!", ["`duplicates = False`"], id="exception on a repeat"),
    ],
)
def test_an_attribute_is_suspected_only_if_it_may_be_the_cause(script: str, expected: list[str]) -> None:
    adapter = type("Updates", (LIBRARIES.NativeText,), {"export": TextAdapter.export, "version": TextAdapter.version})
    lines = suggest_causes(profile_of(KINDS[-1], adapter), list(notes_of(script))).values()
    assert all(part in line for part, line in zip(expected, lines, strict=True))


@pytest.mark.slow
def test_an_explanation_names_the_steps_whose_states_are_merged(upheld) -> None:
    result = upheld("conform", "crdt-register", f"{FILE}:RegisterWithTies", "--claim", "merge_laws", "--json")
    story = json.loads(result.out)["claims"][0]["story"]
    assert story[0].startswith("Merge must be commutative; merge(copy(n1 after row ")
    assert {line.split()[2].split("(")[0] for line in story[1:-1]} - {"create"} == {"write"}


@pytest.mark.slow
def test_the_set_suite_names_the_policy_that_fits_all_runs(upheld) -> None:
    command = ("conform", "crdt-set", f"{FILE}:SetWithoutPolicy", "--claim", "semantics", "--runs")
    (claim,) = json.loads(upheld(*command, "30", "--json").out)["claims"]
    assert (claim["verdict"], claim["evidence"]["policies"]) == ("upheld", ["add-wins"])
    assert "all runs fit the policy add-wins" in upheld(*command, "2", "--accept", "all").out


def test_a_claim_that_is_switched_off_is_not_applicable(upheld) -> None:
    result = upheld("conform", "crdt-list", f"{FILE}:FractionList", "--claim", "no_interleaving")
    assert result.status == 3
    assert "set `no_interleaving = True`" in result.out


@pytest.mark.slow
def test_a_native_library_without_save_runs_without_restarts() -> None:
    inherited = {"save": TextAdapter.save, "load": TextAdapter.load, "restarts": False}
    results = list(verdicts(type("Unsaved", (LIBRARIES.NativeText,), inherited), 3))
    assert not any(claim == "save_and_load" or isinstance(verdict, Refuted) for claim, verdict in results)


def raising(error: Exception) -> Any:
    def add(self, amount):
        raise error

    return add


IDS = itertools.count()


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("changes", "message"),
    [
        pytest.param({"add": CounterAdapter.add}, r"no method `add`; define `add\(self, amount\)`", id="missing edit"),
        pytest.param({"apply": CounterAdapter.apply}, "cannot replicate", id="no replication"),
        pytest.param({"save": lambda self: 1}, "must define `load", id="save without load"),
        pytest.param({"add": lambda self: 1}, "must be a method of the form", id="missing parameter"),
        pytest.param({"value": property(lambda self: 1)}, "must be a method of the form", id="property"),
        pytest.param({"__init__": lambda self, replica: None}, "in `create`, not `__init__`", id="constructor"),
        pytest.param({"delivery": "casual"}, "use one of 'any', 'fifo', 'causal'", id="invalid attribute"),
        pytest.param({"duplicate": False}, "did you mean `duplicates`", id="misspelled attribute"),
        pytest.param({"index_unit": "utf-8"}, "only these kinds have: text", id="attribute of another kind"),
        pytest.param({"transports": ("states",)}, "allow a tuple of 'updates'", id="impossible transport"),
        pytest.param({"export": lambda self, since: 0}, "states and deltas repeat", id="export without duplicates"),
        pytest.param({"create": lambda self, replica: [0]}, "keep the library's object", id="create returns"),
        pytest.param({"create": raising(KeyError("id"))}, r"create\(1\) raised KeyError", id="create raises"),
        pytest.param({"add": lambda self, amount: None}, "return the update", id="edit returns nothing"),
        pytest.param({"value": lambda self: "0"}, "must return a number; it returned the str", id="wrong type"),
        pytest.param({"create": lambda self, replica: None}, "value raised AttributeError", id="unset attribute"),
        pytest.param(
            {"create": lambda self, replica: vars(self).update(total=0, lock=threading.Lock())},
            "cannot be copied; define `save",
            id="native object without save",
        ),
        pytest.param(
            {"create": lambda self, replica: vars(self).update(total=next(IDS))},
            "give it `self.replica` as its id",
            id="id from outside",
        ),
    ],
)
def test_a_mistake_in_an_adapter_is_a_usage_error(changes: dict[str, Any], message: str) -> None:
    with pytest.raises(UsageError, match=message):
        next(verdicts(type("Mistaken", (LIBRARIES.SummingCounter,), changes), 1))
