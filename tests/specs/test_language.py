"""The specification language accepts each way to write a rule, and names each common mistake."""

from __future__ import annotations

import inspect
import re
from collections.abc import Callable
from itertools import permutations
from pathlib import Path
from textwrap import indent
from typing import Any

import pytest

from upheld.checkers.exploration import explore
from upheld.histories.errors import UsageError
from upheld.specs.protocols import Rules, Specification, invariant, rules_of
from upheld.specs.protocols.registry import PROTOCOL_MODULES, specification
from upheld.specs.protocols.values import format_value, in_any_fixed_order, in_order

PRELUDE = """
import enum, functools
from upheld.specs.protocols import *

class State(Immutable):
    value: object = 0

def hiding(rule):
    return lambda self, state: rule(self, state)

def wrapping(rule):
    return functools.wraps(rule)(lambda *arguments: rule(*arguments))

class Base:
    nodes = range(2)
    def initial(self): return State()
    def odd(self, state): return [3, 1]
    @action("nodes")
    def move(self, state, node): return State(node)
"""
RULE = "def rule(self, state): return state"
WITH_CHOICE = "def rule(self, state, each): return state"


def compiled(body: str, above: str = "", below: str = "") -> Rules:
    names: dict[str, Any] = {"__name__": "sample"}
    exec(f"{PRELUDE}\n{above}\nclass Sample(Base):\n{indent(body, '    ')}\n{below}", names)
    return rules_of(names["Sample"]())


@pytest.mark.parametrize("parentheses", ["", "()"])
@pytest.mark.parametrize("mark", ["action", "invariant", "eventually", "eventually_once", "eventually_always"])
def test_a_mark_works_with_other_decorators(mark: str, parentheses: str) -> None:
    others = {"staticmethod": "", "classmethod": "cls, ", "wrapping": "self, ", "functools.cache": "self, "}
    bodies = [f"@{mark}{parentheses}\ndef plain(self, state): return True"]
    for number, (other, first) in enumerate(others.items()):
        bodies.append(f"@{other}\n@{mark}{parentheses}\ndef above{number}({first}state): return True")
        bodies.append(f"@{mark}{parentheses}\n@{other}\ndef below{number}({first}state): return True")
    rules = compiled("\n".join(bodies))
    found = [
        *(each.rule for each in rules.actions[1:]),
        *rules.invariants.values(),
        *(each.holds for each in rules.goals),
    ]
    assert [rule(0) for rule in found] == [True] * len(bodies)


MISTAKES = {
    f"@action(fair=True)\n{RULE}": "@action on rule: fair=True is no kind of fairness",
    f"@action(fair='Weak')\n{RULE}": "fair='Weak' is no kind",
    f"@action('weak')\n{WITH_CHOICE}": 'write fair="weak"',
    f"@action\nasync {RULE}": "Sample.rule is async",
    "@action\ndef rule(self, state): yield state": "uses 'yield'",
    "@invariant\ndef rule(self, state): yield False": "uses 'yield'",
    "@invariant\ndef rule(state): return True": "must take 'self' and the state",
    f"@action\n{WITH_CHOICE}": "takes 1 parameter after the state, and @action names 0",
    f"@invariant\n{WITH_CHOICE}": "@invariant names 0",
    f"@action(range(3))\n{WITH_CHOICE}": "a domain cannot be a range",
    f"@action(lambda self, state: [1])\n{WITH_CHOICE}": "a domain cannot be a function",
    f"def some(self, state): return [1]\n@action(some)\n{WITH_CHOICE}": "give its name in quotes",
    f"@invariant\n@eventually\n{RULE}": "has both @invariant and @eventually",
    f"@invariant\n{RULE}\n@invariant\n{RULE}": "the @invariant on Sample.rule (line",
    f"@action\n{RULE}\n{RULE}": "defines that name again",
    f"@hiding\n@invariant\n{RULE}": "a decorator above @invariant hides it",
    f"@property\n@invariant\n{RULE}": "has no effect",
    f"@invariant\n@property\n{RULE}": "is applied to a property",
    "def __init__(self): self.move = 1": "an attribute of the same name hides it",
    "def __init__(self): self.rule = invariant(lambda state: True)": "set on the instance",
    "def initial(self): yield State()": "name the method 'initial_states'",
    "def initial(self): return [State()]": "returned a list, but must return one hashable state",
    "def initial(self): return {State()}": "returned a set",
    "def initial(self): return {'a': 1}": "cannot be hashed",
    "def initial(self): return State([1])": "State([1]), which cannot be hashed",
    "def initial(self): State()": "returned None",
    "def initial(self, state): return state": "without parameters",
    "@action\ndef initial(self): return 0": "is not a rule",
    "initial = None\ndef initial_states(self): return []": "returned no state",
    "initial = None\ndef initial_states(self): return State()": "must return a collection of states",
    "initial = None\ndef initial_states(self): return 'idle'": "must return a collection of states",
    "initial = None\ndef initial_states(self): return [State(), State({1})]": "cannot be hashed",
    "initial = None\ndef initial_states(self): yield 1; return 2": "'return' discards 2",
    "initial = None\ndef initial_states(self): return [1, 2]\ndef within(self, state): return False": "every initial state",
    "@final_states\ndef is_final(self): return True": "must take 'self' and the state",
    f"@final_states('nodes')\n{WITH_CHOICE}": "mark one method, which takes only the state",
    "nodes = ('ann')": "is the string 'ann'; write ('ann',)",
    "nodes = 'n1'": "is the string 'n1'",
    "nodes = 3": "use range(3)",
    "nodes = iter([1])": "is an iterator",
    "def nodes(self): return [1]": "def nodes(self, state)",
    f"@eventually(after=len)\n{RULE}": "after= takes the name of a method",
    f"@eventually(after='move')\n{RULE}": "with the same parameters as rule",
    f"@eventually('odd')\n{WITH_CHOICE}": "needs a fixed collection",
    f"@weak_fairness\n{RULE}": "there is no action 'rule'",
    f"@weak_fairness('move')\n@action\n{RULE}": "put it on the class",
}


@pytest.mark.sampled
@pytest.mark.parametrize("body", MISTAKES, ids=range(len(MISTAKES)))
def test_a_mistake_is_a_usage_error(body: str) -> None:
    with pytest.raises(UsageError, match=re.escape(MISTAKES[body])):
        compiled(body)


def test_a_rule_inside_another_method_is_a_usage_error() -> None:
    class Nested:
        def initial(self) -> int:  # noqa: RET503
            return 0

            @invariant
            def rule(self: Any, state: int) -> bool:
                return False

    with pytest.raises(UsageError, match="check the indentation"):
        rules_of(Nested())


def test_a_tuple_without_its_comma_is_a_usage_error(upheld: Callable[..., Any]) -> None:
    Path("names.py").write_text(f"{PRELUDE}    nodes = ('alice')\nSPEC = Specification(name='names', protocol=Base)")
    result = upheld("spec", "show", "names.py")
    assert (result.status, "write ('alice',)" in result.err) == (2, True)


def test_a_rule_outside_the_class_is_a_usage_error() -> None:
    with pytest.raises(UsageError, match="outside the class Sample"):
        compiled("def initial(self): return 0", below=f"@invariant\n{RULE}")


@pytest.mark.parametrize(
    ("decorator", "problem"),
    [
        ("@weak_fairness('mov')", "did you mean move?"),
        ("@strong_fairness(per='nodes')", "no parameter 'nodes'; did you mean node?"),
        ("@weak_fairness(per='node')", "the action rule has no parameter 'node'"),
        ("@weak_fairness(['move'])", "takes names in quotes"),
    ],
)
def test_unclear_fairness_is_a_usage_error(decorator: str, problem: str) -> None:
    with pytest.raises(UsageError, match=re.escape(problem)):
        compiled(f"@action('nodes')\n{WITH_CHOICE}", above=decorator)


def test_fairness_on_a_class_and_on_an_action() -> None:
    body = f"@strong_fairness\n@action\n{RULE}\n@action('nodes')\n@weak_fairness(per='each')\n{WITH_CHOICE.replace('rule', 'other')}"
    conditions = compiled(body, above="@weak_fairness").fairness
    assert [(each.kind, list(each.actions), each.per) for each in conditions] == [
        ("weak", ["move", "rule", "other"], ()),
        ("strong", ["rule"], ()),
        ("weak", ["other"], ("each",)),
    ]


@pytest.mark.parametrize(
    ("domain", "expected"),
    [
        ("[3, 1, 2]", [3, 1, 2]),
        ("{'b': 0, 'a': 0}", ["b", "a"]),
        ("set('dbeacf')", list("abcdef")),
        ("frozenset([9, 1, 17])", [1, 9, 17]),
        ("'wr'", ["w", "r"]),
        ("property(lambda self: iter([2, 1]))", [2, 1]),
        ("enum.IntEnum('Color', 'RED BLUE')", [1, 2]),
    ],
)
def test_a_domain_keeps_its_order_and_a_set_is_sorted(domain: str, expected: list[Any]) -> None:
    assert list(compiled(f"nodes = {domain}").actions[0].choices(None)) == expected


def test_initial_states_are_distinct_and_sorted_with_those_outside_the_bounds_last() -> None:
    rules = compiled(
        "initial = None\ndef initial_states(self): yield from 'dbadc'\ndef within(self, state): return state != 'a'"
    )
    assert rules.initial_states == ("b", "c", "d", "a")


@pytest.mark.parametrize(("domain", "name"), [("nodes", "differs(1)"), ("odd", "differs")])
def test_an_invariant_for_each_choice_names_the_choice(domain: str, name: str) -> None:
    rules = compiled(
        f"@invariant({domain!r})\ndef differs(self, state, node):\n 'It differs.'\n return not node == state.value == 1"
    )
    assert explore(rules).broken == name
    assert inspect.getdoc(rules.invariants[name]) == "It differs (node=1)."


@pytest.mark.parametrize("sort", [in_order, in_any_fixed_order])
def test_the_order_of_values_does_not_depend_on_the_order_given(sort: Any) -> None:
    values = [(1,), ("1",), None, "None", frozenset("ab")]
    assert len({repr([values.index(each) for each in sort(given)]) for given in permutations(values)}) == 1


def test_the_order_of_values_does_not_depend_on_equal_values_sorted_before() -> None:
    in_order([("cached", True)])
    assert in_order([("cached", 2), ("cached", 1)]) == [("cached", 1), ("cached", 2)]


def test_sets_and_mappings_are_formatted_in_order() -> None:
    assert format_value({"b": [set("zyx")], "a": (True,)}) == "{a: (True), b: [{x, y, z}]}"


@pytest.mark.parametrize("name", PROTOCOL_MODULES)
def test_a_bound_of_zero_is_refused_or_explored(name: str) -> None:
    spec = specification(name)
    for bound in spec.bounds:
        if bound in spec.minimums:
            with pytest.raises(UsageError, match="must be at least 1"):
                spec.build(bounds={bound: 0})
        else:
            assert not explore(rules_of(spec.build(bounds={bound: 0})), states_max=20).broken


def test_a_specification_needs_a_class() -> None:
    with pytest.raises(UsageError, match="not an instance"):
        Specification(name="sample", protocol=specification("paxos").build())
