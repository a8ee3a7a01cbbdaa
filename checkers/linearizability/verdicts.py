"""Construction of one verdict from the results for all objects of a history."""

from __future__ import annotations

from collections.abc import Sequence
from dataclasses import replace
from typing import Any

import numpy as np

from ...histories.columnar.pairing import operations
from ...histories.history import History
from ...histories.values import identity, to_json
from ...specs.model import Model, get_explain, model_name
from ..advice import Advice
from ..evidence import vacuity_reason
from ..operation_table import format_call
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .assumptions import Assumptions
from .formatting import LINES_MAX, OperationListing, format_operations
from .monitors import MonitorRun
from .observed import count_informative_results, unread_notes
from .prepare import Prepared, call_of
from .result import SMALL_COUNTEREXAMPLE_MAX, StrategyResult
from .subhistory import step_limit
from .witness import Witness
lazy from ..reads_from.explain import format_assumptions


class VerdictBuilder:
    """Combines the results for the subhistories into a verdict.

    Args:
        history: The operations that were searched.
        case: The same operations, split into subhistories.
        results: The result for each subhistory.
        assumptions: The assumptions about an incomplete history that the results depend on.
        notes: Notes to attach to the verdict.
        monitor: The monitor's results for the larger history that `history` is part of, if a monitor ran.
    """

    def __init__(
        self,
        history: History,
        case: Prepared,
        results: Sequence[StrategyResult],
        assumptions: Assumptions,
        notes: tuple[str, ...],
        monitor: MonitorRun | None,
    ) -> None:
        self.history, self.case, self.results = history, case, results
        self.assumptions, self.monitor = assumptions, monitor
        self.counts = case.counts if monitor is None else monitor.counts
        method = "order repair" if any(each.is_repaired for each in results) else "search"
        self.common: dict[str, Any] = {
            "checker": "linearizability",
            "model": model_name(case.model),
            "method": method if monitor is None else monitor.method_with(len(case.subhistories), method),
            "operations": self.counts.pop("operations"),
            "notes": (*notes, *_describe(assumptions), *assumptions.notes),
        }

    @property
    def whole(self) -> History:
        """The history that the caller asked about."""
        return self.history if self.monitor is None else self.monitor.history

    def refuted(self, anomaly: Anomaly, event: int, left_out: int) -> Refuted:
        """Return the verdict for a counterexample whose first impossible event is `event`."""
        evidence = self._evidence(first_impossible_event=event, left_out=left_out)
        return Refuted(anomaly, **self.common, evidence=evidence | self._extent())

    def _extent(self) -> dict[str, str]:
        if self.monitor is not None and self.monitor.refuted is not None:
            return extent_of(self.monitor.results[: self.monitor.object_count])
        return extent_of(self.results, upheld_before=self.counts.get("shards", 0) - len(self.results))

    def decided(self) -> Verdict:
        """Return the verdict if every object has a linearization: upheld, unless it is vacuous or depends on an unproven assumption."""
        if self.assumptions.undecided_reason:
            return Undecided(self.assumptions.undecided_reason, **self.common, evidence=self._evidence())
        counts = [*count_informative_results(self.case), *(() if self.monitor is None else self.monitor.observed)]
        evidence = self._evidence(observed=sum(counts))
        if not any(counts):
            reason = vacuity_reason(self.whole.operations)
            return Undecided(reason, is_vacuous=True, **self.common, evidence=evidence)
        self.common["notes"] += unread_notes(counts)
        return Upheld(**self.common, evidence=evidence, witness=self._witness())

    def undecided(self, steps_max: int | None, hint: str) -> Undecided:
        """Return a verdict that names the limit that was reached, and the event up to which the history is verified."""
        _, at, stuck = min(
            (int(subhistory.ended[each.stuck_at]), at, each.stuck_at)
            for at, (subhistory, each) in enumerate(zip(self.case.subhistories, self.results, strict=True))
            if each.stuck_at is not None
        )
        subhistory = self.case.subhistories[at]
        columns, pairing = self.history.columns, self.history.pairing
        (operation,) = operations(
            columns, pairing.take(columns.index[pairing.invocation] == subhistory.invocation[stuck])
        )
        where = f" of {to_json(subhistory.name)}" if len(self.case.subhistories) > 1 else ""
        steps = self.results[at].steps
        limit = "steps" if steps >= step_limit(subhistory, steps_max) else "memory"
        advice = Advice(f"raise the limit with --{limit}{hint}", limit)
        reason = (
            f"the {limit} ran out after {steps} configurations{where}; the history is verified "
            f"up to event {operation.completion}, at which {operation} completes"
        )
        evidence = self._evidence(verified_before=operation.completion)
        return Undecided(reason, **self.common, evidence=evidence).advising(advice)

    def _evidence(self, **more: Any) -> dict[str, Any]:
        return {**self.counts, "steps": sum(each.steps for each in self.results), **more}

    def _witness(self) -> Witness:
        searched = {
            identity(subhistory.name): (subhistory.name, subhistory.invocation[np.asarray(each.order, dtype=np.int64)])
            for subhistory, each in zip(self.case.subhistories, self.results, strict=True)
        }
        monitor_orders = () if self.monitor is None else self.monitor.named_orders
        orders = [(name, searched[identity(name)][1] if order is None else order) for name, order in monitor_orders]
        return Witness(self.whole, orders or searched.values(), outside=self.assumptions.outside)


def _describe(assumptions: Assumptions) -> tuple[str, ...]:
    if not assumptions.started_as and not assumptions.foreign:
        return ()
    return format_assumptions(assumptions.started_as, assumptions.foreign)


def extent_of(results: Sequence[StrategyResult], *, upheld_before: int = 0) -> dict[str, str]:
    """Return the evidence that says how many objects are refuted, or nothing if there is only one object."""
    total = len(results) + max(upheld_before, 0)
    refuted, undecided = sum(each.refuted for each in results), sum(not each.decided for each in results)
    upheld = total - refuted - undecided
    sentence = f"Checked {total:,} keys: {upheld:,} upheld, {refuted:,} refuted, {undecided:,} undecided."
    return {"extent": sentence} if total > 1 and refuted else {}


def refuted_by_rule(part: History, model: Model[Any], notes: tuple[str, ...], monitor: MonitorRun) -> Refuted:
    """Return a monitor's refutation of `part`, for cases in which the search cannot determine the allowed results."""
    opening = f"These results cannot all be correct: {monitor.rule or 'no order of the operations explains them'}."
    shown, remarks = part.operations, list[str]()
    if len(shown) > SMALL_COUNTEREXAMPLE_MAX and (prefix := monitor.refuted_prefix) is not None:
        part, shown = prefix, prefix.operations
        (last,) = (each for each in shown if each.invocation == monitor.suspect)
        explain = get_explain(model)
        start = "" if explain is None else f"; initially, {explain(model.initial(), call_of(model, last))}"
        number = OperationListing(shown, model).numbers.get(last.invocation)
        name = format_call(last) if number is None else f"operation {number}"
        remarks.append(f"These are all operations on the object until {name} completed{start}.")
    elif len(shown) > LINES_MAX:
        shown = monitor.core(with_writers=False).operations
        if omitted := len(part.operations) - len(shown):
            remarks.append(f"Not listed: {omitted:,} more that wrote the values shown.")
    explanation = (opening, *format_operations(shown, model, part), *remarks)
    anomaly = Anomaly("not-linearizable", explanation, part.operations, part)
    verdict = refuted_without_search(anomaly, model, monitor.method, notes, monitor.counts, monitor.event)
    return replace(verdict, evidence={**verdict.evidence, **extent_of(monitor.results[: monitor.object_count])})


def refuted_without_search(
    anomaly: Anomaly, model: Model[Any], method: str, notes: tuple[str, ...], counts: dict[str, int], event: int | None
) -> Refuted:
    """Return a refutation that used no search steps."""
    return Refuted(
        anomaly,
        checker="linearizability",
        model=model_name(model),
        method=method,
        operations=counts.pop("operations"),
        notes=notes,
        evidence={**counts, "steps": 0, "first_impossible_event": event},
    )
