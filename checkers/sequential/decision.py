"""Entry point for sequential consistency (Lamport 1979), over all keys or per key.

A history is sequentially consistent if one total order respects session order and explains every read.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from ...histories.history import History
from ..causality import decision as causality
from ..causality.read_anomalies import find_read_anomaly
from ..causality.witness import InvalidWitness
from ..reads_from.assumptions import explaining_assumption
from ..reads_from.explain import minimal_anomaly, not_applicable, unless_vacuous, verdict_metadata
from ..reads_from.inference import reads_from
from ..reads_from.relation import INITIAL, NotApplicable, Outside, ReadsFrom
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .explain_deadlocks import explain_deadlock, involved_rows
from .scheduling import Deadlock, Transaction, schedule

PER_KEY: Final = "sequential.per-key"


@dataclass(frozen=True)
class Serialization:
    """The witness: one order of all transactions, or one per key, as transaction indices in `ReadsFrom`."""

    sequences: Sequence[Sequence[int]]
    per_key: bool
    outside: Outside

    def recheck(self, history: History) -> None:
        """Validate each order by replaying it. O(n).

        Raises:
            InvalidWitness: An order is incomplete, violates session order or does not explain a read.
        """
        traced = reads_from(history, outside=self.outside)
        parts = list(_parts(traced, per_key=self.per_key))
        if traced.read_anomalies or [*map(sorted, self.sequences)] != [*map(sorted, parts)]:
            raise InvalidWitness("the orders do not cover all operations, or a read matches no write")
        for order, part in zip(self.sequences, parts, strict=True):
            done, held = set[int | None]({None}), dict[int, int]()
            for each in order:
                previous, reads, writes = part[each]
                if previous not in done or any(held.get(key, INITIAL) != source for key, source in reads):
                    raise InvalidWitness(f"{each} is invalid at its position in the order")
                done.add(each)
                held |= dict.fromkeys(writes, each)


def decide(
    history: History, ids: Sequence[str], *, outside: Outside = "nothing", steps_max: int | None = None
) -> dict[str, Verdict]:
    """Return the verdict for each model in `ids`. The default step limit is 1,000,000 plus 50 per operation.

    Raises:
        MalformedHistory: The events cannot be paired, or a transaction is not a list of reads and writes.
    """
    try:
        traced = reads_from(history, outside=outside)
    except NotApplicable as problem:
        return {name: not_applicable(problem, history, **_metadata(name)) for name in ids}
    return {name: _verdict(traced, name, outside, steps_max or 1_000_000 + 50 * len(traced)) for name in ids}


def _metadata(name: str) -> dict[str, str]:
    return {"checker": "sequential-consistency", "consistency": name, "method": "search"}


def _verdict(traced: ReadsFrom, name: str, outside: Outside, steps_max: int) -> Verdict:
    metadata, per_key = verdict_metadata(traced, **_metadata(name)), name == PER_KEY
    search = partial(_find_orders, per_key=per_key, steps_max=steps_max)

    def find_anomaly(part: ReadsFrom) -> Anomaly | None:
        return find_read_anomaly(part) or (
            explain_deadlock(part, found) if isinstance(found := search(part), Deadlock) else None
        )

    anomaly = find_read_anomaly(traced)
    if anomaly is None:
        found = search(traced)
        if isinstance(found, list):
            return unless_vacuous(traced, Upheld(Serialization(found, per_key, outside), **metadata))
        if not per_key and (simpler := _find_weaker_anomaly(traced, outside, steps_max)) is not None:
            return Refuted(simpler, **metadata)
        if found is None:
            return Undecided(f"no order was found in {steps_max:,} steps; raise the limit with --steps", **metadata)
        anomaly = minimal_anomaly(traced, involved_rows(found), find_anomaly)
    reason = explaining_assumption(traced, anomaly.history, outside, lambda other: find_anomaly(other) is None)
    return Refuted(anomaly, **metadata) if reason is None else Undecided(reason, **metadata)


def _find_weaker_anomaly(traced: ReadsFrom, outside: Outside, steps_max: int) -> Anomaly | None:
    """Return an anomaly of a weaker model, which is faster to find and simpler to explain."""
    (verdict,) = causality.decide(traced.history, ["causal.convergence"], outside=outside).values()
    if not isinstance(verdict, Refuted):
        verdict = _verdict(traced, PER_KEY, outside, steps_max)
    return verdict.anomaly if isinstance(verdict, Refuted) else None


def _find_orders(traced: ReadsFrom, *, per_key: bool, steps_max: int) -> list[list[int]] | Deadlock | None:
    """Return an order for each subhistory, a deadlock if one has no order, or None if the step limit was reached."""
    orders, is_open = [], False
    for part in _parts(traced, per_key=per_key):
        found = schedule(part, steps_max)
        if isinstance(found, Deadlock):
            return found
        is_open |= found is None
        orders.append(found or [])
    return None if is_open else orders


def _parts(traced: ReadsFrom, *, per_key: bool) -> Iterator[Mapping[int, Transaction]]:
    """Yield each set of transactions that needs one order. Indeterminate ones precede nothing in their session."""
    parts: dict[int, dict[int, tuple[list[tuple[int, int]], list[int]]]] = defaultdict(
        lambda: defaultdict(lambda: ([], []))
    )
    for each, key, source in traced.reads.tolist():
        parts[key if per_key else 0][each][0].append((key, source))
    for each, key in traced.writes.tolist():
        parts[key if per_key else 0][each][1].append(key)
    session, is_definite, ended = traced.session.tolist(), traced.is_definite.tolist(), traced.ended.tolist()
    for part in parts.values():
        last, previous = dict[int, int](), {}
        for each in sorted(part):
            previous[each] = last.get(session[each])
            if is_definite[each]:
                last[session[each]] = each
        yield {each: Transaction(previous[each], *part[each]) for each in sorted(previous, key=ended.__getitem__)}
