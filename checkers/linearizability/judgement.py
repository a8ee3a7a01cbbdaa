"""From what was found for each object to one verdict."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from ...histories.history import History
from ...histories.pairing import operations
from ...histories.values import identity, to_json
from ...specs.model import Model, model_name
from ..reads_from.reading import assumed, why_nothing_is_proven
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .bounds import BY_BOUNDS, OutOfBounds
from .engine import Searcher, budget
from .explain import Explanation, Whole, explanations
from .lines import lines_of
from .monitors import Settled
from .monitors.settled import HANDFUL
from .observed import observed, told_unread
from .outside import Beyond
from .prepare import Prepared, call_of
from .search import Found
from .witness import Witness


class Judgement:
    """What was found for each shard, on its way to one verdict.

    Args:
        history: what was searched.
        case: the same, as the search had it.
        found: what it found for each shard.
        beyond: what of that rests on what the history does not hold.
        notes: what a reader must know.
        refutes: whether a part of the history is refuted by itself.
        known: what was decided without a search, where the history is a part of one that was; it found the refutation, or
            what there is besides.
    """

    def __init__(
        self,
        history: History,
        case: Prepared,
        found: Sequence[Found],
        beyond: Beyond,
        notes: tuple[str, ...],
        refutes: Callable[[History], bool],
        *,
        known: Settled | None = None,
    ) -> None:
        self.history, self.case, self.found, self.refutes = history, case, found, refutes
        self.beyond, self.known = beyond, known
        counts = _counts(case) if known is None else known.counts
        how = "repair of the order" if any(each.is_repaired for each in found) else "search"
        self.common: dict[str, Any] = {
            "checker": "linearizability",
            "model": model_name(case.model),
            "method": how if known is None else known.method_with(len(case.shards), how),
            "operations": counts.pop("operations"),
            "notes": (*notes, *assumed(beyond.started_as, beyond.foreign), *beyond.notes),
        }
        self.counts = counts

    def verdict(self, engine: Searcher, steps_max: int | None) -> Verdict:
        """One shard that is refuted refutes; else one that is undecided leaves it open."""
        if any(each.refuted for each in self.found):
            explanation = self.explanation(engine)
            evidence = self.counted(first_impossible_event=explanation.event, left_out=explanation.left_out)
            return Refuted(explanation.anomaly, **self.common, evidence=evidence)
        if not all(each.decided for each in self.found):
            return self.undecided(steps_max)
        if self.beyond.doubt:
            return Undecided(self.beyond.doubt, **self.common, evidence=self.counted())
        answers = [*observed(self.case), *(() if self.known is None else self.known.observed)]
        evidence = self.counted(observed=sum(answers))
        if not any(answers):
            reason = why_nothing_is_proven(self.whole.operations)
            return Undecided(reason, is_vacuous=True, **self.common, evidence=evidence)
        self.common["notes"] += told_unread(answers)
        return Upheld(**self.common, evidence=evidence, witness=self.witness())

    def explanation(self, engine: Searcher) -> Explanation:
        """The smallest counter-example that is refuted when it is judged by itself; the whole history always is."""
        on_object = None if self.known is None or self.known.refuted is None else self.known.of_refuted
        whole = Whole(self.whole, on_object)
        for each in explanations(self.history, self.case, self.found, engine, self.beyond.starts, whole):
            if each.anomaly.history is not None and self.refutes(each.anomaly.history):
                return each
        return Explanation(replace(each.anomaly, history=self.history), each.event, each.left_out)

    def counted(self, **more: Any) -> dict[str, Any]:
        """How many of what the verdict rests on."""
        return {**self.counts, "steps": sum(each.steps for each in self.found), **more}

    def undecided(self, steps_max: int | None) -> Undecided:
        """What ran out, and how far all shards are verified."""
        _, at, stuck = min(
            (int(shard.ended[each.stuck]), at, each.stuck)
            for at, (shard, each) in enumerate(zip(self.case.shards, self.found, strict=True))
            if each.stuck is not None
        )
        shard = self.case.shards[at]
        columns, pairing = self.history.columns, self.history.pairing
        (operation,) = operations(columns, pairing.take(columns.index[pairing.invocation] == shard.invocation[stuck]))
        where = f" of {to_json(shard.name)}" if len(self.case.shards) > 1 else ""
        steps = self.found[at].steps
        limit = "steps" if steps >= budget(shard, steps_max) else "memory"
        reason = (
            f"the {limit} ran out: {steps} configurations{where} were looked at; the history is verified "
            f"up to event {operation.completion}, at which {operation} completes; --{limit} allows more"
        )
        return Undecided(reason, **self.common, evidence=self.counted(verified_before=operation.completion))

    def witness(self) -> Witness:
        """The orders that were found, by the search and without it."""
        searched = {
            identity(shard.name): (shard.name, shard.invocation[np.asarray(each.order, dtype=np.int64)])
            for shard, each in zip(self.case.shards, self.found, strict=True)
        }
        named = () if self.known is None else self.known.named_orders
        orders = [(name, searched[identity(name)][1] if order is None else order) for name, order in named]
        return Witness(self.whole, orders or searched.values(), outside=self.beyond.outside)

    @property
    def whole(self) -> History:
        """The history that was asked about."""
        return self.history if self.known is None else self.known.history


def by_rule(part: History, model: Model[Any], notes: tuple[str, ...], known: Settled) -> Refuted:
    """The verdict where an algorithm refutes a part, and the search cannot say what should have been answered."""
    opening = f"These answers cannot all be right: {known.rule or 'no order of the operations explains them'}."
    shown, remarks = part.operations, list[str]()
    if len(shown) > HANDFUL and (so_far := known.so_far) is not None:
        part, shown = so_far, so_far.operations
        (last,) = (each for each in shown if each.invocation == known.suspect)
        explain = getattr(model, "explain", None)
        start = "" if explain is None else f"; at first, {explain(model.initial(), call_of(model, last))}"
        remarks.append(f"That is all up to event {known.event}, at which {last} completes{start}")
    elif len(shown) > HANDFUL:
        shown = known.core(with_writers=False).operations
    anomaly = Anomaly("not-linearizable", (opening, *lines_of(shown, model), *remarks), part.operations, part)
    return _unsearched(anomaly, model, known.method, notes, known.counts, known.event)


def by_bounds(
    history: History, case: Prepared, notes: tuple[str, ...], wrong: OutOfBounds, known: Settled | None
) -> Refuted:
    """The verdict where a sum was read out of its bounds."""
    anomaly, counts = wrong.anomaly(history, case.model), _counts(case) if known is None else known.counts
    (event,) = (each.completion for each in anomaly.operations if each.invocation == wrong.read)
    method = BY_BOUNDS if known is None or known.refuted is None else known.method
    return _unsearched(anomaly, case.model, method, notes, counts, event)


def _unsearched(
    anomaly: Anomaly, model: Model[Any], method: str, notes: tuple[str, ...], counts: dict[str, int], event: int | None
) -> Refuted:
    return Refuted(
        anomaly,
        checker="linearizability",
        model=model_name(model),
        method=method,
        operations=counts.pop("operations"),
        notes=notes,
        evidence={**counts, "steps": 0, "first_impossible_event": event},
    )


def _counts(case: Prepared) -> dict[str, int]:
    return {
        "shards": len(case.shards),
        "pending": sum(shard.pending for shard in case.shards),
        "failed": case.failed,
        "operations": sum(len(shard) for shard in case.shards),
    }
