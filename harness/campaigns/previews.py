"""A *preview* is a shrunk failure that the user can read while slow runs confirm it.

The job that shrinks sends it as a notice, and sends a withdrawal if it is not confirmed. Neither affects a verdict.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final, NamedTuple

from ...checkers.verdict import Anomaly
from ..simulator.run import Run

WITHDRAWN: Final = (
    "the account above is withdrawn: a longer wait did not confirm it, so the work may only have been late"
)


class Preview(NamedTuple):
    """A claim, a run with a full trace, and the anomaly that it has if it is confirmed."""

    claim: str
    run: Run
    anomaly: Anomaly


class Withdrawal(NamedTuple):
    """Says that the preview of the run with this digest was not confirmed."""

    digest: str


class PreviewReporter:
    """Passes on the first preview of a command, and another one only after that is withdrawn."""

    def __init__(self, show: Callable[[Preview], None] | None, notify: Callable[[str], None]) -> None:
        self._show = show
        self._notify = notify
        self._shown_digest = ""

    def take(self, notice: object) -> None:
        if isinstance(notice, Preview) and self._show and not self._shown_digest:
            self._shown_digest = notice.run.digest
            self._show(notice)
        elif isinstance(notice, Withdrawal) and notice.digest == self._shown_digest:
            self._shown_digest = ""
            self._notify(WITHDRAWN)
