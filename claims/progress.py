"""The claim that requests succeed again after the heal, for systems whose clients and nodes retransmit."""

from __future__ import annotations

from collections.abc import Callable

from ..checkers.runs.progress import Progress, every_operation
from ..checkers.verdict import RunChecker
from ..histories.event import Operation
from ..histories.evidence import Evidence
from .claim import Claim, Trials
from .parameters import client_timeout_ns, setting


def retry_ns(evidence: Evidence) -> int:
    """Return the interval at which a waiting node or client retries."""
    return setting(evidence, "retry_ns")


def recovery_bound_ns(evidence: Evidence) -> int:
    """Return 20 retry intervals plus one client timeout."""
    return 20 * retry_ns(evidence) + client_timeout_ns(evidence)


def recovery_claim(
    system: str,
    chapter: str,
    trials: Callable[[RunChecker], Trials],
    *,
    counts: Callable[[Operation, Evidence], bool] = every_operation,
    must_kill: tuple[str, ...] = (),
) -> Claim:
    """Return the claim `SYSTEM.recovers` about the reference. `counts` selects the operations that must succeed."""
    return Claim(
        id=f"{system}.recovers",
        chapter=chapter,
        kind="eventually",
        statement=f"After the faults heal, the {system} system serves requests again.",
        source="expected of any service; not stated in the guide",
        by=trials(Progress(bound=recovery_bound_ns, period=retry_ns, counts=counts)),
        bound="20 retry intervals, one client timeout and the delays of the network, after the heal",
        variants=("reference",),
        must_kill=must_kill,
    )
