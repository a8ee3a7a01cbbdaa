"""Eventual consistency itself: every system that promises it comes to it, and nobody can say how soon."""

from __future__ import annotations

from collections.abc import Mapping
from functools import partial
from typing import Final

from ...checkers.convergence.spread import WithinSomeBound
from ...checkers.verdict import Upheld, Verdict, gravest
from ...impl.node import MS
from ..claim import Claim, Derived, Trials

GUIDE: Final = "guide, 5, What is Eventual Consistency"

PROMISES: Final = ("feed.converges", "catalog.converges", "profiles.converges", "chat.delivered", "crdt.*.delivers")
"""The claims of systems that their replicas come to the same."""


def all_hold(found: Mapping[str, Verdict]) -> Verdict:
    """Upheld when all are; otherwise the first that is refuted, or else the first that nobody knows."""
    operations = sum(verdict.operations for verdict in found.values())
    upheld = Upheld(checker="all-hold", method=f"{len(found)} claims are upheld", operations=operations)
    return gravest(found.values(), upheld)


_claim: Final = partial(Claim, chapter="convergence")

CLAIMS: Final = (
    _claim(
        id="eventual.converges",
        kind="eventually",
        statement="Every system that promises eventual consistency becomes consistent once updates stop.",
        source=f"{GUIDE}: 'the system will eventually become consistent'",
        by=Derived(claims=PROMISES, judge=all_hold),
        bound="that of each system",
    ),
    _claim(
        id="eventual.no_bound",
        kind="sometimes",
        statement="Because of a partition, convergence takes longer than any of three growing bounds.",
        source=f"{GUIDE}: 'there's no guarantee about when'",
        by=Trials(
            system="crdts",
            workload="rounds",
            faults="storm",
            judge=WithinSomeBound((250 * MS, 500 * MS, 1000 * MS)),
            blames=frozenset({"partition"}),
            settings={"type": "lww-register"},
        ),
        variants=("reference",),
    ),
)
