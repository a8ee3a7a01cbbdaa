"""Sequential consistency (Lamport, 1979), of all keys together and of each by itself: one order for everybody, that keeps sessions."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from typing import Final

from ...histories.history import History
from ..causality import decision as causality
from ..causality.oddities import odd
from ..causality.witness import NoWitness
from ..reads_from.excuses import excuse
from ..reads_from.reading import findings, minimal_anomaly, not_applicable, proven
from ..reads_from.traced import INITIAL, NotApplicable, Outside, ReadsFrom
from ..reads_from.tracing import reads_from
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict
from .deadlocks import involved, tell
from .scheduling import Deadlock, Placeable, schedule

PER_KEY: Final = "sequential.per-key"


@dataclass(frozen=True)
class Serialisation:
    """The witness: an order of all transactions, or one for each key. They go by their numbers in `ReadsFrom`."""

    sequences: Sequence[Sequence[int]]
    per_key: bool
    outside: Outside

    def recheck(self, history: History) -> None:
        """Replay each order. O(n).

        Raises:
            NoWitness: one leaves something out, breaks a session, or does not explain a read.
        """
        traced = reads_from(history, outside=self.outside)
        parts = list(_parts(traced, per_key=self.per_key))
        if traced.oddities or [*map(sorted, self.sequences)] != [*map(sorted, parts)]:
            raise NoWitness("the orders are not those of all operations, or no write explains one of the reads")
        for order, part in zip(self.sequences, parts, strict=True):
            done, held = set[int | None]({None}), dict[int, int]()
            for each in order:
                previous, reads, writes = part[each]
                if previous not in done or any(held.get(key, INITIAL) != source for key, source in reads):
                    raise NoWitness(f"{each} is not possible where it stands")
                done.add(each)
                held |= dict.fromkeys(writes, each)


def decide(
    history: History, ids: Sequence[str], *, outside: Outside = "nothing", steps_max: int | None = None
) -> dict[str, Verdict]:
    """The verdict on each of these models; by default a search takes a million steps, and 50 more for each operation.

    Raises:
        MalformedHistory: the history cannot be paired, or a transaction is no list of reads and writes.
    """
    try:
        traced = reads_from(history, outside=outside)
    except NotApplicable as problem:
        return {name: not_applicable(problem, history, **_about(name)) for name in ids}
    return {name: _verdict(traced, name, outside, steps_max or 1_000_000 + 50 * len(traced)) for name in ids}


def _about(name: str) -> dict[str, str]:
    return {"checker": "sequential-consistency", "consistency": name, "method": "search"}


def _verdict(traced: ReadsFrom, name: str, outside: Outside, steps_max: int) -> Verdict:
    about, per_key = findings(traced, **_about(name)), name == PER_KEY
    search = partial(_orders, per_key=per_key, steps_max=steps_max)

    def shown(part: ReadsFrom) -> Anomaly | None:
        return odd(part) or (tell(part, found) if isinstance(found := search(part), Deadlock) else None)

    anomaly = odd(traced)
    if anomaly is None:
        found = search(traced)
        if isinstance(found, list):
            return proven(traced, Upheld(Serialisation(found, per_key, outside), **about))
        if not per_key and (simpler := _refuting_less(traced, outside, steps_max)) is not None:
            return Refuted(simpler, **about)
        if found is None:
            return Undecided(f"no order was found in {steps_max:,} steps; --steps allows more", **about)
        anomaly = minimal_anomaly(traced, involved(found), shown)
    reason = excuse(traced, anomaly.history, outside, lambda other: shown(other) is None)
    return Refuted(anomaly, **about) if reason is None else Undecided(reason, **about)


def _refuting_less(traced: ReadsFrom, outside: Outside, steps_max: int) -> Anomaly | None:
    """What refutes a weaker model, too: it is found without a long search, and simpler to tell."""
    (verdict,) = causality.decide(traced.history, ["causal.convergence"], outside=outside).values()
    if not isinstance(verdict, Refuted):
        verdict = _verdict(traced, PER_KEY, outside, steps_max)
    return verdict.anomaly if isinstance(verdict, Refuted) else None


def _orders(traced: ReadsFrom, *, per_key: bool, steps_max: int) -> list[list[int]] | Deadlock | None:
    """An order for each part; or why one has none; None where nobody knows."""
    orders, is_open = [], False
    for part in _parts(traced, per_key=per_key):
        found = schedule(part, steps_max)
        if isinstance(found, Deadlock):
            return found
        is_open |= found is None
        orders.append(found or [])
    return None if is_open else orders


def _parts(traced: ReadsFrom, *, per_key: bool) -> Iterator[Mapping[int, Placeable]]:
    """The transactions that need one order. One that did not complete comes before nothing that its session did later."""
    parts: dict[int, dict[int, tuple[list[tuple[int, int]], list[int]]]] = defaultdict(
        lambda: defaultdict(lambda: ([], []))
    )
    for each, key, source in traced.reads.tolist():
        parts[key if per_key else 0][each][0].append((key, source))
    for each, key in traced.writes.tolist():
        parts[key if per_key else 0][each][1].append(key)
    session, is_definite, ended = traced.session.tolist(), traced.is_definite.tolist(), traced.ended.tolist()
    for part in parts.values():
        last, previous = dict[int, int](), {}
        for each in sorted(part):
            previous[each] = last.get(session[each])
            if is_definite[each]:
                last[session[each]] = each
        yield {each: Placeable(previous[each], *part[each]) for each in sorted(previous, key=ended.__getitem__)}
