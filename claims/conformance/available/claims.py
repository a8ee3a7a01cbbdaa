"""The claims about an available store that the suite shares with the chapters on CAP and replication."""

from __future__ import annotations

from collections.abc import Callable, Collection

from ....checkers.runs.deadline import Bound
from ....checkers.verdict import on_history
from ...availability import check_availability
from ...claim import Trials
from ...clients import HandledLocally
from ..suite import SuiteClaim
from .final_reads import OnceConverged, check_agreement


def availability_claim(prefix: str, trials: Callable[..., Trials]) -> SuiteClaim:
    """Return the claim that live nodes serve every request. The trials must not lose the messages of clients."""
    return SuiteClaim(
        id=f"{prefix}.available",
        statement="Every request for a live node succeeds in time, even in a partition.",
        by=trials(check_availability),
    )


def local_claim(prefix: str, trials: Callable[..., Trials], store: str, actions: Collection[str]) -> SuiteClaim:
    """Return the claim that no node refuses or forwards one of these actions."""
    return SuiteClaim(
        id=f"{prefix}.any_primary_writes",
        statement=f"Every primary of the {store} accepts writes itself.",
        by=trials(on_history(HandledLocally(actions=actions))),
    )


def convergence_claim(prefix: str, trials: Callable[..., Trials], bound: Bound, wording: str) -> SuiteClaim:
    """Return the claim that the final reads agree. `wording` describes the bound."""
    return SuiteClaim(
        id=f"{prefix}.converges",
        kind="eventually",
        statement="Convergence: all primaries reach the same state.",
        by=trials(OnceConverged(check_agreement, bound)),
        bound=wording,
    )
