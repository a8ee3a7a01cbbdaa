"""Who follows a history: it looks at the tails while they have an order, and at all events where they have none."""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import Any, Final, Self

from ...histories.errors import UpheldError, UsageError
from ...histories.event import Event, Missing
from ...histories.formats.jsonl import encode_event
from ...histories.history import History
from ...histories.reading import DEFAULT_OPTIONS, ReadingOptions
from ...histories.spool import Spool
from ...specs.model import Model, model_name
from ..assess import assess
from ..assessment import Assessment, Question
from ..linearizability.observed import told_unread
from ..verdict import Refuted, Undecided, Upheld, Verdict, is_vacuous
from .tails import Tails

WINDOW: Final = 8192
"""After so many events it looks, where nobody says otherwise."""

STEPS: Final = 200
"""For each event of a window, so many steps are spent on a tail before all events are looked at."""


class Follower:
    """Judges a history while it is recorded, in memory that does not grow with its length.

        with Follower("kv") as follower:
            for event in events:
                if follower.add(event):
                    break
            print(follower.verdict())

    Events wait in a temporary file. All of them are read once more before a violation is told, so that it is certain.

    Args:
        model: what the history is about; None for what it tells by itself.
        window: after how many events it looks at them.
        question: what is asked, in place of a model alone.
        reading: how lines are read.
        name: what messages call the history.

    Raises:
        UsageError: what is asked cannot be told before the end.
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
            raise UsageError(
                "only linearizability in the order of lines can be followed; check the file when it is whole"
            )
        self._window, self._spool = window, Spool(reading, name)
        self._tails: Tails | None = None
        self._lines = self._unseen = 0
        self._notes: tuple[str, ...] = ()
        self.last: Verdict = Undecided(
            "nothing was proven: there is no operation", is_vacuous=True, checker="linearizability"
        )
        """The verdict at the last look."""
        self.is_refuted = False
        """Whether it is wrong, whatever else is to come."""

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._spool.close()

    def add(self, event: Event) -> bool:
        """Take the next event; answers `is_refuted`, which shows within a window. The errors are those of `verdict`."""
        return self.add_lines(encode_event(event))

    def add_lines(self, lines: bytes) -> bool:
        """The same for whole lines of a file."""
        self._spool.write(lines)
        self._unseen += lines.count(b"\n") or bool(lines)
        if self._unseen >= max(self._window, 0 if self._tails else self._lines // 2):
            self.verdict()
        return self.is_refuted

    @property
    def kept(self) -> int | None:
        """How many operations are in memory; None where it has to read all events whenever it looks."""
        return None if self._tails is None else self._tails.kept

    def verdict(self) -> Verdict:
        """The verdict on all events so far. An upheld one has no witness once operations were forgotten.

        Raises:
            UsageError: there is no such model, or it does not have an action.
            MalformedHistory: the events are no history.
        """
        if self._unseen and not self.is_refuted:
            self._lines, self._unseen = self._lines + self._unseen, 0
            if not self._tails_hold():
                self._look_at_all()
        return self.last

    def _tails_hold(self, events: History | None = None) -> bool:
        """Whether they have an order with these events; by default with the latest."""
        tails, self._tails = self._tails, None
        if tails is None:
            return False
        with suppress(UpheldError):  # all events together tell what is wrong, and where
            for event in self._spool.latest() if events is None else events:
                tails.add(event)
            if tails.hold(self._window // 8, self._question.steps_max or STEPS * self._window):
                self._tails, self.last = tails, self._upheld(tails)
        return self._tails is not None

    def _upheld(self, tails: Tails) -> Verdict:
        if not any(proving := tails.proving):
            return replace(self.last, operations=tails.operations)
        return Upheld(
            checker="linearizability",
            model=model_name(tails.model),
            method="following it",
            operations=tails.operations,
            evidence={"shards": len(proving)},
            notes=(*self._notes, *told_unread(proving)),
        )

    def _look_at_all(self) -> None:
        history = self._spool.whole()
        if not history.clients:
            return
        found = assess(history, self._question)
        self.last, self._notes = found.verdict, (*history.notes, *found.about.notes)
        is_final = found.about.model is not None and history.header.order == "lines"
        self.is_refuted = is_final and isinstance(found.verdict, Refuted)
        if is_final and self._lines >= self._window and _is_plain(history, found):
            model: Any = found.about.model
            is_told = hasattr(model, "starting") and not isinstance(history.header.initial, Missing)
            self._tails = Tails(model.starting(history.header.initial) if is_told else model)
            self._tails_hold(history)


def _is_plain(history: History, found: Assessment) -> bool:
    """Whether the history is right so far, and its events go to the model as they are."""
    is_right = isinstance(found.verdict, Upheld) or is_vacuous(found.verdict)
    is_as_recorded = found.about.history.columns is history.columns or found.about.history == history
    return is_right and is_as_recorded and found.question.condition is None and history.header.nil_read == "absent"
