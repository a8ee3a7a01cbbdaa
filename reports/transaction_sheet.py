"""The timeline of transactions, which are too long for a column each. Their lines are on the left, and the text wraps.

event  process
    0        0  ┏   T1 r("x"), append("y", 1)
    1        1  ┃┌  r("y")
    2        0  ┗│  T1 ok r("x") -> [1,2]
    3        1   └  fail "conflict"
"""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from functools import partial
from itertools import count
from typing import Final

from rich.cells import cell_len, set_cell_size
from rich.text import Text

from ..checkers.abbreviation import abbreviate
from ..histories.event import RETRIES, Event, Kind, Operation
from ..histories.values import to_json
from .columns import Owners
from .faults import ShownFault
from .sheet import HEAVY, LIGHT, OPEN, TEXT_MIN, Sheet
from .text import cell_text, truncate, width_of
from .transactions import READS, format_micro_operation, micro_operations, written_values

LANES_MAX: Final = 12
"""The number of concurrent transactions that get a line. Those of the anomaly always get one."""
EVENT_LINES_MAX: Final = 4
PROCESS_WIDTH_MAX: Final = 12
VALUE_WIDTH_MAX: Final = 24


class TransactionSheet(Sheet):
    """Gives each open transaction a lane that is one character wide. `names` has T1, T2 and so on by invocation."""

    def __init__(
        self,
        owners: Owners,
        marked: frozenset[int],
        shown: Sequence[Event],
        faults: Sequence[ShownFault],
        width: int,
        *,
        names: Mapping[int, str],
    ) -> None:
        super().__init__({}, marked, shown, faults, width)
        self._transactions, self._names = owners, names
        operations = {owners[each.index].invocation: owners[each.index] for each in shown if each.index in owners}
        self._lanes = _assign_lanes([operations[each] for each in sorted(operations)], marked)
        self._in_lane: list[Operation | None] = [None] * (max(self._lanes.values(), default=0) + 1)
        self._process_width = max(map(width_of, ["process", *map(_process, operations.values())]))
        self._written = written_values(each for each in operations.values() if each.invocation in marked)
        if len(self._margin(None)) > width // 2:  # the text matters more than the times
            self._time_width = 0

    def heading(self) -> Text:
        return Text(str(self._gutter("event", "time")) + "process".rjust(self._process_width), style="bold")

    def line(self, event: Event) -> Text:
        owner = self._transactions.get(event.index)
        if owner is None:
            return super().line(event)
        self._pass(event, begins=True)
        line, style = self._margin(event), self._style(owner)
        self._pass(event, begins=False)
        first, *others = _wrap(self._phrases(event, owner), max(self._width - line.cell_len, TEXT_MIN))
        return Text("\n").join(
            [line.append(first, style), *(self._margin(None).append(each, style) for each in others)]
        )

    def end(self) -> Text | None:
        lanes = "".join(OPEN if each else " " for each in self._in_lane)
        return self._gutter("", "").append(f"{'':{self._process_width}}  {lanes}  pending") if lanes.strip() else None

    def _pass(self, event: Event, *, begins: bool) -> None:
        super()._pass(event, begins=begins)
        owner = self._transactions.get(event.index)
        if (
            owner
            and owner.invocation in self._lanes
            and event.index == (owner.invocation if begins else owner.completion)
        ):
            self._in_lane[self._lanes[owner.invocation]] = owner if begins else None

    def _margin(self, event: Event | None) -> Text:
        """Return everything to the left of an event's text, or of a continuation line."""
        line = self._event_gutter(event) if event else self._gutter("", "")
        process = _process(self._transactions[event.index]) if event else ""
        line.append(" " * (self._process_width - width_of(process)) + f"{process}  ")
        for each in self._in_lane:
            if each is None:
                line.append(" ")
                continue
            begin, through, end = HEAVY if each.invocation in self._marked else LIGHT
            ends = {each.invocation: begin, each.completion: OPEN if each.is_pending else end}
            line.append(ends.get(event.index, through) if event else through, self._style(each))
        return line.append("  ")

    def _style(self, operation: Operation) -> str:
        return "bold red" if operation.invocation in self._marked else ""

    def _phrases(self, event: Event, owner: Operation) -> list[str]:
        """Return the parts of an event's text. An ok completion lists only its reads."""
        name = self._names.get(owner.invocation, "")
        if event.process == RETRIES:
            return [name, "retry" if event.node is None else f"retry to {event.node}"]
        if event.kind is Kind.INVOKE:
            return [name, "" if owner.key is None else f"key {abbreviate(owner.key)}:", *self._steps(event)]
        details = self._steps(event) if event.kind is Kind.OK else [] if event.error is None else [to_json(event.error)]
        return [
            f"{name} {event.kind} {''.join(details[:1])}".strip(),
            *details[1:],
            f"from {event.node}" if event.node else "",
        ]

    def _steps(self, event: Event) -> list[str]:
        is_result, texts = event.kind is Kind.OK, []
        for step in micro_operations(event.value):
            if step[0] in READS or not is_result:
                shorten = partial(abbreviate, focus=self._written.get(to_json(step[1]), ()), width_max=VALUE_WIDTH_MAX)
                texts.append(format_micro_operation(step, has_result=is_result, format_value=shorten))
        return [*(f"{each}," for each in texts[:-1]), *texts[-1:]]


def _process(operation: Operation) -> str:
    return truncate(cell_text(str(operation.process)), PROCESS_WIDTH_MAX)


def _assign_lanes(operations: Sequence[Operation], marked: frozenset[int]) -> dict[int, int]:
    """Return the leftmost free lane for each operation, by invocation."""
    lanes, busy_until = dict[int, int](), dict[int, float]()
    for each in operations:
        lane = next(lane for lane in count() if busy_until.get(lane, -1) < each.invocation)
        if lane < LANES_MAX or each.invocation in marked:
            lanes[each.invocation], busy_until[lane] = lane, each.completion or float("inf")
    return lanes


def _wrap(phrases: Sequence[str], width: int) -> list[str]:
    """Fill lines with whole phrases, indenting all but the first line. What does not fit ends in an ellipsis."""
    lines: list[str] = []
    for phrase in map(cell_text, filter(None, phrases)):
        if lines and (len(lines) == EVENT_LINES_MAX or cell_len(f"{lines[-1]} {phrase}") <= width):
            lines[-1] += f" {phrase}"
        else:
            lines.append(f"  {phrase}" if lines else phrase)
    return [line if cell_len(line) <= width else f"{set_cell_size(line, width - 1)}…" for line in lines] or ["(empty)"]
