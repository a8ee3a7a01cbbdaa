"""`exercise` checks the results of deletes and of set updates, and tolerates whatever else a write returns."""

import threading

import pytest

from upheld import Refuted, Undecided, Upheld, check_linearizability, exercise, read_history
from upheld.specs.objects.element_set import ElementSet
from upheld.specs.objects.kv import KeyValue


def store(put=lambda old, size: None, delete=lambda old, size: None):
    """Return a correct store whose writes return a function of the previous value and the new size."""
    data, lock = {}, threading.Lock()

    def perform(call):
        with lock:
            old = data.get(call.key)
            if call.action == "put":
                data[call.key] = call.argument
                return put(old, len(data))
            if call.action == "delete":
                data.pop(call.key, None)
                return delete(old, len(data))
            return old

    return perform


def run(perform, model="kv", **options):
    return exercise(perform, model, actions=["get", "put", "delete"], clients=2, operations=20, **options)


HARMLESS = {
    "OK": lambda old, size: "OK",
    "true": lambda old, size: True,
    "false": lambda old, size: False,
    "zero": lambda old, size: 0,
    "one": lambda old, size: 1,
    "object": lambda old, size: object(),
    "response": lambda old, size: {"ok": True, "size": size},
    "previous value": lambda old, size: old,
    "previous value or 0": lambda old, size: old or 0,
    "previous value or false": lambda old, size: old or False,
    "existed": lambda old, size: old is not None,
    "count": lambda old, size: int(old is not None),
    "size": lambda old, size: size + 2,
}
CONSTANT_FLAGS = ("false", "zero", "one")


@pytest.mark.sampled
@pytest.mark.parametrize("name", HARMLESS)
def test_a_correct_store_is_upheld_whatever_its_writes_return(name, tmp_path):
    accept = ["delete.result"] if name in CONSTANT_FLAGS else []
    verdict = run(store(HARMLESS[name], HARMLESS[name]), accept=accept, path=tmp_path / "run.jsonl")
    assert isinstance(verdict, Upheld), str(verdict)
    assert {"put.result", "delete.result"} <= {entry.name for entry in verdict.coverage}
    assert isinstance(check_linearizability(read_history(tmp_path / "run.jsonl"), accept=accept), Upheld)


@pytest.mark.parametrize("name", CONSTANT_FLAGS)
def test_a_constant_flag_of_deletes_is_undecided_in_the_run_and_in_its_file(name, tmp_path):
    path = tmp_path / "run.jsonl"
    actions = ["get", "put", "delete"]
    verdict = exercise(store(delete=HARMLESS[name]), "kv", actions=actions, clients=1, operations=60, seed=1, path=path)
    assert isinstance(verdict, Undecided)
    assert "accept=['delete.result']" in verdict.reason
    assert "--accept delete.result" in check_linearizability(read_history(path)).reason


@pytest.mark.slow
@pytest.mark.parametrize("wrong", [lambda old, size: old is None, lambda old, size: int(old is None)])
def test_wrong_results_of_deletes_are_recorded_and_refuted(wrong, tmp_path):
    assert isinstance(run(store(delete=wrong), path=tmp_path / "run.jsonl"), Refuted)
    operations = read_history(tmp_path / "run.jsonl").operations
    assert {each.result for each in operations if each.action == "delete"} == {0, 1}


@pytest.mark.parametrize(("is_correct", "expected"), [(True, Upheld), (False, Refuted)])
def test_results_of_a_set_are_checked(is_correct, expected):
    data, lock = set(), threading.Lock()

    def perform(call):
        with lock:
            was_present = call.argument in data
            if call.action == "add":
                data.add(call.argument)
                return not was_present
            if call.action == "remove":
                data.discard(call.argument)
                return was_present == is_correct
            return was_present if call.action == "contains" else [*data]

    assert isinstance(exercise(perform, "set", clients=2, operations=20), expected)


@pytest.mark.parametrize(("model", "name"), [(ElementSet(), "set"), (ElementSet(()), None)], ids=["plain", "options"])
def test_the_file_of_a_run_with_a_model_instance_has_its_verdict(model, name, tmp_path):
    data = set()

    def perform(call):
        if call.action in {"add", "remove"}:
            (data.add if call.action == "add" else data.discard)(call.argument)
            return True
        return call.argument in data if call.action == "contains" else [*data]

    assert isinstance(exercise(perform, model, clients=1, operations=60, path=tmp_path / "run.jsonl"), Upheld)
    recorded = read_history(tmp_path / "run.jsonl")
    assert recorded.header.model == name
    assert isinstance(check_linearizability(recorded, None if name else model), Upheld)


@pytest.mark.parametrize(("ok", "refusal"), [(True, False), (200, 503), ("OK", "ERR"), ({"ok": True}, {"ok": False})])
def test_a_refusal_makes_the_verdict_undecided(ok, refusal):
    results = iter([ok, ok, refusal])
    verdict = run(store(put=lambda old, size: next(results, ok)))
    assert isinstance(verdict, Undecided)
    assert "accept=['put.result']" in verdict.reason


def test_results_that_a_custom_model_does_not_expect_are_named():
    class Custom(KeyValue):
        pass

    verdict = run(store(HARMLESS["OK"], HARMLESS["existed"]), Custom())
    assert isinstance(verdict, Upheld)
    assert any("not checked: value delete.result" in note for note in verdict.notes)


def test_a_premature_eviction_is_listed():
    data = {}

    def perform(call):
        if call.action == "get":
            return data.get(call.key)
        data[call.key] = call.argument
        return data.pop(next(iter(data))) and None if len(data) > 2 else None

    lines = exercise(perform, "lru-cache", initial=2, clients=1, operations=1).anomaly.explanation
    assert any("put(" in line and "uses another key" in line for line in lines)
