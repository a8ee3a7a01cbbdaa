"""Which runs are worth varying, and from when on: where a rare kind of step led to a rare state of the specification."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from math import isqrt
from typing import Final, NamedTuple

from ..faults.aiming import Moment
from ..plan import Fault
from ..randomness import SeededRng, stream
from .course import Course
from .variation import Variation

UNGUIDED: Final = 4
"""How many runs are made before the first one is varied."""

FRESH_AT_FIRST: Final = 4
FRESH: Final = 2
"""One in so many plans is no variation, in the first round that has any and later. Only these bring other clusters, settings
and operations, and find what aimed faults do not."""

WHOLE: Final = 1 << 40
"""What weights are parts of. They are whole numbers, so that choices are the same on any machine."""


class RunPrefix(NamedTuple):
    """A run up to where it came to a state.

    Attributes:
        ease: more where the cluster is small, few faults came before, and much of the storm is left.
        seed, kept, moment: as in a `Variation`.
    """

    ease: int
    seed: int
    kept: tuple[tuple[int, Fault], ...]
    moment: Moment


class Guide:
    """Is told of runs in the order of their seeds, so that what it chooses does not depend on the engine.

    Attributes:
        visits: for each state, how many runs came through it.
    """

    def __init__(self) -> None:
        self.visits: Counter[str] = Counter()
        self._prefixes: dict[str, dict[str, RunPrefix]] = {}
        self._steps: Counter[str] = Counter()
        self._varied: Counter[int] = Counter()

    def take(self, course: Course) -> None:
        """Count the states of a run, and remember for each kind of step the easiest prefix that led to each."""
        self.visits.update(course.states)
        self._steps.update(course.steps)
        for each in course.taken:
            prefix, prefixes = _prefix(course, each.moment), self._prefixes.setdefault(each.step, {})
            if each.state not in prefixes or prefix.ease > prefixes[each.state].ease:
                prefixes[each.state] = prefix

    def varied(self, seeds: Sequence[int]) -> dict[int, Variation]:
        """The variations that take the place of some of the seeds of a round."""
        fresh = FRESH if self._varied else FRESH_AT_FIRST
        return {seed: self._variation(seed) for place, seed in enumerate(seeds, 1) if self._prefixes and place % fresh}

    def _variation(self, seed: int) -> Variation:
        draw = SeededRng(stream(seed, "guide"))
        step = draw.weighted({step: self._worth_of_step(step) for step in self._prefixes})
        prefixes = self._prefixes[step]
        state = draw.weighted({state: self._worth_of_state(state, prefix) for state, prefix in prefixes.items()})
        _, parent, kept, moment = prefixes[state]
        self._varied[parent] += 1
        return Variation(seed=parent, kept=kept, moment=moment, luck=seed)

    def _worth_of_step(self, step: str) -> int:
        """More for one that is seldom taken, unless it is hard to come to."""
        return 1 + max(prefix.ease for prefix in self._prefixes[step].values()) // isqrt(self._steps[step])

    def _worth_of_state(self, state: str, prefix: RunPrefix) -> int:
        """More for one that few runs came through, after an easy prefix, in a plan that was seldom varied."""
        return 1 + prefix.ease**2 // (self.visits[state] * (1 + self._varied[prefix.seed]))


def _prefix(course: Course, moment: Moment) -> RunPrefix:
    kept = tuple(each for each in course.faults if each[0] <= moment.at_ns)
    left = WHOLE * (course.heal_ns - moment.at_ns) // course.heal_ns
    return RunPrefix(left // (max(3, course.nodes) ** 2 * (1 + len(kept))), course.seed, kept, moment)
