"""Models in which each session has one order of its own: causal memory, PRAM, and slow memory, which is PRAM key by key.

PRAM (Lipton and Sandberg, 1988): for each session there is an order of all writes and its own reads that keeps the order of
every session and explains its reads. Who others read from does not matter to it. Slow memory (Hutto and Ahamad, 1990) asks
the same for each key by itself, causal memory (Ahamad et al., 1995) an order of all that the session may know of, along the
causal order.

A transaction counts as one operation, that happens at once. One that did not complete and is known to have read is the last
one of a view of its own (see `Layout.readers`), as in the definition that has a view for each operation (Bouajjani et al.,
2017, CM).
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from functools import partial
from typing import Any, Final

from ...histories.history import History
from ..causality import telling
from ..causality.oddities import odd
from ..causality.order import too_large
from ..causality.past import CausalOrder
from ..causality.patterns import Pattern, Patterns
from ..reads_from.excuses import excuse
from ..reads_from.reading import findings, minimal_anomaly, not_applicable, proven
from ..reads_from.traced import NotApplicable, Outside, ReadsFrom
from ..reads_from.tracing import reads_from
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .search import SessionView, views
from .telling import involved, prove, tell
from .witness import Scope, ViewOrder, Views

SCOPES: Final[dict[str, Scope]] = {"fifo.slow": "key", "fifo.pram": "writes", "causal.memory": "causes"}
"""What a view holds in each model."""

_METHODS: Final[dict[Scope, str]] = {
    "causes": "for each session, the order that its reads imply in its causal past",
    "writes": "for each session, the order of all writes that its reads imply",
    "key": "for each session and key, the order of writes that its reads imply",
}
_STRONGEST_FIRST: Final[Sequence[Scope]] = ("causes", "writes", "key")


def decide(history: History, ids: Sequence[str], *, outside: Outside = "nothing") -> dict[str, Verdict]:
    """The verdict on each of these models.

    Near O(n k) for n reads and writes of k sessions while views agree, O(n² k²) at worst.

    Raises:
        MalformedHistory: the history cannot be paired, or a transaction is no list of reads and writes.
    """
    try:
        checker = _Checker(reads_from(history, outside=outside), outside)
    except NotApplicable as problem:
        return {name: not_applicable(problem, history, **_about(name, SCOPES[name])) for name in ids}
    return {name: checker.verdict(name) for name in ids}


def _about(name: str, scope: Scope) -> dict[str, str]:
    return {"checker": "views", "consistency": name, "method": _METHODS[scope]}


class _Checker:
    """One history, for all models."""

    def __init__(self, traced: ReadsFrom, outside: Outside) -> None:
        self.traced, self.outside = traced, outside
        self.patterns = Patterns(traced)
        self.unexplained = odd(traced)
        self.found: dict[Scope, Views | list[int]] = {}

    def verdict(self, name: str) -> Verdict:
        """That on a model. The strongest one is asked first: its orders are found soonest, and show the weaker ones, too."""
        wanted = SCOPES[name]
        about: dict[str, Any] = findings(self.traced, **_about(name, wanted))
        if self.unexplained is not None:
            return self._refuted(self.unexplained, wanted, about)
        if (size := too_large(len(self.traced), self.patterns.past.chains)) is not None:
            return Undecided(size, **about)
        rows: list[int] = []
        for scope in _STRONGEST_FIRST[: _STRONGEST_FIRST.index(wanted) + 1]:
            found = self._search(scope)
            if isinstance(found, Views):
                inferred = sum(len(each.pairs) for each in found.views)
                about["evidence"] |= {"views": len(found.views), "inferred": inferred}
                return proven(self.traced, Upheld(**{**about, "method": _METHODS[scope]}, witness=found))
            rows = found
        return self._refuted(minimal_anomaly(self.traced, rows, partial(_shown, wanted)), wanted, about)

    def _refuted(self, anomaly: Anomaly, scope: Scope, about: dict[str, Any]) -> Verdict:
        """By an anomaly, unless something that is not known of the history would explain it."""
        reason = excuse(self.traced, anomaly.history, self.outside, lambda other: _shown(scope, other) is None)
        return Refuted(anomaly, **about) if reason is None else Undecided(reason, **about)

    def _search(self, scope: Scope) -> Views | list[int]:
        """An order for each view, or the transactions that show that there is none."""
        if scope not in self.found:
            self.found[scope] = self._searched(scope)
        return self.found[scope]

    def _searched(self, scope: Scope) -> Views | list[int]:
        if (pattern := _pattern(self.patterns, scope)) is not None:
            return telling.involved(self.traced, pattern)
        orders: list[ViewOrder] = []
        for view in _views(self.patterns.past, scope):
            if view.clash is not None:
                return involved(self.traced, prove(self.patterns.past, view, is_causal=scope == "causes"))
            orders.append(ViewOrder(view.reader, view.key, view.pairs[:, :2]))
        return Views(tuple(orders), scope, self.outside)


def _shown(scope: Scope, traced: ReadsFrom) -> Anomaly | None:
    """What the history shows against a model."""
    if (unexplained := odd(traced)) is not None:
        return unexplained
    patterns = Patterns(traced)
    if (found := _pattern(patterns, scope)) is not None:
        return telling.tell(traced, found)
    view = next((view for view in _views(patterns.past, scope) if view.clash is not None), None)
    if view is None:
        return None
    return tell(traced, view, prove(patterns.past, view, is_causal=scope == "causes"))


def _pattern(patterns: Patterns, scope: Scope) -> Pattern | None:
    """What weak causal consistency forbids is simpler to tell, and causal memory forbids it, too."""
    return (patterns.circular or patterns.overwritten) if scope == "causes" else None


def _views(past: CausalOrder, scope: Scope) -> Iterator[SessionView]:
    """The views of a history, one after the other, up to the first that has no order."""
    return views(past, is_causal=scope == "causes", by_key=scope == "key")
