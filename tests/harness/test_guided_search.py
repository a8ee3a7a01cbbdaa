"""Which moments the guide chooses, and what a variation does from there on; no run is made here."""

from __future__ import annotations

import pickle
from collections import Counter
from collections.abc import Iterator, Sequence

import msgspec
import pytest

from upheld.harness.campaigns.coverage import RunCoverage, StepTaken
from upheld.harness.campaigns.guided_search import GuidedSearch
from upheld.harness.campaigns.variation import Variation
from upheld.harness.faults import FAULTS
from upheld.harness.faults.aiming import Moment
from upheld.harness.faults.generator import STOPPING, Bounds, FaultGenerator
from upheld.harness.plan import Fault, Occurrence
from upheld.harness.randomness import SeededRng, stream
from upheld.impl.node import MS, SECOND

HEAL_NS = 3 * SECOND
VOTE = Moment(at_ns=SECOND, node="n2", note="voted", k=2, k_of_all=5)
LEAD = Moment(at_ns=SECOND, node="n3", note="leads", k=1, k_of_all=1)

# --- which moments


def course(seed: int, *taken: StepTaken, faults: int = 0, **steps: int) -> RunCoverage:
    """Of a run that had so many faults at its beginning, and took these steps so often, others once."""
    return RunCoverage(
        seed=seed,
        nodes=3,
        heal_ns=HEAL_NS,
        faults=((0, Fault(fault="loss", at_ns=0, rate=0.1)),) * faults,
        states=tuple(each.state for each in taken),
        steps={each.step: 1 for each in taken} | steps,
        taken=taken,
    )


def chosen(*courses: RunCoverage, seeds: int = 40) -> dict[int, Variation]:
    guide = GuidedSearch()
    for each in courses:
        guide.add(each)
    return guide.choose_variations(range(100, 100 + seeds))


def test_nothing_is_varied_until_a_run_has_taken_a_step_before_the_heal() -> None:
    assert chosen(course(0)) == {}


def test_every_fourth_seed_keeps_its_own_plan_at_first_and_later_every_other_one() -> None:
    guide = GuidedSearch()
    guide.add(course(0, StepTaken("vote", "a", VOTE)))
    assert list(guide.choose_variations(range(1, 9))) == [1, 2, 3, 5, 6, 7]
    assert list(guide.choose_variations(range(9, 17))) == [9, 11, 13, 15]


def test_a_state_that_few_runs_came_through_is_chosen_more_often() -> None:
    usual = [course(seed, StepTaken("vote", "usual", VOTE)) for seed in range(50)]
    parents = Counter(each.seed for each in chosen(*usual, course(50, StepTaken("vote", "rare", VOTE))).values())
    assert parents[50] > 3 * parents[0]


def test_a_step_that_is_seldom_taken_is_chosen_more_often() -> None:
    run = course(0, StepTaken("vote", "a", VOTE), StepTaken("lead", "b", LEAD), vote=100)
    moments = Counter(each.moment for each in chosen(run).values())
    assert moments[LEAD] > 3 * moments[VOTE]


def test_of_the_runs_that_came_to_a_state_the_one_with_the_fewest_faults_is_varied() -> None:
    runs = [course(seed, StepTaken("vote", "a", VOTE), faults=faults) for seed, faults in enumerate((5, 1, 3))]
    assert {each.seed for each in chosen(*runs).values()} == {1}


# --- what follows them


def variations(*kept: Fault, kinds: Sequence[str] = tuple(FAULTS), most: int = 3) -> Iterator[tuple[Fault, ...]]:
    """The faults of many variations at `VOTE`, among three nodes of which so many may be down, and one lost."""
    for seed in range(80):
        storm = FaultGenerator(
            SeededRng(stream(0, "faults")),
            kinds,
            Bounds(down_max=most, lost_max=1, has_operator=True),
            names=("n1", "n2", "n3"),
            clients=("c0",),
            heal_ns=HEAL_NS,
            timeout_ns=SECOND,
        )
        began = tuple((fault.at_ns or 0, fault) for fault in kept)
        yield Variation(seed=0, prefix_faults=began, moment=VOTE, fault_seed=seed).faults(storm)


def test_no_new_fault_begins_before_the_moment() -> None:
    faults = [fault for each in variations() for fault in each]
    assert all(fault.at_ns > VOTE.at_ns for fault in faults if fault.at_ns is not None)
    firsts = {each[0].on for each in variations() if each and each[0].on}
    assert firsts == {Occurrence("n2", "note:voted", 2), Occurrence("*", "note:voted", 5)}


def test_a_fault_that_is_in_force_at_the_moment_ends_there_or_goes_on_and_one_that_is_over_stays_as_it_is() -> None:
    over, lasting = (Fault(fault="loss", at_ns=0, undo_after_ns=lasts_ns, rate=0.1) for lasts_ns in (MS, 2 * SECOND))
    lasted = {(each[0].undo_after_ns, each[1].undo_after_ns) for each in variations(over, lasting)}
    assert lasted == {(MS, VOTE.at_ns + 1), (MS, 2 * SECOND)}


def test_a_fault_that_came_from_another_process_is_written_with_the_same_bytes() -> None:
    crash = Fault(fault="crash", at_ns=MS, nodes=("n1",))
    sent = pickle.loads(pickle.dumps(crash))  # our own
    assert msgspec.json.encode(next(variations(sent))) == msgspec.json.encode(next(variations(crash)))


@pytest.mark.parametrize("kinds", [("delay",), ("crash",), ("partition", "join")])
def test_a_variation_has_the_kinds_of_its_profile_and_no_others(kinds: tuple[str, ...]) -> None:
    assert {fault.fault for each in variations(kinds=kinds) for fault in each} == set(kinds)


def test_where_a_lost_node_uses_up_the_budget_no_other_one_stops_or_leaves() -> None:
    wipe = Fault(fault="wipe", at_ns=MS, undo_after_ns=MS, nodes=("n1",), joins="n4")
    new = [fault for each in variations(wipe, most=1) for fault in each[1:]]
    assert not {fault.fault for fault in new} & {*STOPPING, "leave", "wipe", "rollback"}
    assert min(fault.joins for fault in new if fault.joins) == "n5"


def test_a_node_that_is_still_down_counts_against_the_budget() -> None:
    crash = Fault(fault="crash", at_ns=MS, nodes=("n1",))
    lasting = [each for each in variations(crash, most=1) if each[0] == crash]
    assert lasting
    assert not {fault.fault for each in lasting for fault in each[1:]} & {*STOPPING, "leave"}
