"""The claims about isolation and atomic commitment, which the chapter on sharding and the suite share."""

from __future__ import annotations

from collections.abc import Callable

from ....checkers.assess import Consistent
from ....checkers.runs.deadline import Bound
from ....checkers.verdict import Verdict, on_history, on_trace
from ....histories.evidence import Evidence
from ...claim import Trials
from ...parameters import setting
from ..suite import SuiteClaim
from .blocking import CommitTermination, uncertainty_periods
from .commitment import CommitAgreement, CommitsIfAllAgree, CommitsUnanimously, IrrevocableDecision
from .replies import WithReplyCheck


def isolation_claims(
    prefix: str, trials: Callable[..., Trials], level: str, title: str, rule: str
) -> tuple[SuiteClaim, SuiteClaim]:
    """Return the claims that a level holds on registers and on lists. `title` and `rule` are its name and meaning."""
    checker = WithReplyCheck(on_history(Consistent(level)))
    return (
        SuiteClaim(id=f"{prefix}.isolation", statement=f"{title}, on registers: {rule}.", by=trials(checker)),
        SuiteClaim(
            id=f"{prefix}.list_isolation",
            statement=f"{title}, on lists, whose reads also reveal the order of the writes.",
            by=trials(checker, workload="list-append"),
        ),
    )


def crashes_while_in_doubt(evidence: Evidence) -> int:
    """Count the crashes that occurred while some participant was in doubt."""
    periods = uncertainty_periods(evidence.trace)
    return sum(
        any(period.vote.time <= crash.time < period.end_ns for period in periods)
        for crash in evidence.trace.of_kind("crash")
    )


def no_votes(evidence: Evidence) -> int:
    """Count the no votes."""
    return sum(note.fact("vote") == "no" for note in evidence.trace.of_kind("prepared"))


def commits_if_all_agree(evidence: Evidence) -> Verdict:
    """Check that a coordinator aborts only after a no vote, a crash or its vote timeout."""
    return CommitsIfAllAgree(timeout_ns=setting(evidence, "vote_ns"))(evidence)


def commitment_claims(trials: Callable[..., Trials], *, bound: Bound, period: Bound, wording: str) -> list[SuiteClaim]:
    """Return AC1 to AC5. `bound` and `period` are those of `CommitTermination`, and `wording` describes the bound."""
    return [
        SuiteClaim(
            id="txn.ac1",
            statement="AC1 (agreement): all shards that decide a transaction reach the same decision.",
            by=trials(on_trace(CommitAgreement())),
            antecedent=crashes_while_in_doubt,
            notes=("prepared", "concluded"),
        ),
        SuiteClaim(
            id="txn.ac2",
            statement="AC2 (irrevocability): no shard reverses its decision on a transaction.",
            by=trials(on_trace(IrrevocableDecision())),
            antecedent=crashes_while_in_doubt,
            notes=("prepared", "concluded"),
        ),
        SuiteClaim(
            id="txn.ac3",
            statement="AC3 (commit validity): a transaction commits only if all participants voted yes.",
            by=trials(on_trace(CommitsUnanimously())),
            antecedent=no_votes,
            notes=("prepared", "concluded"),
        ),
        SuiteClaim(
            id="txn.ac4",
            statement="AC4 (non-triviality): a transaction commits if all participants vote yes and there is no "
            "failure or timeout.",
            by=trials(commits_if_all_agree),
            notes=("enlisted", "prepared", "concluded"),
        ),
        SuiteClaim(
            id="txn.ac5",
            kind="eventually",
            statement="AC5 (termination): once all failures are repaired, every participant that voted yes learns the "
            "decision.",
            by=trials(CommitTermination(bound=bound, period=period)),
            bound=wording,
            notes=("prepared", "concluded"),
        ),
    ]
