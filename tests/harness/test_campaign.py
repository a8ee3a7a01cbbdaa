"""What a campaign makes of the results of runs does not depend on the order in which they arrive."""

from __future__ import annotations

from dataclasses import replace
from importlib import import_module
from itertools import permutations

import pytest

from upheld.checkers.verdict import Upheld
from upheld.harness.campaigns.campaign import Campaign
from upheld.harness.campaigns.executors import Inline, Job, SeedResult
from upheld.harness.campaigns.options import Options
from upheld.harness.campaigns.properties import Property
from upheld.harness.campaigns.run_group import RunGroup, RunResult, VerdictSummary
from upheld.harness.campaigns.runner import Runner
from upheld.histories.node_error import NodeError

toys = import_module("toys")


def run(seed: int, word: str = "upheld", *, kind: str = "", at_risk: int = 1, lacking: str = "") -> SeedResult:
    judged = VerdictSummary(word, kind=kind, reason="out of steps" if word == "undecided" else "", at_risk=at_risk)
    return SeedResult(
        "key", seed, RunResult(operations=5, judged={"a": judged}, fired={"crash": seed}, lacking=lacking)
    )


def campaign(needed: int = 2, seeds: int = 6, *, profile: str = "calm", until: str = "decided") -> Campaign:
    group = RunGroup(
        system=toys.COUNTERS,
        properties=(Property(claim="a", checker=lambda _: Upheld()),),
        variant="reference",
        workload="adding",
        profile=profile,
    )
    return Campaign(group, group.claims, range(seeds), needed=needed, until=until)


def test_where_many_groups_wait_the_first_round_of_each_has_one_seed() -> None:
    waiting = Campaign(campaign().group, ["a"], range(30), needed=20, until="decided", first=1)
    assert [len(waiting.next_round().seeds) for _ in range(4)] == [1, 8, 9, 12]


@pytest.mark.parametrize(("until", "expected"), [("decided", [8, 8, 16, 10]), ("failed", [8, 8, 16, 32])])
def test_the_last_round_has_only_the_seeds_that_are_still_needed(until: str, expected: list[int]) -> None:
    group, sizes = campaign(needed=21, seeds=64, until=until), []
    while not group.is_over:
        seeds = group.next_round().seeds
        sizes.append(len(seeds))
        for seed in seeds:
            assert list(group.take(run(seed, at_risk=seed % 2))) == []
    assert sizes == expected


RUNS = [run(0), run(1, "refuted", kind="x"), run(2, "refuted", kind="y"), run(3)]


def take_in_order_of_arrival(group, results):
    """Let a runner pass on results that arrive in this order, and return the failures."""
    executor, found = Inline(), []
    executor.completed = lambda: (replace(each, key=group.group.name) for each in results)
    job = Job(group.group.name, int, range(len(results)))
    Runner(Options(engine=executor))._run_round(
        [group], {group: job}, lambda _, run: found.append((run.claim, run.kind))
    )
    return found


@pytest.mark.parametrize("order", list(permutations(range(4))), ids=str)
def test_the_lowest_failing_seed_is_the_first_failure_in_any_order_of_arrival(order: tuple[int, ...]) -> None:
    group = campaign(needed=10)
    found = take_in_order_of_arrival(group, [RUNS[number] for number in order])
    assert found == [("a", "x")]
    assert group.is_over
    assert group.tallies["a"].runs == 2


def test_it_is_over_when_its_claims_have_the_runs_that_they_need() -> None:
    group = campaign(needed=2)
    assert list(group.take(run(0))) == []
    assert not group.is_over
    assert list(group.take(run(1))) == []
    assert group.is_over


def test_what_was_awaited_longest_comes_first() -> None:
    group = campaign(needed=1)
    for seed, successes in enumerate([{"add": 0, "delete": 0}, {"add": 1}, {"delete": 1}]):
        result = RunResult(judged={"a": VerdictSummary("upheld", at_risk=1)}, successes=successes)
        assert list(group.take(SeedResult("key", seed, result))) == []
    assert (group.is_over, group.extended_for) == (True, ["the action delete", "the action add"])


def test_it_is_over_when_a_claim_is_at_risk_so_rarely_that_all_seeds_would_not_do() -> None:
    rare, frequent = campaign(needed=10, seeds=40), campaign(needed=10, seeds=40)
    for seed in range(10):
        list(rare.take(run(seed, at_risk=seed == 0)))
        list(frequent.take(run(seed, at_risk=seed < 2)))
    assert rare.is_over
    assert not frequent.is_over


@pytest.mark.parametrize(
    ("run", "counted"),
    [
        (run(0), (1, 0, 0)),
        (run(0, "undecided"), (0, 1, 0)),
        (run(0, at_risk=0), (0, 0, 1)),
        (run(0, lacking="no read completed while faults acted"), (0, 0, 1)),
        (run(0, "refuted", kind="x", lacking="no read completed while faults acted"), (1, 0, 0)),
        (SeedResult("key", 0, None, lost="seed 0 killed its worker"), (0, 1, 0)),
    ],
    ids=["judged", "undecided", "never at risk", "too little done", "refuted although little was done", "lost"],
)
def test_runs_that_prove_nothing_are_counted_apart(run: SeedResult, counted: tuple[int, int, int]) -> None:
    group = campaign()
    list(group.take(run))
    tally = group.tallies["a"]
    assert (tally.runs, tally.undecided.runs + tally.killed.runs, tally.vacuous.runs) == counted


def test_it_goes_on_until_every_kind_of_fault_has_fired() -> None:
    group = campaign(needed=1, profile="crash")
    list(group.take(run(0)))
    assert group.unfired_kinds == ("crash",)
    assert not group.is_over
    list(group.take(run(1)))
    assert group.is_over


@pytest.mark.parametrize(
    ("variant", "profile", "seeds"),
    [
        pytest.param("reference", "crash", 40, id="reference"),
        pytest.param("reference", "storm", 20, id="reference, many kinds"),
        pytest.param("as-stated", "crash", 20, id="another variant"),
        pytest.param("as-stated", "storm", 10, id="another variant, many kinds"),
    ],
)
def test_the_wait_for_faults_that_never_fire(variant: str, profile: str, seeds: int) -> None:
    group = replace(campaign(profile=profile).group, variant=variant)
    waiting = Campaign(group, group.claims, range(100), needed=10, until="decided")
    for seed in range(100):
        list(waiting.take(SeedResult("key", seed, run(0).result)))
    assert waiting.taken == seeds


FAILING = [
    run(0, "refuted", kind="x"),
    run(1, lacking="no read completed while faults acted"),
    run(2, "refuted", kind="y"),
    run(3, "refuted", kind="x"),
    SeedResult("key", 4, None, lost="seed 4 hung for more than 1 s"),
]


@pytest.mark.parametrize("order", list(permutations(range(5)))[::7], ids=str)
def test_one_that_keeps_going_counts_every_seed_and_tells_the_first_of_each_kind(order: tuple[int, ...]) -> None:
    group = campaign(seeds=5, until="end")
    found = take_in_order_of_arrival(group, [FAILING[number] for number in order])
    assert found == [("a", "x"), ("a", "y")]
    assert group.is_over
    tally = group.tallies["a"]
    assert (tally.failures, tally.refuted) == ({"x": 0, "y": 2}, {"x": 2, "y": 1})
    assert (tally.runs, tally.vacuous.runs, tally.killed.runs) == (3, 1, 1)


def test_what_proves_nothing_is_told_with_its_reasons_and_the_rest_completed_its_minimum() -> None:
    group = campaign(seeds=5, until="end")
    for run in FAILING:
        list(group.take(run))
    assert group.unproven == {"no read completed while faults acted": 1, "seed 4 hung for more than 1 s": 1}
    assert (group.completed, group.taken) == (3, 5)


def test_an_extra_plan_counts_against_a_pass_but_not_toward_one():
    group, error = campaign(), NodeError("n1", "KeyError", "", "node.py:3")
    passes, undecided, raises, hangs = (group.add_extra_plan(group.group.plan(0), name) for name in ("", "", "", "old"))
    lost = SeedResult("key", hangs, None, f"seed {hangs} hung")
    for result in (
        run(passes),
        run(undecided, "undecided"),
        SeedResult("key", raises, RunResult(errors=(error,))),
        lost,
    ):
        list(group.take(result))
    tally = group.tallies["a"]
    assert (group.taken, tally.runs, group.untried, dict(group.fired)) == (0, 0, [], {})
    assert (tally.undecided.runs, tally.killed.reason, [*group.errors]) == (1, "the saved run old hung", [error.site])


@pytest.mark.parametrize(("noted_in", "is_refuted"), [(19, True), (20, False)])
def test_a_refutation_counts_only_if_the_first_runs_have_the_notes_of_its_claim(noted_in, is_refuted):
    prop = Property(claim="a", checker=lambda _: Upheld(), notes=(("rare",),))
    group = Campaign(replace(campaign().group, properties=(prop,)), ["a"], range(30), needed=1, until="end")
    for seed in range(29):
        judged = {"a": VerdictSummary("upheld" if seed else "refuted", "x")}
        result = RunResult(judged=judged, notes=("rare" if seed == noted_in else "common",))
        list(group.take(SeedResult("key", seed, result)))
    list(group.take(SeedResult("key", 29, None, "seed 29 hung")))
    assert (bool(group.refuted), group.inapplicable) == (is_refuted, {} if is_refuted else {"a": ("rare",)})
    assert not group.may_have_missed_notes
