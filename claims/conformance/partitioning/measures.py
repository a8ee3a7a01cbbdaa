"""The tests of balance and of movement, which the suite shares with the claims about the cache."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from math import sqrt
from typing import Final

from ....checkers.verdict import Anomaly

CHI_SQUARE_MAX: Final = 40.52
"""The critical value of chi-square with seven degrees of freedom at p = 1e-6. It is conservative for fewer than 8 nodes."""

MANY_SHARDS: Final = 64
MANY_SHARDS_CHI_SQUARE_MAX: Final = 131.37
"""The critical value for `MANY_SHARDS` shards, which have 63 degrees of freedom, at p = 1e-6."""


def chi_square(counts: Mapping[str, int], tolerance: float = 0.0) -> float:
    """Return Pearson's statistic for the nodes' counts, against the nearest counts within the tolerance."""
    share = sum(counts.values()) / len(counts)
    low, high = (1 - tolerance) * share, (1 + tolerance) * share
    pairs = ((count, min(max(count, low), high)) for count in counts.values())
    return sum((count - expected) ** 2 / expected for count, expected in pairs if count != expected)


def with_sampling_error(expected: float) -> float:
    """Return the largest count that sampling explains, given its expected value."""
    return expected + sqrt(CHI_SQUARE_MAX * expected)


def find_imbalance(
    counts: Mapping[str, int], family: str, keys: Sequence[str], tolerance: float = 0.0
) -> Anomaly | None:
    """Return an anomaly unless sampling explains how far the nodes' numbers of keys are outside the tolerance.

    There may be up to `MANY_SHARDS` nodes.
    """
    are_few = len(counts) <= 8
    limit = CHI_SQUARE_MAX if are_few else MANY_SHARDS_CHI_SQUARE_MAX
    if (statistic := chi_square(counts, tolerance)) <= limit:
        return None
    about = f"{len(keys) / len(counts):,.0f}{f' (±{tolerance:.0%})' if tolerance else ''}"
    if are_few:
        received = ", ".join(f"{count:,}" for count in counts.values())
    else:
        received = f"between {min(counts.values()):,} and {max(counts.values()):,}"
    explanation = (
        f"Each of {len(counts)} shards should get about {about} of {len(keys):,} keys ({family}: {keys[0]}, {keys[1]}, ...).",
        f"They get {received}.",
        f"Chi-square is {statistic:,.0f}; a uniform hash exceeds {limit} with probability 1e-6.",
    )
    return Anomaly("uneven", explanation)


def find_excess_movement(  # the two placements and their limits
    keys: Sequence[str],
    before: Sequence[str],
    after: Sequence[str],
    *,
    change: str,
    node: str,
    moved_max: float,
    needless_max: float = 0.0,
) -> Anomaly | None:
    """Return an anomaly if a join or a leave moves too many keys.

    Args:
        keys: The keys.
        before: The owner of each key before the change.
        after: Its owner after the change.
        change: The change, as the subject of a sentence.
        node: The node that joins or leaves.
        moved_max: How many keys may move.
        needless_max: How many of them may move between other nodes.
    """
    moved = [(key, old, new) for key, old, new in zip(keys, before, after, strict=True) if old != new]
    needless = [(key, old, new) for key, old, new in moved if node not in {old, new}]
    if len(moved) <= moved_max and len(needless) <= needless_max:
        return None
    explanation = [f"{change} moves {len(moved):,} of {len(keys):,} keys."]
    explanation += [
        f"{key} moves from {old} to {new}, which are both existing shards." for key, old, new in needless[:1]
    ]
    return Anomaly("moves-much", tuple(explanation))
