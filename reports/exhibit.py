"""An exhibit: a history and what was found about it; of a run that was kept, its plan and its trace, too."""

from __future__ import annotations

import json
from collections.abc import Iterable, Sequence
from dataclasses import dataclass
from pathlib import Path
from typing import Any, Final

from ..claims.results import ClaimResult
from ..harness.campaigns.store import read_verdicts
from ..harness.plan import Plan, read_plan
from ..histories.files import read_history, read_trace
from ..histories.formats.jsonl import encode_event
from ..histories.history import History
from ..histories.trace import Note, Trace

NO_TRACE: Final = Trace()


@dataclass(frozen=True, kw_only=True)
class Exhibit:
    """A history, and what was found about it.

    Attributes:
        path: its file.
        history: what is drawn.
        verdicts: as `checkers.verdict.describe` tells them; those of a run name their claim, too.
        trace: what happened inside; empty where only clients are known.
        plan: what the run was made from, where it is known.
    """

    path: str
    history: History
    verdicts: Sequence[dict[str, Any]]
    trace: Trace = NO_TRACE
    plan: Plan | None = None

    @property
    def marked(self) -> frozenset[int]:
        """The operations of all anomalies, by the indices of their invocations."""
        found = [told["anomaly"]["operations"] for told in self.verdicts if told["anomaly"]]
        return frozenset(index for operations in found for index in operations)

    @property
    def facts(self) -> list[Note]:
        """The notes of the trace that the anomalies are about."""
        found = [told["anomaly"].get("facts", []) for told in self.verdicts if told["anomaly"]]
        return [Note(time, node, kind, tuple(facts)) for notes in found for time, node, kind, facts in notes]

    def told(self) -> dict[str, Any]:
        """The exhibit as JSON."""
        return {
            "path": self.path,
            "events": [{"index": event.index, **json.loads(encode_event(event))} for event in self.history],
            "marked": sorted(self.marked),
            "verdicts": list(self.verdicts),
        }


def kept(folder: Path, history: History | None = None) -> Exhibit:
    """The exhibit of a run in the store, with verdicts, plan and trace.

    Args:
        folder: where the run was kept.
        history: that of the run, if somebody has read it before.

    Raises:
        UsageError: a file of it cannot be read.
        MalformedHistory: a file of it is not what it should be.
    """
    path = folder / "history.jsonl"
    return Exhibit(
        path=str(path),
        history=read_history(path) if history is None else history,
        verdicts=read_verdicts(folder),
        trace=read_trace(folder / "trace.jsonl"),
        plan=read_plan(folder / "plan.json"),
    )


def exhibits_of(results: Iterable[ClaimResult]) -> list[Exhibit]:
    """The minimal runs that these rows rest on, each once.

    Raises:
        UsageError: a file of one cannot be read.
        MalformedHistory: a file of one is not what it should be.
    """
    paths = [path for row in results for path in (row.history, *(failure.history for failure in row.failures))]
    return [kept(Path(path).parent) for path in dict.fromkeys(paths) if path]
