"""Vectorized fast path that upholds eventual visibility for long histories of add-only collections."""

from __future__ import annotations

from collections.abc import Collection, Hashable, Mapping
from dataclasses import dataclass
from itertools import chain
from typing import Any, Final, TypeAlias

import numpy as np
import numpy.typing as npt

from ... import native
from ...histories.columnar.columns import ABSENT, CODES, NO_TIME, renumber_codes
from ...histories.event import MISSING, Kind
from ...histories.history import History
from ...histories.values import PLAIN, Value, identities
from ..reads_from.relation import NEVER
from .latency import Latencies
from .quiescence import Quiescence

Numbers: TypeAlias = npt.NDArray[np.int64]

_OK, _FAIL, _INFO = CODES[Kind.OK], CODES[Kind.FAIL], CODES[Kind.INFO]
_NO_TIMES: Final = Latencies(inapplicable="some events have no timestamp, or no read followed an add")


@dataclass(frozen=True, eq=False)
class ConvergenceResult:
    """The result for a history whose final reads contain every acknowledged or observed add, and whose reads only adds.

    Attributes:
        counts: The evidence for the verdict.
        shown: The result of the final reads of each collection.
        times: The visibility latencies of the adds.
    """

    counts: Mapping[str, int]
    shown: Mapping[Hashable, tuple[Value, ...]]
    times: Latencies


def check_converged(history: History, *, adds: Collection[str], read: str) -> ConvergenceResult | None:
    """Return the evidence for eventual visibility, or None if the general checker is needed.

    The fast path requires unique adds of numbers or strings, and final reads that return the same elements in the same
    order. Among clients without a node, either all or none must name a session.

    O(n log n), for n operations and returned elements in total.
    """
    quiescence = Quiescence(history)
    begins_empty = history.header.initial in (MISSING, None, ())
    if history.header.order == "time" or not begins_empty or quiescence.why_not_quiescent(()):
        return None
    if quiescence.final_reads.has_marks:
        return None
    _, quiet, final = quiescence.places
    operations = _Operations(history, adds, read)
    is_final = operations.is_read & (operations.invoked > final)
    is_late_add = operations.is_add & (
        (operations.invoked > quiet) | (operations.completed == ABSENT) | (operations.completed > final)
    )
    has_final_read = np.isin(operations.node, np.append(operations.node[is_final], [ABSENT]))
    is_supported = (
        np.any(operations.is_add)
        and np.all(operations.is_add | operations.is_read)
        and not operations.has_ambiguous_replicas
    )
    if not is_supported or np.any(is_late_add) or np.any(is_final & ~operations.is_ok) or not np.all(has_final_read):
        return None
    reads = np.flatnonzero(operations.is_read & operations.is_ok)
    shown = _ReadResults.of(operations, reads)
    if shown is None or not _is_explained(operations, reads, shown):
        return None
    finals = np.flatnonzero(is_final[reads])
    final_state = _final_state(operations, reads[finals], shown.result[finals], shown)
    if final_state is None:
        return None
    counts = {"adds": int(operations.is_add.sum()), "reads": len(reads), "final_reads": len(finals)}
    return ConvergenceResult(counts, final_state, _compute_latencies(operations, reads, shown))


class _Operations:
    """The operations of a history as columns, in invocation order."""

    def __init__(self, history: History, adds: Collection[str], read: str) -> None:
        columns, pairing = history.columns, history.pairing
        begins, ends = pairing.invocation, pairing.completion
        is_completed = ends != ABSENT
        kind = np.where(is_completed, columns.kind[ends], _INFO)
        self.columns, self.began, self.ended = columns, pairing.began, pairing.ended
        self.is_ok, self.is_failed = kind == _OK, kind == _FAIL
        self.is_add, self.is_read = (columns.has_action(actions)[begins] for actions in (adds, (read,)))
        self.key = columns.key[begins].astype(np.int64) + 1  # shifted so that a missing key is 0
        self.argument = columns.value[begins]
        self.result = np.where(is_completed, columns.value[ends], ABSENT)
        self.invoked, self.completed = columns.index[begins], np.where(is_completed, columns.index[ends], ABSENT)
        self.invoked_ns, self.completed_ns = columns.time[begins], np.where(is_completed, columns.time[ends], NO_TIME)
        responding = np.where(is_completed, columns.node[ends], ABSENT)
        self.node = np.where(responding == ABSENT, columns.node[begins], responding)
        has_session = columns.session[begins][self.node == ABSENT] != ABSENT
        self.has_ambiguous_replicas = bool(np.any(has_session) and not np.all(has_session))
        session = np.where(columns.session[begins] == ABSENT, columns.process[begins], columns.session[begins])
        self.replica = np.where(self.node == ABSENT, session + len(columns.nodes), self.node).astype(np.int64)


@dataclass(frozen=True, eq=False)
class _ReadResults:
    """The results of the reads, with each element replaced by the index of its add.

    Attributes:
        result: The index of each read's result among the distinct results.
        results: The value codes of the distinct results.
        elements: The elements of all distinct results, concatenated.
        starts: Offsets such that result `a` is `elements[starts[a]:starts[a + 1]]`.
    """

    result: Numbers
    results: Numbers
    elements: Numbers
    starts: Numbers

    @classmethod
    def of(cls, operations: _Operations, reads: Numbers) -> _ReadResults | None:
        """Index the results, or return None if an element is duplicated, was never added or is ambiguous."""
        added = operations.argument[operations.is_add]
        results, result = renumber_codes(operations.result[reads])
        if ABSENT in added or ABSENT in results:
            return None
        indexed = element_places(
            tuple(operations.columns.values), *(codes.astype(np.int64, copy=False) for codes in (added, results))
        )
        return None if indexed is None else cls(result, results, *indexed)

    def elements_of(self, results: Numbers) -> tuple[Numbers, Numbers]:
        """Return the concatenated elements of these results, and for each element the position of its result."""
        sizes = np.diff(self.starts)[results]
        place = np.repeat(np.arange(len(results)), sizes)
        first = np.repeat(self.starts[results] - np.cumsum(sizes) + sizes, sizes)
        return self.elements[first + np.arange(len(place))], place


def element_places(values: tuple[Value, ...], added: Numbers, results: Numbers) -> tuple[Numbers, Numbers] | None:
    """Return the index in `added` of each element of each result, and the offsets of the results (with the end).

    Both arrays hold value codes. A result is a tuple, or None if empty. Returns None if an element was never added, was
    added twice, occurs twice in one result or is ambiguous. O(adds + elements).
    """
    indexed: tuple[Numbers, Numbers] | None = None
    if native.core is not None:
        indexed = native.core.element_places(values, added, results)
    return indexed or element_places_fallback(values, added, results)  # the Rust core handles only integers


def element_places_fallback(
    values: tuple[Value, ...], added_codes: Numbers, result_codes: Numbers
) -> tuple[Numbers, Numbers] | None:
    """Compute `element_places` in Python. This is the reference implementation."""
    added = [values[code] for code in added_codes.tolist()]
    results: list[Any] = [() if values[code] is None else values[code] for code in result_codes.tolist()]
    if not {*map(type, results)} <= {tuple}:
        return None
    if not PLAIN.issuperset(map(type, chain(added, chain.from_iterable(results)))):
        return None
    add_index = {element: at for at, element in enumerate(added)}
    starts = np.cumsum([0, *map(len, results)], dtype=np.int64)
    size = int(starts[-1])
    if len(add_index) < len(added) or sum(map(len, map(frozenset, results))) < size:
        return None
    try:
        return np.fromiter(map(add_index.__getitem__, chain.from_iterable(results)), np.int64, size), starts
    except KeyError:
        return None


def _is_explained(operations: _Operations, reads: Numbers, shown: _ReadResults) -> bool:
    """Return whether each element read has a non-failed add to that collection, invoked before the read completed."""
    adds = np.flatnonzero(operations.is_add)
    began, key = (
        np.where(operations.is_failed[adds], NEVER, operations.began[adds])[shown.elements],
        operations.key[adds][shown.elements],
    )
    is_nonempty = np.diff(shown.starts) > 0
    begins = shown.starts[:-1][is_nonempty]
    latest, least, greatest = np.full((3, len(is_nonempty)), -1)
    if len(begins):
        latest[is_nonempty] = np.maximum.reduceat(began, begins)
        least[is_nonempty] = np.minimum.reduceat(key, begins)
        greatest[is_nonempty] = np.maximum.reduceat(key, begins)
    result = shown.result
    has_right_key = ~is_nonempty[result] | (
        (least[result] == operations.key[reads]) & (greatest[result] == operations.key[reads])
    )
    return bool(np.all(has_right_key) and np.all(latest[result] < operations.ended[reads]))


def _final_state(
    operations: _Operations, finals: Numbers, result: Numbers, shown: _ReadResults
) -> Mapping[Hashable, tuple[Value, ...]] | None:
    """Return each collection's final result, or None unless the final reads agree and lack no known element."""
    keys, first, place = np.unique(operations.key[finals], return_index=True, return_inverse=True)
    acknowledged = np.flatnonzero(operations.is_ok[operations.is_add])
    is_shown = np.zeros(int(operations.is_add.sum()), dtype=np.bool_)
    is_shown[shown.elements_of(result[first])[0]] = True
    if len(keys) == len(finals) or np.any(result[first][place] != result) or not np.all(is_shown[acknowledged]):
        return None
    if not len(acknowledged) or not np.all(is_shown[shown.elements]):
        return None
    values = operations.columns.values
    names = tuple([values[key - 1] if key else None for key in keys.tolist()])
    results = [values[code] or () for code in shown.results[result[first]].tolist()]
    return dict(zip(identities(names), results, strict=True))


def _compute_latencies(operations: _Operations, reads: Numbers, shown: _ReadResults) -> Latencies:
    """Compute the same latencies as `visibility_latencies`, vectorized."""
    adds = np.flatnonzero(operations.is_add)
    acknowledged = np.flatnonzero(operations.is_ok[adds])
    acknowledged_ns = operations.completed_ns[adds[acknowledged]]
    if NO_TIME in acknowledged_ns or NO_TIME in operations.invoked_ns[reads]:
        return _NO_TIMES
    # Group the reads by collection and replica, in invocation order.
    group_code = operations.key[reads] * (int(operations.replica.max(initial=0)) + 1) + operations.replica[reads]
    by_group = np.argsort(group_code, kind="stable")
    groups, first, size = np.unique(group_code[by_group], return_index=True, return_counts=True)
    group = np.repeat(np.arange(len(groups)), size)
    from_end = np.repeat(first + size, size) - 1 - np.arange(len(reads))
    # Measure one latency for each acknowledged add and each group of its collection.
    group_key = operations.key[reads][by_group][first]
    key = operations.key[adds[acknowledged]]
    begin, end = (np.searchsorted(group_key, key, side=side) for side in ("left", "right"))
    offset = np.cumsum(end - begin) - (end - begin)
    add = np.repeat(np.arange(len(key)), end - begin)
    pair_group = np.arange(len(add)) - offset[add] + begin[add]
    # Count the trailing reads of each group that all contain the add.
    number = np.full(len(adds), -1)
    number[acknowledged] = np.arange(len(acknowledged))
    element, read = shown.elements_of(shown.result[by_group])
    element, read = number[element][number[element] >= 0], read[number[element] >= 0]
    longest = int(size.max(initial=0)) + 1
    sort_keys = np.sort((offset[element] + group[read] - begin[element]) * longest + from_end[read])
    pair, distance_from_end = np.divmod(sort_keys, longest)
    is_trailing = distance_from_end == np.arange(len(sort_keys)) - np.searchsorted(pair, pair)
    trailing_reads = np.bincount(pair[is_trailing], minlength=len(add))
    began_ns = operations.invoked_ns[reads][by_group]
    last = first + size - 1
    last_ns, since_ns = (
        began_ns[last[pair_group]],
        began_ns[np.minimum(last[pair_group], last[pair_group] + 1 - trailing_reads)],
    )
    observed, visible = acknowledged_ns[add] <= last_ns, trailing_reads > 0
    if not np.any(observed):
        return _NO_TIMES
    took_ns = np.where(visible, np.maximum(since_ns - acknowledged_ns[add], 0), last_ns - acknowledged_ns[add])
    return Latencies(np.sort(took_ns[observed & visible]), np.sort(took_ns[observed & ~visible]))
