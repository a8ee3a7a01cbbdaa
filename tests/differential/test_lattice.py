"""The checkers of the lattice together: they do not contradict each other, and what is skipped since it follows is so."""

from __future__ import annotations

from collections import Counter
from importlib import import_module
from random import Random
from typing import Final

import pytest
from sampling import until

from upheld.checkers.consistency import ConsistencyCheck
from upheld.checkers.reads_from.relation import Outside

random_history = import_module("definitions.enumerate").random_history
history_of = import_module("definitions.small").history_of

HISTORIES: Final = (40, 4_000)


@pytest.mark.parametrize("outside", ["nothing", "start", "anything"])
@pytest.mark.slow
def test_asking_every_checker_says_what_follows_from_those_that_are_needed(outside: Outside, seeds) -> None:
    seen: Counter[str] = Counter()
    tried = ("upheld",) if outside == "anything" else ("upheld", "refuted")  # somebody outside explains nearly all
    sample = seeds(*HISTORIES)
    for seed in until(sample, lambda: min(seen[word] for word in tried) > len(sample)):
        history = history_of(random_history(Random(seed)))
        needed, every = (ConsistencyCheck(history=history, outside=outside) for _ in range(2))
        needed.decide_all()
        every.ask(every.applicable())
        words, expected = ({name: told.word for name, told in each.conclusions().items()} for each in (needed, every))
        assert words == expected, f"seed {seed}"
        seen.update(words.values())
