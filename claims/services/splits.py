"""The hint that blames a failure of a service on split TCP writes."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from ...checkers.verdict import Anomaly
from ...harness.campaigns.hints import Hint
from ...harness.services.go_layout import RACES_UNNOTICED
from ...harness.services.transport import splits_writes
from ...harness.simulator.run import Run

SPLIT_HINT: Final = (
    "This run passes if no TCP write arrives in two parts. Check that the code reads until a message is complete. "
    "To look for other bugs first, set `split_writes=False`."
)


def propose_whole_writes(run: Run, _: Anomaly, /) -> Iterator[Hint]:
    """Yield the hint if the run may have split a write."""
    # Any change to the traffic reorders the goroutines of a Go server, so a rerun that passes would be no evidence.
    if any(RACES_UNNOTICED in note.facts for note in run.evidence.trace.of_kind("approximated")):
        return
    if splits_writes(run.plan.seed) and not run.plan.whole_writes:
        yield Hint(SPLIT_HINT, replace(run.plan, whole_writes=True))
