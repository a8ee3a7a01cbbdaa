"""Applies the timeout of a run to a seed, which may make many runs, and tells a slow seed from one that hangs."""

from __future__ import annotations

from typing import Final

from ....histories.text import counted
from ....impl.node import SECOND
from ...plan_listeners import Progress
from .contract import add_line

SEED_TIMEOUTS_MAX: Final = 30
"""The time for which one seed may keep starting new runs, as a multiple of the timeout of one run."""

STALLED_SHARE_MIN: Final = 0.5
"""A seed hangs if it has made no progress for this share of its timeout."""


class SeedTimer:
    """Times one seed from samples of its progress. Each run is a stage, and so is the time between two runs.

    Attributes:
        progress: The latest sample.
    """

    def __init__(self, timeout_factor: int = 1) -> None:
        self.progress = Progress()
        self._timeout_factor = timeout_factor
        self._elapsed_s = 0.0
        self._stage_began_s = 0.0
        self._advanced_s = 0.0

    def add_sample(self, elapsed_s: float, progress: Progress) -> None:
        """Record the progress that the seed has made after this time."""
        if progress != self.progress:
            self._advanced_s = elapsed_s
        if (progress.runs, progress.end_ns) != (self.progress.runs, self.progress.end_ns):
            self._stage_began_s = elapsed_s
        self._elapsed_s = elapsed_s
        self.progress = progress

    @property
    def stalled_s(self) -> float:
        """The time since the virtual time last advanced, or a run began or ended."""
        return self._elapsed_s - self._advanced_s

    @property
    def waited_s(self) -> float:
        """The time that counts toward the job's timeout, which is that of the current stage.

        A share of the seed's whole time is a lower bound, so that an endless series of runs times out too.
        """
        share = min(self._timeout_factor / SEED_TIMEOUTS_MAX, 1)
        return max(self._stage_s, share * self._elapsed_s)

    @property
    def _stage_s(self) -> float:
        stage_s = self._elapsed_s - self._stage_began_s
        # The determinism check repeats its runs in another process, whose progress is unknown.
        may_be_repeating = not self.progress.end_ns and stage_s < self._stage_began_s
        return 0.0 if may_be_repeating else stage_s

    def describe_timeout(self, limit_s: float, line: str) -> str:
        """Return the reason for killing the seed at this limit, with the user's line if that is known."""
        if self.stalled_s >= STALLED_SHARE_MIN * limit_s or not self.progress.runs:
            return add_line(f"hung for more than {limit_s:g} s", line)
        if self._stage_s >= limit_s and self.progress.end_ns:
            now_s = self.progress.now_ns / SECOND
            done = f"simulated {now_s:.3g} of at most {self.progress.end_ns / SECOND:.3g} s in {limit_s:g} s"
        else:
            done = f"began {counted(self.progress.runs, 'run')} in {self._elapsed_s:.0f} s"
        place = f", and was last at {line}" if line else ""
        return f"was too slow for --run-timeout (it {done}{place})"
