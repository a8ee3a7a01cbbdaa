"""The sentences of an explanation. Each states something that a reader can find in the listed transactions."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Sequence
from typing import Final

import numpy as np

from ....histories.queries import QUERIES
from ....histories.text import escape
from ....histories.values import same, to_json
from ...abbreviation import abbreviate
from ...minimal import only_numbers
from ...operation_table import align, format_places
from ..reference.dependencies import Cycle, Dependency, WriteOrder
from ..reference.reads import Observations, ReadAnomaly
from ..table import APPEND, FAIL, INFO, OK, READ_LIST
from .counterexample import Counterexample

STEPS_LISTED_MAX: Final = 4
"""Of a longer transaction, only the steps on the keys of the anomaly are listed."""
VALUE_WIDTH_MAX: Final = 32
UNLISTED_WRITES_MAX: Final = 5


class Sentences:
    """Describes a counterexample. The transactions in `order` are called T1, T2 and so on."""

    def __init__(self, example: Counterexample, observed: Observations, order: Sequence[int]) -> None:
        self.example, self.observed = example, observed
        self.name = {number: f"T{at}" for at, number in enumerate(order, 1)}
        self._focus: dict[int, list[str]] = {}
        for step in example.table.is_write.nonzero()[0].tolist():
            self._focus.setdefault(observed.key[step], []).append(to_json(example.steps[step][2]))

    def transactions(self, keys: Collection[int], count_max: int) -> list[str]:
        """Return two lines for each transaction: where it is in the input, and its steps."""
        numbers = [*self.name][:count_max]
        operations = [self.example.operations[number] for number in numbers]
        places = format_places(
            [(each.invocation, each.completion) for each in operations], self.example.encoding.history
        )
        rows = [
            (
                self.name[number],
                f"process {escape(str(each.process))}",
                "" if each.node is None else f"node {escape(each.node)}",
                "" if each.key is None else f"key {abbreviate(each.key)}",
                {FAIL: "failed", INFO: "indeterminate"}.get(self.observed.outcome[number], ""),
                place,
            )
            for number, each, place in zip(numbers, operations, places, strict=True)
        ]
        lines = [
            line
            for number, row in zip(numbers, align(rows), strict=True)
            for line in (row, f"      {self._steps(number, keys)}")
        ]
        return lines + [f"  and {len(self.name) - count_max:,} more"] * (len(self.name) > count_max)

    def unlisted_writes(self, keys: Collection[int], count_max: int) -> list[str]:
        """Return a line for each value that `transactions` shows being read and that another transaction wrote."""
        listed = (step for number in [*self.name][:count_max] for step in self._listed_steps(number, keys))
        writes = list({to_json(each): each for step in listed for each in self.example.unlisted_writes(step)}.values())
        history, lines = self.example.encoding.history, []
        for (action, key, value), number in writes[:UNLISTED_WRITES_MAX]:
            (writer,) = only_numbers(history, np.array([number])).operations
            (place,) = format_places([(writer.invocation, writer.completion)], history)
            call = f"{action}({abbreviate(key)}, {abbreviate(value, width_max=VALUE_WIDTH_MAX)})"
            lines.append(f"{call} of process {escape(str(writer.process))}, {place}")
        omitted = len(writes) - len(lines)
        return [*lines, f"and {omitted:,} more"] if omitted else lines

    def _listed_steps(self, number: int, keys: Collection[int]) -> list[int]:
        steps = self.example.table.steps(number)
        return [step for step in steps if len(steps) <= STEPS_LISTED_MAX or self.observed.key[step] in keys]

    def _steps(self, number: int, keys: Collection[int]) -> str:
        listed, parts = {*self._listed_steps(number, keys)}, list[str]()
        for action, members in self.example.statements(number):
            step, shown = members[0], [each for each in members if each in listed]
            if not shown:
                parts += ["..."] * (parts[-1:] != ["..."])
            elif action in QUERIES:
                rows = [*map(self._row, shown), *["..."] * (len(shown) < len(members))]
                parts.append(f"{action}({', '.join(rows)})")
            elif action != "r":
                parts.append(f"{action}({self._key(step)}, {self._value(step)})")
            else:
                parts.append(
                    f"r({self._key(step)}) -> {self._value(step) if self.observed.outcome[number] == OK else '?'}"
                )
        return ", ".join(parts)

    def _row(self, step: int) -> str:
        if self.observed.outcome[self.observed.owner[step]] != OK:
            return f"{self._key(step)} -> ?"
        return f"{self._key(step)} -> {'absent' if self.example.steps[step][2] is None else self._value(step)}"

    def _is_absent(self, step: int) -> bool:
        return self.example.encoding.is_query(self.example.origin[step]) and self.example.steps[step][2] is None

    def read_anomaly(self, anomaly: ReadAnomaly) -> str:
        step, who, value = anomaly.read, self._who, self._value
        read = self._read(step)
        match anomaly.kind, anomaly.others:
            case "lost-commit", [write]:
                return f"Lost commit: {self._write(write)} was committed, but at the end {read}."
            case "lost-commit", [write, older]:
                return f"Lost commit: {self._write(write)} was committed after {self._write(older)}, but at the end {read}."
            case "surviving-abort", [write]:
                return f"Surviving abort: {who(write)} failed, but at the end {read}, which shows {self._write(write)}."
            case "duplicate-element", [write]:
                return f"Duplicate element: {read}, which has {self._write(write)} more than once."
            case "G1a", [write]:
                return f"Aborted read (G1a): {read}, which shows {self._write(write)}, but {who(write)} failed."
            case "G1b", [write, final]:
                return f"Intermediate read (G1b): {read}, which shows {self._write(write)} but not its later {self._write(final, bare=True)}."
            case "own-future-read", [write]:
                return f"Future read: {read} before its own {self._write(write, bare=True)}."
            case "internal-read", [write, *_]:
                return f"Internal inconsistency: {read} after its own {self._write(write, bare=True)}."
            case "incompatible-order", [element, expected, other]:
                return f"Incompatible order: {read} and {self._read(other)}, so they disagree on whether {self._write(element)} or {self._write(expected)} came first."
            case "incompatible-order", [element, expected]:
                return f"Incompatible order: {read}, but {who(element)} appended {value(expected)} before {value(element)}."
        if self.example.table.kind[step] != READ_LIST:
            return f"Thin-air read: {read}, but no transaction wrote that value to this key."
        initial = self.example.initial(step) or ()
        if not same((self.example.steps[step][2] or ())[: len(initial)], initial):
            return f"Thin-air read: {read}, which does not begin with the initial value {abbreviate(initial)}."
        element = self.example.unwritten_element(step)
        self._focus[self.observed.key[step]] = [to_json(element)]
        return f"Thin-air read: {self._read(step)}, but no transaction appended {abbreviate(element)} to this key."

    def edge(self, edge: Dependency) -> str:
        """Return an edge with its justification."""
        return f"{self.name[edge.before]} -{edge.kind}-> {self.name[edge.after]}: {self._reason(edge)}."

    def _reason(self, edge: Dependency) -> str:
        before, after, read, order = self.name[edge.before], self.name[edge.after], edge.read, edge.order
        if read is not None:
            write = self._write(self._last_write(read.key, edge.before if edge.kind == "wr" else edge.after))
            if edge.kind == "wr":
                return f"{self._read(read.step)}, which shows {write}"
            if self._is_absent(read.step):
                return f"{self._read(read.step)}, which {write} added"
            if read.step in self.observed.lists:
                return f"{self._read(read.step)}, which lacks {write}"
            return f"{self._read(read.step)}, {'which' if order else 'the initial value, which'} {write} replaced"
        if order is not None and order.shown is not None:
            step, earlier, later = order.shown
            relation = "before" if later in self.observed.sources[step] else "but not yet"
            return f"{self._read(step)}, which has {self._write(earlier)} {relation} {self._write(later)}"
        if order is not None:
            return self._precedence(order)
        if edge.kind == "realtime":
            return f"{before} completed before {after} was invoked"
        operation = self.example.operations[edge.before]
        noun = "process" if operation.session == operation.process else "session"
        return f"{noun} {escape(str(operation.session))} ran {before} before {after}"

    def inferred_order(self, order: WriteOrder) -> str:
        """Return why one write precedes another."""
        first, *rest = order.otherwise
        if first.kind == "ww" and len(rest) == 1 and rest[0].order is None and first.before == order.later:
            return f"{self._precedence(order)}, because {self._reason(rest[0])}."
        assumed = (
            each.order for each in order.otherwise if each.order and not (each.order.shown or each.order.otherwise)
        )
        cases = [
            self._precedence(each)
            for each in assumed
            if (each.key, each.later, each.earlier) != (order.key, order.earlier, order.later)
        ]
        condition = f"If {' and '.join(cases)}, then " if cases else ""
        return f"{condition}{self._precedence(order)}, or there would be the cycle {self._path(order.otherwise)}."

    def commits(self) -> Iterator[str]:
        """Yield why each indeterminate transaction must have committed."""
        for number, name in self.name.items():
            if self.observed.outcome[number] == INFO and number in self.observed.committed:
                yield f"{name} committed, because {self.name[self.observed.observer[number]]} read one of its writes."

    def _path(self, edges: Cycle) -> str:
        text = self.name[edges[0].before]
        for edge in edges:
            key = "" if edge.key is None else f"({self._key(self.observed.key.index(edge.key))})"
            text += f" -{edge.kind}{key}-> {self.name[edge.after]}"
        return text

    def _precedence(self, order: WriteOrder) -> str:
        earlier, later = (self._last_write(order.key, each) for each in (order.earlier, order.later))
        return f"{self._write(earlier)} to key {self._key(earlier)} precedes {self._write(later)}"

    def _last_write(self, key: int, writer: int) -> int:
        return self.observed.writes[key][writer][-1]

    def _read(self, step: int) -> str:
        if self._is_absent(step):
            return f"a query of {self._who(step)} did not return key {self._key(step)}"
        return f"{self._who(step)} read {self._value(step)} from key {self._key(step)}"

    def _write(self, step: int, *, bare: bool = False) -> str:
        noun = f"{'append' if self.example.table.kind[step] == APPEND else 'write'} of {self._value(step)}"
        if self.example.encoding.accesses and self.example.steps[step][2] is None:
            noun = "removal of the row"
        return noun if bare else f"{self._who(step)}'s {noun}"

    def _who(self, step: int) -> str:
        return self.name[self.observed.owner[step]]

    def _key(self, step: int) -> str:
        return abbreviate(self.example.steps[step][1])

    def _value(self, step: int) -> str:
        return abbreviate(
            self.example.steps[step][2], self._focus.get(self.observed.key[step], ()), width_max=VALUE_WIDTH_MAX
        )
