"""The data of a diagram: columns of small integers, with tables that decode them.

`model.js` unpacks it. Values are JSON strings, so that a browser shows them exactly, even very large numbers.
"""

from __future__ import annotations

from collections.abc import Sequence
from contextlib import suppress
from typing import Any, Final

import msgspec
import numpy as np
import numpy.typing as npt

from ...harness.services.machines.observer import PropertyResult
from ...histories.columnar.columns import ABSENT, CODES, Table
from ...histories.event import RETRIES, Kind
from ...histories.steps import StepRecord
from ...histories.trace import OUTPUT, PROPERTY, Note, Trace
from ...histories.values import Value, thaw, to_json
from ..faults import faults_in
from ..inputs import ReportInput, cited_notes
from ..services.traffic import readable_trace
from ..step_terms import is_adapter_call
from ..transactions import format_micro_operation, has_only_transactions, micro_operations
from .debugger import debugger_data
from .escaping import visible
from .recorded_steps import RecordedSteps
from .services import client_names
from .steps import Lanes, PageSteps

PHASE_LABELS: Final = {
    "storm": "faults begin",
    "heal": "faults end",
    "quiet": "requests end",
    "final": "final reads",
    "probes": "final writes",
}
"""The label for the start of each phase. The diagram has less room than the terminal's timeline."""


def drawing(report_input: ReportInput) -> dict[str, Any]:
    """Return the data of a diagram as JSON values."""
    return _Drawing(report_input).to_json()


class _Drawing:
    """Builds the data. Each item has a lane, a start step and an end step (see `steps.py`); -1 means absent."""

    def __init__(self, report_input: ReportInput) -> None:
        self.report_input, self.history = report_input, report_input.history
        self.record = report_input.steps or StepRecord()
        addresses = (step.node for step in self.record.steps if step.node)
        printed = (each for each in report_input.account if each.kind == "output" and each.is_marked)
        self.cited_lines = [Note(each.time_ns, each.machine, OUTPUT, (each.text,)) for each in printed]
        self.cited = {_identity(note): note for note in (*report_input.facts, *self.cited_lines)}
        self.cited_times = {note.time for note in self.cited.values()}
        trace = readable_trace(report_input.trace) if report_input.account else report_input.trace
        if not self.record.steps:  # they refer to notes by their position
            trace = self._add_cited_notes(trace)
        self.lanes = Lanes(self.history, trace, is_live=report_input.is_live, others=addresses)
        self.recorded = RecordedSteps(self.history, trace, self.record) if self.record.steps else None
        self.steps = self.recorded or PageSteps(self.history, trace)
        self.notes = [(step, note) for step, note in self.steps.notes if self._is_drawn(note)]
        self.texts = Table()

    def _is_cited(self, note: Note) -> bool:
        return note.time in self.cited_times and _identity(note) in self.cited

    def _is_drawn(self, note: Note) -> bool:
        is_plumbing = note.is_transport or (self.recorded is not None and is_adapter_call(note))
        return not is_plumbing or self._is_cited(note)

    def _add_cited_notes(self, trace: Trace) -> Trace:
        """Return the trace with the cited notes that it lacks: printed lines, or notes that only the verdict has."""
        present = {_identity(note) for note in trace if note.time in self.cited_times}
        missing = [note for identity, note in self.cited.items() if identity not in present]
        if not missing:
            return trace
        return Trace(sorted([*trace, *missing], key=lambda note: note.time), nodes=trace.nodes)

    def to_json(self) -> dict[str, Any]:
        times, index = self.steps.times, self.steps.index
        report_input = self.report_input
        is_plain = not self.steps.notes and bool((index == np.arange(len(index))).all())
        return {
            "lanes": list(map(visible, self.lanes.names)),
            "nodes": self.lanes.nodes,
            "steps": len(index),
            "times": None if times is None else _delta_encode(times),
            # The unit is that of the rest of the case. Only the explanations of simulated nodes have milliseconds.
            "inSeconds": report_input.origin is None or report_input.is_service or report_input.is_live,
            "events": None if is_plain else index.tolist(),
            "operations": self._operations(),
            "messages": self._recorded_messages(self.recorded) if self.recorded else self._messages(),
            "notes": self._notes(),
            "violation": self._violation(),
            "faults": self._faults(),
            "phases": [
                [visible(PHASE_LABELS.get(event.action, event.action)), self._step(event.index)]
                for event in self.history.of("phases")
            ],
            "texts": list(map(visible, self.texts.values)),
            "record": self.recorded and debugger_data(self.report_input, self.record, self.recorded.first, self.lanes),
        }

    def _operations(self) -> dict[str, Any]:
        """Return the client operations in invocation order, as one column per attribute."""
        columns, pairing = self.history.columns, self.history.pairing
        begins, has_end = pairing.invocation, pairing.completion != ABSENT
        ends = np.where(has_end, pairing.completion, begins)
        kind = np.where(has_end, columns.kind[ends], CODES[Kind.INVOKE])
        argument, result = self._argument_and_result(begins, ends, kind)
        node = np.where(columns.node[ends] == ABSENT, columns.node[begins], columns.node[ends])
        index, marked = columns.index[begins].tolist(), self.report_input.marked
        errors = ((number, columns.errors.get(event)) for number, event in enumerate(columns.index[ends].tolist()))
        are_transactions, names = has_only_transactions(self.history), self.report_input.transaction_names
        values = [] if are_transactions else [*map(to_json, columns.values)]
        key = columns.key[begins]
        clients = client_names(self.report_input)
        if are_transactions:
            key, argument, values = self._transactions(key, argument, columns.value[ends], kind == CODES[Kind.OK])
            result = np.full_like(result, ABSENT)
        return {
            "areTransactions": are_transactions,
            "names": {number: names[event] for number, event in enumerate(index) if event in names},
            "lane": self.lanes.of_operation,
            "begin": _delta_encode(self.steps.of_row[begins]),
            "span": np.where(has_end, self.steps.of_row[ends] - self.steps.of_row[begins], 0).tolist(),
            "outcome": kind.tolist(),
            "process": columns.process[begins].tolist(),
            "action": columns.action[begins].tolist(),
            "key": key.tolist(),
            "argument": argument.tolist(),
            "result": result.tolist(),
            "node": node.tolist() if (node != ABSENT).any() else None,
            "errors": {number: visible(to_json(error)) for number, error in errors if error is not None},
            "marked": [number for number, event in enumerate(index) if event in marked],
            "order": self._order(index),
            "processes": [visible(str(process)) for process in columns.processes],
            "clients": [visible(clients.get(process, "")) for process in columns.processes] if clients else None,
            "actions": list(map(visible, columns.actions)),
            "values": list(map(visible, values)),
            "nodes": list(map(visible, columns.nodes)),
        }

    def _transactions(
        self,
        key: npt.NDArray[np.int32],
        argument: npt.NDArray[np.int32],
        result: npt.NDArray[np.int32],
        is_ok: npt.NDArray[np.bool_],
    ) -> tuple[npt.NDArray[np.int32], npt.NDArray[np.int32], list[str]]:
        """Return new key and argument columns, and their texts. An argument includes the results of its reads."""
        values, table, texts = [*self.history.columns.values, None], Table(absent=None), []
        for asked, returned in zip(argument.tolist(), np.where(is_ok, result, ABSENT).tolist(), strict=True):
            results = micro_operations(values[returned])
            steps = results or micro_operations(values[asked])
            texts.append(", ".join(format_micro_operation(step, has_result=bool(results)) for step in steps))
        keys = [None if code == ABSENT else to_json(values[code]) for code in key.tolist()]
        return table.codes(keys), table.codes(texts), table.values

    def _order(self, index: Sequence[int]) -> list[int]:
        """Return the partial linearization of the first anomaly, followed by the operation that cannot extend it."""
        anomalies = (verdict["anomaly"] for verdict in self.report_input.verdicts)
        order: list[int] = next((anomaly["order"] for anomaly in anomalies if anomaly and anomaly.get("order")), [])
        numbers = {event: number for number, event in enumerate(index)} if order else {}
        return [numbers[event] for event in order if event in numbers]

    def _argument_and_result(
        self, begins: npt.NDArray[np.int64], ends: npt.NDArray[np.int64], kind: npt.NDArray[np.int8]
    ) -> tuple[npt.NDArray[np.int32], npt.NDArray[np.int32]]:
        """Return the argument and result columns. A completion that only echoes the argument has no result."""
        columns = self.history.columns
        nulls = [code for code, value in enumerate(columns.values) if value is None]
        argument, result = columns.value[begins], columns.value[ends]
        argument = np.where(np.isin(argument, nulls), ABSENT, argument)
        is_echo = (argument != ABSENT) & ((result == argument) | np.isin(result, nulls))
        return argument, np.where(is_echo | (kind != CODES[Kind.OK]), ABSENT, result)

    def _messages(self) -> list[list[int]]:
        """Return, for each message: source lane, target lane, send step, delivery step, type, body and drop reason."""
        sent: dict[Value, list[int]] = {}
        copies: list[list[int]] = []
        for step, note in self.steps.notes:
            match note.kind if note.is_transport else "", note.facts:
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

    def _recorded_messages(self, positions: RecordedSteps) -> list[list[int]]:
        """Return the messages that entered the network as `_messages` does, each with the number of its sending call."""
        rows = []
        for message in self.record.messages:
            if message.left is None:
                continue
            ends = self.lanes.of(message.sender), self.lanes.of(message.to)
            texts = self.texts.code(message.kind), self.texts.code(message.text)
            reason = self.texts.code(message.reason or "dropped") if message.fate == "dropped" else ABSENT
            arrivals = [positions.first[number] for number in message.deliveries] or [ABSENT]
            rows += [[*ends, positions.last[message.left], each, *texts, reason, message.step] for each in arrivals]
        return rows

    def _notes(self) -> list[list[int]]:
        """Return, for each node note: step, lane, kind, text and whether the anomaly refers to it."""
        return [
            [step, self.lanes.of(note.node), *map(self.texts.code, _label_and_text(note)), int(self._is_cited(note))]
            for step, note in self.notes
        ]

    def _violation(self) -> tuple[str, int] | None:
        """Return the item at which the first anomaly shows: "operations" or "notes", and its position among them.

        That is the operation that no order explains, or else the last one of the cycle, or else the last cited item.
        If the anomaly cites nothing, it is "end", for the end of the history. Without an anomaly, it is None.
        """
        verdicts = sorted(self.report_input.claim_verdicts, key=lambda verdict: verdict["verdict"] != "refuted")
        anomaly = next((verdict["anomaly"] for verdict in verdicts if verdict["anomaly"]), None)
        if anomaly is None:
            return None
        notes = cited_notes(anomaly)
        # A property fails after the run, so the calls and lines that it is about say more than its result.
        results = [note for note in notes if note.kind == PROPERTY]
        evidence = [note for note in notes if note.kind != PROPERTY] + (self.cited_lines if results else [])
        in_graph = [end for edge in anomaly.get("graph", []) for end in edge[:2] if isinstance(end, int)]
        return (
            self._find_last(anomaly.get("order", [])[-1:], ())
            or self._find_last(in_graph, ())
            or self._find_last(anomaly["operations"], evidence)
            or self._find_last((), results)
            or ("end", 0)
        )

    def _find_last(self, invocations: Sequence[int], notes: Sequence[Note]) -> tuple[str, int] | None:
        """Return the list and the position of whichever of these operations and cited notes ends last, if any."""
        identities = set(map(_identity, notes))
        candidates = [
            (step, "notes", number)
            for number, (step, note) in enumerate(self.notes)
            if note.time in self.cited_times and _identity(note) in identities
        ]
        begins, ends = self.history.pairing.invocation, self.history.pairing.completion
        for number in np.flatnonzero(np.isin(self.history.columns.index[begins], invocations)).tolist():
            row = begins[number] if ends[number] == ABSENT else ends[number]
            candidates.append((int(self.steps.of_row[row]), "operations", number))
        return max(candidates)[1:] if candidates else None

    def _faults(self) -> list[list[Any]]:
        """Return, for each fault: name, start step, end step and affected lanes (empty for all)."""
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
        """Return the step of the event with this index."""
        return int(self.steps.of_row[np.searchsorted(self.history.columns.index, index)])


def _delta_encode(numbers: npt.NDArray[np.int64]) -> Sequence[int]:
    """Delta-encode the numbers, which makes the JSON shorter."""
    deltas: list[int] = np.diff(numbers, prepend=0).tolist()
    return deltas


def _body(body: Value) -> str:
    """Return a message body without its type, which is shown separately."""
    fields = thaw(body)
    return to_json(
        {name: value for name, value in fields.items() if name != "type"} if isinstance(fields, dict) else fields
    )


def _label_and_text(note: Note) -> tuple[str, str]:
    """Return the label and the description of a note, without the prefix that the trace gives to upheld's kinds."""
    if note.kind == PROPERTY:
        with suppress(msgspec.ValidationError):  # a note from a file may have any facts
            result = msgspec.convert(note.facts, PropertyResult)
            return result.name, f"{result.name}(run) → {result.describe() or 'holds'}"
    if note.kind == OUTPUT and note.facts:
        return "output", f"prints {note.facts[0]}"
    return note.kind.removeprefix("upheld."), note.describe().removeprefix("upheld.")


def _identity(note: Note) -> tuple[int, str, str, str]:
    """Return a key that identifies a note, whether its facts are tuples or lists read from JSON."""
    return note.time, note.node, note.kind, to_json((note.facts, note.fields))
