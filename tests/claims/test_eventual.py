"""Eventual consistency is as good as the worst of the systems that promise it."""

from __future__ import annotations

from upheld.checkers.verdict import Anomaly, Refuted, Undecided, Upheld
from upheld.claims.convergence.eventual import all_hold


def test_one_refuted_promise_refutes_all_and_one_open_one_leaves_them_open() -> None:
    kept, unknown, broken = (
        Upheld(operations=3),
        Undecided("too few runs"),
        Refuted(Anomaly(kind="late", explanation=())),
    )
    assert all_hold({"a": kept, "b": unknown, "c": broken}) is broken
    assert all_hold({"a": kept, "b": unknown}) is unknown
    verdict = all_hold({"a": kept, "b": kept})
    assert isinstance(verdict, Upheld)
    assert verdict.operations == 6
