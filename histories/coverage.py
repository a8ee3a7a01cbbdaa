"""Coverage: an account of everything that a verdict was given, and of how each part was treated.

Readers, the interpretation step, checkers and worlds add entries. An entry that is `unchecked` could change the verdict,
so it turns upheld into undecided (see `checkers/coverage.py`).
"""

from __future__ import annotations

from collections.abc import Collection, Iterable, Iterator, Mapping
from typing import Any, Final, Literal, TypeAlias

import msgspec

from .acceptance import ACCEPT_ALL, is_accepted

__all__ = ["ACCEPT_ALL", "NO_COVERAGE", "Coverage", "CoverageEntry", "OutcomeCounts", "Treatment"]

Treatment: TypeAlias = Literal["checked", "interpreted", "ignored", "unchecked", "accepted"]

IGNORED_SO_FAR: Final = "ignored-so-far"
"""The code of an ignored field or line that becomes unchecked if it could explain a violation.

A field also becomes unchecked if further operations use it differently.
"""

OMITTED_ACTION: Final = "omitted-action"
"""The code of an entry for an action of the model that a test does not call."""

UNCHECKED_RESULT: Final = "unchecked-result"
"""The code of a caveat that names an action whose results were set aside. The first screen shows all of these."""

SUBSTITUTION: Final = "substitution"
"""The code of a caveat that names what ran in place of a container. The first screen shows all of these too."""

REWRITTEN_PATH: Final = "rewritten-path"
"""The code of a caveat that names a path of an image which a node got in another form. Only `--details` shows it."""

OMITTED_POWER_LOSS: Final = "omitted-power-loss"
"""The code of a caveat that says that a power loss only stopped a machine. It withholds a pass unless accepted."""

STEP_SUMMARY: Final = "steps"
"""The code of a caveat that says which steps of an application got faults. The first screen shows all of these."""


class CoverageEntry(msgspec.Struct, frozen=True, kw_only=True):
    """One part of the input, and how it was treated.

    Attributes:
        kind: What the part is: `field`, `outcome`, `action`, `value`, `model`, `initial`, `operation`, `line`, `fault`,
            `node` or `run`.
        name: Its name, as the input spells it if it has one. `--accept` takes this name, or `KIND:NAME`.
        treatment: `checked` if it was checked as recorded; `interpreted` if it was given a meaning and then checked;
            `ignored` if it was set aside and cannot change the verdict; `unchecked` if it was set aside and could;
            `accepted` if it is unchecked and the user allowed that.
        reason: What was decided and why, as a phrase that follows the name, such as `treated as indeterminate`.
        count: The number of operations, lines or faults concerned, or 0 if they were not counted.
        line: The line of the first one in the file, or None.
        remedy: How to override the decision or to have the part checked, such as `pass --outcomes 418=ok`.
        ambiguous_events: The indices of the events whose meaning an unchecked part could change, as an expiry time
            changes that of a write. A counterexample that contains one of them does not refute. In JSON, only the
            entries of a claim have this field, and it is always empty.
        code: A label by which other code recognizes the decision. `to_json` omits it if it is unset.
        keyword_remedy: The remedy for a caller of the Python API, if it is known. `to_json` omits it.
    """

    kind: str
    name: str
    treatment: Treatment
    reason: str = ""
    count: int = 0
    line: int | None = None
    remedy: str = ""
    ambiguous_events: Collection[int] = ()
    code: str | msgspec.UnsetType = msgspec.UNSET
    keyword_remedy: str | msgspec.UnsetType = msgspec.UNSET

    @property
    def label(self) -> str:
        """The kind and the name. The hyphenated name of a group of lines, such as `damaged-lines`, stands alone."""
        return self.name if self.kind == "line" and "-" in self.name else f"{self.kind} {self.name}"

    def __str__(self) -> str:
        """Format as `outcome 418 (2 times, first on line 7): treated as indeterminate; pass --outcomes 418=ok`."""
        line = "" if self.line is None else f"{'first on ' * (self.count > 1)}line {self.line}"
        where = ", ".join(filter(None, (f"{self.count:,} times" if self.count > 1 else "", line)))
        text = "; ".join(filter(None, (self.reason, self.remedy)))
        return f"{self.label}{where and f' ({where})'}{text and ': '}{text}"

    def to_json(self) -> dict[str, Any]:
        """Return the entry as a JSON object."""
        fields = msgspec.structs.asdict(self).items()
        omitted = {"ambiguous_events", "keyword_remedy"}
        return {name: value for name, value in fields if name not in omitted and value is not msgspec.UNSET}


class OutcomeCounts(msgspec.Struct, frozen=True):
    """Numbers of operations by outcome. An operation without a completion counts as `info`."""

    ok: int = 0
    fail: int = 0
    info: int = 0

    def __str__(self) -> str:
        return f"{self.ok:,} ok, {self.fail:,} fail, {self.info:,} info"


class Coverage(msgspec.Struct, frozen=True):
    """What a verdict covers.

    Attributes:
        entries: The treatment of each part of the input. No two have the same kind and name.
        operations: The numbers of client operations, by action as recorded.
    """

    entries: tuple[CoverageEntry, ...] = ()
    operations: Mapping[str, OutcomeCounts] = {}

    def __iter__(self) -> Iterator[CoverageEntry]:
        return iter(self.entries)

    @property
    def totals(self) -> OutcomeCounts:
        """The numbers of operations of all actions."""
        return OutcomeCounts(*map(sum, zip(*map(msgspec.structs.astuple, self.operations.values()), strict=True)))

    @property
    def unchecked(self) -> tuple[CoverageEntry, ...]:
        """The entries that were set aside, could change the verdict, and were not accepted."""
        return tuple(entry for entry in self.entries if entry.treatment == "unchecked")

    def with_entries(self, entries: Iterable[CoverageEntry]) -> Coverage:
        """Return the coverage with more entries. Each replaces an earlier one of the same kind and name."""
        by_name = {(entry.kind, entry.name): entry for entry in (*self.entries, *entries)}
        return Coverage(tuple(by_name.values()), self.operations)

    def accepting(self, names: Collection[str]) -> Coverage:
        """Return the coverage in which the unchecked entries with these names, or all for `all`, are accepted."""
        return self.with_entries(
            msgspec.structs.replace(entry, treatment="accepted")
            for entry in self.unchecked
            if is_accepted(entry.kind, entry.name, names)
        )

    def to_json(self) -> dict[str, Any]:
        """Return the coverage as a JSON object."""
        return {
            "operations": {action: msgspec.structs.asdict(counts) for action, counts in self.operations.items()},
            "entries": [entry.to_json() for entry in self.entries],
        }


CLIENT_ORDER: Final = CoverageEntry(
    kind="line",
    name="client-order",
    treatment="unchecked",
    reason="several threads or tasks may share this client, and the times are too coarse to order its operations",
    remedy="log a client for each thread or task, or more digits",
)
"""The entry for `Header.lost_client_order`."""

NO_COVERAGE: Final = Coverage()
"""The coverage of a verdict or history for which nothing was recorded."""


def describe_omitted(entries: Iterable[CoverageEntry]) -> list[str]:
    """Return the lines that name the omitted actions among the entries: one for each remedy."""
    by_remedy: dict[str, set[str]] = {}
    for entry in entries:
        if entry.code == OMITTED_ACTION:
            by_remedy.setdefault(entry.remedy, set()).add(entry.name)
    return [f"actions not called: {', '.join(sorted(names))}; {remedy}" for remedy, names in by_remedy.items()]
