"""Explains an anomaly on real servers: the checker's explanation, then a timeline of its operations and the faults."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ...checkers.verdict import Anomaly
from ...histories.event import Kind, Operation
from ...histories.values import to_json
from ..plan import Fault
from ..threads.client import format_seconds
from .run import InjectedFault

LINES_MAX: Final = 10
FAULTS_SHOWN_MAX: Final = 2
"""The number of faults that are shown in full. The history has all of them."""


def explain_with_faults(anomaly: Anomaly, faults: Sequence[InjectedFault]) -> tuple[str, ...]:
    """Return the explanation with the timeline appended, in at most `LINES_MAX` lines."""
    lines = str(anomaly).splitlines()
    operations = sorted((each for each in anomaly.operations if each not in anomaly.beside), key=_time_ns)
    named = [each for each in operations if _call(each) in lines[0]]
    when = list(_timeline((named if len(named) > 1 else operations)[-2:], faults)) if operations and faults else []
    room = LINES_MAX - len(when)
    if len(lines) > room:
        lines[room - 1 :] = [f"  and {len(lines) - room + 1} more lines; run `upheld check` on the history to see them"]
    return (*lines, *when)


def _timeline(operations: Sequence[Operation], faults: Sequence[InjectedFault]) -> Iterator[str]:
    """Yield the operations in time order, with the faults that overlap them or else the last fault before them."""
    first_ns, last_ns = min(each.invoked_ns or 0 for each in operations), _time_ns(operations[-1])
    before = [done for done in faults if done.fired and done.begin_ns <= last_ns]
    if not before:
        yield "No fault had taken effect by then."
        return
    around = [done for done in before if done.end_ns >= first_ns] or before[-1:]
    lines = [(done.begin_ns, _format_injected_fault(done)) for done in around[:FAULTS_SHOWN_MAX]]
    if more := around[FAULTS_SHOWN_MAX:]:
        lines.append((more[0].begin_ns, "; then ".join(dict.fromkeys(format_fault(done.fault) for done in more))))
    lines += [(_time_ns(each), _format_operation(each)) for each in operations]
    for time_ns, line in sorted(lines):
        yield f"at {format_seconds(time_ns)}: {line}"


def _call(operation: Operation) -> str:
    arguments = ", ".join(to_json(part) for part in (operation.key, operation.argument) if part is not None)
    return f"{operation.action}({arguments})"


def _time_ns(operation: Operation) -> int:
    return operation.completed_ns or operation.invoked_ns or 0


def _format_operation(operation: Operation) -> str:
    outcome = {Kind.OK: "succeeds", Kind.FAIL: "fails"}.get(operation.outcome, "is indeterminate")
    location = f" on {operation.node}" if operation.node else ""
    return f"{_call(operation)} {outcome}{location}"


def _format_injected_fault(done: InjectedFault) -> str:
    return format_fault(done.fault) + (
        "" if done.fault.fault == "clock-step" else f", until {format_seconds(done.end_ns)}"
    )


def format_fault(fault: Fault) -> str:
    """Format a fault, as in `partition n1 | n2 n3 (one way)`."""
    hit = " | ".join(map(" ".join, fault.sides)) or " ".join(fault.cut or fault.nodes)
    how = [
        "one way" if fault.one_way else "",
        "" if fault.mode == "drop" else fault.mode,
        format_seconds(fault.amount_ns) if fault.amount_ns else "",
        f"{fault.rate:.0%}" if fault.rate else "",
    ]
    return f"{fault.fault} {hit}" + (f" ({', '.join(filter(None, how))})" if any(how) else "")
