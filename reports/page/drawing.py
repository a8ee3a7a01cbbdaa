"""An exhibit as the data that a picture is drawn from: columns of small numbers, and tables of what they mean.

`model.js` unpacks it. Values are JSON in texts, so that a browser shows them as they were written, whatever their size.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Any

import numpy as np
import numpy.typing as npt

from ...histories.columns import ABSENT, CODES, Table
from ...histories.event import Kind
from ...histories.trace import TRANSPORT, Note
from ...histories.values import Value, thaw, to_json
from ..columns import RETRIES
from ..exhibit import Exhibit
from ..faults import faults_in
from .steps import Lanes, PageSteps
from .texts import visible


def drawing(exhibit: Exhibit) -> dict[str, Any]:
    """The data of a picture, ready for JSON."""
    return _Drawing(exhibit).told()


class _Drawing:
    """Everything has a lane, and the steps at which it begins and ends; -1 stands for what is not there."""

    def __init__(self, exhibit: Exhibit) -> None:
        self.exhibit, self.history = exhibit, exhibit.history
        self.lanes = Lanes(exhibit.history, exhibit.trace)
        self.steps = PageSteps(exhibit.history, exhibit.trace)
        self.texts = Table()

    def told(self) -> dict[str, Any]:
        times, index = self.steps.times, self.steps.index
        is_plain = not self.steps.notes and bool((index == np.arange(len(index))).all())
        return {
            "lanes": list(map(visible, self.lanes.names)),
            "nodes": self.lanes.nodes,
            "steps": len(index),
            "times": None if times is None else _differences(times),
            "events": None if is_plain else index.tolist(),
            "operations": self._operations(),
            "messages": self._messages(),
            "notes": self._notes(),
            "faults": self._faults(),
            "phases": [[visible(event.action), self._step(event.index)] for event in self.history.of("phases")],
            "texts": list(map(visible, self.texts.values)),
        }

    def _operations(self) -> dict[str, Any]:
        """The operations of clients, in the order in which they began: a column for each thing that is said about them."""
        columns, pairing = self.history.columns, self.history.pairing
        begins, has_end = pairing.invocation, pairing.completion != ABSENT
        ends = np.where(has_end, pairing.completion, begins)
        kind = np.where(has_end, columns.kind[ends], CODES[Kind.INVOKE])
        argument, result = self._argument_and_result(begins, ends, kind)
        node = np.where(columns.node[ends] == ABSENT, columns.node[begins], columns.node[ends])
        index, marked = columns.index[begins].tolist(), self.exhibit.marked
        errors = ((number, columns.errors.get(event)) for number, event in enumerate(columns.index[ends].tolist()))
        return {
            "lane": self.lanes.of_operation,
            "begin": _differences(self.steps.of_row[begins]),
            "span": np.where(has_end, self.steps.of_row[ends] - self.steps.of_row[begins], 0).tolist(),
            "outcome": kind.tolist(),
            "process": columns.process[begins].tolist(),
            "action": columns.action[begins].tolist(),
            "key": columns.key[begins].tolist(),
            "argument": argument.tolist(),
            "result": result.tolist(),
            "node": node.tolist() if (node != ABSENT).any() else None,
            "errors": {number: visible(to_json(error)) for number, error in errors if error is not None},
            "marked": [number for number, event in enumerate(index) if event in marked],
            "order": self._order(index),
            "processes": [visible(str(process)) for process in columns.processes],
            "actions": list(map(visible, columns.actions)),
            "values": [visible(to_json(value)) for value in columns.values],
            "nodes": list(map(visible, columns.nodes)),
        }

    def _order(self, index: Sequence[int]) -> list[int]:
        """The operations that explain each other in an order, and the one that fits nowhere after them: of the first anomaly."""
        anomalies = (told["anomaly"] for told in self.exhibit.verdicts)
        order: list[int] = next((anomaly["order"] for anomaly in anomalies if anomaly and anomaly.get("order")), [])
        numbers = {event: number for number, event in enumerate(index)} if order else {}
        return [numbers[event] for event in order if event in numbers]

    def _argument_and_result(
        self, begins: npt.NDArray[np.int64], ends: npt.NDArray[np.int64], kind: npt.NDArray[np.int8]
    ) -> tuple[npt.NDArray[np.int32], npt.NDArray[np.int32]]:
        """What was asked with, and what came back; a request that is only confirmed has no result of its own."""
        columns = self.history.columns
        nulls = [code for code, value in enumerate(columns.values) if value is None]
        argument, result = columns.value[begins], columns.value[ends]
        argument = np.where(np.isin(argument, nulls), ABSENT, argument)
        is_confirmed = (argument != ABSENT) & ((result == argument) | np.isin(result, nulls))
        return argument, np.where(is_confirmed | (kind != CODES[Kind.OK]), ABSENT, result)

    def _messages(self) -> list[list[int]]:
        """From which lane, to which, sent and arrived at which steps, type, body, and why it was lost."""
        sent: dict[Value, list[int]] = {}
        copies: list[list[int]] = []
        for step, note in self.steps.notes:
            match note.kind, note.facts:
                case "send", (number, to, name, body):
                    ends = self.lanes.of(note.node), self.lanes.of(str(to))
                    sent[number] = [*ends, step, ABSENT, self.texts.code(name), self.texts.code(_body(body)), ABSENT]
                case "deliver", (number, *_) if number in sent:
                    if sent[number][3] != ABSENT:
                        copies.append([*sent[number]])
                    sent[number][3] = step
                case "drop", (number, _, why) if number in sent:
                    sent[number][6] = self.texts.code(str(why))
        return [*sent.values(), *copies]

    def _notes(self) -> list[list[int]]:
        """What nodes noted, started and crashed: step, lane, kind, text, and whether the anomaly is about it."""
        facts = set(map(_identity, self.exhibit.facts))
        return [
            [
                step,
                self.lanes.of(note.node),
                self.texts.code(note.kind),
                self.texts.code(str(note).removeprefix(f"{note.node} ")),
                int(_identity(note) in facts),
            ]
            for step, note in self.steps.notes
            if note.kind not in TRANSPORT
        ]

    def _faults(self) -> list[list[Any]]:
        """The name of each fault, the steps of its begin and its end, and the lanes that it hit; none: all."""
        others = [event for event in self.history.nemesis() if event.process not in {"phases", RETRIES}]
        last = len(self.steps.index) - 1
        return [
            [
                visible(fault.name),
                self._step(fault.begin),
                last if fault.lasts else ABSENT if fault.end is None else self._step(fault.end),
                [lane for lane in map(self.lanes.of, fault.nodes) if lane != ABSENT],
            ]
            for fault in faults_in(others)
        ]

    def _step(self, index: int) -> int:
        """The step of the event with this index."""
        return int(self.steps.of_row[np.searchsorted(self.history.columns.index, index)])


def _differences(numbers: npt.NDArray[np.int64]) -> Sequence[int]:
    """The first number, then how much each is more than the one before it: shorter than the numbers themselves."""
    told: list[int] = np.diff(numbers, prepend=0).tolist()
    return told


def _body(body: Value) -> str:
    """A message without its type, which is said beside it."""
    told = thaw(body)
    return to_json({name: value for name, value in told.items() if name != "type"} if isinstance(told, dict) else told)


def _identity(note: Note) -> tuple[int, str, str, str]:
    """What tells a note from others; facts that were kept as JSON are lists."""
    return note.time, note.node, note.kind, to_json(note.facts)
