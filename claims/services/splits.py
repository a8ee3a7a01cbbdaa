"""The hint that blames a failure of a service on split TCP writes."""

from __future__ import annotations

from collections.abc import Iterator
from typing import Final

from msgspec.structs import replace

from ...checkers.verdict import Anomaly
from ...harness.campaigns.hints import Hint, ProposeHints
from ...harness.services.definition import Service, cluster_of
from ...harness.services.transport import splits_writes
from ...harness.simulator.run import Run

SPLIT_HINT: Final = (
    "This run passes if no TCP write arrives in two parts. Check that the code reads until a message is complete; "
    "if it does, only the timing matters. To look for other bugs first, set `split_writes=False`."
)
SPLIT_ADVICE: Final = "This run split TCP writes; if a server cannot read a message in parts, set `split_writes=False`"


def hints_for(service: Service) -> ProposeHints | None:
    """Return what proposes the hint, or None for Go servers and executables.

    Any change to the traffic reorders their threads, so a rerun that passes would be no evidence.
    """
    cluster = cluster_of(service)
    return None if cluster and not cluster.has_only_python else _propose_whole_writes


def _propose_whole_writes(run: Run, _: Anomaly, /) -> Iterator[Hint]:
    """Yield the hint if the run may have split a write."""
    if splits_writes(run.plan.seed) and not run.plan.whole_writes:
        yield Hint(SPLIT_HINT, replace(run.plan, whole_writes=True))
