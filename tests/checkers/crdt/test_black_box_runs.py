"""The black-box checkers on runs written by hand: bounds on visibility, explanations and invalid input."""

from __future__ import annotations

import json

import pytest
from library_runs import evidence_of

from upheld.checkers.crdt.black_box import Converges, ExactlyOnce, LocalEffect, MatchesKind, NoInterleaving
from upheld.checkers.verdict import Refuted, is_vacuous, verdict_name
from upheld.histories.errors import MalformedHistory, UsageError
from upheld.histories.trace import Note
from upheld.histories.values import freeze

INITIAL = {"counter": 0, "register": None, "map": {}, "text": ""}


def run(kind, script):
    """Parse steps such as `a put "x" 1 -> VALUE`, `b gets 1 2? -> VALUE` and `a restarts -> VALUE`.

    Updates are numbered from 1, and a question mark means that one may have been received. A step such as
    `a also put "x" 1 BEFORE` continues a transaction.
    """
    steps = [step.partition("->") for step in script.split(";")]
    nodes = sorted({step.split()[0] for step, _, _ in steps})
    notes = [(node, "value", INITIAL.get(kind, [])) for node in nodes]
    for step, _, value in steps:
        node, action, *words = step.split()
        if action == "gets":
            certain = [f"u{word}" for word in words if "?" not in word]
            notes.append((node, "received", certain, [f"u{word[:-1]}" for word in words if "?" in word]))
        elif action == "also":
            notes.append((node, "also_edited", words[0], *[None] * (4 - len(words)), *map(json.loads, words[1:])))
        elif action == "restarts":
            notes += [(node, "crash", "fault"), (node, "restart")]
        else:
            number = sum(note[1] == "edited" for note in notes) + 1
            notes.append((node, "edited", f"u{number}", action, *[None] * (2 - len(words)), *map(json.loads, words)))
        notes += [(node, "value", json.loads(value))] if value else []
    return evidence_of([Note(at * 10**6, node, name, freeze(facts)) for at, (node, name, *facts) in enumerate(notes)])


def outcome(checker, kind, script):
    verdict = checker(run(kind, script))
    if isinstance(verdict, Refuted):
        return verdict.anomaly.kind
    return "vacuous" if is_vacuous(verdict) else verdict_name(verdict)


TWO_ADDS = "a add 1 -> 1; a add 2 -> 3; "
POWERS = "".join(f"a add {3**power} -> {3 ** (power + 1) // 2}; " for power in range(16))
TWO_PUTS = 'a put "x" 1 -> {"x":1}; b gets 1 -> {"x":1}; a put "y" 2 -> {"x":1,"y":2}; a put "x" 3 -> {"x":3,"y":2}; '
TYPED = 'a insert 0 "x" -> "x"; a insert 1 "y" -> "xy"; '
DELETED = TYPED + 'a delete 0 1 -> "y"; '
ORDER_THROUGH_DELETED = (
    'a insert 0 "x" -> "x"; b gets 1 -> "x"; c gets 1 -> "x"; b insert 0 "p" -> "px"; c insert 1 "q" -> "xq"; '
    'a delete 0 1 -> ""; a gets 2 3 -> "qp"'
)
REPEATED = 'a insert 0 "xyx" -> "xyx"; '
REWRITTEN = "a write 1 -> 1; a write 2 -> 2; a write 1 -> 1; "
TRANSACTION = "a add 1; a also add 2 1 -> 3; "
CASES = {
    "the right one of equal elements deleted": (LocalEffect, "text", REPEATED + 'a delete 2 1 -> "xy"', "upheld"),
    "the wrong one deleted": (LocalEffect, "text", REPEATED + 'a delete 2 1 -> "yx"', "wrong-local-effect"),
    "an equal element dropped": (ExactlyOnce, "text", REPEATED + 'b gets 1 -> "xy"', "wrong-count"),
    "an equal element doubled": (ExactlyOnce, "text", REPEATED + 'b gets 1 -> "xyxx"', "wrong-count"),
    "one occurrence deleted twice": (
        ExactlyOnce,
        "text",
        REPEATED + 'b gets 1 -> "xyx"; a delete 0 1 -> "yx"; b delete 0 1 -> "yx"; a gets 3 -> "yx"',
        "upheld",
    ),
    "equal elements diverge": (Converges, "text", REPEATED + 'b gets 1 -> "xxy"', "diverged"),
    "equal elements have no known order": (MatchesKind, "text", REPEATED + 'b gets 1 -> "xyx"', "vacuous"),
    "a value written again": (ExactlyOnce, "register", REWRITTEN + "b gets 1 2 3 -> 1", "upheld"),
    "a repeated write skipped": (ExactlyOnce, "register", REWRITTEN + "b gets 1 2 3 -> 2", "overwritten-value"),
    "a whole transaction": (ExactlyOnce, "counter", TRANSACTION + "b gets 1 -> 3", "upheld"),
    "part of a transaction": (ExactlyOnce, "counter", TRANSACTION + "b gets 1 -> 2", "wrong-sum"),
    "part of a local transaction": (LocalEffect, "counter", "a add 1; a also add 2 1 -> 2", "wrong-local-effect"),
    "too many sums": (ExactlyOnce, "counter", POWERS + "b gets 16 -> 5", "undecided"),
    "held back": (ExactlyOnce, "counter", TWO_ADDS + "b gets 2 -> 0; b gets 1 -> 3", "upheld"),
    "shown at once": (ExactlyOnce, "counter", TWO_ADDS + "b gets 2 -> 2", "upheld"),
    "carries its past": (ExactlyOnce, "counter", TWO_ADDS + "b gets 2 -> 3", "upheld"),
    "doubled while uncertain": (ExactlyOnce, "counter", TWO_ADDS + "b gets 2 -> 4", "wrong-sum"),
    "never released": (ExactlyOnce, "counter", TWO_ADDS + "b gets 2 -> 0; b gets 1 -> 1", "wrong-sum"),
    "maybe in a state": (ExactlyOnce, "counter", "a add 1 -> 1; b gets 1? -> 0; c gets 1? -> 1", "upheld"),
    "lost in a crash": (ExactlyOnce, "counter", "a add 1 -> 1; a restarts -> 0", "upheld"),
    "lost although saved": (ExactlyOnce, "counter", "a add 1 -> 1; a restarts; a gets 1 -> 0", "wrong-sum"),
    "own edit held back": (ExactlyOnce, "counter", TWO_ADDS + "b gets 2 -> 0; b add 9 -> 0", "wrong-sum"),
    "huge amounts": (ExactlyOnce, "counter", "a add 7 -> 7; a add 9999993 -> 1e7; b gets 2 -> 8", "wrong-sum"),
    "not a number": (Converges, "counter", 'a add 1 -> "1"', "wrong-type"),
    "true is no number": (ExactlyOnce, "counter", "a add 1 -> true", "wrong-type"),
    "a fraction": (ExactlyOnce, "counter", TWO_ADDS + "b gets 2 -> 2.5", "wrong-sum"),
    "siblings that are no array": (ExactlyOnce, "mv-map", 'a put "x" 1 -> {"x":[1],"y":""}', "wrong-type"),
    "null before the first write": (ExactlyOnce, "mv-register", "a gets -> [null]; a write 1 -> [1]", "upheld"),
    "a replica is down at the end": (Converges, "counter", TWO_ADDS + "b gets 2 -> 0; c gets 2 -> 2; a restarts", "vacuous"),
    "edit releases": (LocalEffect, "counter", TWO_ADDS + "b gets 2 -> 0; b add 9 -> 11", "upheld"),
    "nothing to release": (LocalEffect, "counter", TWO_ADDS + "b gets 1 -> 1; b add 9 -> 12", "wrong-local-effect"),
    "edit releases text": (LocalEffect, "text", TYPED + 'b gets 2 -> ""; b insert 0 "z" -> "zy"', "upheld"),
    "edit releases a put": (LocalEffect, "map", TWO_PUTS + 'b gets 3 -> {"x":1}; b put "z" 4 -> {"x":3,"z":4}', "upheld"),
    "edit ignored": (LocalEffect, "map", TWO_PUTS + 'b gets 3 -> {"x":1}; b put "x" 4 -> {"x":1}', "wrong-local-effect"),
    "differ while held back": (Converges, "counter", TWO_ADDS + "b gets 2 -> 0; c gets 2 -> 2", "vacuous"),
    "differ in the end": (Converges, "counter", TWO_ADDS + "b gets 2 -> 0; a restarts; a gets 2 -> 2", "diverged"),
    "sets in any order": (Converges, "set", "a add 1 -> [1]; a add 2 -> [1,2]; b gets 1 2 -> [2,1]", "upheld"),
    "no value after an edit": (MatchesKind, "counter", "a add 1", "vacuous"),
    "half of a put": (MatchesKind, "map", TWO_PUTS + "b gets 3 -> {}", "upheld"),
    "key vanishes": (ExactlyOnce, "map", TWO_PUTS + 'b gets 2 3 -> {"y":2}', "lost-update"),
    "back to a replaced value": (ExactlyOnce, "map", TWO_PUTS + 'b gets 3 -> {"x":3}; b gets 3 -> {"x":1}', "overwritten-value"),
    "under another key": (ExactlyOnce, "map", 'a put "x" 1 -> {"y":1}', "unwritten-value"),
    "shared object": (ExactlyOnce, "register", "a write 1 -> 1; b gets -> 1", "unreceived-update"),
    "element twice": (ExactlyOnce, "set", "a add 1 -> [1]; a gets 1 -> [1,1]", "repeated-update"),
    "sibling twice": (ExactlyOnce, "mv-register", "a write 1 -> [1]; a gets 1 -> [1,1]", "repeated-update"),
    "character twice": (ExactlyOnce, "text", TYPED + 'a gets 2 -> "xyy"', "repeated-update"),
    "broken character": (ExactlyOnce, "text", TYPED + 'b gets 1 -> "?"', "unwritten-value"),
    "shown, then gone": (ExactlyOnce, "text", TYPED + 'b gets 2 -> "y"; b gets 2 -> ""', "lost-update"),
    "delete held back": (ExactlyOnce, "text", DELETED + 'b gets 1 3 -> "x"', "upheld"),
    "deleted, then back": (ExactlyOnce, "text", DELETED + 'b gets 1 -> "x"; b gets 3 -> ""; b gets 1 -> "x"', "lost-delete"),
    "order through a deleted element": (MatchesKind, "text", ORDER_THROUGH_DELETED, "cyclic-order"),
    "weak order": (lambda kind: MatchesKind(kind, "weak"), "text", ORDER_THROUGH_DELETED, "upheld"),
}  # fmt: skip


@pytest.mark.parametrize(("checker", "kind", "script", "expected"), CASES.values(), ids=CASES)
def test_verdict(checker, kind, script, expected):
    assert outcome(checker(kind), kind, script) == expected


TWO_REMOVES = "c gets -> []; a add 1 -> [1]; b gets 1 -> [1]; a remove 1 -> []; b remove 1 -> []; a add 1 -> [1]; b add 1 -> [1]; "


@pytest.mark.parametrize(
    ("policy", "script", "expected"),
    [
        ("remove-wins", TWO_REMOVES + "a gets 3 5 -> []; b gets 2 4 -> []", "upheld"),
        ("remove-wins", TWO_REMOVES + "a gets 3 5 -> [1]; b gets 2 4 -> [1]", "upheld"),
        ("remove-wins", TWO_REMOVES + "a gets 3 5 -> []; b gets 2 4 -> [1]", "violated-set-policy"),
        (
            "two-phase",
            "a add 1 -> [1]; b gets 1 -> [1]; b remove 1 -> []; a add 1 -> [1]; c gets 1 3? -> []",
            "violated-set-policy",
        ),
    ],
)
def test_a_set_follows_one_rule_of_its_policy(policy, script, expected):
    assert outcome(MatchesKind("set", policy), "set", script) == expected


def test_the_add_of_a_present_element_may_lose_unless_the_policy_is_add_wins():
    script = "a add 1 -> [1]; b gets 1 -> [1]; a add 1 -> [1]; b remove 1 -> []; a gets 3 -> []"
    assert outcome(MatchesKind("set"), "set", script) == "upheld"
    assert outcome(MatchesKind("set", "add-wins"), "set", script) == "violated-set-policy"


BACKWARD = 'a insert 0 "y" -> "y"; a insert 0 "x" -> "xy"; b insert 0 "p" -> "p"; b gets 1 2 -> "xpy"'
SEEN_BEFORE = (
    'a insert 0 "x" -> "x"; b insert 0 "p" -> "p"; a gets 2 -> "px"; a insert 2 "y" -> "pxy"; b gets 1 3 -> "xpy"'
)
APART = (
    'a insert 0 "w" -> "w"; a delete 0 0 -> "w"; a insert 0 "x" -> "xw"; a insert 2 "y" -> "xwy"; '
    'b insert 0 "p" -> "p"; b gets 1 2 3 4 -> "xpwy"'
)
ELSEWHERE = 'c insert 0 "w" -> "w"; a gets 1 -> "w"; a insert 1 "x" -> "wx"; b insert 0 "p" -> "p"; '
AFTER_A_DELETE = ELSEWHERE + 'c delete 0 1 -> ""; a gets 4 -> "x"; a insert 1 "y" -> "xy"; a gets 3 -> "xpy"'
AFTER_AN_INSERT = ELSEWHERE + 'c insert 0 "v" -> "vw"; a gets 4 -> "vwx"; a insert 3 "y" -> "vwxy"; a gets 3 -> "vwxpy"'
AFTER_A_RESTART = ELSEWHERE + 'a restarts; a gets 1 2 -> "wx"; a insert 2 "y" -> "wxy"; a gets 3 -> "wxpy"'
DELETED_FIRST = 'c insert 0 "w" -> "w"; c delete 0 1 -> ""; b insert 0 "p" -> "p"; '
DELETE_SEEN = DELETED_FIRST + 'a gets 1 2 -> ""; a insert 0 "x" -> "x"; a gets 1 -> "x"; '
DELETE_HELD = DELETED_FIRST + 'a gets 2 -> ""; a insert 0 "x" -> "x"; '
THEN_SPLIT = 'a insert 1 "y" -> "xy"; a gets 1 3 -> "xpy"'
FORCED = (
    'a insert 0 "y" -> "y"; b insert 0 "p" -> "p"; c insert 0 "w" -> "w"; a gets 3 -> "wy"; a insert 1 "x" -> "wxy"; '
    'a gets 2 -> "wxpy"'
)


@pytest.mark.parametrize(
    ("script", "backward", "expected"),
    [
        pytest.param(TYPED + 'b insert 0 "pq" -> "pq"; b gets 1 2 -> "pqxy"', False, "upheld", id="side by side"),
        pytest.param(TYPED + 'b insert 0 "pq" -> "pq"; b gets 1 2 -> "xpyq"', False, "interleaved-runs", id="mixed"),
        pytest.param(TYPED + 'b insert 0 "pq" -> "pq"; b gets 1 2 -> "xpqy"', False, "interleaved-runs", id="split"),
        pytest.param(TYPED + 'b gets 1 -> "x"; b insert 1 "p" -> "xp"; b gets 2 -> "xpy"', False, "vacuous", id="seen"),
        pytest.param(
            'a insert 0 "xy" -> "xy"; b insert 0 "p" -> "p"; b gets 1 -> "xpy"',
            False,
            "interleaved-runs",
            id="one edit",
        ),
        pytest.param(TYPED + 'b insert 0 "p" -> "p"; b gets 1 2 -> 7', False, "wrong-type", id="no text"),
        pytest.param(TYPED + 'b insert 0 "x" -> "x"; b gets 1 2 -> "xxy"', False, "vacuous", id="equal elements"),
        pytest.param(TYPED + 'b gets 1 2 -> "x?y"', False, "vacuous", id="a foreign element"),
        pytest.param(SEEN_BEFORE, False, "vacuous", id="the typist had seen it"),
        pytest.param(APART, False, "vacuous", id="typed at different places"),
        pytest.param(AFTER_A_DELETE, False, "vacuous", id="a delete arrived between the edits"),
        pytest.param(AFTER_AN_INSERT, False, "interleaved-runs", id="an insertion arrived between the edits"),
        pytest.param(AFTER_A_RESTART, False, "vacuous", id="a restart between the edits"),
        pytest.param(DELETE_SEEN + THEN_SPLIT, False, "interleaved-runs", id="a delete was visible before the run"),
        pytest.param(DELETE_HELD + THEN_SPLIT, False, "interleaved-runs", id="a delete stays held back"),
        pytest.param(DELETE_HELD + 'a gets 1 -> "x"; ' + THEN_SPLIT, False, "vacuous", id="a delete is released"),
        pytest.param(BACKWARD, False, "vacuous", id="backward, by default"),
        pytest.param(BACKWARD, True, "interleaved-runs", id="backward"),
        pytest.param(FORCED, True, "vacuous", id="backward, but after different elements"),
    ],
)
def test_interleaving(script, backward, expected):
    assert outcome(NoInterleaving(backward=backward), "text", script) == expected


def test_an_explanation_states_the_violation_and_then_the_edits_and_receipts():
    script = 'a put "x" 1 -> {"x":1}; a delete "x" null -> {}; b gets 2 -> {}; b gets 1 -> {"x":1}'
    verdict = ExactlyOnce("map")(run("map", script))
    assert verdict.anomaly.explanation == (
        'b must not show 1 for "x" after a\'s delete("x"); it shows {"x":1}.',
        '  at 2 ms: a applies put("x", 1) to {} as update u1',
        '  at 4 ms: a applies delete("x") to {"x":1} as update u2',
        "  at 6 ms: b receives u2",
        "  at 8 ms: b receives u1",
        '  at 9 ms: b shows {"x":1}',
        'a\'s delete("x") undid a\'s put("x", 1), and b has received it and all that it could depend on.',
    )
    assert [note.kind for note in verdict.anomaly.facts] == ["edited", "edited", "received", "received", "value"]


@pytest.mark.parametrize(
    ("kind", "script", "message"),
    [
        ("counter", "a gets 1 -> 0", "unknown id"),
        ("counter", "a add 1; a add 2", "the value before the note"),
        ("counter", "a add 0.5 -> 0.5", "is not an integer"),
        ("counter", "a write 1 -> 1", "is not add"),
        ("counter", "a also add 1 0 -> 1", "continues no edit"),
        ("text", 'a insert null "x" -> "x"', "are not an index and a string"),
    ],
)
def test_notes_that_break_the_contract_are_malformed(kind, script, message):
    with pytest.raises(MalformedHistory, match=message):
        ExactlyOnce(kind)(run(kind, script))


@pytest.mark.parametrize(("kind", "policy"), [("tree", ""), ("set", "first-wins"), ("counter", "add-wins")])
def test_an_unknown_kind_or_policy_is_a_usage_error(kind, policy):
    with pytest.raises(UsageError, match=policy or kind):
        MatchesKind(kind, policy)
