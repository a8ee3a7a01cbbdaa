"""Causal models and session guarantees of replicated data types, by trying every abstract execution.

The definitions are those of docs/consistency.md, and of docs/reference/check-consistency.md for the
readings. Nothing here is shared with the checkers: every visibility relation is tried, and for each of them every
order, and every choice of what a delete removes.
"""

from __future__ import annotations

import json
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import dataclass, field
from functools import cache
from itertools import chain, combinations, permutations, product
from random import Random
from typing import Any, NamedTuple

Pairs = frozenset[tuple[int, int]]
Views = dict[int, frozenset[int]]

KINDS = ("register", "map", "whole-map", "siblings", "set", "counter")


class Model(NamedTuple):
    """`rules` names the axioms. `scope` says which reads share their orders."""

    rules: frozenset[str]
    scope: str = "global"


def _model(rules: str, scope: str = "global") -> Model:
    return Model(frozenset(rules.split()), scope)


_THREE, _FOUR = "ryw mr mw mw-vis", "ryw mr mw mw-vis wfr wfr-vis"
MODELS = {
    "session.read-your-writes": _model("ryw"),
    "session.monotonic-reads": _model("mr"),
    "session.monotonic-writes.weak": _model("mw"),
    "session.monotonic-writes": _model("mw mw-vis"),
    "session.writes-follow-reads.weak": _model("wfr"),
    "session.writes-follow-reads": _model("wfr wfr-vis"),
    "session.three.local": _model(_THREE, "session"),
    "session.three.global": _model(_THREE),
    "session.four.local": _model(_FOUR, "session"),
    "causal.no-circularity": _model("acyclic", "read"),
    "causal.weak": _model(_FOUR, "read"),
    "causal.convergence": _model(_FOUR),
    "causal.real-time": _model(f"{_FOUR} acyclic real-time"),
}


@dataclass
class Op:
    """An update of `cell` (a delete if `value` is None), or a read with `results` by cell."""

    session: int
    cell: str | None = None
    value: int | None = None
    results: dict[str, Any] = field(default_factory=dict)
    outcome: str = "ok"


@dataclass
class Case:
    """Operations that do not overlap, in real-time order. Every cell starts with `initial`."""

    kind: str
    ops: list[Op]
    initial: int | None = None

    @property
    def may_wrap(self) -> bool:
        """Whether no read returns several siblings."""
        return all(len(each) < 2 for op in self.ops if op.outcome == "ok" for each in op.results.values())


# --- the definitions


def holds(case: Case, model: Model) -> bool:
    """Whether some abstract execution satisfies the model, under some plausible reading of the data type."""
    ops = case.ops
    updates = [n for n, op in enumerate(ops) if op.cell and op.outcome != "fail"]
    reads = [n for n, op in enumerate(ops) if not op.cell and op.outcome == "ok"]
    rb = frozenset((a, b) for a, b in combinations(sorted(updates + reads), 2) if ops[a].outcome == "ok")
    so = frozenset((a, b) for a, b in rb if ops[a].session == ops[b].session)
    for views in _visibilities(case, model, updates, reads, so):
        vis = {(update, read) for read, view in views.items() for update in view}
        forced = {(a, b) for a, b in so if a in updates and b in updates and "mw" in model.rules}
        forced |= {(a, b) for read, b in so for a in views.get(read, ()) if b in updates and "wfr" in model.rules}
        causes = (
            _closed(so | vis | (rb if "real-time" in model.rules else frozenset())) if "acyclic" in model.rules else ()
        )
        order = _closed(frozenset(forced))
        if any(a == b for a, b in chain(order, causes)):
            continue
        arbitrated = frozenset(causes) if "real-time" in model.rules else order
        if any(_explains(case, model, reading, views, order, arbitrated) for reading in _readings(case)):
            return True
    return False


def _visibilities(case: Case, model: Model, updates: list[int], reads: list[int], so: Pairs) -> Iterator[Views]:
    def choices(read: int) -> Iterator[frozenset[int]]:
        allowed = [each for each in updates if (read, each) not in so]
        for view in _subsets(allowed):
            if "ryw" in model.rules and any(a in updates and b == read and a not in view for a, b in so):
                continue
            if "mw-vis" in model.rules and any(a in updates and b in view and a not in view for a, b in so):
                continue
            if any(_explains(case, model, each, {read: view}, frozenset(), frozenset()) for each in _readings(case)):
                yield view

    for chosen in product(*([*choices(read)] for read in reads)):
        views = dict(zip(reads, chosen, strict=True))
        if "mr" in model.rules and any(a in views and b in views and not views[a] <= views[b] for a, b in so):
            continue
        if "wfr-vis" not in model.rules or all(views[a] <= v for a, b in so if a in views for v in chosen if b in v):
            yield views


def _readings(case: Case) -> Sequence[str]:
    has_deletes = any(op.cell and op.value is None and op.outcome != "fail" for op in case.ops)
    if case.kind == "siblings":
        return ["siblings", "wrapped"] if case.may_wrap else ["siblings"]
    return {
        "register": ["last"],
        "map": ["last", "observed-remove"] if has_deletes else ["last"],
        "whole-map": ["last", "observed-remove"],
        "set": ["last", "observed-remove", "remove-wins"],
        "counter": ["sum"],
    }[case.kind]


def _explains(case: Case, model: Model, reading: str, views: Views, order: Pairs, arbitrated: Pairs) -> bool:
    ops, groups = case.ops, dict[Any, list[tuple[list[int], Any]]]()
    for read, view in views.items():
        scope = 0 if reading == "siblings" else {"global": 0, "session": ops[read].session, "read": read}[model.scope]
        for cell, result in ops[read].results.items():
            seen = [each for each in view if ops[each].cell == cell]
            groups.setdefault(scope if reading == "last" else (scope, cell), []).append((seen, result))
    return all(_resolves(case, reading, group, order, arbitrated) for group in groups.values())


def _resolves(case: Case, reading: str, group: list[tuple[list[int], Any]], order: Pairs, arbitrated: Pairs) -> bool:
    """Whether one way to resolve conflicts gives each read its result. `group` has each one's visible updates and result."""
    value = [op.value for op in case.ops]
    if reading == "wrapped":
        reading, group = "observed-remove", [(seen, min(result, default=None)) for seen, result in group]
    if reading == "sum":
        return all(result == (case.initial or 0) + sum(value[each] or 0 for each in seen) for seen, result in group)
    initial = {case.initial} - {None} if reading == "siblings" else case.initial
    if any(result != initial for seen, result in group if not seen):
        return False
    group = [each for each in group if each[0]]
    updates = tuple(sorted({each for seen, _ in group for each in seen}))
    if reading == "last":
        return any(
            all(value[max(seen, key=total.index)] == result for seen, result in group)
            for total in _total_orders(updates, arbitrated)
        )
    if reading == "observed-remove":
        puts = tuple(each for each in updates if value[each] is not None)
        pairs = {(put, each) for put in puts for each in updates if value[each] is None and (each, put) not in order}
        return any(
            all(_survives(value, seen, result, order, removes | order & pairs, total) for seen, result in group)
            for removes in _subsets(pairs - order)
            for total in _total_orders(puts, arbitrated)
        )
    for partial in _partial_orders(updates):
        if all((a, b) in partial for a, b in order if a in updates and b in updates):
            lasts = [{value[a] for a in seen if all((a, b) not in partial for b in seen)} for seen, _ in group]
            shown = [last - {None} if reading == "siblings" else None if None in last else 1 for last in lasts]
            if shown == [result for _, result in group]:
                return True
    return False


def _survives(
    value: Sequence[Any], seen: list[int], result: Any, order: Pairs, removes: Pairs, total: Sequence[int]
) -> bool:
    live = [a for a in total if a in seen and all((a, b) not in removes for b in seen)]
    if not live or result is None:
        return not live and result is None
    return any(
        all(value[b] == result for b in live[at:]) and all(value[b] == result for b in seen if (a, b) in order)
        for at, a in enumerate(live)
    )


def _subsets(items: Iterable[Any]) -> Iterator[frozenset[Any]]:
    pool = [*items]
    return (frozenset(each) for size in range(len(pool) + 1) for each in combinations(pool, size))


def _closed(pairs: Pairs) -> Pairs:
    while more := {(a, d) for a, b in pairs for c, d in pairs if b == c} - pairs:
        pairs |= more
    return pairs


def _total_orders(items: tuple[int, ...], order: Pairs) -> Iterator[tuple[int, ...]]:
    return (total for total in permutations(items) if all((b, a) not in order for a, b in combinations(total, 2)))


@cache
def _partial_orders(items: tuple[int, ...]) -> list[Pairs]:
    found = {pairs for total in permutations(items) for pairs in _subsets(combinations(total, 2))}
    return sorted((pairs for pairs in found if _closed(pairs) == pairs), key=lambda pairs: -len(pairs))


# --- random histories


def a_case(rng: Random, kind: str) -> Case:
    """Two to four updates and two to four reads. Each result is what some updates in some order would produce."""
    sessions, cells = rng.randint(1, 3), "xy" if kind == "whole-map" else "xy"[: rng.choice((1, 1, 2))]
    values = {"register": (1, 2), "set": (1, 1, None), "counter": (1, 1, -1, 2)}.get(kind, (1, 1, 2, None))
    case = Case(kind, [], rng.choice((None, None, 1)) if kind in {"register", "set", "counter"} else None)
    outcomes = ("ok",) * 10 + ("info", "fail")
    updates = [
        Op(rng.randrange(sessions), rng.choice(cells), rng.choice(values), outcome=rng.choice(outcomes))
        for _ in range(rng.choice((2, 3, 3, 4, 4)))
    ]
    if kind == "counter":
        cells = cells[: len({each.cell for each in updates})]
    case.ops += updates
    for number in range(rng.choice((2, 3, 3, 4))):
        read = Op(rng.randrange(sessions), outcome=rng.choice(outcomes) if number else "ok")
        at = rng.randint(rng.randint(0, len(case.ops)), len(case.ops))
        pool = [
            each for each in (case.ops[:at] if rng.random() < 0.8 else updates) if each.cell and rng.random() < 0.75
        ]
        pool = rng.sample(pool, len(pool)) if rng.random() < 0.4 else pool
        for cell in cells if kind == "whole-map" or (kind == "set" and rng.random() < 0.7) else rng.choice(cells):
            read.results[cell] = _a_result(rng, case, [each.value for each in pool if each.cell == cell])
        case.ops.insert(at, read)
    return case


def _a_result(rng: Random, case: Case, values: list[Any]) -> Any:
    if case.kind == "counter":
        return (case.initial or 0) + sum(values)
    if case.kind == "siblings":
        return {*values[-rng.randint(1, 3) :]} - {None}
    return values[-1] if values else case.initial


def to_notation(case: Case) -> tuple[str, Any]:
    """The history and its initial value. Each operation has its own process, so a session continues after a timeout."""
    cells = sorted({cell for op in case.ops for cell in (op.cell, *op.results) if cell})
    lines = []
    for process, op in enumerate(case.ops):
        call, result = _call(case.kind, op, len(cells))
        request = f"{call['f']} {call['key']}:" if "key" in call else call["f"]
        argument = json.dumps(call["value"]) if "value" in call else ""
        returned = json.dumps(result, separators=(",", ":")) if op.outcome == "ok" and not op.cell else ""
        lines += [
            f"{process} {kind} {request} {value} session=s{op.session}"
            for kind, value in (("invoke", argument), (op.outcome, returned))
        ]
    return "\n".join(lines), tuple(cells) if case.kind == "set" and case.initial else case.initial


def _call(kind: str, op: Op, cell_count: int) -> tuple[dict[str, Any], Any]:
    if op.cell and kind == "set":
        return {"f": "add" if op.value else "remove", "value": op.cell}, None
    if op.cell:
        action = {"register": "write", "counter": "add"}.get(kind, "put")
        return ({"f": action, "key": op.cell, "value": op.value} if op.value else {"f": "delete", "key": op.cell}), None
    present = {cell: each for cell, each in op.results.items() if each is not None}
    cell, result = next(iter(op.results.items()))
    if kind == "set":
        is_whole = len(op.results) == cell_count
        return ({"f": "read"}, [*present]) if is_whole else ({"f": "contains", "value": cell}, bool(result))
    if kind == "whole-map":
        return {"f": "get"}, present
    action = "read" if kind in {"register", "counter"} else "get"
    return {"f": action, "key": cell}, sorted(result) if kind == "siblings" else result
