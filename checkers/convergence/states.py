"""Strong convergence: replicas that have merged the same updates have the same state.

Source: Shapiro et al. (2011), section 2.2.

The checker uses the notes `merged` and `state`. A replica's set of updates is summarized by the sum of their hashes
modulo 2^128, so each update and each state costs O(1). Sets with equal sums are compared element by element before a
refutation is reported.
"""

from __future__ import annotations

from collections.abc import Hashable, Mapping
from hashlib import blake2b
from itertools import islice
from typing import Final, NamedTuple

from ...histories.trace import LIFECYCLE, Note
from ...histories.values import Map, Value, identity, to_json
from ..runs.monitor import SafetyProperty
from ..runs.notes import anomaly_from_notes, merged_updates
from ..verdict import Anomaly

_MODULUS: Final = 2**128


class MergedUpdates:
    """The updates that a replica has merged since it started, in order, and the sum of their hashes."""

    __slots__ = ("total", "updates")

    def __init__(self) -> None:
        self.total = 0
        self.updates: dict[Hashable, Value] = {}


class UpdateTracker:
    """Tracks the updates that each replica has merged. A restarted replica has none until it notes them again."""

    def __init__(self) -> None:
        self.of_node: dict[str, MergedUpdates] = {}
        self._hashes: dict[Hashable, int] = {}

    def observe(self, note: Note) -> None:
        if note.kind in LIFECYCLE:
            self.of_node[note.node] = MergedUpdates()
        elif note.kind == "merged":
            merged = self.at(note.node)
            for update in merged_updates(note):
                name = identity(update)
                if name not in merged.updates:
                    merged.updates[name] = update
                    merged.total = (merged.total + self._hash(name, update)) % _MODULUS

    def at(self, node: str) -> MergedUpdates:
        """Return the updates that a replica has merged."""
        return self.of_node.setdefault(node, MergedUpdates())

    def _hash(self, name: Hashable, update: Value) -> int:
        """Return a cached hash of the update that is stable across processes."""
        cached = self._hashes.get(name)
        if cached is None:
            digest = blake2b(to_json(update).encode(), digest_size=16).digest()
            cached = self._hashes[name] = int.from_bytes(digest, "big")
        return cached


class _State(NamedTuple):
    """A `state` note. Its replica had merged the first `size` of `updates`."""

    note: Note
    updates: Mapping[Hashable, Value]
    size: int


class StronglyConvergent(SafetyProperty):
    """Checks that replicas that have merged the same updates have the same state, at any time."""

    name = "strongly-convergent"
    required_notes = ("merged", "state")
    observed_notes = frozenset({"merged", "state", *LIFECYCLE})

    def _begin(self) -> None:
        self._tracker = UpdateTracker()
        self._states: dict[tuple[int, int], _State] = {}

    def observe(self, note: Note, /) -> Anomaly | None:
        """Compare a state with the first state noted for the same set of updates."""
        if note.kind != "state":
            self._tracker.observe(note)
            return None
        merged = self._tracker.at(note.node)
        state = _State(note, merged.updates, len(merged.updates))
        first = self._states.setdefault((merged.total, state.size), state)
        if first is state:
            return None
        self.checked += 1
        if identity(first.note.fact("digest")) == identity(note.fact("digest")) or not _same_updates(first, state):
            return None
        return _explain_divergence(first, state)


def _same_updates(one: _State, other: _State) -> bool:
    return set(islice(one.updates, one.size)) == set(islice(other.updates, other.size))


def _explain_divergence(one: _State, other: _State) -> Anomaly:
    earlier, later = one.note, other.note
    updates = list(islice(other.updates.values(), other.size))
    listed = ", ".join(map(to_json, updates[:5])) + (f" and {len(updates) - 5} more" if len(updates) > 5 else "")
    headline = (
        f"{earlier.node} and {later.node} have merged the same updates ({listed or 'none'}) but have different states"
    )
    return anomaly_from_notes("divergent-states", headline, earlier, later, because=_first_difference(earlier, later))


def _first_difference(one: Note, other: Note) -> str:
    """Describe the first differing field, in the field order of the first state."""
    one_fields, other_fields = _fields(one), _fields(other)
    for name in dict.fromkeys([*one_fields, *other_fields]):
        values = [to_json(fields[name]) if name in fields else "nothing" for fields in (one_fields, other_fields)]
        if values[0] != values[1]:
            return f"The first field in which they differ is {name}: {values[0]} at {one.node}, {values[1]} at {other.node}"
    return "Their digests differ, but all reported fields are equal"


def _fields(note: Note) -> Mapping[str, Value]:
    fields = note.fact("fields")
    return fields if isinstance(fields, Map) else {}
