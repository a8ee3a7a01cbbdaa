"""Set-linearizability (Neiger, 1994): operations that are open at the same time may take effect together, as one class."""

from __future__ import annotations

from collections.abc import Sequence
from itertools import chain
from typing import Any

from ...histories.event import MISSING, Missing, Operation
from ...histories.history import History
from ...histories.values import to_json
from ...specs.model import model_name, started
from ...specs.objects.bounded_queue import BoundedQueue
from ...specs.objects.queue import Queue
from ..minimal import ddmin, followed
from ..verdict import Anomaly, Refuted, Upheld, Verdict, is_vacuous, undecided_on
from .check import Linearizable
from .classes import classes_of
from .engine import budget
from .lines import lines_of
from .prepare import prepare
from .reduce import STEPS_MAX


def in_sets(checker: Linearizable, history: History) -> Verdict:
    """Operations may take effect together, as the model says. The witness has the classes of each object in order."""
    if checker.model is None or not hasattr(checker.model, "together"):
        return undecided_on(history, "not applicable: the model does not say what operations do `together`")
    alone = checker.check(history)
    if isinstance(alone, Upheld) or is_vacuous(alone) or not history.header.tells_real_time:
        return alone
    if checker.outside != "nothing" or not history.keeps_own_order:
        return undecided_on(history, "not applicable: it takes a whole history, with clocks that are close")
    case, witness = prepare(history, started(checker.model, history)), []
    begun = {each.invocation: each for each in history.operations}
    about: dict[str, Any] = {
        "model": model_name(case.model),
        "method": "search",
        "operations": len(begun) - case.failed,
    }
    for shard in case.shards:
        order, stuck, steps = classes_of(shard, case.forms, budget(shard, checker.steps_max))
        told = [begun[index] for index in shard.invocation.tolist()]
        if stuck is None:
            witness.append(tuple(tuple(told[each] for each in some) for some in order))
        elif steps >= budget(shard, checker.steps_max):
            return undecided_on(history, f"the steps ran out at {told[stuck]}; --steps allows more")
        else:
            before = [each for each in told if not told[stuck].precedes(each)]
            kept = _fewest_elements(history.only(before), case.model, told[stuck])
            opening = f"Neither alone nor together with others that were open is this possible: {told[stuck]}"
            story = (opening, *lines_of(kept.operations, case.model))
            return Refuted(Anomaly("not-linearizable", story, kept.operations, kept), **about)
    return Upheld(**about, witness=tuple(witness), notes=history.remarks)


def _fewest_elements(history: History, model: Any, last: Operation) -> History:
    """Of one container whose search is stuck at that operation: without the elements that make no difference to it.

    What has an order has one without all that was done to an element, unless there is a bound. Other objects stay whole.
    """
    if not isinstance(model, Queue) or isinstance(model, BoundedQueue):
        return history
    groups, remaining = dict[Any, list[Operation]](), STEPS_MAX
    for each in history.operations:
        element = each.argument if each.action in model.acknowledgements else each.result
        if each != last and element is not MISSING:
            groups.setdefault((each.invocation,) if element is None else to_json(element), []).append(each)
    groups.pop(None if isinstance(last.result, Missing) else to_json(last.result), None)

    def only(some: Sequence[Any]) -> History:
        return history.without(chain.from_iterable(groups[name] for name in groups.keys() - some))

    def is_stuck_there(some: Sequence[Any]) -> bool:
        nonlocal remaining
        if remaining <= 0:
            return False
        case = prepare(only(some), model)
        _, stuck, steps = classes_of(case.shards[0], case.forms, remaining)
        remaining -= steps + len(history)
        return remaining > 0 and stuck is not None and case.shards[0].invocation[stuck] == last.invocation

    return only(followed(ddmin([*groups], tuple), is_stuck_there))
