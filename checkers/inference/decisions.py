"""The decisions that interpretation makes about operations. Each becomes an entry in the verdict's coverage."""

from __future__ import annotations

from collections.abc import Iterable, Sequence
from typing import Final, NamedTuple, TypeAlias

import numpy as np
import numpy.typing as npt
from msgspec import UNSET, UnsetType

from ...histories.columnar.columns import ABSENT, CODES, distinct_codes
from ...histories.coverage import CoverageEntry, Treatment
from ...histories.event import Kind
from ...histories.history import History
from ...histories.values import Value, to_json

Indices: TypeAlias = npt.NDArray[np.int64]

QUOTED_LENGTH_MAX: Final = 100
"""The most characters of a value in an example."""

_BY_SEVERITY: Final = ("ignored", "checked", "interpreted", "accepted", "unchecked")

SAME_FORM: Final = "record reads in the same form as writes"
OWN_MODEL: Final = "to check it, pass a model of your own with --model file.py:Model"
NAME_THE_MODEL: Final = "to keep values as recorded, name the model with --model"


class Unclear(Exception):
    """A request or result is ambiguous. The message says how to record it unambiguously."""


class Decision(NamedTuple):
    """A decision about some operations. The first five fields are those of a `CoverageEntry`.

    Attributes:
        is_ambiguous: Whether an unchecked part could change what the operations mean, so that they cannot refute.
        is_per_action: Whether `name` is a part of an operation, such as `result`. Each recorded action then gets its
            own entry, such as `put.result`.
        code: As in `CoverageEntry`.
    """

    kind: str
    name: str
    treatment: Treatment
    reason: str
    remedy: str = ""
    is_ambiguous: bool = False
    is_per_action: bool = False
    code: str | UnsetType = UNSET


def interpreted(part: str, reason: str, remedy: str = "") -> Decision:
    """Return the decision to give the `key`, `argument` or `result` of some operations another form."""
    return Decision("value", part, "interpreted", reason, remedy, is_per_action=True)


def ignored(part: str, reason: str) -> Decision:
    """Return the decision to set aside an `argument` or `result` that cannot change the verdict."""
    return Decision("value", part, "ignored", reason, is_per_action=True)


def checked(part: str, reason: str) -> Decision:
    """Return the decision to check an `argument` or `result` that many clients do not record."""
    return Decision("field", part, "checked", reason, is_per_action=True)


def unchecked(part: str, reason: str, remedy: str, *, is_ambiguous: bool = False) -> Decision:
    """Return the decision to set aside an `argument` or `result` that could change the verdict."""
    return Decision("field", part, "unchecked", reason, remedy, is_ambiguous, is_per_action=True)


class AppliedDecision(NamedTuple):
    """A decision, with the rows of the invocations and completions that it concerns."""

    decision: Decision
    invocations: Indices
    completions: Indices


def coverage_entries(recorded: History, decisions: Iterable[AppliedDecision]) -> tuple[CoverageEntry, ...]:
    """Return one entry for each part of the input that `decisions` concern."""
    columns = recorded.columns
    groups: dict[tuple[str, str], list[AppliedDecision]] = {}
    for applied in decisions:
        decision, invocations, completions = applied
        if not decision.is_per_action:
            groups.setdefault((decision.kind, decision.name), []).append(applied)
            continue
        actions = columns.action[invocations]
        for code in distinct_codes(actions):
            name, rows = f"{columns.actions[code]}.{decision.name}", actions == code
            part = AppliedDecision(decision, invocations[rows], completions[rows])
            groups.setdefault((decision.kind, name), []).append(part)
    return tuple(_merge(recorded, name, group) for (_, name), group in groups.items())


def _merge(recorded: History, name: str, group: Sequence[AppliedDecision]) -> CoverageEntry:
    """Merge the decisions about one part. If some of it is unchecked, the entry is about that alone."""
    index = recorded.columns.index
    treatment = max((each.decision.treatment for each in group), key=_BY_SEVERITY.index)
    group = [each for each in group if treatment != "unchecked" or each.decision.treatment == treatment]
    is_concerned = np.zeros(len(index), dtype=np.bool_)
    reasons: dict[str, str] = {}
    ambiguous: set[int] = set()
    for decision, invocations, completions in group:
        is_concerned[invocations] = True
        is_quoted = decision.kind in {"value", "field"}
        example = f", as in {format_operation(recorded, invocations[0], completions[0])}" if is_quoted else ""
        reasons.setdefault(decision.reason, decision.reason + example)
        ambiguous.update(index[invocations].tolist() if decision.is_ambiguous else ())
    first = int(index[np.argmax(is_concerned)])
    return CoverageEntry(
        kind=group[0].decision.kind,
        name=name,
        treatment=treatment,
        reason="; ".join(reasons.values()),
        count=int(is_concerned.sum()),
        line=int(recorded.lines[first]) if first < len(recorded.lines) else None,
        remedy="; ".join(dict.fromkeys(each.decision.remedy for each in group if each.decision.remedy)),
        ambiguous_events=frozenset(ambiguous) or (),
        code=group[0].decision.code,
    )


def format_operation(recorded: History, invocation: int, completion: int) -> str:
    """Format the operation in these rows as `put(3) -> "OK"`."""
    columns = recorded.columns
    is_ok = completion != ABSENT and columns.kind[completion] == CODES[Kind.OK]
    codes = (columns.value[invocation], columns.value[completion] if is_ok else ABSENT)
    argument, result = ("" if code == ABSENT else quote(columns.values[code]) for code in codes)
    return f"{columns.actions[columns.action[invocation]]}({argument}){result and ' -> '}{result}"


def quote(value: Value) -> str:
    """Format a value as JSON, shortened to QUOTED_LENGTH_MAX characters."""
    text = to_json(value)
    return text if len(text) <= QUOTED_LENGTH_MAX else f"{text[: QUOTED_LENGTH_MAX - 3]}..."
