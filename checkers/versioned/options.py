"""Running a checker of this package with the user's options."""

from __future__ import annotations

from dataclasses import replace
from typing import Any

from ...histories.history import History
from ..reads_from.relation import Outside
from ..verdict import Verdict, undecided_on


def check_with_options(
    checker: Any, history: History, *, is_linearizability: bool, steps_max: int | None, outside: Outside
) -> Verdict:
    """Return the checker's verdict, or an undecided one if the user asked for another consistency model.

    The checkers of the other models read arguments and results as plain values, and would refute correct histories.
    """
    if not is_linearizability:
        reason = (
            "not applicable: a history with versions, conditions or previous values is checked only for "
            "linearizability. If its operations are plain gets and puts, pass --model kv to check their values alone"
        )
        return undecided_on(history, reason, checker="consistency")
    verdict: Verdict = replace(checker, steps_max=steps_max, outside=outside).check(history)
    return verdict
