"""When the model is named, values are only compared."""

import json
from random import Random

import pytest
from shorthand import history

from upheld import Event, History, Kind, Register
from upheld.checkers.assess import assess
from upheld.checkers.verdict import verdict_name
from upheld.histories.values import freeze
from upheld.specs.model import Call
from upheld.specs.objects import MODELS

NAMES = ["empty", "null", "nil", "ok", 0, False, "", [], [1], ["x", 1], {"value": 1}, {"value": 2, "version": 1}, {}]


def random_operations(name, random):
    """Return (action, key, argument, result) of a correct object, except that one result may be another's."""
    model, states, operations = MODELS[name](), {}, []
    while len(operations) < 8:
        key = random.choice("xy")
        state = states.get(key, model.initial())
        call = model.call_mix.random_call(random.getrandbits(16), key, random.randrange(10, 14), state)
        if (name, call.action) != ("kv", "append"):
            states[key], result = next(iter(model.step(state, Call(call.action, key, call.argument))))
            operations.append([call.action, key, call.argument, result])
    one = random.choice(operations)
    one[3] = random.choice([other[3] for other in operations if other[0] == one[0]])
    return operations


def to_history(name, operations, rename):
    events = []
    for action, key, argument, result in operations:
        if action == "cas":
            values = [*map(rename, argument)], result
        elif (name, action) == ("set", "read"):
            values = None, [*map(rename, result)]
        elif argument is None or (name, action) == ("log", "read"):
            values = argument, rename(result)
        else:
            values = rename(argument), result
        for kind, value in zip((Kind.INVOKE, Kind.OK), values, strict=True):
            events.append(Event(process=0, kind=kind, action=action, key=key, value=freeze(value)))
    return History.of_events(events)


@pytest.mark.sampled
@pytest.mark.parametrize("name", ["register", "cas-register", "kv", "queue", "stack", "deque", "set", "log"])
def test_renaming_values_does_not_change_the_verdict(name, size):
    for seed in range(size(15)):
        random = Random(seed)
        operations, unused, names = random_operations(name, random), random.sample(NAMES, len(NAMES)), {None: None}

        def rename(value, names=names, unused=unused):
            return names[value] if value in names else names.setdefault(value, unused.pop())

        expected = assess(to_history(name, operations, lambda value: value), model=name).verdict
        renamed = to_history(name, operations, rename)
        verdict = assess(renamed, model=name).verdict
        assert verdict_name(verdict) == verdict_name(expected), (seed, [*map(str, renamed.operations)], str(verdict))


@pytest.mark.sampled
@pytest.mark.parametrize("value", ["empty", "null", "ok", 0, False, [1], ["k", 1], {"value": 1}])
def test_a_value_that_was_never_written_is_refuted_whatever_it_looks_like(value):
    text = f"0 read -> {json.dumps(value)}; 0 write 5 -> null; 0 read -> 5"
    assert verdict_name(assess(history(text), model="register").verdict) == "refuted"
    assert verdict_name(assess(history(text, model="register")).verdict) == "refuted"


@pytest.mark.parametrize("model", [None, "cas-register"])
@pytest.mark.parametrize("value", ["empty", "nil", [3], {"value": 1}, {"value": 1, "version": 1}])
def test_values_from_a_cas_or_from_the_start_are_not_rewritten(value, model):
    text = json.dumps(value)
    swapped = history(f"0 write 1 -> null; 0 cas [1,{text}] -> true; 1 read -> {text}")
    initial = history(f"0 read -> {text}; 0 write 1 -> null; 0 read -> 1", initial=freeze(value))
    assert [verdict_name(assess(each, model=model).verdict) for each in (swapped, initial)] == ["upheld"] * 2


def test_the_initial_value_of_a_model_instance_is_not_rewritten():
    read = history('0 read -> {"value":1}; 0 write 2 -> null; 0 read -> 2')
    assert verdict_name(assess(read, model=Register(freeze({"value": 1}))).verdict) == "upheld"


@pytest.mark.parametrize(
    ("text", "model", "expected"),
    [
        ('0 write 5 -> null; 1 read -> {"type":"read_ok","value":5}', "register", "upheld"),
        ('0 write 5 -> null; 0 write 6 -> null; 1 read -> {"value":5}', "register", "refuted"),
        ('0 write {"type":"write","value":5} -> null; 1 read -> {"type":"read_ok","value":5}', "register", "upheld"),
        ("0 write [5] -> null; 1 read -> 5", "register", "upheld"),
        ('0 write {"a":1} -> null; 1 read -> {"value":{"a":1}}', "register", "upheld"),
        ('0 put ["x",[1,2]] -> null; 1 get x -> ["x",[1,2]]', "kv", "upheld"),
        ('0 add {"element":1} -> null; 1 read -> {"value":[1]}', "set", "upheld"),
        ('0 add {"delta":2} -> null; 1 read -> {"value":2}', "counter", "upheld"),
        ('0 read -> {"error":"not found"}; 0 write 5 -> null; 1 read -> 5', "register", "undecided"),
        ('0 write 5 -> null; 1 read -> 5; 1 read -> {"value":5}', "register", "undecided"),
        ('0 read -> {"value":null}; 0 write {"value":5} -> null; 1 read -> {"value":5}', "register", "undecided"),
        ('0 write 5 -> null; 1 read -> 5; 0 write {"value":6} -> null; 1 read -> 6', "register", "undecided"),
        ('0 write {"value":5,"msg_id":1} -> null; 1 read -> {"value":5,"msg_id":2}', "register", "undecided"),
        ('0 write 5 -> null; 1 read -> {"data":5}', "register", "undecided"),
    ],
)
def test_response_envelopes_are_unwrapped_or_undecided(text, model, expected):
    assert verdict_name(assess(history(text), model=model).verdict) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("0 append em -> null; 0 append pty -> null; 1 get -> empty", "upheld"),
        (
            '0 write {"value":1,"type":"a"} -> null; 0 write {"value":1,"type":"b"} -> null; 1 read -> {"value":1,"type":"a"}',
            "refuted",
        ),
        ('0 write 1 -> null; 0 write {"value":1} -> null; 1 read -> {"value":1}; 1 read -> 1', "refuted"),
        ("0 read -> nil; 0 write empty -> null; 1 read -> empty", "upheld"),
    ],
)
def test_without_a_model_a_written_value_is_still_a_value(text, expected):
    assert verdict_name(assess(history(text)).verdict) == expected
