"""What replicas noted: the same updates and the same state, and every update everywhere."""

from __future__ import annotations

import subprocess
import sys
from itertools import combinations
from random import Random

import pytest

from upheld.checkers.convergence.propagation import MergedEverywhere, WithinSomeBound
from upheld.checkers.convergence.states import StronglyConvergent, UpdateTracker
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, verdict_name
from upheld.histories.errors import MalformedHistory
from upheld.histories.evidence import Evidence
from upheld.histories.notation import parse
from upheld.histories.trace import Note, Trace
from upheld.histories.values import Map


def merged(time: int, node: str, updates: str) -> Note:
    return Note(time, node, "merged", (tuple(updates),))


def state(time: int, node: str, digest: str, **fields: int) -> Note:
    return Note(time, node, "state", (digest, Map(fields)))


def kind_of(verdict: Verdict) -> str:
    return verdict.anomaly.kind if isinstance(verdict, Refuted) else verdict_name(verdict)


# --- strong convergence

STATES: dict[str, tuple[tuple[Note, ...], str]] = {
    "the same": ((merged(1, "a", "xy"), state(2, "a", "1"), merged(3, "b", "xy"), state(4, "b", "1")), "upheld"),
    "another order": ((merged(1, "a", "xy"), state(2, "a", "1"), merged(3, "b", "yx"), state(4, "b", "1")), "upheld"),
    "taken in twice": ((merged(1, "a", "xyx"), state(2, "a", "1"), merged(3, "b", "xy"), state(4, "b", "1")), "upheld"),
    "another state": (
        (merged(1, "a", "xy"), state(2, "a", "1"), merged(3, "b", "yx"), state(4, "b", "2")),
        "divergent-states",
    ),
    "other updates": ((merged(1, "a", "x"), state(2, "a", "1"), merged(3, "b", "y"), state(4, "b", "2")), "undecided"),
    "an old state of a replica that has gone on": (
        (merged(1, "a", "x"), state(2, "a", "1"), merged(3, "a", "y"), merged(4, "b", "x"), state(5, "b", "2")),
        "divergent-states",
    ),
    "what a crash took away counts no more": (
        (
            merged(1, "a", "xy"),
            state(2, "a", "1"),
            Note(3, "a", "crash", ("fault",)),
            Note(4, "a", "restart", ()),
            merged(5, "a", "x"),
            state(6, "a", "2"),
        ),
        "undecided",
    ),
    "a replica alone differs from itself": (
        (merged(1, "a", "x"), state(2, "a", "1"), state(3, "a", "2")),
        "divergent-states",
    ),
    "no states": ((merged(1, "a", "x"),), "undecided"),
}


@pytest.mark.parametrize(("notes", "expected"), STATES.values(), ids=STATES)
def test_strong_convergence(notes: tuple[Note, ...], expected: str) -> None:
    assert kind_of(StronglyConvergent().check(Trace(notes))) == expected


def test_the_story_shows_the_first_field_in_which_two_states_differ() -> None:
    notes = (
        merged(1_000_000, "a", "xy"),
        state(2_000_000, "a", "1", size=2, sum=7),
        merged(3_000_000, "b", "yx"),
        state(4_000_000, "b", "2", size=2, sum=8),
    )
    verdict = StronglyConvergent().check(Trace(notes))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[0] == 'a and b have merged the same updates ("y", "x") but have different states'
    assert verdict.anomaly.explanation[-1] == "The first field in which they differ is sum: 7 at a, 8 at b"


def test_updates_that_are_no_array_are_malformed() -> None:
    with pytest.raises(MalformedHistory, match="the updates are not an array"):
        StronglyConvergent().check(Trace([Note(1, "a", "merged", ("x",))]))


def test_it_is_the_comparison_of_each_two_states(seeds) -> None:
    for seed in seeds(300):
        rng = Random(seed)
        notes, seen = [], []
        has = {"a": frozenset(), "b": frozenset()}
        for time in range(rng.randrange(8)):
            node = rng.choice("ab")
            if rng.random() < 0.15:
                notes.append(Note(time, node, "restart", ()))
                has[node] = frozenset()
            updates = "".join(rng.choices("xyz", k=rng.randrange(3)))
            has[node] |= {*updates}
            digest = "".join(sorted(has[node])) if rng.random() < 0.85 else "wrong"
            notes += [merged(time, node, updates), state(time, node, digest)]
            seen.append((has[node], digest))
        are_equal = {one[1] == other[1] for one, other in combinations(seen, 2) if one[0] == other[0]}
        expected = "refuted" if False in are_equal else "upheld" if are_equal else "undecided"
        assert verdict_name(StronglyConvergent().check(Trace(notes))) == expected, seed


@pytest.mark.slow
@pytest.mark.determinism
def test_sums_are_the_same_in_every_process() -> None:
    program = (
        "from upheld.checkers.convergence.states import UpdateTracker; from upheld.histories.trace import Note; "
        "sums = UpdateTracker(); sums.observe(Note(1, 'a', 'merged', (('x', ('y', 1)),))); print(sums.at('a').total)"
    )
    sums = UpdateTracker()
    sums.observe(Note(1, "a", "merged", (("x", ("y", 1)),)))
    for seed in ("1", "2"):
        told = subprocess.run(
            [sys.executable, "-c", program],
            env={"PYTHONHASHSEED": seed, "PYTHONPATH": ":".join(sys.path)},
            capture_output=True,
            text=True,
            check=True,
        )
        assert int(told.stdout) == sums.at("a").total


# --- every update everywhere

PHASES = "phases info heal time=10\nphases info quiet time=50\nphases info final time=90\n"
ADDED = '0 invoke add "x" time=0\n0 ok add time=5\n'


def everywhere(*notes: Note, text: str = ADDED + PHASES) -> Verdict:
    return MergedEverywhere()(Evidence(parse(text), Trace(notes, nodes=("a", "b"))))


def test_every_replica_has_taken_in_every_update() -> None:
    verdict = everywhere(merged(1, "a", "x"), merged(60, "b", "x"))
    assert isinstance(verdict, Upheld)
    assert verdict.evidence == {"updates": 1, "replicas": 2}


def test_an_update_that_a_replica_lacks_when_the_final_phase_begins_is_missing() -> None:
    deliver = Note(30, "b", "deliver", (7, "a", "sync"))
    verdict = everywhere(merged(1, "a", "x"), deliver, merged(95, "b", "x"))
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.kind == "missing-update"
    assert verdict.anomaly.explanation == (
        'process 0: add("x") was acknowledged at event 1',
        'a merged "x" at 1 ns',
        "b has not merged it when the final phase begins at 90 ns",
        "The last message from a reached b at 30 ns",
    )


EVERYWHERE: dict[str, tuple[tuple[Note, ...], str]] = {
    "acknowledged, and taken in by nobody": ((merged(1, "a", "y"), merged(2, "b", "y")), "missing-update"),
    "never acknowledged, and at one replica": (
        (merged(1, "a", "xy"), merged(2, "b", "x")),
        "missing-update",
    ),
    "new in quiet times": ((merged(1, "a", "x"), merged(2, "b", "x"), merged(60, "a", "y")), "upheld"),
    "forgotten in a crash": (
        (merged(1, "a", "x"), merged(2, "b", "x"), Note(20, "b", "crash", ("",)), Note(21, "b", "restart", ())),
        "missing-update",
    ),
    "a replica that is dead for ever owes nothing": (
        (merged(1, "a", "x"), Note(5, "b", "crash", ("",))),
        "upheld",
    ),
    "replicas that note nothing": ((), "undecided"),
}


@pytest.mark.parametrize(("notes", "expected"), EVERYWHERE.values(), ids=EVERYWHERE)
def test_every_update_everywhere(notes: tuple[Note, ...], expected: str) -> None:
    assert kind_of(everywhere(*notes)) == expected


def test_what_is_due_everywhere_is_what_the_definition_says(seeds) -> None:
    heal, quiet, final = 10, 50, 90
    for seed in seeds(600):
        rng = Random(seed)
        acknowledged = rng.choice((5, quiet, quiet + 1))
        acknowledging, dead = rng.choice("abc"), rng.choice(("", "c"))
        times = {node: rng.choice((1, 20, quiet, quiet + 1, final, final + 1)) for node in "abc" if node != dead}
        bound = rng.choice((0, 0, final - quiet, final - quiet + 1, final - heal, final - heal + 1))
        notes = [merged(0, node, "y") for node in "abc"] + [merged(time, node, "x") for node, time in times.items()]
        if dead:
            notes += [merged(1, dead, "x"), Note(2, dead, "crash", ("",))]
        text = f'0 invoke add "x" node={acknowledging} time=0\n0 ok add time={acknowledged}\n{PHASES}'
        trace = Trace(sorted(notes, key=lambda note: note.time), nodes=tuple("abc"))

        first = min(times.values())
        is_due = first <= quiet or (acknowledged <= quiet and acknowledging != dead)
        since = max(heal, first) if first <= final else heal
        expected = "upheld"
        if is_due and max(times.values()) > final:
            expected = "missing-update" if since + bound <= final else "undecided"
        assert kind_of(MergedEverywhere(bound_ns=bound)(Evidence(parse(text), trace))) == expected, seed


def test_the_bound_is_over_before_anything_is_missing() -> None:
    notes = (merged(1, "a", "x"), merged(30, "a", "y"), merged(40, "b", "x"))
    evidence = Evidence(parse(ADDED + PHASES), Trace(notes, nodes=("a", "b")))
    assert kind_of(MergedEverywhere()(evidence)) == "missing-update"
    assert MergedEverywhere(bound_ns=70)(evidence).until_ns > 70
    assert kind_of(MergedEverywhere(bound_ns=81)(evidence)) == "undecided"


def test_an_operation_may_be_told_the_name_of_its_update() -> None:
    text = '0 invoke add 7 time=0\n0 ok add "x" time=5\n' + PHASES
    evidence = Evidence(parse(text), Trace([merged(1, "a", "y"), merged(1, "b", "y")], nodes=("a", "b")))
    verdict = MergedEverywhere(name_of=lambda operation: operation.result)(evidence)
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.explanation[1] == "No replica ever merged it"


def test_an_update_that_is_acknowledged_during_the_final_phase_is_not_due() -> None:
    text = ADDED + '1 invoke add "y" time=40\n' + PHASES + "1 ok add time=95\n"
    assert kind_of(everywhere(merged(1, "a", "x"), merged(2, "b", "x"), merged(94, "a", "y"), text=text)) == "upheld"


def test_quiescence_is_declared_and_checked() -> None:
    notes = (merged(1, "a", "x"), merged(2, "b", "x"))
    undeclared = everywhere(*notes, text=ADDED)
    assert isinstance(undeclared, Undecided)
    assert "there is no phase 'heal'" in undeclared.reason
    assert kind_of(everywhere(*notes, text=ADDED + PHASES + "nemesis info kill time=95\n")) == "undecided"
    timeless = everywhere(*notes, text=ADDED + "phases info heal\nphases info quiet\nphases info final\n")
    assert isinstance(timeless, Undecided)
    assert "no times" in timeless.reason


# --- how long it takes


def test_an_update_that_takes_longer_than_each_bound_refutes_them_all() -> None:
    trace = Trace(
        [merged(1, "a", "x"), merged(5, "a", "y"), merged(6, "b", "x"), merged(31, "b", "y")], nodes=("a", "b")
    )
    evidence = Evidence(parse(ADDED), trace)
    assert kind_of(WithinSomeBound((5, 25))(evidence)) == "late"
    assert kind_of(WithinSomeBound((5, 26))(evidence)) == "upheld"
    nowhere = Evidence(parse(ADDED), Trace([merged(1, "a", "x")], nodes=("a", "b")))
    assert kind_of(WithinSomeBound((5,))(nowhere)) == "undecided"
