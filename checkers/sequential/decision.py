"""Entry point for sequential consistency (Lamport 1979), over all keys or per key.

A history is sequentially consistent if one total order respects session order and explains every read. See `scheduling`
for the search.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, replace
from functools import partial
from typing import Final

from ...histories.history import History
from ..advice import RAISE_STEPS
from ..causality import decision as causality
from ..causality.read_anomalies import find_read_anomaly
from ..causality.witness import InvalidWitness
from ..reads_from.assumptions import explaining_assumption
from ..reads_from.explain import not_applicable, verdict_metadata
from ..reads_from.inference import reads_from
from ..reads_from.relation import INITIAL, NotApplicable, Outside, ReadsFrom
from ..reads_from.shrinking import shrunk_anomaly
from ..step_limits import scaled_limit
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .explain_deadlocks import explain_deadlock, involved_rows
from .scheduling import Deadlock, Transaction, schedule

PER_KEY: Final = "sequential.per-key"


@dataclass(frozen=True)
class Serialization:
    """The witness of sequential consistency.

    Attributes:
        sequences: One order of all transactions, or one order per key, as transaction indices in `ReadsFrom`.
        per_key: Whether there is one order per key.
        outside: What may explain values that no recorded operation wrote. See `Outside`.
    """

    sequences: Sequence[Sequence[int]]
    per_key: bool
    outside: Outside

    def recheck(self, history: History) -> None:
        """Validate each order by replaying it. O(n).

        Raises:
            InvalidWitness: An order is incomplete, violates session order or does not explain a read.
        """
        relation = reads_from(history, outside=self.outside)
        parts = list(_parts(relation, per_key=self.per_key))
        if relation.read_anomalies or [*map(sorted, self.sequences)] != [*map(sorted, parts)]:
            raise InvalidWitness("the orders do not cover all operations, or a read matches no write")
        for order, part in zip(self.sequences, parts, strict=True):
            placed, last_writer = set[int | None]({None}), dict[int, int]()
            for row in order:
                previous, reads, writes = part[row]
                if previous not in placed or any(last_writer.get(key, INITIAL) != source for key, source in reads):
                    raise InvalidWitness(f"{row} is invalid at its position in the order")
                placed.add(row)
                last_writer |= dict.fromkeys(writes, row)


def decide(
    history: History, ids: Sequence[str], *, outside: Outside = "nothing", steps_max: int | None = None
) -> dict[str, Verdict]:
    """Return the verdict for each model in `ids`.

    Args:
        history: Reads and writes, or transactions of them.
        ids: The models to check: `sequential`, `sequential.per-key` or both.
        outside: What may explain values that no recorded operation wrote: `nothing`, `start` (an unknown initial state)
            or `anything` (also clients that were not recorded).
        steps_max: The step limit of the search. The default is 1,000,000 plus 50 per operation.

    Raises:
        MalformedHistory: The events cannot be paired, or a transaction is not a list of reads and writes.
    """
    try:
        relation = reads_from(history, outside=outside)
    except NotApplicable as problem:
        return {name: not_applicable(problem, history, **_metadata(name)) for name in ids}
    verdicts: dict[str, Verdict] = {}
    for name in ids:
        other = next(iter(verdicts.values()), None)
        if len(relation.keys) == 1 and isinstance(other, Upheld):  # with one key, both models have the same orders
            verdicts[name] = replace(other, witness=replace(other.witness, per_key=name == PER_KEY), consistency=name)
        else:
            verdicts[name] = _verdict(
                relation, name, outside, scaled_limit(steps_max or 1_000_000 + 50 * len(relation))
            )
    return verdicts


def _metadata(name: str) -> dict[str, str]:
    return {"checker": "sequential-consistency", "consistency": name, "method": "search"}


def _verdict(relation: ReadsFrom, name: str, outside: Outside, steps_max: int) -> Verdict:
    metadata, per_key = verdict_metadata(relation, **_metadata(name)), name == PER_KEY
    search = partial(_find_orders, per_key=per_key, steps_max=steps_max)

    def find_anomaly(part: ReadsFrom) -> Anomaly | None:
        return find_read_anomaly(part) or (
            explain_deadlock(part, result) if isinstance(result := search(part), Deadlock) else None
        )

    anomaly = find_read_anomaly(relation)
    if anomaly is None:
        result = search(relation)
        if isinstance(result, list):
            return Upheld(Serialization(result, per_key, outside), **metadata)
        if not per_key and (weaker_anomaly := _find_weaker_anomaly(relation, outside, steps_max)) is not None:
            return Refuted(weaker_anomaly, **metadata)
        if result is None:
            return Undecided(f"no order was found in {steps_max:,} steps", **metadata).advising(RAISE_STEPS)
        anomaly = shrunk_anomaly(relation, involved_rows(result), find_anomaly)
    reason = explaining_assumption(relation, anomaly.history, outside, lambda other: find_anomaly(other) is None)
    return Refuted(anomaly, **metadata) if reason is None else Undecided(reason, **metadata)


def _find_weaker_anomaly(relation: ReadsFrom, outside: Outside, steps_max: int) -> Anomaly | None:
    """Return an anomaly of a weaker model, which is faster to find and simpler to explain."""
    (verdict,) = causality.decide(relation.history, ["causal.convergence"], outside=outside).values()
    if not isinstance(verdict, Refuted):
        verdict = _verdict(relation, PER_KEY, outside, steps_max)
    return verdict.anomaly if isinstance(verdict, Refuted) else None


def _find_orders(relation: ReadsFrom, *, per_key: bool, steps_max: int) -> list[list[int]] | Deadlock | None:
    """Return an order for each subhistory, a deadlock if one has no order, or None if the step limit was reached."""
    orders, hit_step_limit = [], False
    for part in _parts(relation, per_key=per_key):
        result = schedule(part, steps_max)
        if isinstance(result, Deadlock):
            return result
        hit_step_limit |= result is None
        orders.append(result or [])
    return None if hit_step_limit else orders


def _parts(relation: ReadsFrom, *, per_key: bool) -> Iterator[Mapping[int, Transaction]]:
    """Yield each set of transactions that needs one order: all transactions, or those of each key.

    A transaction's session predecessor is the last *completed* transaction before it in its session. An indeterminate
    transaction is never a predecessor, because it may have taken effect after its session moved on.
    """
    parts: dict[int, dict[int, tuple[list[tuple[int, int]], list[int]]]] = defaultdict(
        lambda: defaultdict(lambda: ([], []))
    )
    for row, key, source in relation.reads.tolist():
        parts[key if per_key else 0][row][0].append((key, source))
    for row, key in relation.writes.tolist():
        parts[key if per_key else 0][row][1].append(key)
    session, is_definite, ended = relation.session.tolist(), relation.is_definite.tolist(), relation.ended.tolist()
    for part in parts.values():
        last_completed, previous = dict[int, int](), {}
        for row in sorted(part):
            previous[row] = last_completed.get(session[row])
            if is_definite[row]:
                last_completed[session[row]] = row
        yield {row: Transaction(previous[row], *part[row]) for row in sorted(previous, key=ended.__getitem__)}
