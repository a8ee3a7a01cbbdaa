"""Explains an anomaly on real servers: the checker's explanation, then a timeline of its operations and the faults."""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from typing import Final

from ...checkers.parts import without_role
from ...checkers.verdict import Anomaly
from ...histories.event import Kind, Operation
from ...histories.values import to_json
from ..clients.client_verdicts import format_seconds
from ..plan import Fault
from .nemesis import InjectedFault

LINES_MAX: Final = 10
FAULTS_SHOWN_MAX: Final = 2
"""The number of faults that are shown in full. The history has all of them."""


def explain_with_faults(
    anomaly: Anomaly, faults: Sequence[InjectedFault], *, is_whole: bool = False
) -> tuple[str, ...]:
    """Return the explanation with the timeline appended, in at most `LINES_MAX` lines unless `is_whole` is set."""
    lines = "\n".join(without_role("fault", anomaly.parts)).splitlines()  # the timeline has them, with their times
    operations = sorted((each for each in anomaly.operations if each not in anomaly.beside), key=_time_ns)
    mentioned = [each for each in operations if format_call(each) in lines[0]]
    is_spread = len({each.node for each in operations}) > 1
    shown = mentioned[-2:] if len(mentioned) > 1 else [*operations[:1], *operations[1:][-1:]]
    timeline = list(_timeline(shown, faults)) if operations and (faults or is_spread) else []
    lines_max = LINES_MAX - len(timeline)
    if len(lines) > lines_max and not is_whole:
        hidden = len(lines) - lines_max + 1  # from the middle, since the violating operation comes last
        lines[2 : 2 + hidden] = [f"  ... {hidden} more lines; `upheld check` on the history shows them"]
    return (*lines, *timeline)


def _timeline(operations: Sequence[Operation], faults: Sequence[InjectedFault]) -> Iterator[str]:
    """Yield the operations in time order, with the faults that overlap them or else the last fault before them."""
    first_ns, last_ns = min(each.invoked_ns or 0 for each in operations), _time_ns(operations[-1])
    earlier = [injected for injected in faults if injected.effect.fired and injected.begin_ns <= last_ns]
    if faults and not earlier:
        yield "No fault had taken effect by then."
    overlapping = [injected for injected in earlier if injected.end_ns >= first_ns] or earlier[-1:]
    lines = [(_start_ns(injected), _format_injected_fault(injected)) for injected in overlapping[:FAULTS_SHOWN_MAX]]
    if omitted := overlapping[FAULTS_SHOWN_MAX:]:
        names = "; ".join(dict.fromkeys(format_fault(injected.fault) for injected in omitted))
        until = format_seconds(max(injected.end_ns for injected in omitted))
        summary = f"{len(omitted)} more faults ({names}), until {until}"
        lines.append((_start_ns(omitted[0]), summary if omitted[1:] else _format_injected_fault(omitted[0])))
    lines += [(_time_ns(each), _format_operation(each)) for each in operations]
    for time_ns, line in sorted(lines):
        yield f"at {format_seconds(time_ns)}: {line}"


def format_call(operation: Operation) -> str:
    """Format an operation without its result, as in `put("x", 1)`."""
    arguments = ", ".join(to_json(part) for part in (operation.key, operation.argument) if part is not None)
    return f"{operation.action}({arguments})"


def _start_ns(injected: InjectedFault) -> int:
    """Return the time from which the fault was in force. A server may answer while it is being stopped."""
    return injected.in_force_ns[0] or injected.begin_ns


def _time_ns(operation: Operation) -> int:
    return operation.completed_ns or operation.invoked_ns or 0


def _format_operation(operation: Operation) -> str:
    outcome = {Kind.OK: "succeeds", Kind.FAIL: "fails"}.get(operation.outcome, "is indeterminate")
    location = f" on {operation.node}" if operation.node else ""
    return f"{format_call(operation)} {outcome}{location}"


def _format_injected_fault(injected: InjectedFault) -> str:
    return format_fault(injected.fault) + (
        "" if injected.fault.fault == "clock-step" else f", until {format_seconds(injected.end_ns)}"
    )


def format_fault(fault: Fault) -> str:
    """Format a fault, as in `partition n1 | n2 n3 (one way)`."""
    targets = " | ".join(map(" ".join, fault.sides)) or " ".join(fault.cut or fault.nodes)
    details = [
        "one way" if fault.one_way else "",
        "" if fault.mode == "drop" else fault.mode,
        format_seconds(fault.amount_ns) if fault.amount_ns else "",
        f"{fault.rate:.0%}" if fault.rate else "",
    ]
    return f"{fault.fault} {targets}" + (f" ({', '.join(filter(None, details))})" if any(details) else "")
