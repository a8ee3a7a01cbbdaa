"""For each consistency property, a correct replicated store and a twin with one bug."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass, replace

import property_stores as stores

READ_YOUR_WRITES = "read-your-writes"
MONOTONIC_READS = "monotonic-reads"
MONOTONIC_WRITES = "monotonic-writes"
WRITES_FOLLOW_READS = "writes-follow-reads"
ALL_GUARANTEES = (READ_YOUR_WRITES, MONOTONIC_READS, MONOTONIC_WRITES, WRITES_FOLLOW_READS)


@dataclass(frozen=True)
class Row:
    """A store, and the property for which it is tested.

    Attributes:
        consistency: The property.
        replica: The class of the nodes.
        guarantees: The session guarantees for which a client keeps a token in its memory.
        model: `kv` or `set`.
        is_async: Whether the client is async. After a timeout, it keeps its token, whereas a sync client is killed.
        suite: The conformance suite that tests the property, or None.
        features: The features to declare in that suite.
        bug: What is wrong with the store, or "".
    """

    consistency: str
    replica: type[stores.Gossip]
    guarantees: tuple[str, ...] = ()
    model: str = "kv"
    is_async: bool = False
    suite: str | None = "available-store"
    features: tuple[str, ...] = ()
    bug: str = ""

    @property
    def title(self) -> str:
        return f"{self.consistency} {self.bug or 'is correct'}"

    @property
    def is_correct(self) -> bool:
        return not self.bug


def _session_row(guarantee: str, *, is_async: bool = False) -> Row:
    row = Row(guarantee, stores.Causal, (guarantee,), is_async=is_async, features=(guarantee,))
    if guarantee in {READ_YOUR_WRITES, MONOTONIC_READS}:
        return row
    # No read of one key can violate a guarantee about writes alone. A read of a whole set can, and so can the
    # monotonic reads of a suite's client.
    return replace(row, model="set", features=(MONOTONIC_READS, guarantee))


def _generate_rows() -> Iterator[Row]:
    linearizable = Row("linearizable", stores.Linearizable, suite="linearizable-store")
    yield linearizable
    yield replace(linearizable, bug="reads at backups", replica=stores.Sequential)

    sequential = Row("sequential", stores.Sequential, ALL_GUARANTEES, suite=None)
    yield sequential
    yield replace(sequential, bug="ignores tokens", replica=stores.BackupsIgnoreTokens)

    causal = Row("causal", stores.Causal, ALL_GUARANTEES, features=ALL_GUARANTEES)
    yield causal
    yield replace(causal, bug="ignores dependencies", replica=stores.IgnoresDependencies)
    yield replace(causal, bug="only gossips", replica=stores.Gossip, guarantees=())

    for row in (_session_row(READ_YOUR_WRITES), _session_row(MONOTONIC_READS, is_async=True)):
        yield row
        yield replace(row, bug="ignores tokens", replica=stores.ReadsIgnoreTokens)

    for row in (_session_row(MONOTONIC_WRITES), _session_row(WRITES_FOLLOW_READS, is_async=True)):
        yield row
        yield replace(row, bug="ignores dependencies", replica=stores.IgnoresDependencies)

    eventual = Row("eventual", stores.Gossip)
    yield eventual
    yield replace(eventual, bug="never resends", replica=stores.NeverResends)

    both = replace(causal, consistency="causal,eventual", is_async=True)
    yield both
    yield replace(both, bug="lets the last arrival win", replica=stores.LastArrivalWins)


ROWS = {row.title: row for row in _generate_rows()}
