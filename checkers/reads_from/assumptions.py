"""Tests whether an unknown initial value or an external write could explain an anomaly.

Reads are first matched to writes in the history. If the initial state is unknown or external writers exist, a read may
instead have seen the same value from another source. An anomaly therefore refutes only if it remains one under every
such assumption. Counterexamples are small, so all assumptions are enumerated.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterator, Sequence
from dataclasses import replace
from itertools import chain, combinations, islice, product

import numpy as np
import numpy.typing as npt

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, identity, same, to_json
from ..limits import search_limit
from .relation import INITIAL, Outside, ReadAnomalyKind, ReadsFrom, restrict


def explaining_assumption(
    relation: ReadsFrom,
    counterexample: History | None,
    outside: Outside,
    holds: Callable[[ReadsFrom], bool],
    *,
    ignore: Collection[ReadAnomalyKind] = (),
) -> str | None:
    """Return the assumption that would explain a counterexample, or None if it refutes in any case.

    Args:
        relation: The reads-from relation of the whole history.
        counterexample: The counterexample, including every write that it reads from.
        outside: The possible sources of values other than the history's writes.
        holds: Returns whether the model allows a subhistory with a given reads-from relation.
        ignore: The kinds of read anomaly that the model ignores.
    """
    if outside == "nothing" or counterexample is None:
        return None
    part = _closure(relation, np.isin(relation.invocations, counterexample.columns.index) & (relation.numbers >= 0))
    if "internal" not in ignore and any(read.kind == "internal" for read in part.read_anomalies):
        return None
    if outside == "anything":
        return f"no order explains these operations unless an external client wrote {_format_values_read(part)} again"
    if "intermediate" in ignore and len((reduced := _without_intermediate_reads(part)).reads) < len(part.reads):
        if holds(reduced):
            return "no order explains these operations unless a read returned an intermediate write of a transaction"
        part = reduced
    for tried, (key, other) in enumerate(
        _alternative_initial_states(part, allow_intermediate="intermediate" in ignore)
    ):
        if tried == search_limit("initial-states") or holds(other):
            name = "the object" if key is None else f"key {to_json(key)}"
            return f"no order explains these operations unless the initial value of {name} was also written later"
    return None


def _closure(relation: ReadsFrom, chosen: npt.NDArray[np.bool_]) -> ReadsFrom:
    """Return the subhistory of the chosen transactions, closed under reads-from."""
    while (part := restrict(relation, np.flatnonzero(chosen))) is None:
        sources = relation.reads[chosen[relation.reads[:, 0]], 2]
        chosen[sources[sources >= 0]] = True
    return part


def _format_values_read(part: ReadsFrom) -> str:
    """Format up to three of the values read, which an external client would have to write again."""
    read = part.reads[part.reads[:, 2] >= 0]
    values = dict.fromkeys(
        to_json(_written(part, source, key)) for _, key, source in read.tolist() if part.numbers[source] >= 0
    )
    return " or ".join(islice(values, 3)) or "the value read"


def _written(part: ReadsFrom, source: int, key: int) -> Value:
    """Return the last value that an operation wrote to a key."""
    operation = part.operation(source)
    argument = operation.argument
    if operation.action == "cas" and isinstance(argument, tuple):
        return argument[1]
    if operation.action == "txn" and isinstance(argument, tuple):
        return next(value for at, value in reversed(_writes(operation)) if same(at, part.keys[key]))
    return argument


def _without_intermediate_reads(part: ReadsFrom) -> ReadsFrom:
    """Drop reads that may have seen another transaction's intermediate write, because they imply no order."""
    writers = dict[tuple[Hashable, Hashable], set[int]]()
    for number, operation in enumerate(part.history.operations):
        if operation.action == "txn" and operation.outcome is not Kind.FAIL:
            for written in _overwritten(operation):
                writers.setdefault(written, set()).add(number)

    def may_be_intermediate(reader: int, key: int, source: int) -> bool:
        if source == INITIAL:
            return False
        read = identity(part.keys[key]), identity(_written(part, source, key))
        return bool(writers.get(read, set()) - {int(part.numbers[reader])})

    is_retained = [not may_be_intermediate(*read) for read in part.reads.tolist()]
    return replace(part, reads=part.reads[np.array(is_retained, dtype=np.bool_)])


def _overwritten(transaction: Operation) -> Iterator[tuple[Hashable, Hashable]]:
    """Yield each (key, value) that a transaction wrote and then overwrote."""
    last = dict[Hashable, Hashable]()
    for key, value in _writes(transaction):
        if (name := identity(key)) in last:
            yield name, last[name]
        last[name] = identity(value)


def _writes(transaction: Operation) -> Sequence[tuple[Value, Value]]:
    steps: Sequence[tuple[str, Value, Value]] = transaction.argument  # type: ignore[assignment]  # validated by `reads_from`
    return [(key, value) for kind, key, value in steps if kind in {"w", ":w"}]


def _alternative_initial_states(part: ReadsFrom, *, allow_intermediate: bool) -> Iterator[tuple[Value, ReadsFrom]]:
    """Yield the subhistory under alternative initial states, each with one key whose initial value changed.

    An alternative picks one written value per key as its initial value, and a subset of that value's readers as readers
    of the initial value. It is skipped if another read returned the previously assumed initial value, unless
    `allow_intermediate` allows that read to have seen an intermediate write.
    """
    by_source: dict[int, dict[int, list[int]]] = {}
    for row, (_, key, source) in enumerate(part.reads.tolist()):
        if source != INITIAL and key not in part.fixed:
            by_source.setdefault(key, {}).setdefault(source, []).append(row)
    choices = [
        [(key, ()), *((key, rows) for each in sources.values() for rows in _nonempty_subsets(each))]
        for key, sources in by_source.items()
    ]
    all_rows = np.arange(len(part))
    for chosen in product(*choices):
        rows = [row for _, of_key in chosen for row in of_key]
        if not rows:
            continue
        reads = part.reads.copy()
        reads[rows, 2] = INITIAL
        other = restrict(replace(part, reads=reads), all_rows)
        if other is None:
            continue
        changed = {key: int(part.reads[of_key[0], 2]) for key, of_key in chosen if of_key}
        others = [key for key, source in changed.items() if not _wrote_initial(part, source, key)]
        before = part.reads[np.isin(part.reads[:, 1], others) & (part.reads[:, 2] == INITIAL), 0]
        has_two_initial_values = np.any(np.isin(part.numbers[before], other.numbers))
        if allow_intermediate or not has_two_initial_values:
            yield part.keys[next(iter(changed))], other


def _wrote_initial(part: ReadsFrom, source: int, key: int) -> bool:
    """Return whether `source` wrote the assumed initial value of the key."""
    value = _written(part, source, key)
    return any(
        same(initial_key, part.keys[key]) and same(initial_value, value)
        for initial_key, initial_value in part.initial_values
    )


def _nonempty_subsets(rows: Sequence[int]) -> Iterator[tuple[int, ...]]:
    """Return all nonempty subsets, largest first."""
    return chain.from_iterable(combinations(rows, size) for size in range(len(rows), 0, -1))
