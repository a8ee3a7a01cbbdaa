"""Entry point for the models with one order per session: causal memory, PRAM and slow memory.

PRAM (Lipton and Sandberg 1988): each session has an order of all writes and its own reads that respects every session's
order and explains its reads. Other sessions' reads do not matter. Slow memory (Hutto and Ahamad 1990) is PRAM per key.
Causal memory (Ahamad et al. 1995) requires an order of the session's causal past that respects the causal order.

A transaction counts as one atomic operation. An indeterminate transaction that is known to have read gets a separate
view that ends with it (see `Layout.readers`), as in the definition with one view per operation (Bouajjani et al. 2017,
CM).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

from ...histories.history import History
from ..causality import explain as causal_explain
from ..causality.causal_order import CausalOrder
from ..causality.joined_order import NeedsBridge
from ..causality.order import check_clock_size
from ..causality.patterns import BadPattern, BadPatterns
from ..causality.read_anomalies import find_read_anomaly
from ..reads_from.assumptions import explaining_assumption
from ..reads_from.explain import not_applicable, verdict_metadata
from ..reads_from.inference import reads_from
from ..reads_from.relation import NotApplicable, Outside, ReadsFrom
from ..reads_from.shrinking import shrunk_anomaly
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .explain_views import explain_view, involved_rows, prove
from .saturation import SessionView, views
from .witness import Scope, ViewOrder, Views

SCOPES: Final[dict[str, Scope]] = {"fifo.slow": "key", "fifo.pram": "writes", "causal.memory": "causes"}
"""The contents of a view in each model."""

_METHODS: Final[dict[Scope, str]] = {
    "causes": "saturation of each session's view of its causal past",
    "writes": "saturation of each session's view of all writes",
    "key": "saturation of each session's view of each key",
}
_STRONGEST_FIRST: Final[Sequence[Scope]] = ("causes", "writes", "key")


def decide(history: History, ids: Sequence[str], *, outside: Outside = "nothing") -> dict[str, Verdict]:
    """Return the verdict for each model in `ids`.

    Takes close to O(n k) for n reads and writes in k sessions if the views agree, and O(n² k²) at worst.

    Raises:
        MalformedHistory: The events cannot be paired, or a transaction is not a list of reads and writes.
    """
    try:
        checker = _Checker(reads_from(history, outside=outside), outside)
    except NotApplicable as problem:
        return {name: not_applicable(problem, history, **_metadata(name, SCOPES[name])) for name in ids}
    return {name: checker.verdict(name) for name in ids}


def _metadata(name: str, scope: Scope) -> dict[str, str]:
    return {"checker": "views", "consistency": name, "method": _METHODS[scope]}


class _Checker:
    """Checks one history against several view-based models, sharing the analysis."""

    def __init__(self, relation: ReadsFrom, outside: Outside) -> None:
        self.relation, self.outside = relation, outside
        self.patterns = BadPatterns.with_narrow_clocks(relation)
        self.read_anomaly = find_read_anomaly(relation)
        self.results: dict[Scope, Views | list[int]] = {}

    def verdict(self, name: str) -> Verdict:
        """Return the verdict for a model."""
        while True:
            try:
                return self._verdict(name)
            except NeedsBridge:
                self.patterns = self.patterns.refined()

    def _order_for(self, scope: Scope) -> CausalOrder:
        """Return the order whose chains the views use. Bridges can extend only the causal order."""
        return self.patterns.causal_order if scope == "causes" else self.patterns.causal_order.exact

    def _verdict(self, name: str) -> Verdict:
        """Check the stronger models first, because their witnesses are found faster and imply the requested one."""
        requested = SCOPES[name]
        metadata: dict[str, Any] = verdict_metadata(self.relation, **_metadata(name, requested))
        if self.read_anomaly is not None:
            return self._refuted(self.read_anomaly, requested, metadata)
        rows: list[int] = []
        for scope in _STRONGEST_FIRST[: _STRONGEST_FIRST.index(requested) + 1]:
            if (reason := check_clock_size(len(self.relation), self._order_for(scope).chains)) is not None:
                return Undecided(reason, **metadata)
            result = self._search(scope)
            if isinstance(result, Views):
                inferred = sum(len(each.pairs) for each in result.views)
                metadata["evidence"] |= {"views": len(result.views), "inferred": inferred}
                return Upheld(**{**metadata, "method": _METHODS[scope]}, witness=result)
            rows = result
        return self._refuted(
            shrunk_anomaly(self.relation, rows, partial(_find_anomaly, requested)), requested, metadata
        )

    def _refuted(self, anomaly: Anomaly, scope: Scope, metadata: dict[str, Any]) -> Verdict:
        """Return Refuted, or Undecided if an unknown initial value or an external write could explain the anomaly."""
        reason = explaining_assumption(
            self.relation, anomaly.history, self.outside, lambda other: _find_anomaly(scope, other) is None
        )
        return Refuted(anomaly, **metadata) if reason is None else Undecided(reason, **metadata)

    def _search(self, scope: Scope) -> Views | list[int]:
        """Return an order for each view, or the transactions of a counterexample. The result is cached."""
        if scope not in self.results:
            self.results[scope] = self._search_uncached(scope)
        return self.results[scope]

    def _search_uncached(self, scope: Scope) -> Views | list[int]:
        if (pattern := _find_pattern(self.patterns, scope)) is not None:
            return causal_explain.involved_rows(self.relation, pattern)
        orders, causal_order = list[ViewOrder](), self._order_for(scope)
        for view in _views(causal_order, scope):
            if view.conflict is not None:
                return involved_rows(self.relation, prove(causal_order, view, is_causal=scope == "causes"))
            orders.append(ViewOrder(view.reader, view.key, view.pairs[:, :2]))
        bridges = dict(zip(causal_order.bridges.after.tolist(), causal_order.bridges.before.tolist(), strict=True))
        return Views(tuple(orders), scope, self.outside, bridges)


def _find_anomaly(scope: Scope, relation: ReadsFrom) -> Anomaly | None:
    """Return an anomaly that violates the model of this scope, or None."""
    if (read_anomaly := find_read_anomaly(relation)) is not None:
        return read_anomaly
    patterns = BadPatterns(relation)
    if (pattern := _find_pattern(patterns, scope)) is not None:
        return causal_explain.explain_pattern(relation, pattern)
    view = next((view for view in _views(patterns.causal_order, scope) if view.conflict is not None), None)
    if view is None:
        return None
    return explain_view(relation, view, prove(patterns.causal_order, view, is_causal=scope == "causes"))


def _find_pattern(patterns: BadPatterns, scope: Scope) -> BadPattern | None:
    """Return a bad pattern of weak causal consistency, which also violates causal memory and is simpler to explain."""
    return (patterns.circular or patterns.overwritten) if scope == "causes" else None


def _views(causal_order: CausalOrder, scope: Scope) -> Iterator[SessionView]:
    return views(causal_order, is_causal=scope == "causes", by_key=scope == "key")
