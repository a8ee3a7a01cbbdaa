"""What checkers of reads and writes share: what their verdicts rest on, and the parts of a history that stay true to it."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple, TypeAlias

import numpy as np

from ...histories.columns import ABSENT
from ...histories.event import Kind, Operation
from ...histories.history import History
from ...histories.values import Value, to_json
from ..graphs import Edge
from ..verdict import Anomaly, Undecided, Upheld, Verdict, finding_of, undecided_on
from .traced import INITIAL, OUTSIDE, NotApplicable, ReadsFrom, operations_at, part_of

Find: TypeAlias = Callable[[ReadsFrom], Anomaly | None]
"""The anomaly of a traced history, where it shows one; the same for the same history."""


def findings(traced: ReadsFrom, *, checker: str, consistency: str, method: str) -> dict[str, Any]:
    """What every verdict on a traced history says, as keyword arguments.

    `operations` counts those that took effect as far as anybody knows; the evidence says what was judged of them.
    """
    inside = traced.numbers >= 0
    promoted = int(np.count_nonzero(inside & ~traced.is_definite))
    evidence = {
        "sessions": int(np.count_nonzero(np.bincount(traced.session[inside]))),
        "keys": len(traced.keys),
        "reads": len(traced.reads) + len(traced.oddities),
        "writes": int(np.count_nonzero(inside[traced.writes[:, 0]])),
    }
    return {
        "checker": checker,
        "consistency": consistency,
        "method": method,
        "operations": int(np.count_nonzero(inside)),
        "evidence": evidence | ({"promoted": promoted} if promoted else {}),
        "notes": (*traced.history.remarks, *taken_for_granted(traced)),
    }


def taken_for_granted(traced: ReadsFrom) -> tuple[str, ...]:
    """What a verdict assumes about values that nobody in the history wrote; () where there are none."""
    return assumed(traced.started_as, int(np.count_nonzero(traced.numbers < 0)))


def assumed(started_as: Sequence[tuple[Value, Value]], outside: int) -> tuple[str, ...]:
    """With what some keys are taken to have begun, and how many values came from outside."""
    told = [
        f"{'it' if key is None else f'key {to_json(key)}'} is taken to have begun with {to_json(value)}"
        for key, value in started_as[:3]
    ]
    more = len(started_as) - len(told)
    started = ("; ".join([*told, *([f"and {more} more keys likewise"] if more else [])]),) if told else ()
    came = (f"{outside} of the values that were read came from outside of this history",) if outside else ()
    return (*started, *came)


def not_applicable(problem: NotApplicable, history: History, **about: str) -> Undecided:
    """Nobody can say who read from whom; the reason names the operations that make it so."""
    named = "".join(f"\n  {operation}" for operation in problem.operations)
    return undecided_on(history, f"not applicable: {problem}{named}", **about)


def minimal_anomaly(traced: ReadsFrom, involved: Iterable[int], find: Find) -> Anomaly:
    """The anomaly as the fewest operations show it: no operation can be left out without its ceasing to be of its kind.

    A part of the history holds with every read the write that was read, so that no read of it returns what nobody there
    wrote. Of what `find` finds in the part, only the kind of the whole counts. The anomaly is that of the part, with the part
    as its history.

    Args:
        traced: the history, which shows the anomaly.
        involved: transactions that show it by themselves; those from outside do not matter.
        find: finds it.
    """
    parts = Parts(traced)
    chosen = frozenset(parts.invocations[each] for each in involved) - {OUTSIDE}
    found = parts.find_in(parts.closed(chosen), find)
    if found is None:
        found = find(traced)
        chosen = frozenset(parts.invocations) - {OUTSIDE}
    if found is None:
        raise ValueError("a history that shows no anomaly has no part that does")
    shown, smaller = found, parts.smaller(chosen)
    while (part := next(smaller, None)) is not None:
        again = parts.find_in(parts.closed(part), find)
        if again is not None and again.kind == shown.kind:
            chosen, shown, smaller = part, again, parts.smaller(part)
    return replace(shown, history=parts.history(parts.closed(chosen)))


def with_its_history(traced: ReadsFrom, anomaly: Anomaly) -> Anomaly:
    """The anomaly with a history of its operations, and of all that they read from."""
    parts = Parts(traced)
    return replace(anomaly, history=parts.history(parts.closed([each.invocation for each in anomaly.operations])))


class Parts:
    """Parts of a history in which every read has its write; operations go by the index of the event that began them."""

    def __init__(self, traced: ReadsFrom) -> None:
        self._traced = traced
        self.invocations: list[int] = traced.invocations.tolist()
        self._rows = {invocation: row for row, invocation in enumerate(self.invocations)}
        self._sources: dict[int, set[int]] = {}
        for reader, _, source in traced.reads.tolist():
            if source != INITIAL and self.invocations[source] != OUTSIDE:
                self._sources.setdefault(self.invocations[reader], set()).add(self.invocations[source])
        for oddity in traced.oddities:
            if oddity.writer is not None:
                self._sources.setdefault(self.invocations[oddity.reader], set()).add(oddity.writer.invocation)

    def closed(self, chosen: Collection[int]) -> frozenset[int]:
        """With all that these read from, and what that read from, and so on."""
        todo, found = list(chosen), set(chosen)
        while todo:
            new = self._sources.get(todo.pop(), set()) - found
            found |= new
            todo += new
        return frozenset(found)

    def smaller(self, chosen: Collection[int]) -> Iterator[frozenset[int]]:
        """What is left without one of them: with what it read from, and without that where nobody else read it."""
        whole = self.closed(chosen)
        for each in sorted(chosen):
            rest = frozenset(chosen) - {each}
            for part in (rest, rest | self._sources.get(each, set())):
                if self.closed(part) < whole:
                    yield part

    def history(self, chosen: Collection[int]) -> History:
        """The events of these operations."""
        history = self._traced.history
        pairing = history.pairing
        inside = np.isin(history.columns.index[pairing.invocation], list(chosen))
        rows = np.concatenate((pairing.invocation[inside], pairing.completion[inside]))
        return history.at_rows(rows[rows != ABSENT].tolist())

    def find_in(self, chosen: Collection[int], find: Find) -> Anomaly | None:
        """What is found in a part, None also where a read of it would have lost its write."""
        rows = [self._rows[each] for each in chosen if each in self._rows]  # one that failed took no part
        part = part_of(self._traced, np.array(rows, dtype=np.int64))
        return None if part is None else find(part)


def operations_of(traced: ReadsFrom, transactions: Iterable[int]) -> tuple[Operation, ...]:
    """The operations of these transactions, in the order in which they began; what came from outside is none."""
    numbers = traced.numbers[sorted({*transactions})]
    return operations_at(traced.history, numbers[numbers >= 0])


class Hop(NamedTuple):
    """One transaction before another; a run of steps in one session, or in real time, is one hop.

    Attributes:
        why: so, wr, rw, rb, conflict (a write before the one that a read returned), or a guarantee of sessions.
        read: the read that is the reason, as a row of `ReadsFrom.reads`; -1 where none is.
        support: of a conflict, how the write that was passed over came into the past of the reader.
    """

    before: int
    after: int
    why: str
    read: int = -1
    support: tuple[Hop, ...] = ()


def rows_of(traced: ReadsFrom, hops: Sequence[Hop], read: int = -1) -> list[int]:
    """The transactions that these hops, their reads and one more read are about."""
    reads = [each for each in (read, *(hop.read for hop in hops)) if each >= 0]
    ends = {row for hop in hops for row in (hop.before, hop.after)}
    return sorted(ends.union(*traced.reads[reads][:, (0, 2)].tolist()) - {INITIAL})


class Naming:
    """Names of transactions, of keys and of sessions; operations go by the number of the event that began them."""

    def __init__(self, traced: ReadsFrom) -> None:
        self.traced = traced

    def node(self, row: int) -> Any:
        """The invocation index of a transaction; a name of its own for one from outside."""
        if self.traced.numbers[row] < 0:
            return f"outside {row - int((self.traced.numbers >= 0).sum()) + 1}"
        return int(self.traced.invocations[row])

    def name(self, row: int) -> str:
        """What sentences call a transaction."""
        node = self.node(row)
        return f"a write outside of this history ({node})" if isinstance(node, str) else f"#{node}"

    def key(self, read: int) -> str:
        """` of key "x"`, of a row of the reads; nothing where there is only one."""
        key = self.traced.keys[int(self.traced.reads[read, 1])]
        return "" if key is None else f" of key {to_json(key)}"

    def session(self, row: int) -> str:
        """The session of a transaction."""
        return to_json(self.traced.sessions[int(self.traced.session[row])])

    def follows(self, before: int, after: int) -> str:
        """That one transaction comes after another in their session."""
        return f"{self.name(after)} comes after {self.name(before)} in session {self.session(after)}"

    def returned(self, before: int, after: int, read: int) -> str:
        """That a read of one transaction returned what another wrote."""
        return f"{self.name(after)} read the value{self.key(read)} that {self.name(before)} wrote"

    def introduction(self, rows: Sequence[int]) -> list[str]:
        """How a story begins: what these transactions are, and why those count that nobody completed."""
        pending = (row for row in rows if self.traced.numbers[row] >= 0 and not self.traced.is_definite[row])
        return [
            *(f"#{each.invocation} is {each}" for each in operations_of(self.traced, rows)),
            *(f"{self.name(row)} was not completed; it did take effect, since its value was read" for row in pending),
        ]

    def anomaly(self, kind: str, rows: Sequence[int], lines: Iterable[str], hops: Iterable[tuple[Hop, str]]) -> Anomaly:
        """These transactions, introduced, and what is said of them; each hop of its graph comes with its reason."""
        edges = tuple(Edge(self.node(hop.before), self.node(hop.after), hop.why, why) for hop, why in hops)
        return Anomaly(kind, (*self.introduction(rows), *lines), operations_of(self.traced, rows), edges=edges)


def proven(traced: ReadsFrom, upheld: Upheld) -> Verdict:
    """The verdict, unless nobody was told a value, so that nothing could have been wrong."""
    if np.any(traced.is_definite[traced.reads[:, 0]]):
        return upheld
    return vacuous(upheld, why_nothing_is_proven(traced.history.operations))


def why_nothing_is_proven(operations: Sequence[Operation]) -> str:
    """What was missing, where nothing that was observed could have been wrong."""
    outcomes_of = Counter(operation.outcome for operation in operations)
    number = "the only operation" if len(operations) == 1 else f"none of the {len(operations)} operations"
    if outcomes_of[Kind.OK]:
        missing = "nobody read anything, so no answer could have been wrong"
    elif not operations:
        missing = "there is no operation"
    elif outcomes_of[Kind.FAIL]:
        missing = f"{number} {'failed' if len(operations) == 1 else 'succeeded'}"
    else:
        missing = f"{number} got {'no' if len(operations) == 1 else 'an'} answer"
    return f"nothing was proven: {missing}"


def vacuous(upheld: Upheld, reason: str) -> Undecided:
    """What becomes of a verdict that could have been no other one."""
    return Undecided(reason, is_vacuous=True, **finding_of(upheld))
