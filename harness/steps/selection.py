"""Selects the few calls that lead to a violation.

The selection starts at the calls that emitted what the counterexample cites, and follows `Dependencies` backward. The
weights along a path are multiplied. It also starts at the calls that received a cited value. If something failed to
happen, it adds the calls where the consequences of the cited ones ended, and the last calls of each node. A call counts
less if it ran no line that the calls selected before it did not run, so that ten calls are not ten heartbeats.
The first call is the suspected cause (`suspects.py`), or else the evidence (`evidence.py`).
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from heapq import heapify, heappop, heappush
from itertools import count, islice
from typing import Final

from ...checkers.verdict import Anomaly, Refuted
from ...histories.event import Kind
from ...histories.evidence import Evidence
from ...histories.steps import KeyStep, Line, Selection, Step, StepRecord, Suspect
from ...usercode.ownership import PACKAGE
from .dependencies import NORMAL, STRONG, WEAK, Candidate, Dependencies
from .evidence import find_evidence, index_events, list_noting_calls, list_raising_calls, list_replying_calls
from .suspects import SuspectSearch

SELECTED_MAX: Final = 10
LEADING: Final = 3
"""The number of calls that the first screen always has."""
CITED_MAX: Final = 5
"""The number of cited calls that follow them, whatever their worth."""
CANDIDATES_MAX: Final = 100
REPEATED: Final = 0.6
"""The factor for a call that ran no new line."""
OMISSION: Final = 0.55
"""The factor for lost messages and last timer calls in a safety failure. A stale read may be due to a missing retry."""
RELAY: Final = 0.7
"""The factor for a call that only passes a request or reply on, as those of a client usually do."""
WORTH_MIN: Final = 0.25

LIVENESS_KINDS: Final = frozenset(
    {"stuck", "late", "unanswered", "unavailable", "no-answer", "blocked"}
    | {"not-delivered", "not-committed", "no-decision", "no-stable-leader", "duel"}
)
"""The kinds of anomaly in which something fails to happen."""


def is_liveness(kind: str, evidence: Mapping[str, object]) -> bool:
    """Return whether an anomaly of this kind, in a verdict with this evidence, is that something did not happen."""
    return kind in LIVENESS_KINDS or "bound_ns" in evidence


def select_steps(
    record: StepRecord,
    attributes: Mapping[Line, frozenset[str]],
    verdict: Refuted,
    evidence: Evidence,
    *,
    is_hosted: bool = False,
) -> Selection:
    """Return the calls that lead to a violation.

    `attributes` has the attributes that each line reads. `is_hosted` says whether upheld's nodes call a user's adapter.
    """
    graph, anomaly = Dependencies(record, attributes), verdict.anomaly
    cited, cited_steps = _cited(record, anomaly, evidence)
    is_missing = is_liveness(anomaly.kind, verdict.evidence) or not any(each.weight == 1 for each in cited)
    starts, omission = list(cited), 1 if is_missing else OMISSION
    for number in cited_steps[-SELECTED_MAX:]:
        ends = (each for each in graph.ends(record.step(number)) if is_missing or each.key.reason == "lost")
        starts += (each._replace(weight=each.weight * omission) for each in islice(ends, SELECTED_MAX))
    writes = {each.invocation for each in anomaly.operations if each.argument is not None}
    for step in [each for each in record.steps if writes.intersection(each.events)][-CITED_MAX:]:
        starts += islice(graph.receivers(step), SELECTED_MAX)
    for step in (each for each in graph.final_calls() if is_missing or each.kind == "timer"):
        is_repeated = 2 * step.time >= record.steps[-1].time
        weight = STRONG if is_repeated or (is_missing and step is record.last_timer(step.node)) else NORMAL * NORMAL
        key = KeyStep(step.number, "final", step.name.partition(" ")[0] or step.kind)
        starts.append(Candidate(weight * omission, key))
    has_failed_operation = any(
        each.completion is not None and each.outcome is not Kind.OK for each in anomaly.operations
    )
    is_about_end = is_liveness(anomaly.kind, verdict.evidence) and not has_failed_operation
    violation = cited_steps[-1] if cited_steps and not is_about_end else len(record.steps)
    for step in reversed(record.steps[:violation]) if is_hosted else ():  # the host's copies leave no dependencies
        if step.kind == "message" and step.changes:
            starts.append(Candidate(WEAK, KeyStep(step.number, "wrote", step.changes[0].name, violation)))
    candidates = _without_upheld(record, _slice(record, graph, starts), is_hosted=is_hosted)
    if not candidates:
        return Selection(violation, ())
    is_late = is_liveness(anomaly.kind, verdict.evidence)
    shown = find_evidence(record, anomaly, evidence.trace, is_liveness=is_late)
    if shown and not _without_upheld(record, [shown], is_hosted=is_hosted):
        shown = None
    suspect = SuspectSearch(record, graph, anomaly, candidates, violation).find(shown, is_liveness=is_late)
    first = shown.key if shown and suspect.kind == "showed" else _key_of(suspect, candidates)
    return Selection(violation, (first, *_choose(record, candidates, first)), suspect, shown.key if shown else None)


def _key_of(suspect: Suspect, candidates: list[Candidate]) -> KeyStep:
    """Return the suspect as a selected call."""
    if suspect.kind == "lost-write":
        return KeyStep(suspect.step, "unsynced", suspect.subject, suspect.related)
    if suspect.kind == "last-write" and suspect.related:
        return KeyStep(suspect.step, "wrote", suspect.subject, suspect.related)
    if suspect.kind == "sent":
        return KeyStep(suspect.step, "sent", suspect.subject, suspect.related)
    return next(each.key for each in candidates if each.key.step == suspect.step)


def _cited(record: StepRecord, anomaly: Anomaly, evidence: Evidence) -> tuple[list[Candidate], list[int]]:
    """Return the calls that raised or emitted what the anomaly cites, the latest first, and all steps that it cites."""
    noting = list(list_noting_calls(record, anomaly.facts, evidence.trace))
    found = [*list_raising_calls(record), *noting]
    steps = [each.key.step for each in noting]
    by_event = index_events(record)
    for operation in anomaly.operations:
        steps += [by_event[at].number for at in (operation.invocation, operation.completion) if at in by_event]
        weight = NORMAL if operation in anomaly.beside else 1
        for call in list_replying_calls(record, operation, by_event):
            found.append(call._replace(weight=weight))
            weight *= WEAK  # a client usually only passes the reply on
    return sorted(found, key=lambda each: -each.key.step), sorted(steps or (each.key.step for each in found[:1]))


def _slice(record: StepRecord, graph: Dependencies, starts: list[Candidate]) -> list[Candidate]:
    """Return `starts` and the calls that they depend on, by falling weight, each with its strongest reason."""
    order = count()
    queue = [(-each.weight, next(order), each) for each in starts]
    heapify(queue)
    reached: dict[int, Candidate] = {}
    while queue and len(reached) < CANDIDATES_MAX:
        candidate = heappop(queue)[2]
        if reached.setdefault(candidate.key.step, candidate) is candidate:
            for cause in graph.causes(record.step(candidate.key.step), candidate.line):
                weight = candidate.weight * cause.weight
                heappush(queue, (-weight, next(order), cause._replace(weight=weight)))
    return [each for each in reached.values() if each.weight >= WORTH_MIN]


def _without_upheld(record: StepRecord, candidates: list[Candidate], *, is_hosted: bool) -> list[Candidate]:
    """Leave out the calls of upheld's own client or host, in a run of the user's code."""
    nodes = {step.node for step in record.steps if step.kind == "start"}
    own = {index for index, function in enumerate(record.functions) if not function.file.startswith(f"{PACKAGE}/")}
    is_program = all(step.ran is None for step in record.steps if step.node in nodes)

    def is_hidden(step: Step) -> bool:
        functions = {line.function for line in record.lines_of(step)}
        is_uphelds = step.node not in nodes or (not is_program and (is_hosted or not functions))
        return (is_program or bool(own)) and own.isdisjoint(functions) and is_uphelds and not step.raised

    return [each for each in candidates if not is_hidden(record.step(each.key.step))]


def _choose(record: StepRecord, candidates: list[Candidate], first: KeyStep) -> Iterator[KeyStep]:
    """Yield the calls that follow the first one by their worth, which depends on those already chosen."""
    nodes = {step.node for step in record.steps if step.kind == "start"}
    shown = set(record.lines_of(record.step(first.step)))

    def worth(candidate: Candidate) -> float:
        step, reason = record.step(candidate.key.step), candidate.key.reason
        new, novelty = set(record.lines_of(step)) - shown, 1.0
        if reason != "duplicated" and functions.issuperset(line.function for line in new):
            novelty = NORMAL if new else REPEATED
        is_relay = step.node not in nodes or (reason == "sent" and not step.changes)
        return candidate.weight * novelty * (RELAY if is_relay else 1)

    candidates = [each for each in candidates if each.key.step != first.step]
    for position in range(1, min(SELECTED_MAX, len(candidates) + 1)):
        functions = {line.function for line in shown}
        is_cited = LEADING <= position < LEADING + CITED_MAX and candidates[0].weight == 1
        best = candidates[0] if is_cited else max(candidates, key=worth)
        if worth(best) < WORTH_MIN:
            return
        candidates.remove(best)
        shown.update(record.lines_of(record.step(best.key.step)))
        yield best.key
