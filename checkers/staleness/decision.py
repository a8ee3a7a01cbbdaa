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
from ..evidence import require_evidence, vacuous
from ..minimal import minimal_history
from ..reads_from.assumptions import explaining_assumption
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
    registers = RegisterHistory(history, outside)
    return {each: _check_model(registers, each, _CHECKS[each]) for each in ids}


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
        registers = RegisterHistory(history, self.outside)
        return require_evidence(_check_model(registers, MODEL_OF[self.measure], self._decide), history)

    def _decide(self, registers: RegisterHistory) -> Verdict:
        anomaly = registers.read_anomaly() or (None if self.measure == "t" else registers.future_read())
        if anomaly is not None:
            return Refuted(anomaly, method="zones")
        measured = measure(registers, self.measure, self.steps_max)
        evidence = {**_evidence(self.measure, measured), "bound": self.bound}
        method = "search" if measured.steps else "zones"
        if measured.lower > self.bound:
            return Refuted(self._anomaly(registers, measured), method=method, evidence=evidence)
        if measured.upper > self.bound:
            return Undecided(_step_limit_reason(measured), method=method, evidence=evidence)
        return Upheld(witness=_witness(registers, self.measure, measured), method=method, evidence=evidence)

    def _anomaly(self, registers: RegisterHistory, measured: BoundResult) -> Anomaly:
        """Return the anomaly of a minimal subhistory that exceeds the bound."""
        assert measured.proof is not None, "a nontrivial lower bound has a proof"
        begin_with = _involved(registers.relation, measured.proof)
        smallest = minimal_history(
            registers.history, lambda history: self._fails(history, registers.assumed), begin_with=begin_with
        )
        return replace(self._explain(RegisterHistory(smallest, self.outside)), history=smallest)

    def _fails(self, history: History, assumed: frozenset[Any]) -> bool:
        """Return whether a subhistory exceeds the bound without treating a removed write as external."""
        registers = RegisterHistory(history, self.outside)
        try:
            return registers.read_anomaly() is None and registers.assumed <= assumed and self._exceeds(registers)
        except NotApplicable:
            return False

    def _exceeds(self, registers: RegisterHistory) -> bool:
        if self.measure != "t" and registers.future_read() is not None:
            return False
        return measure(registers, self.measure, self.steps_max).lower > self.bound

    def _explain(self, registers: RegisterHistory) -> Anomaly:
        proof = measure(registers, self.measure, self.steps_max).proof
        assert proof is not None, "the shrunk history still exceeds the bound"
        if self.measure == "k" and self.bound > 1:
            return explain_no_order(registers.relation, proof.register, self.bound)
        if len(proof.clusters) == 1:
            anomaly = registers.future_read()
            assert anomaly is not None, "a single cluster exceeds the bound only through a future read"
            return anomaly
        spans = registers.places if self.measure == "k" else registers.times
        return ZoneOverlap(
            registers.relation, spans, proof, self.measure, 0 if self.measure == "k" else self.bound
        ).anomaly()


def measure(registers: RegisterHistory, kind: BoundKind, steps_max: int | None = None) -> BoundResult:
    """Return the least bound. The history must have no anomaly that every bound forbids."""
    if kind == "k":
        return least_k(registers.places, registers.clusters_by_position, steps_max)
    return (least_delta if kind == "delta" else least_t)(registers.times, registers.clusters_by_time)


def _check_model(registers: RegisterHistory, model: str, check: Callable[[RegisterHistory], Verdict]) -> Verdict:
    try:
        checked = _restrict_to_safe(registers) if model == "register.safe" else registers
        verdict = replace(_apply_assumptions(checked, check(registers), check), consistency=model, **registers.metadata)
        return confirm_session_order(
            registers.history,
            verdict,
            lambda timed: _check_model(RegisterHistory(timed, registers.outside), model, check),
        )
    except NotApplicable as failure:
        listed = "".join(f"; {operation} (event {operation.invocation})" for operation in failure.operations)
        return undecided_on(
            registers.history, f"not applicable: {failure}{listed}", checker="staleness", consistency=model
        )


def _restrict_to_safe(registers: RegisterHistory) -> RegisterHistory:
    """Restrict a history to what safe semantics constrain. A pending cas makes inferred initial values uncertain."""
    constrained = registers.without_overlapping_reads()
    if constrained.relation.fixed and any(
        each.action == "cas" and each.is_pending for each in constrained.history.operations
    ):
        return replace(constrained, given_relation=replace(constrained.relation, fixed=frozenset()))
    return constrained


def _apply_assumptions(
    registers: RegisterHistory, verdict: Verdict, check: Callable[[RegisterHistory], Verdict]
) -> Verdict:
    """Turn Refuted into Undecided if an unknown initial value or an external write could explain the anomaly."""
    if not isinstance(verdict, Refuted):
        return verdict

    def holds(other: ReadsFrom) -> bool:
        return not isinstance(check(RegisterHistory(registers.history, registers.outside, other)), Refuted)

    reason = explaining_assumption(registers.relation, verdict.anomaly.history, registers.outside, holds)
    return verdict if reason is None else Undecided(reason, method=verdict.method, evidence=verdict.evidence)


def _involved(relation: ReadsFrom, proof: LowerBoundProof) -> list[Any]:
    """Return the operations in the clusters that prove the lower bound."""
    register = proof.register
    members = set(register.write[np.asarray(proof.clusters, dtype=np.int64)].tolist())
    key = int(register.key[0])
    register_reads = relation.reads[relation.reads[:, 1] == key]
    chosen = members | set(register_reads[np.isin(register_reads[:, 2], list(members)), 0].tolist())
    return [relation.operation(each) for each in sorted(chosen) if each >= 0 and relation.numbers[each] >= 0]


# --- models


def _check_safe(registers: RegisterHistory) -> Verdict:
    constrained = registers.without_overlapping_reads()
    verdict = _check_reads(constrained, constrained.non_overlapping_reads(), constrained.read_anomaly())
    if isinstance(verdict, Refuted) and (
        pending_cas := _find_concurrent_cas(registers.history, verdict.anomaly.operations)
    ):
        raise NotApplicable("an indeterminate cas may have written concurrently with a read", (pending_cas,))
    verdict = replace(verdict, evidence={**verdict.evidence, "reads": len(registers.relation.reads)})
    has_reads = len(registers.relation.reads) or registers.relation.read_anomalies
    if isinstance(verdict, Upheld) and not verdict.evidence["judged"] and has_reads:
        return vacuous(
            verdict, "nothing was proven: every read overlapped a write, so a safe register may return anything"
        )
    return verdict


def _find_concurrent_cas(history: History, readers: Sequence[Operation]) -> Operation | None:
    """Return a pending cas that may be concurrent with one of `readers`, or None."""
    pending = [each for each in history.operations if each.action == "cas" and each.is_pending]
    return next((each for each in pending if any(not reader.precedes(each) for reader in readers)), None)


def _check_regular(registers: RegisterHistory) -> Verdict:
    return _check_reads(registers, np.arange(len(registers.relation.reads)), registers.read_anomaly())


def _check_reads(registers: RegisterHistory, rows: Any, anomaly: Anomaly | None) -> Verdict:
    evidence = {"reads": len(registers.relation.reads), "judged": len(rows)}
    anomaly = anomaly or registers.future_read(rows) or registers.stale_read(rows)
    if anomaly is not None:
        return Refuted(anomaly, method="intervals", evidence=evidence)
    return Upheld(witness=registers.sources(rows), method="intervals", evidence=evidence)


def _check_bounded(kind: BoundKind, registers: RegisterHistory) -> Verdict:
    """Return the verdict for a bounded model, with the least bound as evidence."""
    anomaly = registers.read_anomaly() or (None if kind == "t" else registers.future_read())
    if anomaly is not None:
        return Refuted(anomaly, method="zones")
    measured = measure(registers, kind)
    evidence, method = _evidence(kind, measured), "search" if measured.steps else "zones"
    if measured.lower < measured.upper:
        return Undecided(_step_limit_reason(measured), method=method, evidence=evidence)
    return Upheld(witness=_witness(registers, kind, measured), method=method, evidence=evidence)


_CHECKS: Final[Mapping[str, Callable[[RegisterHistory], Verdict]]] = {
    "register.safe": _check_safe,
    "register.regular": _check_regular,
    **{model: partial(_check_bounded, what) for what, model in MODEL_OF.items()},
}


def _step_limit_reason(measured: BoundResult) -> str:
    return f"step limit reached: the least k is between {measured.lower} and {measured.upper}"


def _evidence(kind: BoundKind, measured: BoundResult) -> dict[str, Value]:
    if measured.lower < measured.upper:
        return {"lower": measured.lower, "upper": measured.upper, "steps": measured.steps}
    evidence: dict[str, Value] = {UNITS[kind]: measured.upper}
    return evidence | ({"steps": measured.steps} if kind == "k" else {})


def _witness(registers: RegisterHistory, kind: BoundKind, measured: BoundResult) -> Orders | Arbitration:
    """Return the witness for the least bound."""
    relation = registers.relation
    if kind == "t":
        writes = [order_of_writes(*each) for each in measured.orders]
        orders, external_values = _by_register(relation, writes)
        return Arbitration(orders, measured.upper, relation.initial_values, external_values)
    spans, delta = (registers.places, 0) if kind == "k" else (registers.times, measured.upper)
    operation_orders = [order_of_operations(relation, spans, *each, delta) for each in measured.orders]
    k, delta_ns = (measured.upper, None) if kind == "k" else (1, measured.upper)
    orders, external_values = _by_register(relation, operation_orders)
    return Orders(orders, k, delta_ns, relation.initial_values, external_values)


def _by_register(
    relation: ReadsFrom, placed: Sequence[Placed]
) -> tuple[tuple[tuple[Value, Entries], ...], tuple[Value, ...]]:
    """Return each register's witness order without the initial value, and the externally written values."""
    if not placed:
        return (), ()
    transactions, keys = (np.concatenate(column) for column in zip(*placed, strict=True))
    is_listed = transactions != INITIAL
    listed, external_values = entries(relation, transactions[is_listed])
    begins = np.flatnonzero(np.diff(keys, prepend=-1))
    bounds = np.append([0], np.cumsum(is_listed))[np.append(begins, [len(keys)])].tolist()
    names = (relation.keys[key] for key in keys[begins].tolist())
    return tuple(
        (name, listed[begin:end]) for name, (begin, end) in zip(names, pairwise(bounds), strict=True)
    ), external_values
