"""The search among plans near a saved failure that now passes.

A shrunk plan fails by a narrow margin. Any edit that draws a random number, sends a message or sets a timer changes its
run, so its pass does not show that the bug is gone. The search runs three families of plans, which share the budget:
variations of the saved plan, which are cheap, of the plan before shrinking, which depend less on timing, and of slower
copies of the saved plan, which leave time for longer timeouts.

A variation has the same nodes, operations and faults. Timed faults keep their order and overlaps, and the phases after
the heal keep their lengths, so it stays within the fault budget. What only a run can show, such as how many nodes
event-triggered crashes take down at once, is left to the caller's check.

The budget counts runs and simulator events, so the result is the same on every machine.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Iterable, Iterator, Sequence
from itertools import count
from pathlib import Path
from typing import Final, Generic, NamedTuple, TypeVar, cast

import msgspec
from msgspec.structs import astuple, replace

from ...checkers.verdict import Refuted, Undecided, Upheld, Verdict
from ...histories.truth import require_upheld
from ...impl.node import MS, SECOND
from ...platforms import shell
from ..plan import Delay, Expectation, Fault, Link, Phases, Plan
from ..randomness import SeededRng, stream
from ..world import PLAN_FILE, ReplayOptions
lazy from ..plan_edits import map_times, with_operations

T = TypeVar("T")
P = TypeVar("P", bound=Plan)

COUNT_SHIFTS: Final = (1, 1, 1, 2, 2, 3, 4, 6, -1, -1, -2)
"""The amounts by which the number of a triggering event or of an overridden message is shifted."""

STRETCHED_NS: Final = (50 * MS, 500 * MS, 5 * SECOND)
"""The lengths to which a shorter fault phase is stretched."""

SLOWDOWN_FACTORS: Final = (2, 3, 4, 6, 8)

NOT_AT_RISK: Final = Undecided("the run could not have refuted the claim", is_vacuous=True)


class SearchBudget(NamedTuple):
    """The limits of a search. It ends after the run that reaches either."""

    runs: int
    events: int


SIMULATOR_BUDGET: Final = SearchBudget(runs=300, events=150_000)
PROCESS_BUDGET: Final = SearchBudget(runs=20, events=50_000)
"""The budget for nodes that are processes, which each run has to start."""


class NearbyResult(msgspec.Struct, frozen=True, kw_only=True):
    """The result of a search near a saved failure.

    Attributes:
        verdict: `refuted` if a run failed, `undecided` if one was undecided or none passed, and otherwise `upheld`.
        runs: The number of plans that were run.
        passed: How many of them passed and could have failed.
        undecided: How many were undecided. The remaining ones were vacuous or outside the claim's preconditions.
        states: The number of states that were model-checked, for a schedule of `exhaust`.
        is_complete: Whether those are all states within the bounds of the schedule.
        reason: Why the search is undecided, or "".
        anomaly, story: The kind and the explanation of the anomaly, if a run failed.
        plan, replay: The saved plan of the failing or undecided run, and the command that replays it.
    """

    verdict: str
    runs: int
    passed: int
    undecided: int = 0
    states: int = 0
    is_complete: bool = False
    reason: str = ""
    anomaly: str | None = None
    story: tuple[str, ...] = ()
    plan: str | None = None
    replay: str | None = None

    def __bool__(self) -> bool:
        __tracebackhide__ = True
        return require_upheld(self.verdict, *explain_nearby(self))

    def saved_by(self, save: Callable[[], Path], options: ReplayOptions) -> NearbyResult:
        """Call `save`, which returns the folder of a run, and return the result with its paths."""
        with options.saving():
            plan = str(save() / PLAN_FILE)
            return replace(self, plan=plan, replay=shell.join(["upheld", "replay", plan]))
        return self


class Attempt(NamedTuple, Generic[T]):
    """A world's run of one nearby plan, its verdict, and the number of events that it took."""

    run: T
    verdict: Verdict
    events: int


def search_nearby(
    families: Sequence[Iterable[P]], attempt: Callable[[P], Attempt[T]], budget: SearchBudget
) -> tuple[NearbyResult, T | None]:
    """Run plans from endless families until one fails. The family that has used the least of the budget goes next.

    Each family has a head start of a tenth of the budget on the next one, so list the one with the smallest plans first.

    Returns:
        The result, and the failing run, or else the first undecided one, or else None.
    """
    plans = [iter(each) for each in families]
    used = [number * budget.events // 10 for number in range(len(plans))]
    undecided: list[tuple[T, str]] = []
    passed = runs = events = 0
    while runs < budget.runs and events < budget.events:
        family, runs = used.index(min(used)), runs + 1
        latest = attempt(next(plans[family]))
        used[family] += max(latest.events, budget.events // budget.runs)
        events += latest.events
        if isinstance(latest.verdict, Refuted):
            kind, story = latest.verdict.anomaly.kind, latest.verdict.anomaly.explanation
            failed = NearbyResult(verdict="refuted", runs=runs, passed=passed, undecided=len(undecided))
            return replace(failed, anomaly=kind, story=story), latest.run
        if isinstance(latest.verdict, Upheld):
            passed += 1
        elif not latest.verdict.is_vacuous:
            undecided.append((latest.run, latest.verdict.reason))
    result = NearbyResult(verdict="upheld", runs=runs, passed=passed, undecided=len(undecided))
    if undecided:
        run, reason = undecided[0]
        return replace(result, verdict="undecided", reason=reason), run
    if not passed:
        return replace(result, verdict="undecided", reason="none of them could have failed"), None
    return result, None


def explain_nearby(result: NearbyResult | None) -> tuple[str, ...]:
    """Return the violation that a search found, or the reason why it is undecided."""
    return () if result is None else (*result.story, result.reason)


def overall_verdict(exact: Sequence[Verdict], name: str, nearby: NearbyResult | None) -> str:
    """Return the verdict of a replay whose exact run has these verdicts, the most severe of which has this name.

    The nearby runs decide alone if that run is vacuous, or if shrinking removed the reads that a pass needs.
    """
    if nearby is None:
        return name
    is_open = any(isinstance(each, Undecided) and not (each.is_vacuous or each.coverage.unchecked) for each in exact)
    return "undecided" if is_open and nearby.verdict == "upheld" else nearby.verdict


def name_replay(digest: str) -> str:
    """Return the name under which a replay saves the run with this digest."""
    return f"replay-{digest[:12]}"


def name_nearby_run(path: Path) -> str:
    """Return the name for a failure near the plan at `path`. It replaces the one that an earlier replay found."""
    name = path.resolve().parent.name if path.name == PLAN_FILE else path.name.partition(".")[0]
    return f"replay-near-{name}"


def is_replay_name(name: str) -> bool:
    """Return whether a replay saved the run with this name. A user's variant may begin with `replay-`, too."""
    return bool(re.fullmatch(r"replay-([0-9a-f]{12}(-\d+)?|near-.*)", name))


def variations(plan: P, *, keeps_times: bool = False) -> Iterator[P]:
    """Yield variations of a plan without end. With `keeps_times`, only the seed varies."""
    plan = replace(plan, expect=Expectation())
    for number in count(1):
        rng, varied = SeededRng(stream(plan.seed, "nearby", str(number))), plan
        for change in () if keeps_times else _CHANGES:
            if rng.happens(1, 3):
                varied = cast("P", change(varied, rng))
        keeps_seed = varied != plan and rng.happens(1, 4)
        yield varied if keeps_seed else replace(varied, seed=plan.seed + number)


def stretched(plan: P, original: Plan | None) -> list[P]:
    """Return slower copies of a plan. Shrinking removes idle time, which a program with an added delay needs.

    No copy has a longer fault phase than the plan before shrinking, for which the recovery time was chosen.
    """
    heal_ns, max_ns = plan.phases.heal_ns, original.phases.heal_ns if original else max(STRETCHED_NS)
    return [_stretch(plan, length_ns) for length_ns in STRETCHED_NS if 0 < heal_ns < length_ns <= max_ns]


def slowed(plan: Plan, original: Plan | None) -> list[Plan]:
    """Return copies of a plan for nodes whose timeouts have grown. Its fault phase is limited as in `stretched`."""
    heal_ns, max_ns = plan.phases.heal_ns, original.phases.heal_ns if original else max(STRETCHED_NS)
    lengths_ns = sorted({min(heal_ns * factor, max_ns) for factor in SLOWDOWN_FACTORS})
    copies = [_stretch(plan, length_ns) for length_ns in lengths_ns if length_ns > heal_ns]
    return [replace(each, expect=Expectation()) for each in copies]


def _stretch(plan: P, length_ns: int) -> P:
    """Return the plan with a fault phase of this length, in which replays still reach back to the same events.

    Other amounts, such as delays and clock offsets, stay the same, because a correct system may rely on their bounds.
    """
    heal_ns = plan.phases.heal_ns
    faults = tuple(
        replace(each, amount_ns=each.amount_ns * length_ns // heal_ns) if each.mode == "replay" else each
        for each in plan.faults
    )
    plan = replace(plan, faults=faults)
    return cast("P", map_times(plan, lambda at_ns: at_ns + min(at_ns, heal_ns) * (length_ns - heal_ns) // heal_ns))


def let_clients_finish(plan: Plan) -> Plan:
    """Return the plan with time for every operation to time out. Its run ends as soon as the clients have finished."""
    end_ns = plan.phases.end_ns + (len(plan.operations) + 1) * plan.client_timeout_ns
    return replace(plan, phases=replace(plan.phases, end_ns=end_ns))


def _draw_duration(plan: Plan, rng: SeededRng) -> int:
    return rng.logarithmic(1, max(2, plan.phases.heal_ns // MS)) * MS


def _postpone_heal(plan: Plan, rng: SeededRng) -> Plan:
    """Postpone the heal and all that follows it. A shrunk run ends at its failure, which may now come later."""
    heal_ns, by_ns = plan.phases.heal_ns, rng.between(1, max(1, plan.phases.heal_ns // MS)) * MS
    later = with_operations(plan, at_ns=lambda at_ns: at_ns + by_ns if at_ns >= heal_ns else at_ns)
    return replace(later, phases=Phases(*(at_ns + by_ns for at_ns in astuple(plan.phases))))


def _insert_time(plan: Plan, rng: SeededRng) -> Plan:
    """Postpone one operation or fault before the heal, and all that follows it."""
    starts = [each.at_ns for each in plan.operations] + [each.at_ns or 0 for each in plan.faults]
    from_ns = min(rng.choice([0, *starts]), plan.phases.heal_ns)
    by_ns = _draw_duration(plan, rng)
    return map_times(plan, lambda at_ns: at_ns + by_ns if at_ns >= from_ns else at_ns)


def _shift_timed_faults(plan: Plan, rng: SeededRng) -> Plan:
    """Move all timed faults against the operations by the same amount, within the fault phase."""
    heal_ns = plan.phases.heal_ns
    starts = [each.at_ns for each in plan.faults if each.at_ns is not None]
    if not starts or max(starts) >= heal_ns:
        return plan
    by_ns = min(max(rng.choice((1, -1)) * _draw_duration(plan, rng), -min(starts)), heal_ns - 1 - max(starts))
    return replace(plan, faults=map_times(plan, lambda at_ns: at_ns + by_ns).faults)


def _shift_triggers(plan: Plan, rng: SeededRng) -> Plan:
    """Trigger all faults, or a random half of them, by an earlier or later occurrence of their event."""
    by, shifts_all = rng.choice(COUNT_SHIFTS), rng.happens(1, 2)

    def shift(fault: Fault) -> Fault:
        if fault.on is None or not (shifts_all or rng.happens(1, 2)):
            return fault
        return replace(fault, on=replace(fault.on, k=max(1, fault.on.k + by)))

    return replace(plan, faults=tuple(map(shift, plan.faults)))


def _shift_overrides(plan: Plan, rng: SeededRng) -> Plan:
    """Apply all delivery overrides, or a random half of them, to an earlier or later message on their link."""
    by, shifts_all = rng.choice(COUNT_SHIFTS), rng.happens(1, 2)

    def shift(message: str) -> str:
        link, _, number = message.partition("#")
        return f"{link}#{max(1, int(number) + by)}" if shifts_all or rng.happens(1, 2) else message

    return replace(plan, deliveries={shift(message): each for message, each in plan.deliveries.items()})


def _vary_delays(plan: Plan, _rng: SeededRng) -> Plan:
    """Let messages on links with a constant delay take between half of it and all of it."""

    def vary(link: Link) -> Link:
        delay = link.delay
        if delay.shape != "constant":
            return link
        return replace(link, delay=Delay(min_ns=delay.min_ns // 2, max_ns=delay.min_ns))

    return replace(plan, links={name: vary(link) for name, link in plan.links.items()})


_CHANGES: Final = (_postpone_heal, _insert_time, _shift_timed_faults, _shift_triggers, _shift_overrides, _vary_delays)
