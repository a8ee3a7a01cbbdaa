"""The online checker. It checks only the recent operations, and rereads the whole history if that fails."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import Any, Final, Self

from ...histories.errors import UpheldError, UsageError
from ...histories.event import Event, Missing
from ...histories.formats.json.jsonl import encode_event
from ...histories.history import History
from ...histories.loading.options import DEFAULT_OPTIONS, ReadingOptions
from ...histories.loading.spool import Spool
from ...specs.model import Model, get_with_initial, model_name
from ..assess import assess
from ..assessment import Assessment, Question
from ..linearizability.observed import unread_notes
from ..verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous
from .tails import Tails

WINDOW: Final = 8192
"""Default number of events between two checks."""

STEPS_PER_EVENT: Final = 200
"""Steps per event of a window that a tail may use before the whole history is checked."""


class Follower:
    """Checks a history while it is being recorded, in memory that does not grow with its length.

        with Follower("kv") as follower:
            for event in events:
                if follower.add(event):
                    break
            print(follower.verdict())

    Events are stored in a temporary file. Before a violation is reported, the whole file is checked again to confirm
    it.

    Args:
        model: A model, the name of a built-in model, or None to infer it from the history.
        window: The number of events between two checks.
        question: All options of the check. If given, `model` is ignored.
        reading: The options for parsing lines.
        name: The name of the history in messages.

    Raises:
        UsageError: The requested check needs the complete history.
    """

    def __init__(
        self,
        model: Model[Any] | str | None = None,
        *,
        window: int = WINDOW,
        question: Question | None = None,
        reading: ReadingOptions = DEFAULT_OPTIONS,
        name: str = "the history",
    ) -> None:
        self._question = replace(question or Question(model=model), frontier=False, timeout_s=None)
        if self._question.consistency is not None or reading.order == "time":
            raise UsageError("only linearizability in line order can be followed; check the file once it is complete")
        self._window, self._spool = window, Spool(reading, name)
        self._tails: Tails | None = None
        self._lines = self._unchecked_lines = 0
        self._notes: tuple[str, ...] = ()
        self.last: Verdict = Undecided(
            "nothing was proven: there are no operations", is_vacuous=True, checker="linearizability"
        )
        """The verdict of the latest check."""
        self.is_refuted = False
        """Whether the history is refuted, regardless of future events."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._spool.close()

    def add(self, event: Event) -> bool:
        """Add an event and return `is_refuted`, which may lag by one window. Raises the same errors as `verdict`."""
        return self.add_lines(encode_event(event))

    def add_lines(self, lines: bytes) -> bool:
        """Add complete lines of a history file and return `is_refuted`, like `add`."""
        self._spool.write(lines)
        self._unchecked_lines += lines.count(b"\n") or bool(lines)
        if self._unchecked_lines >= max(self._window, 0 if self._tails else self._lines // 2):
            self.verdict()
        return self.is_refuted

    @property
    def operations_in_memory(self) -> int | None:
        """The number of operations in memory, or None if every check has to reread the whole history."""
        return None if self._tails is None else self._tails.operations_in_memory

    @property
    def kept(self) -> int | None:
        """Alias of `operations_in_memory`."""
        return self.operations_in_memory

    def verdict(self) -> Verdict:
        """Return the verdict on all events so far. Once operations have been discarded, Upheld has no witness.

        Raises:
            UsageError: The model does not exist, or lacks an action of the history.
            MalformedHistory: The events are not a valid history.
        """
        if self._unchecked_lines and not self.is_refuted:
            self._lines, self._unchecked_lines = self._lines + self._unchecked_lines, 0
            if not self._check_tails():
                self._check_whole_history()
        return self.last

    def _check_tails(self, events: History | None = None) -> bool:
        """Add `events` (by default the new ones) to the tails, and return whether they are still linearizable."""
        tails, self._tails = self._tails, None
        if tails is None:
            return False
        with suppress(UpheldError):  # checking the whole history reports the error with its position
            for event in self._spool.latest() if events is None else events:
                tails.add(event)
            if tails.check_and_commit(self._window // 8, self._question.steps_max or STEPS_PER_EVENT * self._window):
                self._tails, self.last = tails, self._build_verdict(tails)
        return self._tails is not None

    def _build_verdict(self, tails: Tails) -> Verdict:
        if not any(informative := tails.informative_counts):
            return replace(self.last, operations=tails.operations)
        return Upheld(
            checker="linearizability",
            model=model_name(tails.model),
            method="online checking",
            operations=tails.operations,
            evidence={"shards": len(informative)},
            notes=(*self._notes, *unread_notes(informative)),
        )

    def _check_whole_history(self) -> None:
        history = self._spool.whole()
        if not history.clients:
            return
        assessment = assess(history, self._question)
        self.last, self._notes = assessment.verdict, (*history.notes, *assessment.about.notes)
        is_final = assessment.about.model is not None and history.header.order == "lines"
        self.is_refuted = is_final and isinstance(assessment.verdict, Refuted)
        if is_final and self._lines >= self._window and _is_plain(history, assessment):
            model: Any = assessment.about.model
            has_initial = get_with_initial(model) is not None and not isinstance(history.header.initial, Missing)
            self._tails = Tails(model.starting(history.header.initial) if has_initial else model)
            self._check_tails(history)


def _is_plain(history: History, assessment: Assessment) -> bool:
    """Return whether the history is linearizable so far, and needed no normalization."""
    is_linearizable = isinstance(assessment.verdict, Upheld) or is_vacuous(assessment.verdict)
    is_as_recorded = assessment.about.history.columns is history.columns or assessment.about.history == history
    return (
        is_linearizable
        and is_as_recorded
        and assessment.question.condition is None
        and history.header.nil_read == "absent"
    )
