"""Which plans are worth varying: those whose runs came through states of the specification that few others did."""

from __future__ import annotations

from collections import Counter
from collections.abc import Mapping, Sequence
from typing import Final

from ..randomness import Luck, stream
from ..swarm import PARTS, Inherited

ALONE: Final = 1 << 20
"""What a state is worth that one run alone came through; runs share it. Whole numbers add up alike in any order."""


class Guide:
    """Is told of runs in the order of their seeds, so that what it chooses does not depend on the engine.

    Attributes:
        visits: for each state, how many runs came through it.
    """

    def __init__(self) -> None:
        self.visits: Counter[str] = Counter()
        self._found: dict[int, list[str]] = {}
        self._varied: Counter[int] = Counter()

    def take(self, seed: int, states: Sequence[str]) -> None:
        """Count the states of a run, and remember those that it was the first to reach."""
        if new := [state for state in states if state not in self.visits]:
            self._found[seed] = new
        self.visits.update(states)

    def varied(self, seeds: Sequence[int], earlier: Mapping[int, Inherited]) -> dict[int, Inherited]:
        """For every other one of these seeds, what it inherits: the plan of a run that found states, but for one part."""
        worth = {seed: sum(ALONE // self.visits[state] for state in new) for seed, new in self._found.items()}
        found: dict[int, Inherited] = {}
        for seed in seeds[::2] if worth else ():
            parent = max(worth, key=lambda each: worth[each] // (1 + self._varied[each]))
            self._varied[parent] += 1
            anew = Luck(stream(seed, "guide")).choice([part for part in PARTS if part != "cluster"])
            found[seed] = {part: earlier.get(parent, {}).get(part, parent) for part in PARTS if part != anew}
        return found
