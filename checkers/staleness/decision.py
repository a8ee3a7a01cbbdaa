"""Entry point for the staleness models of registers."""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import replace
from functools import partial
from itertools import pairwise
from typing import Any, Final

import numpy as np

from ...histories.errors import UsageError
from ...histories.event import Operation
from ...histories.history import History
from ...histories.values import Value
from ..minimal import minimal_history
from ..reads_from.assumptions import explaining_assumption
from ..reads_from.explain import unless_vacuous, vacuous
from ..reads_from.relation import INITIAL, NotApplicable, Outside, ReadsFrom
from ..reads_from.session_order import confirm_session_order
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, undecided_on
from .explain import BoundKind, ZoneOverlap, explain_no_order
from .measure import (
    BoundResult,
    LowerBoundProof,
    Placed,
    entries,
    least_delta,
    least_k,
    least_t,
    order_of_operations,
    order_of_writes,
)
from .register_history import RegisterHistory
from .witness import Arbitration, Entries, Orders

MODEL_OF: Final[Mapping[BoundKind, str]] = {
    "k": "register.k-atomic",
    "delta": "register.delta-atomic",
    "t": "register.t-visible",
}
UNITS: Final[Mapping[BoundKind, str]] = {"k": "k", "delta": "delta_ns", "t": "t_ns"}


def decide(history: History, ids: Sequence[str], *, outside: Outside = "nothing") -> dict[str, Verdict]:
    """Return the verdict for each model in `ids`.

    A bounded model holds if some bound satisfies it. The evidence gives the least bound, and the verdict is undecided
    if that bound could not be determined. Only anomalies that no bound allows, such as thin-air reads, refute it. Use
    `NoStalerThan` to check a specific bound.
    """
    case = RegisterHistory(history, outside)
    return {each: _check_model(case, each, _CHECKS[each]) for each in ids}


class NoStalerThan:
    """Checks that reads satisfy a staleness bound.

    Args:
        k: k-atomicity. In some order that respects real time, each read returns one of the last k values. With k=1 this
            is linearizability.
        delta_ns: Delta-atomicity. The history is linearizable if each read may have been invoked this much earlier.
        t_ns: t-visibility. A read sees all writes that completed more than this long before its invocation and returns
            the last one, in an order of writes that respects real time. The same holds for what writes see, and
            visibility is acyclic, so a read also cannot return a write invoked more than this long after it.
        outside: The possible sources of values other than the history's writes (see `reads_from`).
        steps_max: The step limit of the search for k > 1, per register and k.

    Raises:
        UsageError: The number of bounds given is not one, or the bound is too low.
    """

    def __init__(
        self,
        *,
        k: int | None = None,
        delta_ns: int | None = None,
        t_ns: int | None = None,
        outside: Outside = "nothing",
        steps_max: int | None = None,
    ) -> None:
        given: dict[BoundKind, int | None] = {"k": k, "delta": delta_ns, "t": t_ns}
        bounds = [(measure, bound) for measure, bound in given.items() if bound is not None]
        if len(bounds) != 1:
            raise UsageError("pass exactly one bound: k, delta_ns or t_ns")
        self.measure, self.bound = bounds[0]
        if self.bound < (self.measure == "k"):
            raise UsageError(f"{UNITS[self.measure]} must be at least {int(self.measure == 'k')}, got {self.bound}")
        self.outside, self.steps_max = outside, steps_max

    def check(self, history: History, /) -> Verdict:
        """Return the verdict, which is deterministic.

        Raises:
            MalformedHistory: The events cannot be paired.
        """
        case = RegisterHistory(history, self.outside)
        return _check_model(case, MODEL_OF[self.measure], self._decide)

    def _decide(self, case: RegisterHistory) -> Verdict:
        anomaly = case.read_anomaly() or (None if self.measure == "t" else case.future_read())
        if anomaly is not None:
            return Refuted(anomaly, method="zones")
        measured = measure(case, self.measure, self.steps_max)
        evidence = {**_evidence(self.measure, measured), "bound": self.bound}
        method = "search" if measured.steps else "zones"
        if measured.lower > self.bound:
            return Refuted(self._anomaly(case, measured), method=method, evidence=evidence)
        if measured.upper > self.bound:
            return Undecided(_step_limit_reason(measured), method=method, evidence=evidence)
        return Upheld(witness=_witness(case, self.measure, measured), method=method, evidence=evidence)

    def _anomaly(self, case: RegisterHistory, measured: BoundResult) -> Anomaly:
        """Return the anomaly of a minimal subhistory that exceeds the bound."""
        assert measured.proof is not None, "a nontrivial lower bound has a proof"
        begin_with = _involved(case.traced, measured.proof)
        smallest = minimal_history(
            case.history, lambda history: self._fails(history, case.assumed), begin_with=begin_with
        )
        return replace(self._explain(RegisterHistory(smallest, self.outside)), history=smallest)

    def _fails(self, history: History, assumed: frozenset[Any]) -> bool:
        """Return whether a subhistory exceeds the bound without treating a removed write as external."""
        case = RegisterHistory(history, self.outside)
        try:
            return case.read_anomaly() is None and case.assumed <= assumed and self._exceeds(case)
        except NotApplicable:
            return False

    def _exceeds(self, case: RegisterHistory) -> bool:
        if self.measure != "t" and case.future_read() is not None:
            return False
        return measure(case, self.measure, self.steps_max).lower > self.bound

    def _explain(self, case: RegisterHistory) -> Anomaly:
        proof = measure(case, self.measure, self.steps_max).proof
        assert proof is not None, "the shrunk history still exceeds the bound"
        if self.measure == "k" and self.bound > 1:
            return explain_no_order(case.traced, proof.register, self.bound)
        if len(proof.clusters) == 1:
            found = case.future_read()
            assert found is not None, "a single cluster exceeds the bound only through a future read"
            return found
        spans = case.places if self.measure == "k" else case.times
        return ZoneOverlap(case.traced, spans, proof, self.measure, 0 if self.measure == "k" else self.bound).anomaly()


def measure(case: RegisterHistory, what: BoundKind, steps_max: int | None = None) -> BoundResult:
    """Return the least bound. The history must have no anomaly that every bound forbids."""
    if what == "k":
        return least_k(case.places, case.placed, steps_max)
    return (least_delta if what == "delta" else least_t)(case.times, case.timed)


def _check_model(case: RegisterHistory, model: str, check: Callable[[RegisterHistory], Verdict]) -> Verdict:
    try:
        checked = _restrict_to_safe(case) if model == "register.safe" else case
        verdict = replace(_apply_assumptions(checked, check(case), check), consistency=model, **case.metadata)
        if isinstance(verdict, Upheld):
            verdict = unless_vacuous(case.traced, verdict)
        return confirm_session_order(
            case.history, verdict, lambda timed: _check_model(RegisterHistory(timed, case.outside), model, check)
        )
    except NotApplicable as failure:
        named = "".join(f"; {operation} (event {operation.invocation})" for operation in failure.operations)
        return undecided_on(case.history, f"not applicable: {failure}{named}", checker="staleness", consistency=model)


def _restrict_to_safe(case: RegisterHistory) -> RegisterHistory:
    """Restrict a history to what safe semantics constrain. A pending cas makes inferred initial values uncertain."""
    constrained = case.without_overlapping_reads()
    if constrained.traced.fixed and any(
        each.action == "cas" and each.is_pending for each in constrained.history.operations
    ):
        return replace(constrained, given=replace(constrained.traced, fixed=frozenset()))
    return constrained


def _apply_assumptions(case: RegisterHistory, verdict: Verdict, check: Callable[[RegisterHistory], Verdict]) -> Verdict:
    """Turn Refuted into Undecided if an unknown initial value or an external write could explain the anomaly."""
    if not isinstance(verdict, Refuted):
        return verdict

    def holds(other: ReadsFrom) -> bool:
        return not isinstance(check(RegisterHistory(case.history, case.outside, other)), Refuted)

    reason = explaining_assumption(case.traced, verdict.anomaly.history, case.outside, holds)
    return verdict if reason is None else Undecided(reason, method=verdict.method, evidence=verdict.evidence)


def _involved(traced: ReadsFrom, proof: LowerBoundProof) -> list[Any]:
    """Return the operations in the clusters that prove the lower bound."""
    register = proof.register
    members = set(register.write[np.asarray(proof.clusters, dtype=np.int64)].tolist())
    key = int(register.key[0])
    mine = traced.reads[traced.reads[:, 1] == key]
    chosen = members | set(mine[np.isin(mine[:, 2], list(members)), 0].tolist())
    return [traced.operation(each) for each in sorted(chosen) if each >= 0 and traced.numbers[each] >= 0]


# --- models


def _check_safe(case: RegisterHistory) -> Verdict:
    constrained = case.without_overlapping_reads()
    verdict = _check_reads(constrained, constrained.non_overlapping_reads(), constrained.read_anomaly())
    if isinstance(verdict, Refuted) and (unsure := _find_concurrent_cas(case.history, verdict.anomaly.operations)):
        raise NotApplicable("an indeterminate cas may have written concurrently with a read", (unsure,))
    verdict = replace(verdict, evidence={**verdict.evidence, "reads": len(case.traced.reads)})
    if isinstance(verdict, Upheld) and not verdict.evidence["judged"] and len(case.traced.reads):
        return vacuous(
            verdict, "nothing was proven: every read overlapped a write, so a safe register may return anything"
        )
    return verdict


def _find_concurrent_cas(history: History, readers: Sequence[Operation]) -> Operation | None:
    """Return a pending cas that may be concurrent with one of `readers`, or None."""
    pending = [each for each in history.operations if each.action == "cas" and each.is_pending]
    return next((each for each in pending if any(not reader.precedes(each) for reader in readers)), None)


def _check_regular(case: RegisterHistory) -> Verdict:
    return _check_reads(case, np.arange(len(case.traced.reads)), case.read_anomaly())


def _check_reads(case: RegisterHistory, rows: Any, anomaly: Anomaly | None) -> Verdict:
    evidence = {"reads": len(case.traced.reads), "judged": len(rows)}
    anomaly = anomaly or case.future_read(rows) or case.stale_read(rows)
    if anomaly is not None:
        return Refuted(anomaly, method="intervals", evidence=evidence)
    return Upheld(witness=case.sources(rows), method="intervals", evidence=evidence)


def _check_bounded(what: BoundKind, case: RegisterHistory) -> Verdict:
    """Return the verdict for a bounded model, with the least bound as evidence."""
    anomaly = case.read_anomaly() or (None if what == "t" else case.future_read())
    if anomaly is not None:
        return Refuted(anomaly, method="zones")
    measured = measure(case, what)
    evidence, method = _evidence(what, measured), "search" if measured.steps else "zones"
    if measured.lower < measured.upper:
        return Undecided(_step_limit_reason(measured), method=method, evidence=evidence)
    return Upheld(witness=_witness(case, what, measured), method=method, evidence=evidence)


_CHECKS: Final[Mapping[str, Callable[[RegisterHistory], Verdict]]] = {
    "register.safe": _check_safe,
    "register.regular": _check_regular,
    **{model: partial(_check_bounded, what) for what, model in MODEL_OF.items()},
}


def _step_limit_reason(measured: BoundResult) -> str:
    return f"step limit reached: the least k is between {measured.lower} and {measured.upper}"


def _evidence(what: BoundKind, measured: BoundResult) -> dict[str, Value]:
    if measured.lower < measured.upper:
        return {"lower": measured.lower, "upper": measured.upper, "steps": measured.steps}
    found: dict[str, Value] = {UNITS[what]: measured.upper}
    return found | ({"steps": measured.steps} if what == "k" else {})


def _witness(case: RegisterHistory, what: BoundKind, measured: BoundResult) -> Orders | Arbitration:
    """Return the witness for the least bound."""
    traced = case.traced
    if what == "t":
        writes = [order_of_writes(*each) for each in measured.orders]
        orders, outside = _by_register(traced, writes)
        return Arbitration(orders, measured.upper, traced.initial_values, outside)
    spans, moved = (case.places, 0) if what == "k" else (case.times, measured.upper)
    found = [order_of_operations(traced, spans, *each, moved) for each in measured.orders]
    k, delta_ns = (measured.upper, None) if what == "k" else (1, measured.upper)
    orders, outside = _by_register(traced, found)
    return Orders(orders, k, delta_ns, traced.initial_values, outside)


def _by_register(
    traced: ReadsFrom, placed: Sequence[Placed]
) -> tuple[tuple[tuple[Value, Entries], ...], tuple[Value, ...]]:
    """Return each register's witness order without the initial value, and the externally written values."""
    if not placed:
        return (), ()
    transactions, keys = (np.concatenate(column) for column in zip(*placed, strict=True))
    is_listed = transactions != INITIAL
    listed, outside = entries(traced, transactions[is_listed])
    begins = np.flatnonzero(np.diff(keys, prepend=-1))
    bounds = np.append(0, np.cumsum(is_listed))[np.append(begins, len(keys))].tolist()
    names = (traced.keys[key] for key in keys[begins].tolist())
    return tuple((name, listed[begin:end]) for name, (begin, end) in zip(names, pairwise(bounds), strict=True)), outside
