"""What the runs show apart from any claim: exceptions, events that never occurred, and methods that never ran."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Sequence
from typing import TYPE_CHECKING

from msgspec.structs import replace
from rich.console import RenderableType

from ..claims.conformance.exceptions import CAUGHT, NO_EXCEPTIONS
from ..claims.results import ClaimResult, ExceptionResult, SystemResult
from ..histories.coverage import Coverage
from ..histories.text import counted, escape
from .code_coverage import never_ran_lines
from .run_coverage import LINES_MAX, exception_lines
from .text import Indented, subject, unwrapped

if TYPE_CHECKING:
    from ..claims.suite_runs import SuiteResult


def render_diagnosis(
    result: SystemResult | SuiteResult, *, has_details: bool = False, in_test: bool = False, names_systems: bool = False
) -> Iterator[RenderableType]:
    """Yield the exceptions that no distinct failure shows, and what never happened if that explains the verdict.

    A test has no `--details`, so with `in_test` the list of exceptions is never shortened.
    """
    shown = {each.id for each in result.failures if not each.is_known}
    exceptions = [each for each in result.exceptions if f"{NO_EXCEPTIONS}:{each.type}:{each.location}" not in shown]
    lines = _exception_lines(exceptions, is_whole=has_details or in_test, names_systems=names_systems)
    yield from map(_render_line, lines)
    is_explained = any(row.id.endswith(f".{NO_EXCEPTIONS}") and row.replay for row in result.claims)
    if not is_explained:
        yield from (unwrapped(line) for line in _command_lines(exceptions))
    yield from map(_render_line, _caught_lines(result.claims))
    if _is_stalled(result):
        yield from map(_render_line, _inactivity_lines(result))
    elif has_details:
        yield from map(_render_line, _observed_lines(result))


def _render_line(line: str) -> Indented:
    return Indented([line], "yellow", by=0)


def add_diagnosis(message: str, result: SystemResult) -> str:
    """Return the error `message` about a claim that does not apply, followed by what the runs showed."""
    parts = [message, format_exceptions(result), *map(escape, _inactivity_lines(result))]
    return "\n".join(filter(None, parts))


def format_exceptions(result: SystemResult | SuiteResult) -> str:
    """Return the exceptions and the command that explains them as plain text, or "" if there are none."""
    lines = [*_exception_lines(result.exceptions), *_command_lines(result.exceptions), *_caught_lines(result.claims)]
    return "\n".join(map(escape, lines))


def _caught_lines(rows: Iterable[ClaimResult]) -> Iterator[str]:
    """Yield a line for each exception of a CRDT library. These crash no node, so only the claims' coverage has them."""
    caught = [
        replace(row, coverage=Coverage(tuple(each for each in row.coverage if each.code == CAUGHT))) for row in rows
    ]
    return exception_lines(caught, names_systems=False)


def _exception_lines(
    exceptions: Sequence[ExceptionResult], *, is_whole: bool = True, names_systems: bool = False
) -> list[str]:
    """Return a line for each exception. Unless `is_whole`, the end of a long list has only types and locations."""
    lines = []
    for each in exceptions:
        label = "exception"
        if names_systems:
            label += f" in {subject(each.system, each.variant, ())}"
        line = f"{label}: {each.site} in {counted(each.runs, 'run')}, first at {each.node} with seed {each.seed}"
        if each.message:
            line += f": {' '.join(each.message.splitlines())}"
        lines.append(line)
    others = [each.site for each in exceptions[LINES_MAX:]]
    if is_whole or len(others) <= 1:
        return lines
    return [*lines[:LINES_MAX], f"and {len(others)} more exceptions ({', '.join(others)}); see --details"]


def _command_lines(exceptions: Sequence[ExceptionResult]) -> list[str]:
    """Return a line with the first command that explains an exception, if there is one."""
    return [f"explain it: {each.command}" for each in exceptions if each.command][:1]


def without_exceptions(rows: Iterable[ClaimResult]) -> list[ClaimResult]:
    """Return the rows without the exceptions in their coverage, for an output that lists exceptions once."""
    return [
        replace(row, coverage=Coverage(tuple(each for each in row.coverage if each.kind != "exception")))
        for row in rows
    ]


def _is_stalled(result: SystemResult | SuiteResult) -> bool:
    """Return whether the nodes did too little for a pass. Missing notes alone are normal, since notes are optional."""
    verdicts = {row.verdict for row in result.claims if row.required}
    if not isinstance(result, SystemResult):
        verdicts.add(result.verdict)
    lacks_notes = any(each.observed for each in result.not_applicable)
    served_nothing = not any(group.completed for group in result.groups)
    if "refuted" in verdicts:
        return lacks_notes and served_nothing
    return "undecided" in verdicts and (lacks_notes or served_nothing)


def _inactivity_lines(result: SystemResult | SuiteResult) -> list[str]:
    return [*_observed_lines(result)[:LINES_MAX], *never_ran_lines(result.code)]


def _observed_lines(result: SystemResult | SuiteResult) -> list[str]:
    observations = dict.fromkeys(each.observed for each in result.not_applicable if each.observed)
    return [f"observed: {each}" for each in observations]
