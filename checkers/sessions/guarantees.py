"""The four session guarantees, their weak forms, and the guarantees that each model requires."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product
from typing import Final, Literal, TypeAlias

Scope: TypeAlias = Literal["global", "local"]
"""Whether all sessions share one arbitration order (global) or each has its own (local)."""


@dataclass(frozen=True, slots=True)
class Guarantees:
    """A set of constraints on visibility and arbitration (Terry et al. 1994; Viotti and Vukolic 2016, section 3.3).

    Attributes:
        read_your_writes: A session sees its own earlier writes, which may be arbitrated in any order.
        monotonic_reads: A session keeps seeing the writes that it has seen.
        monotonic_writes: A session's writes are arbitrated in session order.
        strong_monotonic_writes: In addition, a read that sees a write sees the session's earlier writes.
        writes_follow_reads: A write is arbitrated after all writes that its session had seen.
        strong_writes_follow_reads: In addition, a read that sees the write sees those writes.
    """

    read_your_writes: bool = False
    monotonic_reads: bool = False
    monotonic_writes: bool = False
    strong_monotonic_writes: bool = False
    writes_follow_reads: bool = False
    strong_writes_follow_reads: bool = False

    def __le__(self, other: Guarantees) -> bool:
        """Return whether `other` includes all of these guarantees."""
        return all(
            not is_required or is_included
            for is_required, is_included in zip(self._flags(), other._flags(), strict=True)
        )

    def _flags(self) -> tuple[bool, ...]:
        return (
            self.read_your_writes,
            self.monotonic_reads,
            self.monotonic_writes,
            self.strong_monotonic_writes,
            self.writes_follow_reads,
            self.strong_writes_follow_reads,
        )

    @property
    def names(self) -> tuple[str, ...]:
        """The names of the guarantees. A strong form replaces its weak form."""
        candidates = (
            (self.read_your_writes, "read-your-writes"),
            (self.monotonic_reads, "monotonic-reads"),
            (self.monotonic_writes, "monotonic-writes" if self.strong_monotonic_writes else "monotonic-writes.weak"),
            (
                self.writes_follow_reads,
                "writes-follow-reads" if self.strong_writes_follow_reads else "writes-follow-reads.weak",
            ),
        )
        return tuple(name for is_required, name in candidates if is_required)

    @property
    def title(self) -> str:
        """The names as a phrase for a sentence, or "" if there are none."""
        names = [name.removesuffix(".weak").replace("monotonic-", "monotonic ") for name in self.names]
        return " and ".join(filter(None, (", ".join(names[:-1]), *names[-1:])))


def combinations(*, weak: bool = False) -> Iterator[Guarantees]:
    """Yield all 16 subsets of the guarantees, smallest first, in their weak or strong forms."""
    flags = sorted(product((False, True), repeat=4), key=lambda each: (sum(each), tuple(not flag for flag in each)))
    for ryw, mr, mw, wfr in flags:
        yield Guarantees(ryw, mr, mw, mw and not weak, wfr, wfr and not weak)


THREE_GUARANTEES: Final = Guarantees(
    read_your_writes=True, monotonic_reads=True, monotonic_writes=True, strong_monotonic_writes=True
)
FOUR_GUARANTEES: Final = Guarantees(
    read_your_writes=True,
    monotonic_reads=True,
    monotonic_writes=True,
    strong_monotonic_writes=True,
    writes_follow_reads=True,
    strong_writes_follow_reads=True,
)

MODELS: Final[dict[str, tuple[Guarantees, Scope]]] = {
    "session.read-your-writes": (Guarantees(read_your_writes=True), "global"),
    "session.monotonic-reads": (Guarantees(monotonic_reads=True), "global"),
    "session.monotonic-writes.weak": (Guarantees(monotonic_writes=True), "global"),
    "session.monotonic-writes": (Guarantees(monotonic_writes=True, strong_monotonic_writes=True), "global"),
    "session.writes-follow-reads.weak": (Guarantees(writes_follow_reads=True), "global"),
    "session.writes-follow-reads": (Guarantees(writes_follow_reads=True, strong_writes_follow_reads=True), "global"),
    "session.three.local": (THREE_GUARANTEES, "local"),
    "session.three.global": (THREE_GUARANTEES, "global"),
    "session.four.local": (FOUR_GUARANTEES, "local"),
}
"""The guarantees and scope of each model. All four in global scope are equivalent to causal convergence."""
