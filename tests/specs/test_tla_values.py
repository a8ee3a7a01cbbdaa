"""TLA+ values are parsed as TLC prints them."""

from __future__ import annotations

import copy
import pickle
import random

import pytest

from upheld.specs.formats.tla_values import StateParser, TlaSyntaxError, parse_call, parse_value
from upheld.specs.formats.values import FrozenMap


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        ("-12", -12),
        ("FALSE", False),
        ('"TRUE"', "TRUE"),
        ("n_1", "n_1"),
        (r'"a\"b\\n\n\t"', 'a"b\\n\n\t'),
        ('"<<, |-> @@"', "<<, |-> @@"),
        ("-2..-1", frozenset({-2, -1})),
        ("3..2", frozenset()),
        ("{{}, {1}}", frozenset({frozenset(), frozenset({1})})),
        ("<<<<>>, <<-1>>>>", ((), (-1,))),
        ("[from |-> 1, b |-> [c |-> {}]]", {"from": 1, "b": {"c": frozenset()}}),
        ("(<<1, 2>> :> (0 :> a) @@ <<>> :> 1..1)", {(1, 2): {0: "a"}, (): frozenset({1})}),
        ("( a :>\n    << 1,\n       2 >> @@\n  b :> 3 )", {"a": (1, 2), "b": 3}),
    ],
)
def test_value(text, expected):
    value = parse_value(text)
    assert value == expected
    assert isinstance(value, type(expected))


@pytest.mark.parametrize(
    ("text", "message"),
    [
        ("", "expected a value, found the end"),
        ("<<1, 2", "expected `>>`, found the end"),
        ("{1,}", "expected a value, found `}`"),
        ("1 2", "expected the end of the value, found `2`"),
        ('"open', 'found `"`'),
        ("[a 1]", r"expected `\|->`"),
        ("[", "expected a field name"),
        ("1..", "expected an integer"),
        ("0..2000000000", "more than 1,000,000 elements"),
        ("SUBSET (1..20)", "a large set as a formula"),
        ("[1..9 -> {a, b, c}]", "a large set as a formula"),
        pytest.param("<<" * 5000, "nested more than", id="deep"),
    ],
)
def test_invalid_value(text, message):
    with pytest.raises(TlaSyntaxError, match=message):
        parse_value(text)


def generate(rng, depth):
    """Return a random value and its text."""
    kind = rng.randrange(6 if depth else 2)
    if kind == 0:
        number = rng.randint(-9, 9)
        return number, str(number)
    if kind == 1:
        text = "".join(rng.choices('\\"n>{, ', k=3))
        return text, '"' + text.replace("\\", "\\\\").replace('"', '\\"') + '"'
    items = dict(generate(rng, depth - 1) for _ in range(rng.randint(1, 3)))
    space = rng.choice(["", " ", "\n  "])
    if kind == 2:
        return tuple(items), f"<<{space}{f',{space}'.join(items.values())}{space}>>"
    if kind == 3:
        return frozenset(items), "{" + f",{space}".join(items.values()) + "}"
    if kind == 4:
        fields = (f"f{index} |->{space}{text}" for index, text in enumerate(items.values()))
        return FrozenMap((f"f{index}", each) for index, each in enumerate(items)), f"[{', '.join(fields)}]"
    pairs = (f"{text} :>{space}{text}" for text in items.values())
    return FrozenMap((each, each) for each in items), f"({' @@ '.join(pairs)})"


def test_random_values_are_parsed_back():
    rng = random.Random(0)
    for _ in range(300):
        value, text = generate(rng, 3)
        assert parse_value(text) == value


def test_states_and_calls():
    assert StateParser().parse('x = "a = b"') == {"x": "a = b"}
    assert StateParser().parse('/\\ x = << 1,\n   2 >>\n/\\ y = "/\\\\ z"') == {"x": (1, 2), "y": "/\\ z"}
    assert parse_call("Bank!Open") == ("Bank!Open", ())
    assert parse_call('Put(1,"a)",(0 :> b))') == ("Put", (1, "a)", {0: "b"}))


def test_a_frozen_map_can_be_copied_but_not_changed():
    value = FrozenMap(a=1, b=2)
    assert {value, FrozenMap(b=2, a=1), copy.deepcopy(value), pickle.loads(pickle.dumps(value))} == {value}
    with pytest.raises(TypeError, match="cannot be changed"):
        value["a"] = 2
