"""The first screen of `upheld show` for a simulated failure: its evidence, the suspected cause, and related calls."""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import groupby, takewhile
from pathlib import Path
from textwrap import wrap
from typing import Any, Final, NamedTuple

from ..checkers.abbreviation import scalars_in
from ..harness.steps.blocked import BLOCKED_HEADING
from ..histories.steps import Change, Effect, KeyStep, Raised, Selection, Step, StepRecord, Suspect
from ..histories.text import counted
from ..histories.values import to_json
from ..specs.objects.cell import present
from ..usercode.ownership import display_path
from .final_activity import final_activity, is_liveness_failure
from .inputs import ReportInput
from .step_rows import INDENT, Row, StepRows, change_row, effect_row, exception_row, heading_row, loss_rows, place_of
from .summaries import explanation_lines, format_names, short_replay
from .suspect import format_evidence, format_suspect, source_rows
from .text import TEXT_MIN, Indented, Passage, Prose, subject, tally, unwrapped
from .verdicts import render_verdict

SCREEN_LINES: Final = 23
"""The height of the default view, which leaves a row of the terminal for the prompt."""
DETAILS_LINES: Final = 40
OTHER_CALLS_MIN: Final = 2
SCREEN_COLUMNS: Final = 80
FAULTS_MAX: Final = 4
ACTIVITIES_MAX: Final = 7
PLACE_WIDTH: Final = 20

ROUTINE: Final = 4
"""The rank of the details that are shown last: timers, and the fields that a constructor sets."""

MARK: Final = INDENT[:-2] + "▶ "
"""The prefix of the change or effect for which a call was selected."""


def render_key_steps(report_input: ReportInput, run: str, *, has_details: bool = False) -> Prose | None:
    """Render the first refuted claim of the run named `run`, or return None if no steps were selected for one.

    With `has_details`, all selected calls, the faults and the final activity replace the suspect's source.
    """
    record, plan = report_input.steps, report_input.plan
    if record is None or plan is None:
        return None
    refuted = [each for each in report_input.verdicts if each["anomaly"] and each.get("claim") in record.selections]
    if not refuted:
        return None if report_input.verdicts else _render_exception(record, run)
    verdict, *others = refuted
    selection, explanation = record.selections[verdict["claim"]], explanation_lines(verdict["anomaly"]["story"])
    about = f"about {subject(plan.system, plan.variant, plan.mutants)}"
    head = render_verdict(verdict["claim"], {**verdict, "anomaly": {"story": explanation}}, about)
    notes = [f"also refuted: {format_names(each['claim'] for each in others)}"] if others else []
    notes += [f"note: {record.limitation}"] if record.limitation else []
    cited = _list_cited_scalars(report_input)
    if not has_details and (suspect := record.suspect_of(selection)):
        cause = f" (cause: {suspect.step})" if suspect.step != selection.opening else ""
        notes.append(f"next: `upheld show {run} --step {selection.opening}`{cause}, --details or --all")
        return _render_suspect(record, selection, suspect, verdict, about=about, notes=notes, cited=cited)
    ending = [Row(""), *_activity_rows(record)] if is_liveness_failure(verdict) else []
    notes.append(f"next: `upheld show {run} --step {selection.opening}` (state and source), or --all")
    used = _height([*head.unbroken(), *notes]) + len(ending) + 2
    rows = [Row(""), *_key_step_rows(record, selection, DETAILS_LINES - used), *ending]
    if _lists_waits(verdict):  # only now, so that a long list takes no rows from the steps
        head = render_verdict(verdict["claim"], verdict, about)
    outcomes = [each["verdict"] for each in report_input.claim_verdicts]
    totals = unwrapped(f"{display_path(report_input.path)}: {tally(outcomes)}")
    return Passage(head, StepRows(rows, is_shortened=True, cited=cited), totals, Indented(notes, "dim", by=0))


def _list_cited_scalars(run: ReportInput) -> set[str]:
    """Return the strings and numbers in the operations and notes of the counterexample, as JSON."""
    marked = run.marked
    operations = (each for each in run.history.operations if each.invocation in marked)
    values = [(each.action, each.key, present(each.argument), present(each.result)) for each in operations]
    return set(scalars_in(to_json((*values, *((note.facts, note.fields) for note in run.facts)))))


def _render_exception(record: StepRecord, run: str) -> Prose | None:
    """Render the exception for which a run was saved without a verdict, or return None if there is none."""
    selection = record.select_exception()
    if selection is None or (suspect := selection.suspect) is None:
        return None
    step = record.step(suspect.step)
    rows = [Row(format_suspect(suspect), style="bold yellow"), heading_row(record, step, is_compact=True)]
    rows += [_ranked_details(record, selection.steps[0])[0].row._replace(place=""), *source_rows(record, suspect)]
    return Passage(StepRows(rows), Indented([f"next: `upheld show {run} --step {step.number}` or --all"], "dim", by=0))


def _render_suspect(
    record: StepRecord,
    selection: Selection,
    suspect: Suspect,
    verdict: Mapping[str, Any],
    *,
    about: str,
    notes: list[str],
    cited: Collection[str],
) -> Prose:
    """Render the verdict, the evidence, the suspect with its source, and as many other calls as fit on the screen."""
    rows = [Row("")]
    others_min = OTHER_CALLS_MIN
    if selection.evidence and selection.opening != suspect.step:
        # The sentence takes the place of the empty row, so that the verdict loses no line to it.
        rows = [Row(format_evidence(selection.opening), style="bold yellow"), *_brief_rows(record, selection.evidence)]
        others_min -= 1
    first = _brief_rows(record, selection.steps[0])
    others = [_brief_rows(record, key) for key in selection.steps[1:] if key.step != selection.opening]
    sentence = wrap(format_suspect(suspect), SCREEN_COLUMNS, max_lines=2, placeholder="...")
    rows += [*(Row(each, style="bold yellow") for each in sentence), *first, *source_rows(record, suspect)]
    rows += [Row("Related steps, the most relevant first:")] if others else []
    free = SCREEN_LINES - len(rows) - _height(notes)
    head = _fit_verdict(verdict, about, free - sum(map(len, others[:others_min])))
    free -= _height([*head.unbroken()])
    rows += [row for call in others[: max(free // len(first), 1)] for row in call]
    return Passage(head, StepRows(rows, is_shortened=True, cited=cited), Indented(notes, "dim", by=0))


def _brief_rows(record: StepRecord, key: KeyStep) -> tuple[Row, Row]:
    return heading_row(record, record.step(key.step), is_compact=True), _ranked_details(record, key)[0].row


def _lists_waits(verdict: Mapping[str, Any]) -> bool:
    """Return whether a verdict lists blocked goroutines. It is then shown whole, because any of them may hold a lock."""
    return BLOCKED_HEADING in verdict["anomaly"]["story"]


def _fit_verdict(verdict: Mapping[str, Any], about: str, height: int) -> Prose:
    """Render a verdict in about this many rows. It keeps the first line, and the last event of the list that follows."""
    if _lists_waits(verdict):
        return render_verdict(verdict["claim"], {**verdict, "coverage": None}, about)
    lines = "\n".join([*verdict["anomaly"]["story"], *(f"note: {note}" for note in verdict["notes"])]).split("\n")
    last = len([*takewhile(lambda line: line.startswith(" "), lines[1:])])
    for count in range(min(len(lines), max(height, 2)), min(last, 1), -1):
        omitted = [f"... and {counted(len(lines) - count, 'more line')} (--details)"] if count < len(lines) else []
        story = [*lines[:count], *omitted] if count > last else [*lines[: count - 1], f"  {omitted[0]}", lines[last]]
        shown: dict[str, Any] = {**verdict, "anomaly": {"story": story}, "notes": [], "coverage": None}
        head = render_verdict(verdict["claim"], shown, about)
        if _height([*head.unbroken()]) <= height:
            break
    return head


def _height(lines: Sequence[str]) -> int:
    """Return the number of rows that lines take on the screen, where they wrap at their indentation."""
    widths = (max(SCREEN_COLUMNS - len(line) + len(line.lstrip()), TEXT_MIN) for line in lines)
    return sum(
        len(wrap(line.lstrip(), width, break_on_hyphens=False)) or 1 for line, width in zip(lines, widths, strict=True)
    )


def explain_missing_steps(run: ReportInput, command: str) -> str:
    """Return why a run lacks some or all of its steps, or "" if it lacks none or cannot have any."""
    if run.steps is not None:
        return run.steps.limitation
    if run.plan is None or run.is_live or run.plan.program:
        return ""
    if run.is_service and any(note.is_transport for note in run.trace):
        return ""  # A service has no steps, and a full trace takes their place.
    missing = "traffic and output" if run.is_service else "steps"
    following = f"`upheld {command} latest`"
    if any(each.get("is_witness") for each in run.claim_verdicts):  # `latest` may stay at a failure
        following = f"`upheld {command}` on the run that it names"
    commands = f"`{short_replay(Path(run.path).parent)}` and then {following}"
    return f"This run was saved without its {missing}; to record them, run {commands}."


def _key_step_rows(record: StepRecord, selection: Selection, lines: int) -> list[Row]:
    """Return the selected calls and the latest faults in the order of the run, in about this many lines."""
    if not selection.steps:
        return []
    details = {key.step: _ranked_details(record, key) for key in selection.steps}
    total = f"{len(details)} of {len(record.steps):,}"
    rows = [Row(f"{total} steps lead to it (▶ the reason, → the step that depends on it):")]
    details |= {fault.number: _ranked_losses(record, fault, selection) for fault in latest_faults(record, selection)}
    counts = _share_lines(details, max(lines - 1 - len(details), 0))
    for number, ranked in sorted(details.items()):
        omitted = len(ranked) - counts[number]
        heading = heading_row(record, record.step(number), is_compact=True)
        rows.append(heading._replace(place=f"+{omitted}" if omitted else ""))
        rows += [each.row for each in sorted(ranked[: counts[number]], key=lambda each: each.position)]
    return rows


def _share_lines(details: Mapping[int, Sequence[Detail]], lines: int) -> Counter[int]:
    """Return how many details of each call are shown, given the details by step number, the most relevant call first.

    The details for which the calls were selected come first, and routine ones last. Otherwise the calls take turns.
    """
    requests = []
    for relevance, (number, ranked) in enumerate(details.items()):
        for turn, detail in enumerate(ranked):
            priority = (detail.rank > 0, detail.rank == ROUTINE, turn, detail.rank, relevance)
            requests.append((priority, number))
    return Counter(number for _, number in sorted(requests)[:lines])


def latest_faults(record: StepRecord, selection: Selection) -> Sequence[Step]:
    """Return the last crashes of nodes and other faults before the violation, preferring those of the selected calls."""
    related = {key.related for key in selection.steps}
    clients = {step.node for step in record.steps if step.kind == "invoke"}
    faults = [
        step
        for step in record.steps[: selection.violation]
        if (step.kind == "crash" and step.node not in clients)
        or (step.kind == "fault" and step.name.removeprefix("undo-") not in {"crash", "forsake"})
    ]
    return sorted(faults, key=lambda step: step.number in related)[-FAULTS_MAX:]


class Detail(NamedTuple):
    """A change, effect or exception of a call. Rank 0 is the reason for selecting the call; lower ranks are shown first."""

    rank: int
    position: int
    row: Row


def _ranked_details(record: StepRecord, key: KeyStep) -> list[Detail]:
    """Return the details of a call, the most informative first."""
    step = record.step(key.step)
    parts: list[Change | Effect | Raised] = [*(change for change in step.changes if change.path), *step.effects]
    parts += [step.raised] if step.raised else []
    if not parts and not (step.action and step.handler):
        ran = record.lines_of(step)
        return [Detail(0, 0, Row(f"{MARK}no change, no effect", place=place_of(record, ran[-1] if ran else None)))]
    reason = next((part for part in reversed(parts) if _is_reason(record, key, part)), None)
    first = record.first_delivery(step)
    changed_twice = {change.path for change in first.changes} if first else set()
    details = []
    for position, part in enumerate(parts):
        match part:
            case Change():
                row = change_row(record, part, is_compact=True)
                rank = ROUTINE if step.kind == "start" else 3 if part.old is None else 2
                rank = 1 if part.path in changed_twice else rank
            case Effect():
                row = effect_row(record, part, is_compact=True)
                rank = _rank_effect(record, part)
            case Raised():
                rank, row = 1, exception_row(record, part)
        if part is reason:
            related = f"lost in step {key.related}" if key.reason == "unsynced" else f"→{key.related}"
            remark = "; ".join(filter(None, (row.remark, related if key.related else "")))
            rank, row = 0, row._replace(text=MARK + row.text.removeprefix(INDENT), remark=remark)
        details.append(Detail(rank, position, row))
    if step.handler and not any(each.row.place for each in details):  # as when an adapter's library is native
        names = dict.fromkeys(record.functions[line.function].name for line in record.lines_of(step))
        details.append(Detail(1, -1, Row(f"{INDENT}runs {', '.join(names)}", place=place_of(record, step.handler))))
    return sorted(details)


def _ranked_losses(record: StepRecord, crash: Step, selection: Selection) -> list[Detail]:
    """Return the losses of a crash: first unsynced writes, and fields that had a cited value or were read afterward."""
    keys = (key for key in selection.steps if record.step(key.step).node == crash.node)
    subjects = (key.subject for key in keys if key.reason == "kept" or record.step(key.step).kind == "start")
    fields = {re.split(r"[.[{]", each)[0] for each in subjects}
    losses = enumerate(loss_rows(record, crash) if crash.kind == "crash" else ())
    return sorted(Detail(1 if name in {*fields, *crash.unsynced} else ROUTINE, at, row) for at, (name, row) in losses)


def _rank_effect(record: StepRecord, effect: Effect) -> int:
    if effect.discarded is not None or (effect.message is not None and record.messages[effect.message].reason):
        return 1
    return ROUTINE if effect.kind in {"set_timer", "cancel_timer"} else 3


def _is_reason(record: StepRecord, key: KeyStep, part: Change | Effect | Raised) -> bool:
    if isinstance(part, Raised):
        return key.reason == "raised"
    if isinstance(part, Change):
        return key.reason in {"wrote", "unsynced", "kept"} and part.name == key.subject
    if part.message is None:
        kind = {"noted": "note", "set-timer": "set_timer", "unsynced": "store", "wrote": "store"}.get(key.reason)
        return (part.kind, part.name) == (kind, key.subject) or (part.kind, key.reason) == ("complete", "completed")
    message = record.messages[part.message]
    if key.reason == "replied":
        return any(record.step(number).events for number in message.deliveries)
    if key.reason == "lost":
        return message.kind == key.subject and not message.deliveries
    return key.reason == "sent" and key.related in message.deliveries


def _activity_rows(record: StepRecord) -> Iterator[Row]:
    """Yield what each node waits for or repeats at the end of the run, with the last line that ran in such a step."""
    activities = final_activity(record)
    turns = {each: turn for _, group in groupby(activities, lambda each: each.node) for turn, each in enumerate(group)}
    shown = sorted(activities, key=turns.__getitem__)[:ACTIVITIES_MAX]
    omitted = f" ({len(shown)} of {len(activities)}; `upheld report` has all)" if len(shown) < len(activities) else ""
    yield Row(f"At the end of the run{omitted}:")
    for each in filter(shown.__contains__, activities):
        ran = record.lines_of(record.step(each.step))
        first, *rest = wrap(f"{each.node} {each.text}", SCREEN_COLUMNS - len(INDENT) - PLACE_WIDTH)
        yield Row(f"{each.step:>5}  {first}", place=place_of(record, ran[-1] if ran else None))
        if rest:
            yield Row(f"{INDENT}   {' '.join(rest)}")
