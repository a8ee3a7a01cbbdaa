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
    """The result for a history whose final reads contain every acknowledged add, and whose reads contain only adds.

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
    _, quiet, final = quiescence.places
    case = _Operations(history, adds, read)
    is_final = case.is_read & (case.invoked > final)
    is_busy = case.is_add & ((case.invoked > quiet) | (case.completed == ABSENT) | (case.completed > final))
    is_seen = np.isin(case.node, np.append(case.node[is_final], ABSENT))
    is_plain = np.any(case.is_add) and np.all(case.is_add | case.is_read) and not case.has_ambiguous_replicas
    if not is_plain or np.any(is_busy) or np.any(is_final & ~case.is_ok) or not np.all(is_seen):
        return None
    reads = np.flatnonzero(case.is_read & case.is_ok)
    shown = _ReadResults.of(case, reads)
    if shown is None or not _is_explained(case, reads, shown):
        return None
    finals = np.flatnonzero(is_final[reads])
    ending = _final_state(case, reads[finals], shown.result[finals], shown)
    if ending is None:
        return None
    counts = {"adds": int(case.is_add.sum()), "reads": len(reads), "final_reads": len(finals)}
    return ConvergenceResult(counts, ending, _times(case, reads, shown))


class _Operations:
    """The operations of a history as columns, in invocation order."""

    def __init__(self, history: History, adds: Collection[str], read: str) -> None:
        columns, pairing = history.columns, history.pairing
        begins, ends = pairing.invocation, pairing.completion
        is_completed = ends != ABSENT
        kind = np.where(is_completed, columns.kind[ends], _INFO)
        self.columns, self.began, self.ended = columns, pairing.began, pairing.ended
        self.is_ok, self.is_failed = kind == _OK, kind == _FAIL
        self.is_add, self.is_read = (columns.has_action(named)[begins] for named in (adds, (read,)))
        self.key = columns.key[begins].astype(np.int64) + 1  # shifted so that a missing key is 0
        self.argument = columns.value[begins]
        self.result = np.where(is_completed, columns.value[ends], ABSENT)
        self.invoked, self.completed = columns.index[begins], np.where(is_completed, columns.index[ends], ABSENT)
        self.invoked_ns, self.completed_ns = columns.time[begins], np.where(is_completed, columns.time[ends], NO_TIME)
        responding = np.where(is_completed, columns.node[ends], ABSENT)
        self.node = np.where(responding == ABSENT, columns.node[begins], responding)
        is_named = columns.session[begins][self.node == ABSENT] != ABSENT
        self.has_ambiguous_replicas = bool(np.any(is_named) and not np.all(is_named))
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
    def of(cls, case: _Operations, reads: Numbers) -> _ReadResults | None:
        """Index the results, or return None if an element is duplicated, was never added or is ambiguous."""
        added = case.argument[case.is_add]
        results, result = renumber_codes(case.result[reads])
        if ABSENT in added or ABSENT in results:
            return None
        found = element_places(
            tuple(case.columns.values), *(codes.astype(np.int64, copy=False) for codes in (added, results))
        )
        return None if found is None else cls(result, results, *found)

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
    found: tuple[Numbers, Numbers] | None = None
    if native.core is not None:
        found = native.core.element_places(values, added, results)
    return found or element_places_fallback(values, added, results)  # the Rust core handles only integers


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
    place = {element: at for at, element in enumerate(added)}
    starts = np.cumsum([0, *map(len, results)], dtype=np.int64)
    size = int(starts[-1])
    if len(place) < len(added) or sum(map(len, map(frozenset, results))) < size:
        return None
    try:
        return np.fromiter(map(place.__getitem__, chain.from_iterable(results)), np.int64, size), starts
    except KeyError:
        return None


def _is_explained(case: _Operations, reads: Numbers, shown: _ReadResults) -> bool:
    """Return whether each element read has a non-failed add to that collection, invoked before the read completed."""
    adds = np.flatnonzero(case.is_add)
    began, key = np.where(case.is_failed[adds], NEVER, case.began[adds])[shown.elements], case.key[adds][shown.elements]
    is_full = np.diff(shown.starts) > 0
    begins = shown.starts[:-1][is_full]
    latest, least, greatest = np.full((3, len(is_full)), -1)
    if len(begins):
        latest[is_full] = np.maximum.reduceat(began, begins)
        least[is_full] = np.minimum.reduceat(key, begins)
        greatest[is_full] = np.maximum.reduceat(key, begins)
    result = shown.result
    of_key = ~is_full[result] | ((least[result] == case.key[reads]) & (greatest[result] == case.key[reads]))
    return bool(np.all(of_key) and np.all(latest[result] < case.ended[reads]))


def _final_state(
    case: _Operations, finals: Numbers, result: Numbers, shown: _ReadResults
) -> Mapping[Hashable, tuple[Value, ...]] | None:
    """Return each collection's final result, or None unless the final reads agree and contain all acknowledged adds."""
    keys, first, place = np.unique(case.key[finals], return_index=True, return_inverse=True)
    acknowledged = np.flatnonzero(case.is_ok[case.is_add])
    is_shown = np.zeros(int(case.is_add.sum()), dtype=np.bool_)
    is_shown[shown.elements_of(result[first])[0]] = True
    if len(keys) == len(finals) or np.any(result[first][place] != result) or not np.all(is_shown[acknowledged]):
        return None
    values = case.columns.values
    names = tuple([values[key - 1] if key else None for key in keys.tolist()])
    results = [values[code] or () for code in shown.results[result[first]].tolist()]
    return dict(zip(identities(names), results, strict=True))


def _times(case: _Operations, reads: Numbers, shown: _ReadResults) -> Latencies:
    """Compute the same latencies as `visibility_latencies`, vectorized."""
    adds = np.flatnonzero(case.is_add)
    acknowledged = np.flatnonzero(case.is_ok[adds])
    acknowledged_ns = case.completed_ns[adds[acknowledged]]
    if NO_TIME in acknowledged_ns or NO_TIME in case.invoked_ns[reads]:
        return _NO_TIMES
    # Group the reads by collection and replica, in invocation order.
    at = case.key[reads] * (int(case.replica.max(initial=0)) + 1) + case.replica[reads]
    by_group = np.argsort(at, kind="stable")
    groups, first, size = np.unique(at[by_group], return_index=True, return_counts=True)
    group = np.repeat(np.arange(len(groups)), size)
    from_end = np.repeat(first + size, size) - 1 - np.arange(len(reads))
    # Measure one latency for each acknowledged add and each group of its collection.
    group_key = case.key[reads][by_group][first]
    key = case.key[adds[acknowledged]]
    begin, end = (np.searchsorted(group_key, key, side=side) for side in ("left", "right"))
    offset = np.cumsum(end - begin) - (end - begin)
    add = np.repeat(np.arange(len(key)), end - begin)
    its_group = np.arange(len(add)) - offset[add] + begin[add]
    # Count the trailing reads of each group that all contain the add.
    number = np.full(len(adds), -1)
    number[acknowledged] = np.arange(len(acknowledged))
    element, read = shown.elements_of(shown.result[by_group])
    element, read = number[element][number[element] >= 0], read[number[element] >= 0]
    longest = int(size.max(initial=0)) + 1
    seen = np.sort((offset[element] + group[read] - begin[element]) * longest + from_end[read])
    wait, back = np.divmod(seen, longest)
    is_unbroken = back == np.arange(len(seen)) - np.searchsorted(wait, wait)
    shows = np.bincount(wait[is_unbroken], minlength=len(add))
    began_ns = case.invoked_ns[reads][by_group]
    last = first + size - 1
    last_ns, since_ns = began_ns[last[its_group]], began_ns[np.minimum(last[its_group], last[its_group] + 1 - shows)]
    observed, visible = acknowledged_ns[add] <= last_ns, shows > 0
    if not np.any(observed):
        return _NO_TIMES
    took_ns = np.where(visible, np.maximum(since_ns - acknowledged_ns[add], 0), last_ns - acknowledged_ns[add])
    return Latencies(np.sort(took_ns[observed & visible]), np.sort(took_ns[observed & ~visible]))
