"""Changes that must not affect a verdict, and corruptions that must not go unnoticed, for every model and format."""

import copy
import random
from types import SimpleNamespace

import pytest
from definitions.orders import is_linearizable
from definitions.recordings import NUMBERS, formats_of, history_of, operations_of, write
from sampling import BASE_SEED, scale, until

from upheld import Call, MalformedHistory, Refuted, Undecided, Upheld, check_linearizability, read_history
from upheld.specs.initial_state import with_initial_state
from upheld.specs.objects.element_set import ElementSet
from upheld.specs.objects.registry import MODELS

SEEDS = range(BASE_SEED, BASE_SEED + scale(1, 40))

COMPARE_ONLY = sorted(MODELS.keys() - {
    "bank", "counter", "priority-queue", "mutex", "owned-mutex", "reentrant-mutex", "fenced-mutex", "semaphore",
    "versioned-kv",
})  # fmt: skip
"""The models that only compare values. The others compute with them, order them, or have none."""

AWKWARD_VALUES = [
    "empty", "null", "nil", "(nil)", "not found", "ok", "OK", "timeout", "error", "true", "7", "", "=1+1", 0, -1, 404, False, True,
    {"value": 1}, {"value": 2, "version": 1}, {"key": "x", "value": 3}, {"status": 404}, {"error": "no such key"}, {},
    [], [1], ["x", 1], ["x", None], [["r", "x", 1]],
]  # fmt: skip


class _RecordedSet(ElementSet):
    """A set in which an update that never returns false in these operations only acknowledges."""

    def __init__(self, operations):
        super().__init__(reports_changes=True)
        self._acknowledging = {"add", "remove"} - {each["action"] for each in operations if each["result"] is False}

    def step(self, state, call):
        return [(after, call.action in self._acknowledging or result) for after, result in super().step(state, call)]


def verdict_of(operations, name, format_name, tmp_path):
    path = write(operations, format_name, tmp_path / "history")
    return check_linearizability(read_history(path, initial=MODELS[name].call_mix.initial), name)


def is_valid(operations, name):
    """Return whether brute force finds a linearization."""
    if name == "versioned-kv":  # all keys are one object, because they share the revision
        store, whole = (
            MODELS[name](),
            [{**each, "key": None, "argument": [each["key"], each["argument"]]} for each in operations],
        )
        model = SimpleNamespace(
            initial=store.initial, step=lambda state, call: store.step(state, Call(call.action, *call.argument))
        )
        return is_linearizable(history_of(whole), model)
    if name == "multiset":  # its state is the count of one element
        operations = [{**each, "key": repr((each["key"], each["argument"]))} for each in operations]
    acknowledgements = {} if name == "set" else getattr(MODELS[name], "acknowledgements", {})
    operations = [
        {**each, "result": acknowledgements[each["action"]]}
        if each["action"] in acknowledgements and repr(each["result"]) == repr(each["argument"])  # Jepsen's convention
        else each
        for each in operations
    ]
    history, model = history_of(operations), MODELS[name](MODELS[name].call_mix.initial)
    if name in {"unique-ids", "fenced-mutex"}:  # their `step` yields only one of the possible numbers
        results, accepts = [each["result"] for each in operations], MODELS[name]().accepts
        model.step = lambda state, call: [(after, each) for each in results for after in accepts(state, call, each)]
    return is_linearizable(history, _RecordedSet(operations) if name == "set" else with_initial_state(model, history))


def rename_values(operation, name, rename):
    """Return the operation with every stored value renamed. Positions, counts and flags are not values."""
    action, argument, result = operation["action"], operation["argument"], operation["result"]

    def steps(transaction):
        return [
            [kind, key, [*map(rename, value)] if isinstance(value, list) else rename(value)]
            for kind, key, value in transaction
        ]

    def fields(each):
        if not isinstance(each, dict):
            return each
        return {field: rename(value) if field in {"value", "previous"} else value for field, value in each.items()}

    if name == "versioned-register":
        argument, result = fields(argument), fields(result)
    elif action == "txn":
        argument, result = steps(argument), steps(result)
    elif action == "cas":
        argument = [*map(rename, argument)]
    elif (name, action) == ("set", "read"):
        result = [*map(rename, result)]
    elif argument is None or (name, action) == ("log", "read"):
        result = rename(result)
    else:
        argument = rename(argument)
    return {**operation, "argument": argument, "result": result}


def renaming(rng):
    unused, names = rng.sample(AWKWARD_VALUES, len(AWKWARD_VALUES)), {None: None}
    return lambda value: names[value] if value in names else names.setdefault(value, unused.pop())


@pytest.mark.parametrize("name", COMPARE_ONLY)
@pytest.mark.slow
def test_renaming_values_never_changes_the_verdict(name, tmp_path):
    for number, format_name in enumerate(formats_of(name)):
        for seed in (101 * number + each for each in SEEDS):
            operations, rename = (
                operations_of(name, seed, without={"append"} if name == "kv" else ()),
                renaming(random.Random(seed)),
            )
            renamed = [rename_values(each, name, rename) for each in operations]
            expected = check_linearizability(history_of(operations), name)
            assert isinstance(expected, Refuted) != is_valid(operations, name)
            verdict = verdict_of(renamed, name, format_name, tmp_path)
            is_blank = all(each[part] in (None, "") for each in renamed for part in ("argument", "result"))
            if is_blank and isinstance(verdict, Undecided):  # the file looks as if its values were not logged
                continue
            assert type(verdict) is type(expected), (format_name, seed, renamed, str(verdict))


def test_zero_is_a_value_in_a_go_struct_if_a_cas_expects_null(tmp_path):
    common = {"process": 0, "key": "y", "outcome": "ok"}
    operations = [
        {**common, "action": "cas", "argument": [None, 0], "result": True, "start": 1, "end": 2},
        {**common, "action": "get", "argument": None, "result": 0, "start": 3, "end": 4},
    ]
    assert isinstance(verdict_of(operations, "kv", "porcupine", tmp_path), Upheld)


def rename_processes_and_keys(operations, rng):
    processes = rng.choice([[7, 0, 1000], ["alice", "bob", "ok"], ["read", "c-1", "null"]])
    keys = dict(zip("xy", rng.choice([[0, 1], ["value", "key"], ["empty", "null"], ["1", "/a/b"]]), strict=True))
    return [{**each, "process": processes[each["process"]], "key": keys[each["key"]]} for each in operations]


def add_column(operations, rng):
    name = rng.choice(["latency_ms", "hostname", "trace_id", "region", "attempt", "note", "zone"])
    return [{**each, "columns": {name: rng.choice([3, 250, "a1f0", "timeout"])}} for each in operations]


@pytest.mark.parametrize("change", [rename_processes_and_keys, add_column])
@pytest.mark.parametrize("name", MODELS)
@pytest.mark.sampled
def test_irrelevant_changes_never_change_the_verdict(name, change, tmp_path):
    if name == "versioned-kv" and change is rename_processes_and_keys:
        pytest.skip("its keys are ordered, and also occur in arguments and results")
    for number, format_name in enumerate(formats_of(name)):
        for seed in (101 * number + each for each in SEEDS[::2]):
            operations = operations_of(name, seed)
            expected = check_linearizability(history_of(operations, MODELS[name].call_mix.initial), name)
            verdict = verdict_of(change(operations, random.Random(seed)), name, format_name, tmp_path)
            assert type(verdict) is type(expected), (format_name, seed, str(verdict))


def leaves(value, path):
    """Yield the path of every scalar in a JSON value."""
    if isinstance(value, dict | list) and value:
        for step, each in value.items() if isinstance(value, dict) else enumerate(value):
            yield from leaves(each, (*path, step))
    else:
        yield path


def corrupt(operations, rng):
    """Return a copy in which one scalar of a key, argument or result has changed."""
    corrupted = copy.deepcopy(operations)
    container = rng.choice(corrupted)
    *steps, last = rng.choice(
        [path for name in ("key", "argument", "result") for path in leaves(container[name], (name,))]
    )
    for step in steps:
        container = container[step]
    match container[last]:
        case bool(flag):
            container[last] = not flag
        case str(text):
            container[last] = {"x": "y", "y": "x"}.get(text, f"{text}9")
        case number:
            container[last] = rng.choice([each for each in range(2, NUMBERS + 2) if each != number])
    return corrupted


@pytest.mark.parametrize("name", MODELS)
@pytest.mark.sampled
def test_a_corrupted_field_is_refuted_or_valid_or_named_in_the_coverage(name, tmp_path):
    outcomes = set()
    for sample in until(range(SEEDS.start, SEEDS.stop + 1), lambda: outcomes - {Upheld}):
        for number, format_name in enumerate(formats_of(name)):
            seed = 100 * number + 2 * sample
            corrupted = corrupt(operations_of(name, seed, without={"watch"}), random.Random(seed))  # a watch may lag
            try:
                verdict = verdict_of(corrupted, name, format_name, tmp_path)
            except MalformedHistory:
                continue
            outcomes.add(type(verdict))
            if isinstance(verdict, Upheld) and not is_valid(corrupted, name):
                named = [entry for entry in verdict.coverage if entry.kind in {"field", "value"}]
                assert named, (format_name, seed, corrupted)


@pytest.mark.parametrize("part", ["request", "response"])
@pytest.mark.parametrize("name", sorted(MODELS.keys() - {"log"}))
@pytest.mark.sampled
def test_an_unknown_field_of_a_request_or_response_is_never_upheld(name, part, tmp_path):
    operations = operations_of(name, 0)
    operations[3][part] = {"Mode": "b"}
    verdict = verdict_of(operations, name, "porcupine", tmp_path)
    assert isinstance(verdict, Undecided)
    assert f"{part}.Mode" in [entry.name for entry in verdict.coverage.unchecked]
