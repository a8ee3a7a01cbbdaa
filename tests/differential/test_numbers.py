"""Writing any of the whole numbers of a history as floats changes no verdict."""

import random
from array import array
from math import inf, nan

import pytest
from definitions.recordings import formats_of, history_of, operations_of, write

from upheld import (
    Follower,
    Linearizable,
    Refuted,
    Undecided,
    Upheld,
    check_linearizability,
    parse,
    read_history,
    write_history,
)
from upheld.checkers.assess import assess
from upheld.harness.simulator.run import digest_of
from upheld.histories.evidence import Evidence
from upheld.histories.files import convert_history
from upheld.histories.formats.registry import WRITERS
from upheld.histories.loading import spilling
from upheld.histories.values import Map, identity, same
from upheld.specs.objects.registry import MODELS


def with_floats(value, rng):
    """Return the value with about half of its integers as floats."""
    if isinstance(value, dict | Map):
        return type(value)({name: with_floats(each, rng) for name, each in value.items()})
    if isinstance(value, list | tuple):
        return type(value)(with_floats(each, rng) for each in value)
    return float(value) if type(value) is int and rng.random() < 0.5 else value


def two_spellings(name, seed):
    """Return operations and an initial value with integers, and the same with some floats."""
    rng, operations, initial = random.Random(seed), operations_of(name, seed), MODELS[name].call_mix.initial
    if name != "versioned-kv":  # its keys also occur in arguments and results
        operations = [each | {"key": "xy".index(each["key"])} for each in operations]
    transactions = [each["result"] for each in operations if each["action"] == "txn" and name != "versioned-kv"]
    reads = [step for steps in transactions for step in steps if step[0] == "r"]
    if seed % 2 and reads:  # `operations_of` corrupts no transaction
        rng.choice(reads)[2] = [99] if name == "list-append" else 99
    changed = [
        each | {part: with_floats(each[part], rng) for part in ("key", "argument", "result")} for each in operations
    ]
    return (operations, initial), (changed, with_floats(initial, rng))


@pytest.mark.parametrize("name", MODELS)
def test_floats_change_no_verdict_in_any_format(name, seeds, tmp_path):
    def verdict(operations, initial, format_name, model):
        history = read_history(write(operations, format_name, tmp_path / "history"), initial=initial)
        return type(assess(history, model=model).verdict)

    for number, format_name in enumerate(formats_of(name)):
        for seed in (101 * number + each for each in seeds(5)):
            integers, floats = two_spellings(name, seed)
            model = name if seed % 3 else None
            assert verdict(*floats, format_name, model) is verdict(*integers, format_name, model), (format_name, seed)


@pytest.mark.parametrize("name", MODELS)
def test_floats_change_no_verdict_of_a_checker_that_is_called_directly(name):
    def verdict(operations, initial):
        return type(Linearizable(MODELS[name](initial)).check(history_of(operations)))

    seen = set()
    for seed in range(50):
        integers, floats = two_spellings(name, seed)
        seen.add(expected := verdict(*integers))
        assert verdict(*floats) is expected, seed
        if seen >= {Upheld, Refuted}:
            return
    pytest.fail(f"the histories must be both valid and invalid, but gave only {seen}")


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("name", "initial"),
    [
        *((name, 2.0) for name, model in MODELS.items() if model.is_sized),
        *((name, 2.0) for name in ("register", "kv", "counter", "versioned-kv", "versioned-register")),
        *((name, (2.0, 3.0)) for name in ("set", "queue", "bag", "priority-queue", "log")),
        ("bank", Map({"0": 2.0, "1": 3.0})),
    ],
)
def test_a_model_takes_a_float_as_its_initial_value(name, initial):
    whole = history_of([], initial).header.initial
    for seed in range(2):
        history = history_of(operations_of(name, seed))
        one, other = (MODELS[name](each) for each in (initial, whole))
        assert type(Linearizable(one).check(history)) is type(Linearizable(other).check(history))
        assert name == "versioned-kv" or same(one.initial(), other.initial())


@pytest.mark.parametrize(
    ("written", "read", "expected"),
    [
        ("10", "1e1", Upheld),
        ("0", "-0.0", Upheld),
        ('{"a":[1.0,2]}', '{"a":[1,2.0]}', Upheld),
        ("9007199254740991", "9007199254740991.0", Upheld),
        ("1e300", "1e300", Upheld),
        ("9007199254740992", "9007199254740993.0", Refuted),
        ("9007199254740993", "9007199254740992.0", Refuted),
        ("1", "1.5", Refuted),
        ("true", "1.0", Refuted),
        ("[0.0]", "[false]", Refuted),
        ('"1"', "1.0", Undecided),  # a client may have converted it
    ],
)
def test_read_after_write(written, read, expected):
    history = parse(f"0 invoke write {written}\n0 ok write\n0 invoke read\n0 ok read {read}")
    assert isinstance(check_linearizability(history, "register"), expected)


def test_numbers_that_are_not_finite_equal_only_themselves():
    assert len({identity(each) for each in (nan, float("nan"), inf, -inf, 0)}) == 4


def test_a_model_may_compute_whole_floats():
    class Total:
        actions = frozenset({"add"})

        def initial(self):
            return 0.0

        def step(self, state, call):
            yield state + call.argument, state + call.argument

    history = parse("0 invoke add 1.5\n0 ok add 1.5\n0 invoke add 0.5\n0 ok add 2.0\n0 invoke add 1\n0 ok add 3")
    assert isinstance(check_linearizability(history, Total()), Upheld)


@pytest.mark.parametrize(
    ("written", "read"), [("#{2 10}", "#{10.0 2}"), ("#{[1] [10]}", "#{[1.0] [10]}"), ("{1 2}", "{1.0 2}")]
)
def test_sets_and_map_keys_in_edn(written, read, tmp_path):
    events = [("invoke", "write", written), ("ok", "write", written), ("invoke", "read", "nil"), ("ok", "read", read)]
    path = tmp_path / "history.edn"
    path.write_text("".join(f"{{:process 0, :type :{kind}, :f :{f}, :value {value}}}\n" for kind, f, value in events))
    assert isinstance(check_linearizability(read_history(path), "register"), Upheld)


@pytest.mark.parametrize("key", [1, 1.0, "1", "1.0"])
def test_the_initial_value_of_a_float_key(key, tmp_path):
    path = tmp_path / "history.txt"
    path.write_text("0 invoke add 1.0: 1\n0 ok add\n0 invoke read 1:\n0 ok read 6\n")
    assert isinstance(check_linearizability(read_history(path, initial_by_key={key: 5.0}), "counter"), Upheld)


@pytest.mark.parametrize("name", ["1", "1.0"])
def test_a_read_of_a_whole_map_names_a_float_key_in_either_way(name):
    reads = "".join(f'{process} invoke read\n{process} ok read {{"{name}":5}}\n' for process in range(2))
    history = parse(f"0 invoke put 1.0: 5\n0 ok put\n{reads}")
    assert history.operations[-1].result == Map({"1": 5})


def test_the_digest_of_a_run_is_that_of_the_recorded_numbers():
    history = parse("0 invoke put 1.0: [2,-0.0]\n0 ok put\n0 invoke get 1:\n0 ok get [2.0,0]")
    assert digest_of(array("q"), Evidence(history)) == "068515ca95d32970f9c3e341fd1bf04c"


def test_following():
    with Follower("counter", window=8) as follower:
        for total in range(1, 20):
            follower.add_lines(f"0 invoke add 7: 1.0\n0 ok add\n0 invoke read 7.0:\n0 ok read {total}.0\n".encode())
        assert isinstance(follower.verdict(), Upheld)
        follower.add_lines(b"0 invoke read 7.0:\n0 ok read 0.0\n")
        assert isinstance(follower.verdict(), Refuted)


@pytest.mark.parametrize("page_events", [1, 100])
@pytest.mark.parametrize("format_name", [each.NAME for each in WRITERS])
def test_conversion_keeps_numbers_as_recorded(format_name, page_events, tmp_path, monkeypatch):
    monkeypatch.setattr(spilling, "PAGE_EVENTS", page_events)
    source, converted, back = (tmp_path / name for name in ("source", "converted", "back"))
    source.write_text("0 invoke put 1.0: [2,2.0,-0.0]\n0 ok put 1:\n0 invoke get 1:\n0 ok get [2.0,2,0]\n")
    write_history(read_history(source, initial=3.0), source)
    convert_history(source, converted, format=format_name)
    convert_history(converted, back)
    for part in ('"initial":3.0', '"key":1.0,', '"key":1,', "[2,2.0,-0.0]", "[2.0,2,0]"):
        assert part in back.read_text().replace("}", ",")


@pytest.mark.parametrize("initial", [{}, {"initial": {"1.0": 5, "2.0": 5}}])
@pytest.mark.parametrize("moved", [0, 1])
def test_a_bank_with_floats_as_accounts(initial, moved, tmp_path):
    before, after = (f'0 invoke read\n0 ok read {{"1.0":{5 - each},"2.0":{5 + each}}}\n' for each in (0, moved))
    path = tmp_path / "history.txt"
    path.write_text(before + '0 invoke transfer {"from":1.0,"to":2.0,"amount":1}\n0 ok transfer\n' + after)
    assert isinstance(assess(read_history(path, **initial)).verdict, Upheld) == bool(moved)


@pytest.mark.parametrize(("polled", "expected"), [(7, Upheld), (8, Refuted)])
def test_a_log_with_a_float_as_its_name(polled, expected):
    send = '0 invoke send [["send",1.0,7]]\n0 ok send [["send",1.0,[0,7]]]\n'
    poll = f'1 invoke poll [["poll"]]\n1 ok poll [["poll",{{"1.0":[[0,{polled}]]}}]]\n'
    assert isinstance(assess(parse(send + poll)).verdict, expected)


def test_logs_whose_names_are_text_stay_apart():
    sends = "".join(
        f'0 invoke send [["send","{name}",{value}]]\n0 ok send [["send","{name}",[0,{value}]]]\n'
        for name, value in (("1", 5), ("1.0", 6))
    )
    poll = '1 invoke poll [["poll"]]\n1 ok poll [["poll",{"1":[[0,5]],"1.0":[[0,6]]}]]\n'
    assert isinstance(assess(parse(sends + poll)).verdict, Upheld)
