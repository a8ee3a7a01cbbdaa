"""The story of an anomaly on servers: what the checker tells, then its operations among the faults, in the order of time."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ...checkers.verdict import Anomaly
from ...histories.event import Kind, Operation
from ...histories.values import to_json
from ..plan import Fault
from ..threads.client import in_seconds
from .run import DoneFault

LINES_MAX: Final = 10
FAULTS_TOLD: Final = 2
"""So many faults are told in full; the history has all."""


def story_with_faults(anomaly: Anomaly, faults: Sequence[DoneFault]) -> tuple[str, ...]:
    """In ten lines at most."""
    lines = str(anomaly).splitlines()
    operations = sorted((each for each in anomaly.operations if each not in anomaly.beside), key=_time_ns)
    named = [each for each in operations if _call(each) in lines[0]]
    when = list(_in_time((named if len(named) > 1 else operations)[-2:], faults)) if operations and faults else []
    room = LINES_MAX - len(when)
    if len(lines) > room:
        lines[room - 1 :] = [f"  and {len(lines) - room + 1} more lines, which `upheld check` tells of the history"]
    return (*lines, *when)


def _in_time(operations: Sequence[Operation], faults: Sequence[DoneFault]) -> Iterator[str]:
    """With the faults that were in force at or between them, or else the last one before."""
    first_ns, last_ns = min(each.invoked_ns or 0 for each in operations), _time_ns(operations[-1])
    before = [done for done in faults if done.fired and done.begin_ns <= last_ns]
    if not before:
        yield "No fault had struck by then."
        return
    around = [done for done in before if done.end_ns >= first_ns] or before[-1:]
    lines = [(done.begin_ns, _told_fault(done)) for done in around[:FAULTS_TOLD]]
    if more := around[FAULTS_TOLD:]:
        lines.append((more[0].begin_ns, "; then ".join(dict.fromkeys(fault_in_words(done.fault) for done in more))))
    lines += [(_time_ns(each), _told_operation(each)) for each in operations]
    for time_ns, line in sorted(lines):
        yield f"at {in_seconds(time_ns)}: {line}"


def _call(operation: Operation) -> str:
    arguments = ", ".join(to_json(part) for part in (operation.key, operation.argument) if part is not None)
    return f"{operation.action}({arguments})"


def _time_ns(operation: Operation) -> int:
    return operation.completed_ns or operation.invoked_ns or 0


def _told_operation(operation: Operation) -> str:
    ends = {Kind.OK: "is answered", Kind.FAIL: "is refused"}.get(operation.outcome, "is left open")
    whose = f" by {operation.node}" if operation.node else ""
    return f"{_call(operation)} {ends}{whose}"


def _told_fault(done: DoneFault) -> str:
    return fault_in_words(done.fault) + (
        "" if done.fault.fault == "clock-step" else f", until {in_seconds(done.end_ns)}"
    )


def fault_in_words(fault: Fault) -> str:
    """`partition n1 | n2 n3 (one way)`."""
    hit = " | ".join(map(" ".join, fault.sides)) or " ".join(fault.cut or fault.nodes)
    how = [
        "one way" if fault.one_way else "",
        "" if fault.mode == "drop" else fault.mode,
        in_seconds(fault.amount_ns) if fault.amount_ns else "",
        f"{fault.rate:.0%}" if fault.rate else "",
    ]
    return f"{fault.fault} {hit}" + (f" ({', '.join(filter(None, how))})" if any(how) else "")
