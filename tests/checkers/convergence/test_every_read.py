"""What reads other than the final ones prove: observed updates, initial elements, impossible values and vacuity."""

from __future__ import annotations

import random
from collections.abc import Iterator, Sequence
from itertools import combinations
from typing import Any

import pytest

from upheld import parse
from upheld.checkers.assess import assess
from upheld.checkers.assessment import Question
from upheld.checkers.convergence.decision import decide
from upheld.checkers.convergence.witness import FinalState, InvalidFinalState
from upheld.checkers.invariants import FinalSums, Set, SetFull, WriteOrder
from upheld.checkers.verdict import Refuted, Upheld, Verdict, verdict_name
from upheld.histories.history import Header, History

VISIBILITY = "eventual.visibility"
PHASES = "phases info heal\nphases info quiet\nphases info final"


def build(text: str, update: str = "add", **header: Any) -> History:
    """`+1` is an acknowledged update, `?1` an indeterminate and `!1` a failed one; `r` reads, and `f` reads finally."""
    lines = []
    for process, step in enumerate(text.split()):
        kind, value = step[0], step[1:]
        if kind == "|":
            lines.append(PHASES)
        elif kind in "rf":
            action = "read" if kind == "r" else "final-read"
            lines += [f"{process} invoke {action} node=n1", f"{process} ok {action} {value}"]
        else:
            action, outcome = "remove" if kind == "-" else update, {"?": "info", "!": "fail"}.get(kind, "ok")
            lines += [f"{process} invoke {action} {value} node=n1", f"{process} {outcome} {action}"]
    return parse("\n".join(lines), header=Header(**header))


def visibility(history: History, **options: Any) -> Verdict:
    """Return the verdict, after checking its witness or that its counterexample is refuted by itself."""
    verdict = decide(history, [VISIBILITY], **options)[VISIBILITY]
    if isinstance(verdict, Refuted):
        assert verdict.anomaly.history is not None
        assert isinstance(decide(verdict.anomaly.history, [VISIBILITY], **options)[VISIBILITY], Refuted)
    elif isinstance(verdict, Upheld) and isinstance(verdict.witness, FinalState) and not options:
        verdict.witness.recheck(history)
    return verdict


def subsets(items: Sequence[Any]) -> Iterator[tuple[Any, ...]]:
    return (each for size in range(len(items) + 1) for each in combinations(items, size))


@pytest.mark.parametrize(
    ("text", "initial", "expected"),
    [
        pytest.param("+2 ?1 r[1,2] f[2]", (), "refuted", id="observed and lost"),
        pytest.param("+2 ?1 r[1,2] | r[2] r[2]", (), "refuted", id="observed and lost in a driven run"),
        pytest.param("+2 ?1 r[1,2] r[2] f[1,2]", (), "upheld", id="observed and kept"),
        pytest.param("+2 f[2] ?1 r[1,2]", (), "upheld", id="added after the final read"),
        pytest.param("+2 ?1 f[2] +1 r[1,2]", (), "upheld", id="added again after the final read"),
        pytest.param("+2 f[2] ?1 r[1,2] f[2]", (), "refuted", id="lost in a second round"),
        pytest.param("+1 r[1,9] f[1]", (9,), "refuted", id="initial element lost"),
        pytest.param("+1 r[1] f[1,9]", (9,), "refuted", id="initial element missing early"),
        pytest.param("+1 r[9] f[1,9]", (9,), "upheld", id="initial element kept"),
        pytest.param("?1 !2 r[] f[]", (), "undecided", id="nothing acknowledged or observed"),
        pytest.param("?1 | r[] r[]", (), "undecided", id="nothing in a driven run"),
        pytest.param("?1 f[1]", (), "upheld", id="only observed"),
    ],
)
@pytest.mark.sampled
def test_every_set_checker_agrees(text: str, initial: tuple[int, ...], expected: str) -> None:
    history = build(text, initial=initial)
    guessed = assess(history, Question(accept=["weaker-reading"])).verdict  # some reads are stale
    verdicts = (Set().check(history), SetFull().check(history), visibility(history), guessed)
    assert [verdict_name(each) for each in verdicts] == [expected] * 4


def test_a_set_of_writes_keeps_observed_and_initial_elements() -> None:
    assert isinstance(WriteOrder().check(build("+1 ?2 r[1,2] f[1]", "write")), Refuted)
    assert isinstance(WriteOrder().check(build("+1 +2 r[1,2]", "write", initial=(9,))), Refuted)


@pytest.mark.parametrize(("text", "initial"), [("+2 ?1 r[1,2] -1 f[2]", ()), ("+2 r[9] -9 f[2]", (9,))])
def test_an_observed_or_initial_element_may_be_removed(text: str, initial: tuple[int, ...]) -> None:
    assert isinstance(visibility(build(text, initial=initial)), Upheld)


def test_an_unknown_initial_element_must_stay() -> None:
    assert isinstance(visibility(build("+1 r[1,9] f[1]"), outside="start"), Refuted)
    assert isinstance(visibility(build("+1 r[1,9] f[1,9]"), outside="start"), Upheld)


@pytest.mark.parametrize(("text", "initial"), [("+2 ?1 r[1,2] f[2]", ()), ("+2 f[2]", (9,))])
def test_a_witness_needs_the_observed_and_initial_elements(text: str, initial: tuple[int, ...]) -> None:
    with pytest.raises(InvalidFinalState, match="observed or initial"):
        FinalState({None: (2,)}, ("add",), (), "read").recheck(build(text, initial=initial))


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param("?1 r1 fnull", "refuted", id="observed and lost"),
        pytest.param("?1 fnull r1", "refuted", id="observed after the final read"),
        pytest.param("fnull ?1 r1", "upheld", id="written after the final read"),
        pytest.param("+2 ?1 r1 f2", "upheld", id="observed and overwritten"),
        pytest.param("+1 r7 f1", "refuted", id="never written"),
        pytest.param("r1 +1 f1", "refuted", id="written later"),
        pytest.param("+1 !2 r2 f1", "refuted", id="failed write"),
        pytest.param("?1 rnull fnull", "undecided", id="nothing acknowledged or observed"),
    ],
)
def test_registers(text: str, expected: str) -> None:
    assert verdict_name(visibility(build(text, "write"))) == expected


@pytest.mark.parametrize(
    ("text", "expected"),
    [
        pytest.param("+1 r99999 f1", "refuted", id="too high"),
        pytest.param("+2 +2 r3 f4", "refuted", id="no such sum"),
        pytest.param("r1 +1 f1", "refuted", id="added later"),
        pytest.param("+2 +3 r3 f5", "upheld", id="stale"),
        pytest.param("+2 ?1 r3 f2", "refuted", id="observed and lost"),
        pytest.param("+2 ?-1 r-1 f2", "refuted", id="a subtraction is observed and lost"),
        pytest.param("?3 ?5 r3 f5", "refuted", id="another addition took its place"),
        pytest.param("?3 ?5 r3 f5 ?2", "refuted", id="a later addition cannot make up the difference"),
        pytest.param("+2 f2 ?1 r3", "upheld", id="added after the final read"),
        pytest.param("+2 f2 ?1 r3 f2", "refuted", id="lost in a second round"),
        pytest.param("?1 r0 f0", "undecided", id="nothing acknowledged or observed"),
    ],
)
def test_counters(text: str, expected: str) -> None:
    assert verdict_name(visibility(build(text))) == expected
    if " f" not in text.rpartition(" ")[0]:  # the only final read comes last, as in a run that upheld drives
        assert verdict_name(FinalSums().check(build(text.replace("f", "| r")))) == expected


def test_counters_follow_the_definition(size) -> None:
    """Some indeterminate additions took effect: each read is a sum of earlier effective ones, the final read of all."""
    rng = random.Random(0)
    for _ in range(size(200)):
        steps = [("+", rng.randint(1, 4))]
        for _ in range(6):
            earlier = [amount for kind, amount in steps if kind != "r"]
            read = ("r", sum(each for each in earlier if rng.random() < 0.6))
            steps.append(read if rng.random() < 0.4 else (rng.choice("+???"), rng.randint(-2, 5)))
        final = sum(amount for kind, amount in steps if kind == "+" or (kind == "?" and rng.random() < 0.5))
        is_valid = False
        for chosen in subsets([at for at, (kind, _) in enumerate(steps) if kind == "?"]):
            amounts = {at: amount for at, (kind, amount) in enumerate(steps) if kind == "+" or at in chosen}
            is_valid |= sum(amounts.values()) == final and all(
                value in map(sum, subsets([amount for before, amount in amounts.items() if before < at]))
                for at, (kind, value) in enumerate(steps)
                if kind == "r"
            )
        text = " ".join(f"{kind}{value}" for kind, value in (*steps, ("f", final)))
        for later in ("", " ?1 ?-2 ?4"):  # no read can have counted these
            assert isinstance(visibility(build(text + later)), Upheld if is_valid else Refuted), text + later


@pytest.mark.parametrize("kind", ["+", pytest.param("?", marks=pytest.mark.slow)])
def test_a_read_among_too_many_sums_is_not_upheld_on_bounds(kind: str) -> None:
    powers = [3**power for power in range(15)]  # no sum of these is 5
    text = " ".join(f"{kind}{each}" for each in powers) + f" r5 f{sum(powers)}"
    for verdict in (visibility(build(text)), FinalSums().check(build(text.replace("f", "| r")))):
        assert verdict_name(verdict) == "undecided" or verdict.coverage.unchecked
    assert "--accept bounded-reads" in assess(build(text), consistency=VISIBILITY).verdict.reason


@pytest.mark.parametrize(
    ("missed", "expected"),
    [
        pytest.param(3**20, "upheld", id="the concurrent addition"),
        pytest.param(3**20 + 3**12, "upheld", id="a recent addition too"),
        pytest.param(2, "undecided", id="no additions"),
    ],
)
def test_a_read_among_too_many_sums_may_miss_the_latest_additions(missed: int, expected: str) -> None:
    powers = [3**power for power in range(15)]
    total = sum(powers) + 3**20
    lines = [f"0 invoke add {each}\n0 ok add" for each in powers]
    lines += [f"0 invoke add {3**20}", f"1 invoke read\n1 ok read {total - missed}", "0 ok add"]
    lines += [f"1 invoke final-read\n1 ok final-read {total}"]
    assert verdict_name(assess(parse("\n".join(lines)), consistency=VISIBILITY).verdict) == expected


@pytest.mark.parametrize("amounts", [(1, 1), (1, 5), (-5, 5), (1, 100)], ids=str)
def test_a_correct_counter_with_many_timeouts_is_upheld(amounts: tuple[int, int], seeds) -> None:
    for seed in seeds(3):
        rng = random.Random(seed)
        steps, total, share = ["+1"], 1, rng.choice((0.1, 0.5, 0.97))
        for _ in range(150):
            kind, amount = rng.choice("+?"), rng.randint(*amounts)
            total += amount * (kind == "+" or rng.random() < share)
            steps += [f"{kind}{amount}", f"r{total}"]
        verdict = assess(build(" ".join(steps) + f" f{total}"), consistency=VISIBILITY).verdict
        assert isinstance(verdict, Upheld), (seed, verdict)


@pytest.mark.parametrize(
    ("history", "options", "name"),
    [
        (build("+1 rnull f[1]", nil_read="unknown"), {}, "null-reads"),
        (build("+1 r[1,9] f[1,9]"), {"outside": "start"}, "reads"),
        (build("+1 r7 f1", "write"), {"outside": "start"}, "earlier-reads"),
    ],
    ids=lambda each: each if isinstance(each, str) else "",
)
def test_reads_that_are_not_examined_have_an_entry(history: History, options: dict[str, Any], name: str) -> None:
    verdict = visibility(history, **options)
    assert isinstance(verdict, Upheld)
    assert name in [entry.name for entry in verdict.coverage]


@pytest.mark.parametrize("consistency", [None, VISIBILITY])
def test_only_a_broadcast_may_repeat_an_element(consistency: str | None) -> None:
    text = "+1 r[1,1] +2 f[1,2,2] f[1,2]"
    verdict = assess(build(text, "broadcast"), consistency=consistency).verdict
    assert isinstance(verdict, Upheld)
    assert [entry.count for entry in verdict.coverage if entry.name == "duplicates"] == [2]
    assert isinstance(visibility(build(text, "broadcast")), Upheld)
    assert isinstance(assess(build(text), consistency=consistency).verdict, Refuted)


@pytest.mark.parametrize(
    ("text", "update", "has_note"),
    [("+1 r0 f1", "add", True), ("+1 rnull f1", "write", True), ("+1 r0 f0", "add", False), ("+1 r0 r1", "add", False)],
)
def test_a_refutation_of_linearizability_says_if_the_final_reads_converge(
    text: str, update: str, *, has_note: bool
) -> None:
    verdict = assess(build(text, update)).verdict
    assert isinstance(verdict, Refuted)
    assert any(f"--consistency {VISIBILITY}" in note for note in verdict.notes) is has_note


@pytest.mark.parametrize(("text", "update"), [("r9 +1 f1", "write"), ("r[9] +1 f[1,9]", "add")])
def test_an_unwritten_value_that_may_be_initial_names_the_option(text: str, update: str) -> None:
    verdict = assess(build(text, update), consistency=VISIBILITY).verdict
    assert isinstance(verdict, Refuted)
    assert any("--initial" in note for note in verdict.notes)


def test_an_indeterminate_add_may_take_effect_after_a_final_read_unless_quiescence_is_claimed():
    history = build("+2 ?1 f[2] r[1,2]")
    assert verdict_name(Set().check(history)) == "upheld"
    assert verdict_name(visibility(history)) == "refuted"


def test_a_late_addition_explains_only_the_final_reads_that_it_began_before() -> None:
    final = "3 invoke final-read node=n1\n3 ok final-read 4"
    lines = ["0 invoke add 1\n0 info add", "1 invoke add 4\n1 info add", "2 invoke read\n2 ok read 1"]
    lines += [final, "4 invoke add 3", final, "4 ok add"]
    assert visibility(parse("\n".join(lines))).anomaly.kind == "missing-update"
