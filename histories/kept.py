"""What a file or a saved run keeps besides its history, so that its claims can be decided without a simulation.

It is only data. The names of claims and suites are looked up among the built-in ones, and are never imported.
"""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any, Final, Literal

import msgspec

from .header import Header
from .node_error import NodeError
from .trace import Trace

RECORD_FIELD: Final = "upheld_run"
"""The field of a file's header that holds a `RunRecord`. It is not part of the history's `Header`."""

_OLDER_NOTE: Final = re.compile(
    r"(?:the minimal|a scripted) failure of (?P<claim>\S+) in \S+ \S+(?: \((?P<kind>\S+)\),|:) "
)
"""The start of the header's note in a file of the corpus."""

_OLDER_NAME: Final = re.compile(r"refuted-[a-z]+-\d+-[0-9a-f]{8}\b")
"""The start of the name that `--histories` gives to a failure."""


class RecordedAnomaly(msgspec.Struct, frozen=True, omit_defaults=True):
    """The fields of `anomaly` in a described verdict. A file of the corpus has only the kind."""

    kind: str
    story: tuple[str, ...] = ()
    operations: tuple[int, ...] = ()
    facts: tuple[tuple[Any, ...], ...] = ()


class RecordedVerdict(msgspec.Struct, frozen=True, omit_defaults=True):
    """The verdict of a claim's checker when the run was made. For a *sometimes* claim, a refuted run is a witness.

    Attributes:
        claim: The claim's id, or "" if an older file does not name it.
    """

    claim: str
    verdict: Literal["upheld", "refuted", "undecided"]
    anomaly: RecordedAnomaly | None = None
    reason: str = ""
    is_vacuous: bool = False
    is_sometimes: bool = False


class RunRecord(msgspec.Struct, frozen=True, kw_only=True, omit_defaults=True):
    """The facts about a run that are neither events nor notes.

    Attributes:
        claims: The claims that the run was checked against.
        events, notes: Their numbers, which show whether a file was cut short.
        nodes: As in `Trace`.
        cut_off: Why the simulator ended the run early, or "".
        exceptions, raised, diagnostics: As in `Evidence`. Each diagnostic has the form of a note's line.
        suite: For a run of a conformance suite, the description of the implementation that its claims depend on.
    """

    claims: tuple[RecordedVerdict, ...] = ()
    events: int
    notes: int
    nodes: tuple[str, ...] = ()
    cut_off: str = ""
    exceptions: tuple[str, ...] = ()
    raised: tuple[tuple[int, NodeError], ...] = ()
    diagnostics: tuple[dict[str, Any], ...] = ()
    suite: dict[str, Any] | None = None


class KeptEvidence(msgspec.Struct, frozen=True):
    """The record and the notes of a run.

    Attributes:
        trace: Every note that the nodes recorded, or None if the notes were not kept.
        is_older: Whether an earlier release wrote it, so that the record has only claims.
    """

    record: RunRecord
    trace: Trace | None
    is_older: bool = False

    @classmethod
    def of_older(cls, claims: tuple[RecordedVerdict, ...], trace: Trace | None = None) -> KeptEvidence:
        return cls(RunRecord(claims=claims, events=0, notes=0), trace, is_older=True)


def find_older_evidence(header: Header, path: str | None) -> KeptEvidence | None:
    """Return the refutation that a file of an earlier release records in its note or its name, or None."""
    if header.system is None:
        return None
    if found := _OLDER_NOTE.match(header.note or ""):
        anomaly = RecordedAnomaly(found["kind"] or "", (f"This is {header.note}.",))
        return KeptEvidence.of_older((RecordedVerdict(found["claim"], "refuted", anomaly),))
    if path and _OLDER_NAME.match(Path(path).name):
        anomaly = RecordedAnomaly("", ("The name of this file says that its run refuted a claim.",))
        return KeptEvidence.of_older((RecordedVerdict("", "refuted", anomaly),))
    return None
