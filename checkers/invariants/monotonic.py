"""Monotonic reads for keys whose versions have a known order."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from typing import Any, ClassVar, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Map, Value, identity, to_json
from ..effects import ActionEffects, Effects
from ..grouping import by_session
from ..verdict import Anomaly
from .invariant import Invariant, ScanResult, completed, format_share, quote, result_of, with_largest_before


class _VersionRead(NamedTuple):
    """A version and the read that returned it."""

    version: Value
    read: Operation


@dataclass(frozen=True, kw_only=True)
class MonotonicKeys(Invariant):
    """Checks that no read returns an older version of a key than an earlier read in the same session. O(n log n).

    A read without a key that returns an object reads several keys at once. Null is older than every version, unless the
    header sets `nil_read` to `unknown`.

    Attributes:
        versions: The versions of all keys, from oldest to newest. By default versions are increasing numbers.
        read: The read action.
    """

    versions: Sequence[Value] | None = None
    read: str = "read"

    name: ClassVar[str] = "monotonic-keys"
    rule: ClassVar[str] = "A session that has seen a version of a key must not see an older one later."
    requires: ClassVar[str] = "pair of completed reads of a key in one session"

    def _effects(self) -> Effects:
        return ActionEffects(observations=(self.read,))

    def scan(self, history: History) -> ScanResult:
        ranks = None if self.versions is None else {identity(each): rank for rank, each in enumerate(self.versions)}
        checked = 0
        for session_reads in by_session(completed(history, self.read)):
            for key, sequence in self._versions_by_key(session_reads, history):
                rank_by_read = {seen.read.invocation: _version_rank(seen.version, ranks) for seen in sequence}
                unknown = next((seen.read for seen in sequence if rank_by_read[seen.read.invocation] is None), None)
                if unknown is not None:
                    reason = f"the version order does not include the value read by {quote(unknown)}"
                    return ScanResult(undecided_reason=f"not applicable: {reason}")
                pairs, anomaly = self._find_regression(key, sequence, rank_by_read)
                checked += pairs
                if anomaly is not None:
                    return ScanResult(anomaly=anomaly, checked=checked)
        return ScanResult(checked=checked)

    def sources(self, history: History, operations: Sequence[Operation]) -> Iterable[Operation]:
        """Return the operations whose argument is a version that `operations` read."""
        reads = [each for each in operations if each.action == self.read and each.outcome is Kind.OK]
        versions = {
            identity((key, seen.version)) for key, each in self._versions_by_key(reads, history) for seen in each
        }
        updates = (each for each in history.operations if each.action != self.read and each.outcome is not Kind.FAIL)
        return [
            each for each in updates if each.argument is not None and identity((each.key, each.argument)) in versions
        ]

    def extent(self, history: History, anomaly: Anomaly) -> str:  # noqa: ARG002
        """Count the reads that return an older version than their session had seen."""
        ranks = None if self.versions is None else {identity(each): rank for rank, each in enumerate(self.versions)}
        reads, stale = completed(history, self.read), set[int]()
        for session_reads in by_session(reads):
            for _, sequence in self._versions_by_key(session_reads, history):
                known = {
                    seen.read.invocation: rank
                    for seen in sequence
                    if (rank := _version_rank(seen.version, ranks)) is not None
                }
                stale |= _older_reads([seen.read for seen in sequence if seen.read.invocation in known], known)
        return format_share(len(stale), len(reads), "read", "is stale", "are stale")

    def _find_regression(
        self, key: Value, sequence: Sequence[_VersionRead], rank_by_read: Mapping[int, float | None]
    ) -> tuple[int, Anomaly | None]:
        """Return the number of reads that follow another, and an anomaly for the first that returns an older version."""
        versions = {seen.read.invocation: to_json(seen.version) for seen in sequence}
        pairs = 0

        def rank(read: Operation) -> float:
            return rank_by_read[read.invocation] or 0

        for newer, later in with_largest_before([seen.read for seen in sequence], rank):
            pairs += 1
            if rank(later) < rank(newer):
                suffix = "" if key is None else f" of {to_json(key)}"
                headline = (
                    f"This session read {versions[newer.invocation]}{suffix}, "
                    f"and then the older version {versions[later.invocation]}:"
                )
                return pairs, self.violation("older-version-read", headline, newer, later)
        return pairs, None

    @staticmethod
    def _versions_by_key(
        reads: Sequence[Operation], history: History
    ) -> Iterator[tuple[Value, Sequence[_VersionRead]]]:
        """Yield each key with the versions that `reads` returned for it, in invocation order."""
        keys: dict[Any, Value] = {}
        sequences: dict[Any, list[_VersionRead]] = {}
        for read in reads:
            result = result_of(read, history, "version")
            returned = result.items() if isinstance(result, Map) and read.key is None else ((read.key, result),)
            for key, version in returned:
                if version is not None or history.header.nil_read == "absent":
                    keys.setdefault(identity(key), key)
                    sequences.setdefault(identity(key), []).append(_VersionRead(version, read))
        return ((keys[name], sequence) for name, sequence in sequences.items())


def _older_reads(reads: Sequence[Operation], ranks: Mapping[int, float]) -> set[int]:
    """Return the invocation indices of the reads whose version has a lower rank than that of an earlier read."""
    pairs = with_largest_before(reads, lambda read: ranks[read.invocation])
    return {later.invocation for newer, later in pairs if ranks[later.invocation] < ranks[newer.invocation]}


def _version_rank(version: Value, ranks: dict[Any, int] | None) -> float | None:
    """Return a number that increases with the version, or None if the version's order is unknown."""
    if version is None:
        return float("-inf")
    if ranks is not None:
        return ranks.get(identity(version))
    return version if type(version) in {int, float} else None  # type: ignore[return-value]  # an int or a float
