"""A *preview* is a shrunk failure that the user can read while slow runs confirm it.

The job that shrinks sends it as a notice, and sends a withdrawal if it is not confirmed. Neither affects a verdict.
"""

from __future__ import annotations

from collections.abc import Callable, Container
from typing import Final, NamedTuple

from .store import EncodedRun

WITHDRAWN: Final = (
    "the account above is withdrawn: a longer wait did not confirm it, so the work may only have been late"
)
UNCONFIRMED: Final = "the account above was not confirmed before the test ended"


class Preview(NamedTuple):
    """A claim, the explanation and the run that will refute it if they are confirmed, and the digest of that run."""

    claim: str
    story: tuple[str, ...]
    run: EncodedRun
    digest: str


class Withdrawal(NamedTuple):
    """Says that the preview of the run with this digest was not confirmed."""

    digest: str


class PreviewReporter:
    """Passes on the first preview of a command, and another one only after that is withdrawn.

    Args:
        show: `Options.show_preview`.
        notify: Shows a message to the user.
    """

    def __init__(self, show: Callable[[Preview | None], None] | None, notify: Callable[[str], None]) -> None:
        self._show = show
        self._notify = notify
        self._shown: Preview | None = None

    def take(self, notice: object) -> None:
        if self._show is None:
            return
        if isinstance(notice, Preview) and self._shown is None:
            self._shown = notice
            self._show(notice)
        elif isinstance(notice, Withdrawal) and self._shown is not None and notice.digest == self._shown.digest:
            self._shown = None
            self._show(None)
            self._notify(WITHDRAWN)

    def conclude(self, refuted_claims: Container[str]) -> None:
        """Say so if the command has ended without deciding the preview."""
        if self._shown is not None and self._shown.claim not in refuted_claims:
            self._notify(UNCONFIRMED)
