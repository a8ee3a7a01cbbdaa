"""One comparison of the search for an abstract execution with the brute force of `data_types`."""

from __future__ import annotations

from random import Random

from upheld import Refuted, Upheld, parse
from upheld.checkers.assess import assess
from upheld.checkers.verdict import is_vacuous
from upheld.checkers.visibility.axioms import AXIOMS
from upheld.checkers.visibility.decision import VisibilitySearch, has_reads_from
from upheld.checkers.visibility.search import search, witness_of
from upheld.histories.header import Header
from upheld.histories.history import History

from .data_types import KINDS, MODELS, a_case, holds, to_notation

EXPLAINED_EVERY = 5
"""One history in this many goes through `assess`, with inference, shrinking and a check of its counterexample."""


def compare(seed: int) -> tuple[str, str, str]:
    """Return the kind of a seed's history, the checker's outcome, and what is wrong with it or ""."""
    rng, kind = Random(seed), KINDS[seed % len(KINDS)]
    name = rng.choice([*MODELS])
    while True:
        case = a_case(rng, kind)
        text, initial = to_notation(case)
        history = parse(text, header=Header() if initial is None else Header(initial=initial))
        checker = VisibilitySearch(history)
        is_compound = kind in {"siblings", "whole-map"}
        if checker.has_compound_reads if is_compound else not has_reads_from(history, "nothing"):
            break
    expected = "upheld" if holds(case, MODELS[name]) else "refuted"
    result = search(checker.accesses, AXIOMS[name], checker.default_steps())
    outcome = "upheld" if result.execution else "undecided" if result.core is None else "refuted"
    if result.execution is not None:
        witness_of(result).validate(checker.accesses)
    problem = "" if outcome in {expected, "undecided"} else f"the search says {outcome}"
    problem = problem or (_assess(history, name, expected) if seed % EXPLAINED_EVERY == 0 else "")
    return kind, outcome, problem and f"{name} is {expected}, but {problem}; the initial value is {initial}\n{text}"


def _assess(history: History, name: str, expected: str) -> str:
    verdict = assess(history, consistency=name).verdict
    if not isinstance(verdict, Refuted):
        is_expected = expected == "upheld" and (isinstance(verdict, Upheld) or is_vacuous(verdict))
        return "" if is_expected else f"assess says {verdict}"
    if expected == "upheld":
        return f"assess says {verdict}"
    assert verdict.anomaly.history is not None
    again = assess(verdict.anomaly.history, consistency=name).verdict
    return "" if isinstance(again, Refuted) else f"its counterexample is not refuted: {verdict}\n{again}"
