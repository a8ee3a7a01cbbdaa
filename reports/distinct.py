"""The list of distinct failures, for `upheld conform` and `upheld run --keep-going`."""

from __future__ import annotations

from collections.abc import Collection, Iterator
from typing import TYPE_CHECKING, Final

from msgspec.structs import replace
from rich.console import Group, RenderableType
from rich.text import Text

from ..claims.conformance.exceptions import NO_EXCEPTIONS
from ..claims.results import DistinctResult, SystemResult
from ..histories.text import counted, escape
from .diagnosis import render_diagnosis
from .summaries import (
    format_names,
    refuted_word,
    render_failure,
    render_next,
    render_optional,
    render_remarks,
    render_run,
)
from .text import STYLES, Headed, indented, subject, tally

if TYPE_CHECKING:
    from ..claims.suite_runs import SuiteResult

GROUPING_NOTE: Final = (
    "Runs are grouped by their first violation. A group may hold several bugs, and one bug may cause several groups. "
    "--known ID sets a group aside."
)


def render_distinct_run(
    result: SystemResult, *, has_details: bool = False, in_test: bool = False, stops_at_failure: bool = False
) -> RenderableType:
    """Render the result of `upheld run`, as a list of distinct failures if it has any that are not known."""
    if all(each.is_known for each in result.failures):
        summary = render_run(result, has_details=has_details, in_test=in_test, stops_at_failure=stops_at_failure)
        return Group(summary, *render_distinct(result))
    group = result.groups[0]
    name = subject(group.system, group.variant, group.mutants)
    head = Text.assemble(refuted_word(result.claims), "  ", (name, "bold"))
    required = {row.id for row in result.claims if row.required}
    failures = sorted(result.failures, key=lambda each: (each.is_known, each.claim not in required))
    return Group(
        Headed(head, f"claims: {tally(row.verdict for row in result.claims)}"),
        *render_distinct(replace(result, failures=failures), has_details=has_details),
        *render_optional(result.claims),
        *render_diagnosis(result, has_details=has_details, in_test=in_test),
        *render_remarks(result.claims, has_details=has_details),
        render_next(failures[0].plan, has_details=has_details, in_test=in_test),
    )


def render_distinct(
    result: SystemResult | SuiteResult,
    white_box: Collection[str] = (),
    *,
    states_harm: bool = False,
    has_details: bool = False,
) -> Iterator[RenderableType]:
    """Yield each new failure with its explanation, and then the known ones with their counts.

    The failure of a `white_box` claim also shows its first consequence that clients saw. With `states_harm`, each
    failure says whether it had one.
    """
    runs, statements = sum(group.runs for group in result.groups), {row.id: row.statement for row in result.claims}
    new = [each for each in result.failures if not each.is_known]
    for number, failure in enumerate(new, 1):
        if number > 1:
            yield Text()
        yield Headed(Text(f"failure {number}: {failure.id}", STYLES["refuted"]), _format_count(failure, runs))
        if failure.check:
            yield indented([f"The check {failure.check} failed, which is a part of {failure.claim}."])
        else:
            yield indented([f'It violates {failure.claim}, "{statements[failure.claim]}"'])
        yield from render_failure(failure, is_whole=number == 1)
        yield from _consequences(failure)
        seen = [text for claim, text in failure.consequences.items() if claim not in white_box]
        if seen and failure.claim in white_box:
            yield indented([f"For example, before shrinking: {seen[0].rstrip(':')}"])
        if states_harm:
            yield Text(_describe_harm(failure, [claim for claim in statements if claim not in white_box]), "yellow")
    for failure in result.failures[len(new) :]:
        yield Headed(Text(f"known failure: {failure.id}", "yellow"), _format_count(failure, runs))
        yield from _consequences(failure)
    for name in result.known_absent:
        yield Text(escape(f"known failure that did not occur in {counted(runs, 'run')}: {name}"), "yellow")
    if new and has_details:
        yield Text(GROUPING_NOTE, style="dim")


def _describe_harm(failure: DistinctResult, black_box: Collection[str]) -> str:
    visible = [claim for claim in black_box if not claim.endswith(NO_EXCEPTIONS)]
    if harms := [claim for claim in (failure.claim, *failure.consequences) if claim in visible]:
        return f"Clients saw harm: {format_names(harms)}."
    has_crashed = any(claim.endswith(NO_EXCEPTIONS) for claim in (failure.claim, *failure.consequences))
    cause = "a node crashed" if has_crashed else "an invariant was broken"
    if not visible:
        return f"Harm to clients was not checked; {cause}."
    return f"Clients saw no harm in these runs; only {cause}."


def _format_count(failure: DistinctResult, runs: int) -> str:
    if not failure.runs:
        return f"in {failure.found_in}"
    text = f"in {failure.runs:,} of {counted(runs, 'run')}, first in {failure.found_in}"
    if failure.overdue:
        text += f"; {failure.overdue:,} more {'was' if failure.overdue == 1 else 'were'} overdue"
    return text


def _consequences(failure: DistinctResult) -> Iterator[RenderableType]:
    if failure.consequences:
        yield Text(escape(f"consequences: {format_names(failure.consequences)}"))
