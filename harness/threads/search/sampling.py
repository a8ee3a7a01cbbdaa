"""Divides the runs of a test between random schedules of many programs and all schedules of a few small ones."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from itertools import chain, count, islice
from typing import Final, NamedTuple

from ....impl.node import Rng
from ...randomness import SeededRng, stream
from ..caller import Program
from ..control.choices import Script, script_of
from ..control.progress import Baseline
from ..durations import DURATION_MAX_S
from .exhaustive import Exploration, explore_places
from .stalls import draw_stalls, repeat_stalls
from .strategies import Profile, draw_script, thread_script

SCHEDULES_PER_PROGRAM: Final = 3
PREEMPTIONS: Final = 2
WIDTH_MIN: Final = 125
"""One more preemption is explored if it adds at most this many schedules, or half of the exhaustive runs so far."""

SMALL_RUNS: Final = 60
"""The number of first runs whose programs have at most two operations per thread, so that easy failures are cheap.

Only every fourth of these programs has cancellations.
"""

FIRST_STALLED_PROGRAM: Final = 3  # a failure without stalls needs far fewer sequential runs to be confirmed

SHORT_CALL_STEPS_MAX: Final = 100
"""If a call takes more steps, each program is followed by a `windows` run, because random switches would interrupt it."""

WINDOWS_PER_PROGRAM_MAX: Final = 2
LOOP_VISITS_MIN: Final = 10
"""The average number of visits per place above which a program is mostly loops, and gets a second `windows` run."""

FIRST_WINDOWS_PROGRAM: Final = 3  # so that these runs do not delay an easy failure

REPEATED_PROGRAMS_MAX: Final = 200
"""The number of draws without a new program after which all small programs count as explored."""


class Trial(NamedTuple):
    """A program, the script of one run, the name of its strategy, and the `loop_phase` of its plan."""

    program: Program
    script: Script
    strategy: str
    loop_phase: int | None = 0


@dataclass(frozen=True, kw_only=True)
class Sampler:
    """Generates the runs of a test. Without `preemptions`, a test with more runs begins with the same ones.

    Attributes:
        draw: Returns a program, given the number of threads and the maximum number of operations of each.
        preemptions: If not None, every program is explored up to this bound, and none is scheduled at random.
        has_tasks: Whether the calls run as tasks. Only those can be cancelled.
        stalls: Whether time may pass during a preemption or an `await`. An exhaustive search then repeats each schedule
            of threads that has one preemption with the longest stall. For tasks, that stall is one of the `preemptions`.
        hints: The numbers that may be durations of the object.
        baseline: The length of the object's calls.
        explored: The number of programs by the number of preemptions up to which all their schedules were run.
        delegate: Given the number of a random program, returns whether its runs were made elsewhere.
    """

    draw: Callable[[Rng, int, int], Program]
    threads: int
    operations: int
    runs: int
    seed: int
    cancel: bool
    preemptions: int | None
    has_tasks: bool = False
    stalls: bool = False
    hints: Sequence[float] = ()
    baseline: Baseline = field(default_factory=Baseline)
    explored: Counter[int] = field(default_factory=Counter)
    delegate: Callable[[int], bool] = lambda _: False

    @property
    def extra_runs(self) -> int:
        """The most runs of each search that follows these runs."""
        return max(self.runs // 4, min(self.runs, SMALL_RUNS))

    def __iter__(self) -> Iterator[Trial]:
        if self.preemptions is not None:
            trials = self._exhaustive(self.threads, self.operations, self.preemptions, self.runs)
            yield from (trial._replace(loop_phase=None) for trial in trials)
            return
        exhaustive = self._exhaustive(min(self.threads, 2), 1, PREEMPTIONS, WIDTH_MIN)
        for number in count():
            if not self.delegate(number):
                yield from self.random_program(number)
            yield from islice(exhaustive, 1)

    def random(self, purpose: str) -> Iterator[Trial]:
        """Yield random runs. The first ones rarely cancel, so that a failure that needs no cancellation comes first."""
        return chain.from_iterable(self.random_program(number, purpose) for number in count())

    def random_program(self, number: int, purpose: str = "stress") -> Iterator[Trial]:
        """Yield the runs of one random program. Each must have been run before the next is requested."""
        first_run = number * SCHEDULES_PER_PROGRAM
        rng, profile = SeededRng(stream(self.seed, purpose, str(first_run))), Profile()
        is_early = first_run < SMALL_RUNS
        operations = min(self.operations, 2) if is_early or rng.happens(1, 3) else self.operations
        program = self.draw(rng, self.threads, operations)
        stall_rng = SeededRng(stream(self.seed, f"{purpose} stalls", str(first_run)))
        for run in range(first_run, first_run + SCHEDULES_PER_PROGRAM):
            cancels = self.cancel and (self.has_tasks and number % 4 == 3 if is_early else rng.happens(2, 3))
            name, script = draw_script(rng, profile, cancels=cancels)
            if self.stalls and number >= FIRST_STALLED_PROGRAM:
                script = draw_stalls(script, stall_rng, self.hints)
            yield Trial(program, script, name, loop_phase=self.seed + run)
        has_long_calls = not self.has_tasks and self.baseline.longest > SHORT_CALL_STEPS_MAX
        if has_long_calls and purpose == "stress" and number >= FIRST_WINDOWS_PROGRAM:
            is_mostly_loops = profile.steps > LOOP_VISITS_MIN * len(profile.places)
            yield from islice(self._windows(number), WINDOWS_PER_PROGRAM_MAX if is_mostly_loops else 1)

    def _windows(self, number: int) -> Iterator[Trial]:
        """Yield runs with their own programs and random numbers, so that they change none of the other runs."""
        rng = SeededRng(stream(self.seed, "windows", str(number)))
        while True:
            program = self.draw(rng, self.threads, self.operations)
            yield Trial(program, thread_script("windows", rng, Profile()), "windows", loop_phase=self.seed + number)

    def _exhaustive(self, threads: int, operations: int, bound: int, width_min: int) -> Iterator[Trial]:
        rng, seen, repeats = SeededRng(stream(self.seed, "exhaustive")), set(), 0
        made = 0
        stalls_s = [DURATION_MAX_S] if self.stalls and self.preemptions is not None else []
        while repeats < REPEATED_PROGRAMS_MAX:
            program = self.draw(rng, threads, operations)
            repeats = repeats + 1 if program in seen else 0
            if repeats:
                continue
            seen.add(program)
            width_max = max(width_min, made // 2)
            exploration = Exploration(bound, lambda _, move: self.cancel or move.event != "cancel", width_max, stalls_s)
            counted = -1
            for script in chain(exploration, [None]):
                if exploration.completed > counted:
                    self.explored.subtract([counted] if counted >= 0 else [])
                    self.explored[counted := exploration.completed] += 1
                if script is not None:
                    made += 1
                    yield from self._with_stall(program, script, exploration)
            if bound and exploration.completed == 0:
                yield from self._once_per_place(program, width_max)

    def _once_per_place(self, program: Program, width_max: int) -> Iterator[Trial]:
        """Yield some schedules with one preemption, for calls that are too long to try all of them."""
        for application_only in (False, True):
            exploration = explore_places(width_max, application_only=application_only)
            for script in exploration:
                yield from self._with_stall(program, script, exploration)
            if exploration.completed:
                return

    def _with_stall(self, program: Program, script: Script, exploration: Exploration) -> Iterator[Trial]:
        yield Trial(program, script, "exhaustive")
        if self.stalls and exploration.can_stall and exploration.completed == 0:
            yield Trial(program, repeat_stalls(script_of(exploration.switches), [DURATION_MAX_S]), "exhaustive")
