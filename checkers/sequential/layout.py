"""Indexes of a history for view saturation.

See `causality.order` for the terms *row*, *chain* and *place*.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from functools import cached_property

import numpy as np

from ..causality.causal_order import CausalOrder
from ..causality.order import Clocks
from ..reads_from.relation import Numbers, ReadsFrom


class Layout:
    """A history indexed by chain, by key and by reader."""

    def __init__(self, past: CausalOrder, *, is_causal: bool) -> None:
        self.causal_order, self.relation = past, past.relation
        self.clocks: Clocks | None = past.clocks if is_causal else None
        self.chains = past.chains

    @cached_property
    def chain(self) -> list[int]:
        """The chain of each row."""
        chains: list[int] = self.causal_order.chain.tolist()
        return chains

    @cached_property
    def place(self) -> list[int]:
        """The position of each row in its chain."""
        places: list[int] = self.causal_order.place.tolist()
        return places

    @cached_property
    def previous_rows(self) -> Numbers:
        """The session-order predecessor of each row, or -1."""
        previous: Numbers = np.full(len(self.relation), -1)
        previous[self.causal_order.session_edges.after] = self.causal_order.session_edges.before
        return previous

    @cached_property
    def previous(self) -> list[int]:
        """`previous_rows` as a list."""
        previous: list[int] = self.previous_rows.tolist()
        return previous

    @cached_property
    def reads(self) -> Mapping[int, Sequence[tuple[int, int, int]]]:
        """The reads of each row, as (read index, key, source)."""
        by_reader: dict[int, list[tuple[int, int, int]]] = defaultdict(list)
        for read, (reader, key, source) in enumerate(self.relation.reads.tolist()):
            by_reader[reader].append((read, key, source))
        return by_reader

    @cached_property
    def writers(self) -> Mapping[int, Sequence[tuple[int, list[int], list[int]]]]:
        """For each key, a list of (chain, positions of the key's writers in that chain, their rows)."""
        return _writers(self.relation, self.chain, self.place)

    def readers(self) -> Iterator[Numbers]:
        """Yield the readers, each a sequence of transactions whose reads one view must explain.

        The completed transactions of a session form one reader. An indeterminate transaction may have read after the
        later transactions of its session, so it forms another reader with only the completed transactions before it.
        """
        relation = self.relation
        has_read = np.bincount(relation.reads[:, 0], minlength=len(relation)) > 0
        sessions = np.split(relation.by_session, np.cumsum(np.bincount(relation.session))[:-1])
        for rows in sessions:
            is_definite = relation.is_definite[rows]
            for at in np.flatnonzero(~is_definite & has_read[rows]).tolist():
                yield np.append(rows[:at][is_definite[:at]], rows[at])
        for rows in sessions:
            completed = rows[relation.is_definite[rows]]
            if has_read[completed].any():
                yield completed

    def readers_by_key(self) -> Iterator[tuple[int, Numbers]]:
        """Yield each reader restricted to each key that it accesses, with that key."""
        touched: dict[int, set[int]] = defaultdict(set)
        for writer, key in self.relation.writes.tolist():
            touched[writer].add(key)
        for reader, key, _ in self.relation.reads.tolist():
            touched[reader].add(key)
        for rows in self.readers():
            by_key: dict[int, list[int]] = defaultdict(list)
            for row in rows.tolist():
                for key in sorted(touched[row]):
                    by_key[key].append(row)
            yield from ((key, np.array(chosen, dtype=np.int64)) for key, chosen in by_key.items())


def _writers(
    relation: ReadsFrom, chain: Sequence[int], place: Sequence[int]
) -> dict[int, list[tuple[int, list[int], list[int]]]]:
    by_key: dict[int, dict[int, tuple[list[int], list[int]]]] = defaultdict(dict)
    for writer, key in sorted(relation.writes.tolist(), key=lambda write: place[write[0]]):
        places, rows = by_key[key].setdefault(chain[writer], ([], []))
        places.append(place[writer])
        rows.append(writer)
    return {key: [(each, *chains[each]) for each in sorted(chains)] for key, chains in by_key.items()}
