"""The state that a driver reports is read in the way that the expected value suggests."""

from __future__ import annotations

import json
from collections import deque
from dataclasses import dataclass
from enum import Enum, auto
from typing import Any, NamedTuple

import numpy as np
import pytest

from upheld import UsageError
from upheld.harness.model_based.drivers.copies import snapshot
from upheld.harness.model_based.values.comparison import differences
from upheld.harness.model_based.values.value_forms import NULL, to_json
from upheld.specs.protocols import Immutable
from upheld.specs.protocols.two_phase import Abort, Commit, Prepared


class Node(Immutable):
    term: int
    votes: frozenset[int]


class Pair(NamedTuple):
    left: int
    right: int


@dataclass
class MyNode:
    term: int
    votes: set[int]


class PlainNode:
    def __init__(self) -> None:
        self.term, self.votes, self._cache = 1, [2], None


class Role(Enum):
    LEADER = auto()
    PRE_CANDIDATE = auto()


class MyRole(Enum):
    PRE_CANDIDATE = auto()
    LEADER = auto()


NODE = Node(1, frozenset({2}))
SOME, NONE = {"tag": "Some", "value": 1}, {"tag": "None", "value": ()}

EQUAL: dict[str, tuple[Any, Any]] = {
    "list for tuple": ((1, 2), [1, 2]),
    "deque for tuple": ((1, 2), deque([1, 2])),
    "array for tuple": (((1,), True), [np.array([1]), np.True_]),
    "iterator for tuple": ((1, 2), iter([1, 2])),
    "float for integer": (2, 2.0),
    "list for set": (frozenset({1, 2, 3}), [3, 1, 2]),
    "keys for set": (frozenset({"a"}), {"a": 1}.keys()),
    "set of sets": (frozenset({frozenset({1, 2}), frozenset()}), [[], [2, 1]]),
    "dict for record": (NODE, {"votes": [2], "term": 1}),
    "dataclass for record": (NODE, MyNode(1, {2})),
    "object for record": (NODE, PlainNode()),
    "dataclass for mapping": ({"term": 1, "votes": frozenset({2})}, MyNode(1, {2})),
    "list for named tuple": (Pair(1, 2), [1, 2]),
    "tagged records": (
        frozenset({Commit(), Abort(), Prepared(1)}),
        [{"manager": 1}, "Abort", {"tag": "Commit"}],
    ),
    "integer keys as text": ({1: "a", 10: "b"}, {"10": "b", "1": "a"}),
    "boolean keys as text": ({True: 1}, {"true": 1}),
    "structured keys as text": ({(1, 2): "a"}, {"[1,2]": "a"}),
    "structured keys as pairs": ({(1, 2): "a", (2, 1): "b"}, [[[2, 1], "b"], [[1, 2], "a"]]),
    "function on 1..n as list": ({1: "a", 2: "b"}, ["a", "b"]),
    "list that looks like pairs": ({1: (5, 6), 2: (7, 8)}, [[5, 6], [7, 8]]),
    "sequence as function on 1..n": (("a", "b"), {"2": "b", "1": "a"}),
    "tuple as dict from 0": (("a", "b"), {0: "a", 1: "b"}),
    "empty function": ((), {}),
    "empty map as list": ({}, []),
    "nil slice and nil map": (((), frozenset(), {}, None), [NULL] * 4),
    "enum by name": (Role.LEADER, "LEADER"),
    "enum in another case": (Role.PRE_CANDIDATE, "preCandidate"),
    "enum of another class": (Role.LEADER, MyRole.LEADER),
    "enum for text": ("leader", MyRole.LEADER),
    "enum as key": ({Role.LEADER: 1}, {"LEADER": 1}),
    "variant": (SOME, {"value": 1, "tag": "Some"}),
    "variant as serde writes it": ({"tag": "Sent", "value": 1}, {"Sent": 1}),
    "variant without a value": (({"tag": "Idle", "value": ()},) * 3, ["Idle", {"tag": "Idle"}, {"Idle": []}]),
    "option": ((SOME, NONE), [1, None]),
}

DIFFERENT: dict[str, tuple[Any, Any, list[str]]] = {
    "path": ((NODE,), [{"term": 2, "votes": [2]}], ["x[0].term: expected 1, got 2"]),
    "true for one": (1, True, ["x: expected 1, got True"]),
    "zero for false": (False, 0, ["x: expected False, got 0"]),
    "true in a set": (frozenset({1}), {True}, ["x: 1 is missing", "x: True is not expected"]),
    "true as key": ({1: 0}, {True: 0}, ["x[1]: expected 0, but it is missing", "x[True]: not expected, got 0"]),
    "text for number": (1, "1", ['x: expected 1, got "1"']),
    "text for sequence": (("a",), "a", ['x: expected ["a"], got "a"']),
    "none for empty": ((), None, ["x: expected [], got None"]),
    "null for zero": (0, NULL, ["x: expected 0, got null"]),
    "null for elements": (frozenset({1}), NULL, ["x: 1 is missing"]),
    "order": ((1, 2), [2, 1], ["x[0]: expected 1, got 2", "x[1]: expected 2, got 1"]),
    "length": ((1, 2), [1], ["x: expected [1, 2], got [1]"]),
    "set for sequence": ((1, 2), {1, 2}, ["x: expected [1, 2], got {1, 2}"]),
    "gap in a function": (("a", "b"), {1: "a", 3: "b"}, ['x: expected ["a", "b"], got {1: "a", 3: "b"}']),
    "duplicate": (frozenset({1}), [1, 1], ["x: 1 occurs more than once"]),
    "duplicate key": ({5: 0}, [[5, 0], [5, 0]], ["x[5]: the key occurs more than once"]),
    "missing field": (NODE, {"term": 1}, ["x.votes: expected {2}, but it is missing"]),
    "extra key": ({"a": 1}, {"a": 1, "b c": 0}, ['x["b c"]: not expected, got 0']),
    "class of a record": (Commit(), Abort(), ["x: expected Commit(), got Abort()"]),
    "tag of a record": (Commit(), {"tag": "Abort"}, ['x: expected Commit(), got {"tag": "Abort"}']),
    "enum with the same number": (
        Role.LEADER,
        MyRole.PRE_CANDIDATE,
        ["x: expected Role.LEADER, got MyRole.PRE_CANDIDATE"],
    ),
    "value of a variant": (SOME, {"tag": "Some", "value": 2}, ["x.value: expected 1, got 2"]),
    "null for some": (SOME, None, ['x: expected {"tag": "Some", "value": 1}, got None']),
    "tag alone": ({"tag": "Sent", "value": 1}, "Sent", ['x: expected {"tag": "Sent", "value": 1}, got "Sent"']),
}


@pytest.mark.parametrize("case", EQUAL)
def test_a_natural_form_of_a_value_is_equal_to_it(case: str) -> None:
    expected, reported = EQUAL[case]
    for form in (reported, expected, json.loads(json.dumps(to_json(expected)))):
        assert differences({"x": expected, "unreported": 0}, {"x": snapshot(form)}) == []


@pytest.mark.parametrize("case", DIFFERENT)
def test_a_difference_is_shown_with_its_path(case: str) -> None:
    expected, reported, lines = DIFFERENT[case]
    assert list(map(str, differences({"x": expected}, {"x": snapshot(reported)}))) == lines


@pytest.mark.parametrize(
    ("expected", "reported", "message"),
    [
        pytest.param({"balance": 1}, {"balanse": 1}, "did you mean balance", id="unknown variable"),
        pytest.param({"x": Commit()}, {"x": {}}, "could be Abort or Commit", id="record without its class"),
    ],
)
def test_what_cannot_be_compared_is_a_usage_error(expected: Any, reported: Any, message: str) -> None:
    with pytest.raises(UsageError, match=message):
        differences(expected, reported)
