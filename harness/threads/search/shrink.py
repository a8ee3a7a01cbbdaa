"""Shrinks a failing run to fewer concurrent operations, fewer switches and no idle threads.

Removing an operation often changes the steps of the others, so that the old switches no longer apply. For each smaller
program, other schedules are therefore tried too: those with preemptions at the same places in the code, and random ones.
"""

from __future__ import annotations

from bisect import bisect_left
from collections.abc import Callable, Iterator, Sequence
from functools import partial
from itertools import chain, count, islice
from typing import Any, Final

from msgspec.structs import replace

from ....checkers.minimal import ddmin, run_proposals
from ....checkers.verdict import Refuted
from ...randomness import SeededRng, stream
from ..caller import CREATE, Program
from ..control.choices import Choice, Move, Script, script_of
from ..durations import ROUND_DURATIONS_S
from ..plan import StressPlan, Switch
from ..testbed import CheckedRun, Testbed
from .exhaustive import Exploration, explore_places
from .stalls import repeat_stalls, stall_loop
from .strategies import Profile, draw_script

SCHEDULES_MAX: Final = 20
"""The number of enumerated schedules, and of random ones, to try for one program."""

STEPS_MAX: Final = 60_000
RUN_STEPS: Final = 30
"""The number of switch points, in sequential runs too, after which shrinking stops, and the cost of a run's setup."""

RUNS_MIN: Final = 24
PLACES_MAX: Final = 100
"""The runs for removing parts, and for moving a preemption into the user's code, that are made however long they are."""


def shrink(testbed: Testbed, failure: CheckedRun, keep: Callable[[CheckedRun], None] = lambda _: None) -> CheckedRun:
    """Return a smaller run that fails with the same kind of anomaly. `keep` receives each improvement."""
    shrinker, previous = _Shrinker(testbed, failure, keep), None
    while shrinker.best is not previous:
        shrinker.remove_parts()
        previous = shrinker.best
        any(map(shrinker.reschedule, _simpler_programs(previous.plan)))
    shrinker.shorten_stalls()
    shrinker.fails(_renumber_threads(shrinker.best.plan))
    return shrinker.best


class _Shrinker:
    def __init__(self, testbed: Testbed, failure: CheckedRun, keep: Callable[[CheckedRun], None]) -> None:
        assert isinstance(failure.verdict, Refuted), "there is no failure to shrink"
        self._testbed, self.best, self._kind = testbed, failure, failure.verdict.anomaly.kind
        self._gil_points_only, self._steps, self._keep = failure.is_possible_with_gil, 0, keep
        self._rng = SeededRng(stream(0, "shrinking"))
        self._searched: Program = ()
        self._places = {choice.place for choice in failure.run.log.choices}

    def fails(self, plan: StressPlan, script: Script | None = None) -> bool:
        """Run the plan, and keep the run if it fails and is smaller."""
        sequential_runs = self._testbed.oracle.sequential_runs
        count_before = sequential_runs.count
        checked = self._testbed.run(plan, script or script_of(plan.switches), gil_points_only=self._gil_points_only)
        self._steps += (1 + sequential_runs.count - count_before) * (RUN_STEPS + checked.run.log.points)
        is_same = isinstance(checked.verdict, Refuted) and checked.verdict.anomaly.kind == self._kind
        if is_same and _size(checked) < _size(self.best):
            self.best = checked
            self._keep(checked)
        return is_same

    def remove_parts(self) -> None:
        if self.best.run.folded:  # a full object needs most of its first calls, which would use up the attempts
            plan = self.best.plan
            filled = sum(each.first for each in plan.operations)
            others = range(filled, len(plan.operations))
            self._minimize(others, lambda kept: keep_operations(plan, (*range(filled), *kept)))
        previous = None
        while self.best is not previous:
            previous = self.best
            self._minimize(range(len(previous.plan.operations)), partial(keep_operations, previous.plan))
            self._leave_libraries()
            self._minimize(self.best.plan.switches, partial(_with_switches, self.best.plan))

    def _minimize(self, parts: Sequence[Any], build: Callable[[Any], StressPlan]) -> None:
        runs = count()
        run_proposals(
            ddmin(parts, build),
            lambda plan: (next(runs) < RUNS_MIN or self._steps < 2 * STEPS_MAX) and self.fails(plan),
        )

    def _leave_libraries(self) -> None:
        """Search for a failure with one preemption that is in the user's own code, once for each program."""
        previous = self.best
        if not previous.library_preemptions or previous.plan.operations == self._searched:
            return
        self._searched, longest = previous.plan.operations, [max(previous.stalls_s)]
        for script in islice(explore_places(STEPS_MAX, application_only=True), PLACES_MAX):
            if self.fails(previous.plan, repeat_stalls(script, longest)) and self.best is not previous:
                return

    def shorten_stalls(self) -> None:
        """Remove each stall, or else bisect for a shorter one. A failure may also need a stall not to be too long."""
        for at, switch in enumerate(self.best.plan.switches):
            if switch.stall_s and not self._fails_with_stall(at, 0):
                shorter = [each for each in ROUND_DURATIONS_S if each < switch.stall_s]
                bisect_left(shorter, True, key=partial(self._fails_with_stall, at))

    def _fails_with_stall(self, at: int, stall_s: float) -> bool:
        plan = self.best.plan
        switches = (replace(each, stall_s=stall_s) if index == at else each for index, each in enumerate(plan.switches))
        return self.fails(_with_switches(plan, tuple(switches)))

    def reschedule(self, plan: StressPlan) -> bool:
        """Search for a schedule with which the program gives a smaller failure."""
        previous = self.best
        places = {choice.place for choice in previous.run.log.choices}
        is_same_program = plan.operations == previous.plan.operations
        made = zip(previous.run.log.choices, previous.plan.switches, strict=True)
        events = {(choice.kind, switch.event) for choice, switch in made}
        stalls_loop = any(event == "stall" for _, event in events)

        def is_allowed(choice: Choice, move: Move) -> bool:
            if stalls_loop and (choice.kind, move.event) not in events:
                return False  # the choices of tasks have no places that would narrow the search
            if move.event == "cancel":
                return previous.has_cancellation and not is_same_program
            return choice.place is None or choice.place in (self._places if is_same_program else places)

        others = Exploration(previous.preemptions, is_allowed, STEPS_MAX, previous.stalls_s)
        profile = Profile()
        drawn = (draw_script(self._rng, profile, cancels=previous.has_cancellation)[1] for _ in range(SCHEDULES_MAX))
        if any(previous.stalls_s):
            drawn = (stall_loop(each, self._rng, previous.stalls_s) for each in drawn)
        scripts = (repeat_stalls(each, previous.stalls_s) for each in chain(islice(others, SCHEDULES_MAX), drawn))
        for script in chain([None], scripts):
            if self._steps > STEPS_MAX or (self.fails(plan, script) and self.best is not previous):
                break
        return self.best is not previous


def _size(checked: CheckedRun) -> tuple[float, ...]:
    operations = checked.plan.operations
    threads = [each.thread for each in operations if each.is_concurrent]
    schedule = checked.preemptions, checked.library_preemptions, len(checked.plan.switches), sum(checked.stalls_s)
    return len(operations), len(threads), checked.has_cancellation, *schedule, sum(threads)


def _simpler_programs(plan: StressPlan) -> Iterator[StressPlan]:
    """Yield the plan, then each with one operation removed, then each with one moved before or after the threads."""
    yield plan
    indices = range(len(plan.operations))
    for at in reversed(indices):
        if plan.operations[at].action != CREATE:
            yield keep_operations(plan, [index for index in indices if index != at])
    concurrent = [at for at in indices if plan.operations[at].is_concurrent]
    for at in concurrent if len(concurrent) > 2 and not plan.model else ():
        for phase in ("first", "last"):
            operations = list(plan.operations)
            operations[at] = replace(operations[at], thread=0, **{phase: True})
            order = sorted(indices, key=[each.last - each.first for each in operations].__getitem__)
            yield keep_operations(replace(plan, operations=tuple(operations)), order)


def _with_switches(plan: StressPlan, switches: tuple[Switch, ...]) -> StressPlan:
    return replace(plan, switches=switches)


def keep_operations(plan: StressPlan, indices: Sequence[int]) -> StressPlan:
    """Return the plan with only the creation and the operations at these indices, and the switches inside them."""
    if plan.operations[0].action == CREATE and 0 not in indices:
        indices = (0, *indices)
    new_index = {before: after for after, before in enumerate(indices)}
    return replace(
        plan,
        operations=tuple(plan.operations[index] for index in indices),
        switches=tuple(
            replace(switch, operation=new_index[switch.operation]) if is_inside else switch
            for switch in plan.switches
            if not (is_inside := 0 <= switch.operation < len(plan.operations) and switch.step > 0)
            or switch.operation in new_index
        ),
    )


def _renumber_threads(plan: StressPlan) -> StressPlan:
    threads = sorted({each.thread for each in plan.operations if each.is_concurrent})
    numbers = {thread: number for number, thread in enumerate(threads)}
    return replace(
        plan,
        operations=tuple(replace(each, thread=numbers.get(each.thread, 0)) for each in plan.operations),
        switches=tuple(replace(switch, to=numbers.get(switch.to, switch.to)) for switch in plan.switches),
    )
