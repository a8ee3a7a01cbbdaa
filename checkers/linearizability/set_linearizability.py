"""Set-linearizability (Neiger, 1994): concurrent operations may take effect together, as one concurrency class.

The model must define `together`. A history that is not linearizable is searched by brute force, in exponential time.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain
from typing import Any

from ...histories.event import MISSING, Missing, Operation
from ...histories.history import History
from ...histories.values import to_json
from ...specs.initial_state import with_initial_state
from ...specs.model import model_name
from ...specs.objects.bounded_queue import BoundedQueue
from ...specs.objects.queue import Queue
from ..advice import RAISE_STEPS
from ..minimal import ddmin, run_proposals
from ..verdict import Anomaly, Refuted, Upheld, Verdict, is_vacuous, undecided_on
from .check import LinearizabilityCheck
from .formatting import format_operations
from .prepare import prepare
from .subhistory import step_limit
lazy from .brute_force import search_classes
lazy from .explain.shrink import STEPS_MAX


def check_set_linearizability(checker: LinearizabilityCheck, history: History) -> Verdict:
    """Check set-linearizability. The witness lists the concurrency classes of each object in order."""
    if checker.model is None or not hasattr(checker.model, "together"):
        return undecided_on(history, "not applicable: the model does not define `together`")
    plain_verdict = checker.decide(history)
    if isinstance(plain_verdict, Upheld) or is_vacuous(plain_verdict) or not history.header.has_real_time:
        return plain_verdict
    if checker.options.outside != "nothing" or not history.keeps_own_order:
        return undecided_on(
            history, "not applicable: set-linearizability needs a complete history with little clock skew"
        )
    case, witness = prepare(history, with_initial_state(checker.model, history)), []
    by_invocation = {each.invocation: each for each in history.operations}
    common: dict[str, Any] = {
        "model": model_name(case.model),
        "method": "search",
        "operations": len(by_invocation) - case.failed,
    }
    for subhistory in case.subhistories:
        order, stuck, steps = search_classes(
            subhistory, case.signatures, step_limit(subhistory, checker.options.steps_max)
        )
        operations = [by_invocation[index] for index in subhistory.invocation.tolist()]
        if stuck is None:
            witness.append(tuple(tuple(operations[each] for each in members) for members in order))
        elif steps >= step_limit(subhistory, checker.options.steps_max):
            return undecided_on(history, f"the steps ran out at {operations[stuck]}").advising(RAISE_STEPS)
        else:
            before = [each for each in operations if not operations[stuck].precedes(each)]
            shrunk = _fewest_elements(history.only(before), case.model, operations[stuck])
            opening = (
                f"This operation is not possible, either alone or together with concurrent ones: {operations[stuck]}"
            )
            explanation = (opening, *format_operations(shrunk.operations, case.model, history))
            return Refuted(Anomaly("not-linearizable", explanation, shrunk.operations, shrunk), **common)
    return Upheld(**common, witness=tuple(witness), notes=history.remarks)


def _fewest_elements(history: History, model: Any, last: Operation) -> History:
    """Shrink a container's history by removing the elements that do not affect the failure at `last`.

    For an unbounded container, removing all operations on one element preserves a valid order. Other objects are not
    shrunk.
    """
    if not isinstance(model, Queue) or isinstance(model, BoundedQueue):
        return history
    groups, remaining = dict[Any, list[Operation]](), STEPS_MAX
    for each in history.operations:
        element = each.argument if each.action in model.acknowledgements else each.result
        if each != last and element is not MISSING:
            groups.setdefault((each.invocation,) if element is None else to_json(element), []).append(each)
    groups.pop(None if isinstance(last.result, Missing) else to_json(last.result), None)

    def only(retained: Sequence[Any]) -> History:
        return history.without(chain.from_iterable(groups[name] for name in groups.keys() - retained))

    def is_stuck_there(retained: Sequence[Any]) -> bool:
        nonlocal remaining
        if remaining <= 0:
            return False
        case = prepare(only(retained), model)
        _, stuck, steps = search_classes(case.subhistories[0], case.signatures, remaining)
        remaining -= steps + len(history)
        return remaining > 0 and stuck is not None and case.subhistories[0].invocation[stuck] == last.invocation

    return only(run_proposals(ddmin([*groups], tuple), is_stuck_there))
