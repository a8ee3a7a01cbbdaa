"""The notes of a verdict on real servers: what the clients saw, what the faults did, and how the servers fared."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from typing import Final

from ...histories.coverage import Coverage
from ...histories.event import Kind, Operation
from ...histories.text import escape
from .data_flow import DataFlow
from .evidence import why_no_effect
from .explain import format_call, format_fault
from .processes import log_tail
from .run import LiveRun

ERRORS_MAX: Final = 3
ERROR_WIDTH_MAX: Final = 100
DETAILS_MAX: Final = 3
INDETERMINATE_SHARE_MAX: Final = 0.1


def client_notes(operations: Sequence[Operation], coverage: Coverage) -> Iterator[str]:
    """Yield the outcomes of each action and the most common errors. Errors that differ only in numbers are the same."""
    yield "; ".join(f"{action}: {counts}" for action, counts in coverage.operations.items())
    errors = [escape(str(each.error))[:ERROR_WIDTH_MAX] for each in operations if each.error is not None]
    shapes = [re.sub(r"\w*\d\w*", "", error) for error in errors]
    examples = dict(zip(reversed(shapes), reversed(errors), strict=True))
    for shape, count in Counter(shapes).most_common(ERRORS_MAX):
        yield f"{count:,} error{'s' * (count > 1)} like {examples[shape]}"


def disagreement_notes(flow: DataFlow, final_ns: int) -> Iterator[str]:
    """Yield a note if the replicas have not converged, which most weak consistency models allow."""
    if reads := flow.disagreeing_reads(final_ns):
        yield (
            f"the nodes disagree on {len(reads):,} of the final reads, such as {format_call(reads[0])}; "
            "the consistency model `eventual` requires them to agree"
        )


def indeterminacy_notes(operations: Sequence[Operation], flow: DataFlow, final_ns: int) -> Iterator[str]:
    """Yield what indeterminate operations may hide in a run without a refutation."""
    if flow.indeterminate_removals and (missing := flow.missing_writes(final_ns)):
        yield (
            f"{len(missing):,} acknowledged {'elements' if len(missing) > 1 else 'element'} never came back, starting with "
            f"{format_call(missing[0])}; they are lost, unless the indeterminate removals "
            f"({flow.indeterminate_removals:,}) took them"
        )
    errors = [str(each.error) for each in operations if each.outcome is Kind.INFO]
    if refused := sum("refused" in error.lower() for error in errors):
        yield (
            f"{refused:,} of the indeterminate operations mention a refusal, and can hide a violation; if nothing was "
            "sent, raise ConnectionRefusedError for them, or add their exception to `definite`"
        )
    elif len(errors) > INDETERMINATE_SHARE_MAX * len(operations):
        are_timeouts = 2 * sum(error.startswith("TimeoutError") for error in errors) > len(errors)
        remedy = (
            "raise `timeout`" if are_timeouts else "add each exception that means that nothing happened to `definite`"
        )
        yield f"{len(errors) / len(operations):.0%} of the operations are indeterminate, which can hide a violation; {remedy}"


def lost_writes_note(lost: Sequence[Operation], acknowledged: int, *, is_allowed: bool) -> str:
    """Return the number of lost writes, with the first one."""
    count = f"{len(lost):,} of {acknowledged:,} acknowledged writes {'were' if len(lost) > 1 else 'was'} lost"
    count += ", which the chosen model allows" * is_allowed
    return f"{count}: no final read shows {'them, starting with ' * (len(lost) > 1)}{format_call(lost[0])}"


def fault_notes(run: LiveRun, left_out: Mapping[str, str]) -> Iterator[str]:
    """Yield the faults that took effect, those that were skipped, and those that had none."""
    counts = Counter(each.name for each in run.faults if each.effect.fired)
    yield f"faults: {', '.join(f'{count} {name}' for name, count in counts.items()) or 'none'}"
    details = [
        f"{format_fault(each.fault)}: {each.effect.detail}"
        for each in run.faults
        if each.effect.fired and each.effect.detail
    ]
    yield from details[:DETAILS_MAX]
    if len(details) > DETAILS_MAX:
        yield f"the report describes {len(details) - DETAILS_MAX} more"
    for reason in dict.fromkeys(left_out.values()):
        yield f"skipped: {', '.join(kind for kind in left_out if left_out[kind] == reason)} ({reason})"
    missed = sorted((each for each in run.faults if not each.effect.fired), key=lambda each: each.effect.was_all_synced)
    yield from {
        each.name: f"{each.name} had no effect: {why_no_effect(each)}" for each in missed if each.name not in counts
    }.values()
    if others := [f"{format_fault(each.fault)} ({why_no_effect(each)})" for each in missed if each.name in counts]:
        yield f"without effect: {'; '.join(dict.fromkeys(others))}"
    if kinds := ", ".join(dict.fromkeys(run.targets.leaderless)):
        yield f"no server claimed to be leader, so {next(iter(run.targets.nodes))} was the target of {kinds}"
    yield from run.targets.network.bypasses[:1]
    yield from run.targets.network.notes()


def server_notes(run: LiveRun) -> Iterator[str]:
    """Yield the servers that exited, stayed closed or did not answer the final reads."""
    if run.reader.unread_nodes:
        yield f"final reads did not succeed on {', '.join(run.reader.unread_nodes)}"
    for name, node in run.targets.nodes.items():
        if node.has_reached_limit:
            yield _with_log(f"{name} {node.memory_problem}, was killed and stayed down", log_tail(node.server.log))
        if node.exits:
            first, count = node.exits[0], len(node.exits)
            cause = f"after {first.excused_by}, which is allowed," if first.excused_by else "unexpectedly"
            times = f" ({count} times)" if count > 1 else ""
            yield _with_log(f"{name} exited {cause} with status {first.status}{times}", first.last_lines)
        elif name in run.closed_nodes:
            yield _with_log(f"{name} accepted no connection after the faults", log_tail(node.server.log))


def _with_log(event: str, lines: Sequence[str]) -> str:
    return "\n  ".join([f"{event}; its log ends with:", *lines]) if lines else f"{event}; it printed nothing"
