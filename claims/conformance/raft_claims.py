"""The claims about a key-value store on Raft. The built-in system `raft-kv` and the suite `raft` both use this table.

All claims share their runs, except those about partial partitions.

See docs/reference/conform.md.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from dataclasses import replace
from functools import partial
from typing import Any, Final

from ...checkers.assess import Linearizable
from ...checkers.consensus.agreement import Agreement, Validity
from ...checkers.consensus.antecedents import elections, retried_writes
from ...checkers.consensus.application import AppliesInOrder, StateMachineSafety
from ...checkers.consensus.commits import CommitByQuorum, CommitIndexMonotone, CommitsInOwnTerm
from ...checkers.consensus.duplication import AtMostOnce
from ...checkers.consensus.durability import CommittedOnMajority, Durable
from ...checkers.consensus.elections import AcknowledgedByLeader, ElectionSafety, TermMonotone, VotesOnce
from ...checkers.consensus.liveness import CatchesUp, Decides, Reelection, behind_at_heal
from ...checkers.consensus.logs import LeaderAppendOnly, LeaderCompleteness, LogMatching
from ...checkers.consensus.membership import ChangesComplete, TransfersComplete
from ...checkers.consensus.pre_votes import CampaignsAfterPreVote
from ...checkers.consensus.under_faults import ServesInPartitions
from ...checkers.consensus.votes import ElectedByMajority, RemembersVotes
from ...checkers.runs.final_phase import ServesAfterHeal
from ...checkers.runs.progress import Progress
from ...checkers.runs.timeline import Timeline
from ...checkers.verdict import RunChecker, Shared, Undecided, Upheld, Verdict, all_of, is_vacuous, on_history
from ...harness.campaigns.notes import FOLLOWER_COMMITS
from ...histories.event import TRANSFER
from ...histories.evidence import Evidence
from ...histories.trace import Trace
from ...specs.objects.kv import KeyValue
from ..claim import Feature, Trials
from ..combinators import only_if, with_further_check
from . import raft_risks as risks
from .calm import log_settles_claim, new_terms
from .raft_plans import partition_timeout_ns, recovery_bound_ns
from .stores.availability import IfKeysReadable
from .suite import SuiteClaim
lazy from .stores.reads import check_durable_writes

GUIDE: Final = "guide, chapter 2, Consensus Algorithms"
RAFT_PAPER: Final = "Ongaro and Ousterhout, In Search of an Understandable Consensus Algorithm (extended version)"
THESIS: Final = "Ongaro, Consensus: Bridging Theory and Practice"

STORE_SOURCES: Final = {
    "durable": f"{RAFT_PAPER}, figure 2 and 5.3",
    "linearizable": f"{GUIDE}: 'agree on a single value'; {RAFT_PAPER}, 8",
    "available_with_majority": f"{GUIDE}: 'even in the presence of failures'; {RAFT_PAPER}, 5.6",
    "exactly_once": f"{RAFT_PAPER}, 8; not stated in the guide",
}

NEEDED_FEATURES: Final = {
    "raft.exactly_once": "exactly-once",
    "raft.at_most_once": "exactly-once",
    "raft.snapshots": "snapshots",
    "raft.membership": "membership",
    "raft.membership_quorums": "membership",
    "raft.leadership_transfer": TRANSFER,
    "raft.available_in_partial_partition": "partial-partitions",
    "raft.pre_vote": "pre-vote",
}
"""The feature that an implementation must declare for a claim to apply."""

SNAPSHOTS: Final = Feature(
    name="snapshots",
    uses=risks.loaded_snapshots,
    reason="according to the notes, no node installed a snapshot or restarted from one",
    remedy="compact the log after `snapshot_every` entries, and record the notes `installed` and `restored`",
    notes=("restored", "installed"),
)
MEMBERSHIP: Final = Feature(
    name="membership",
    uses=risks.acknowledged_changes,
    reason="no membership change succeeded",
    remedy="reply to `Join` and `Leave` once the change is committed, and allow the faults join and leave",
)
TRANSFERS: Final = Feature(
    name=TRANSFER,
    uses=risks.completed_transfers,
    reason="no transfer of leadership succeeded",
    remedy="hand over at `TransferLeadership`, and reply `Result` to it as the new leader",
)

LINEARIZABLE: Final = on_history(Linearizable(KeyValue()))
SERVES: Final = ServesAfterHeal(bound=recovery_bound_ns, round_trips=20)


def _with_initial_members(checker: RunChecker, *, keeps: Collection[str] = ()) -> RunChecker:
    """Return a checker that sees the notes before the first membership change, and later ones of the kinds `keeps`."""

    def check(evidence: Evidence) -> Verdict:
        change_ns, trace = risks.first_change_ns(evidence), evidence.trace
        if change_ns is not None:
            trace = Trace((note for note in trace if note.time < change_ns or note.kind in keeps), nodes=trace.nodes)
        return checker(Evidence(evidence.history, trace))

    return check


def _safety_rules(*, sparse: bool) -> dict[str, RunChecker]:
    """Return the checkers of the safety rules, causes before their consequences."""
    rules: dict[str, RunChecker] = {
        "election_safety": ElectionSafety(),
        "votes_once": VotesOnce(sparse=sparse),
        "term_monotone": TermMonotone(),
        "leader_append_only": LeaderAppendOnly(sparse=sparse),
        "log_matching": LogMatching(sparse=sparse),
        "leader_completeness": LeaderCompleteness(sparse=sparse),
        "membership_quorums": CommitByQuorum(sparse=sparse),
        "commits_in_own_term": CommitsInOwnTerm(sparse=sparse),
        "leader_commit_grows": CommitIndexMonotone(sparse=sparse),
        "state_machine_safety": StateMachineSafety(),
        "apply_in_order": AppliesInOrder(sparse=sparse),
        "durable": Durable(),
        "at_most_once": AtMostOnce(),
        "committed_on_majority": CommittedOnMajority(sparse=sparse),
        "remembers_votes": RemembersVotes(sparse=sparse),
        "elected_by_majority": _with_initial_members(ElectedByMajority(), keeps=("voted", "restored")),
        "agreement": Agreement(sparse=sparse),
        "validity": Validity(sparse=sparse),
        "leader_only_writes": AcknowledgedByLeader(),
    }
    if sparse:
        for name in ("commits_in_own_term", "committed_on_majority"):
            rules[name] = _with_initial_members(rules[name])
        rules["at_most_once"] = only_if(risks.names_clients, AtMostOnce(), "no `applied` note names its client")
    return {name: Shared(checker) for name, checker in rules.items()}


def _liveness_timing(*, sparse: bool) -> tuple[dict[str, Any], str]:
    """Return the arguments that give a liveness checker its bound, and a description of that bound."""
    if sparse:
        timing = {"bound": recovery_bound_ns, "period": risks.longest_election_ns, "round_trips": SERVES.round_trips}
        return timing, "20 election timeouts, plus two heartbeats for each request and the delays of the network"
    timing = {"bound": risks.consensus_bound_ns, "period": risks.longest_election_ns}
    return timing, "20 maximum election timeouts, one client timeout and the delays of the network, after the heal"


def _check_durable_writes(evidence: Evidence) -> Verdict:
    return replace(check_durable_writes(evidence), checker="keeps-writes")


def store_claims(
    prefix: str,
    trials: Callable[[RunChecker], Trials],
    sources: Mapping[str, str],
    *,
    durable: RunChecker,
    sparse: bool,
    retries_writes: bool,
) -> tuple[dict[str, SuiteClaim], RunChecker, RunChecker]:
    """Return the black-box claims about a store on any replicated log, and their checkers for safety and progress.

    Args:
        prefix: The first part of the claims' ids.
        trials: Returns the trials of a checker.
        sources: The source of each claim, by the last part of its id.
        durable: Checks durability if the notes are complete.
        sparse: Whether the nodes promise only what the suite demands, so that a follower may reply with an error.
        retries_writes: Whether the client is known to retry a write at every node. The outages of others prove nothing.
    """
    timing, bound = _liveness_timing(sparse=sparse)
    progress = Progress(counts=risks.is_not_rejected if sparse else risks.must_succeed, **timing)
    linearizable = Shared(LINEARIZABLE)
    available = Shared(with_further_check(progress, SERVES) if retries_writes else SERVES)
    claims: dict[str, SuiteClaim] = {}

    def add(name: str, statement: str, checker: RunChecker, **more: Any) -> None:
        by = trials(checker)
        claims[name] = SuiteClaim(id=f"{prefix}.{name}", statement=statement, source=sources[name], by=by, **more)

    add(
        "durable",
        "Durability: an acknowledged write is never lost, even if all nodes restart.",
        IfKeysReadable(_check_durable_writes) if sparse else durable,
        antecedent=None if sparse else risks.crashes_after_acknowledgement,
    )
    add("linearizable", "The key-value store is linearizable.", linearizable)
    add(
        "available_with_majority",
        "Reads and writes succeed once the faults end, even if a minority of the nodes stays down.",
        available,
        kind="eventually",
        bound=bound,
    )
    add(
        "exactly_once",
        "The store is linearizable although clients retry their writes.",
        linearizable,
        antecedent=retried_writes,
    )
    return claims, linearizable, available


def _safe_and_live(safety: Collection[RunChecker], *progress: RunChecker) -> RunChecker:
    """Return the conjunction of the checkers. It is not upheld by a run in which no progress could be checked."""

    def check(evidence: Evidence) -> Verdict:
        verdict = all_of(*safety, *progress)(evidence)
        is_only_safe = isinstance(verdict, Upheld) and all(is_vacuous(each(evidence)) for each in progress)
        return progress[0](evidence) if is_only_safe else verdict

    return check


def _without_final_requests(checker: CatchesUp) -> RunChecker:
    """Return a checker that has the final phase postponed if the followers may have needed its requests to catch up."""

    def check(evidence: Evidence) -> Verdict:
        verdict, timeline, trace = checker(evidence), Timeline(evidence), evidence.trace
        final_ns, deadline_ns = timeline.begin_ns("final") or 0, (timeline.heal_ns or 0) + checker.bound_ns(evidence)
        if isinstance(verdict, Upheld) and final_ns <= deadline_ns and risks.has_early_write(evidence):
            earlier = Trace((note for note in trace if note.time < final_ns), nodes=trace.nodes)
            if not isinstance(checker(Evidence(evidence.history, earlier)), Upheld):
                reason = "a member caught up only during the final requests"
                return Undecided(reason, until_ns=deadline_ns + 1, checker=checker.name)
        return verdict

    return check


def raft_claims(
    system: str,
    faults: str,
    *,
    features: Collection[str],
    safeguards: Mapping[str, Any],
    sparse: bool,
    retries_writes: bool = True,
    has_own_operator: bool = False,
) -> Iterator[SuiteClaim]:
    """Yield all claims: black-box before white-box, and causes before their consequences.

    Args:
        system: The name of the system. It has the workloads `key-value` and `partial-partitions`.
        faults: The fault profile of the shared runs.
        features: The features of the implementation, as the suite names them.
        safeguards: The settings that it needs to make progress during a partial partition.
        sparse: Whether it promises only the notes of `RaftNotes`, and may repair a log by one entry per heartbeat.
        retries_writes: As for `store_claims`.
        has_own_operator: Whether its operator is unknown, and so may need longer than the client timeout for a change.
    """
    trials = partial(Trials, system=system, workload="key-value", faults=faults)
    rules, (timing, bound) = _safety_rules(sparse=sparse), _liveness_timing(sparse=sparse)
    store, linearizable, available = store_claims(
        "raft", trials, STORE_SOURCES, durable=rules["durable"], sparse=sparse, retries_writes=retries_writes
    )
    # A black-box claim may use only the rules that hold whichever other notes are missing.
    checked = (rules["election_safety"], rules["state_machine_safety"]) if sparse else tuple(rules.values())
    patience: dict[str, Any] = {"bound": risks.change_bound_ns, "period": risks.longest_election_ns}
    changes = () if has_own_operator else (ChangesComplete(**patience),)
    transfers = () if has_own_operator else (TransfersComplete(**patience),)
    if sparse:  # a leader may need a write to learn what is committed, and a follower may need another
        catches_up = only_if(risks.has_early_write, CatchesUp(**timing), "no write succeeded soon after the heal")
    else:
        catches_up = _without_final_requests(CatchesUp(**timing))
    installed = ("installed",) if "snapshots" in features else ()
    configured = ("configured",) if "membership" in features else ()

    def rule(name: str, statement: str, source: str, *notes: str, chapter: str = "raft", **more: Any) -> SuiteClaim:
        by = trials(rules[name])
        return SuiteClaim(id=f"{chapter}.{name}", statement=statement, source=source, by=by, notes=notes, **more)

    yield from store.values()
    yield SuiteClaim(
        id="raft.snapshots",
        statement="The store is safe and recovers although nodes compact their logs.",
        source=f"{RAFT_PAPER}, 7; not stated in the guide",
        by=trials(_safe_and_live((*checked, linearizable), available)),
        antecedent=None if sparse else risks.installed_snapshots,
        features=(SNAPSHOTS,),
        is_composite=True,
    )
    yield SuiteClaim(
        id="raft.membership",
        statement="The store is safe and recovers although nodes join and leave, and each change completes.",
        source=f"{THESIS}, 4.1; not stated in the guide",
        by=trials(_safe_and_live((*checked, linearizable), available, *changes)),
        antecedent=risks.acknowledged_changes if sparse else risks.changes_under_faults,
        features=(MEMBERSHIP,),
        is_composite=True,
    )
    yield SuiteClaim(
        id="raft.leadership_transfer",
        statement="The store is safe and recovers although its leadership is transferred, and a transfer to a healthy "
        "member completes.",
        source=f"{THESIS}, 3.10; not stated in the guide",
        by=trials(_safe_and_live((*checked, linearizable), available, *transfers)),
        antecedent=risks.requested_transfers,
        features=(TRANSFERS,),
        is_composite=True,
    )

    def in_partitions(checker: RunChecker) -> Trials:
        guarded = only_if(risks.has_safeguards, checker, "PreVote or CheckQuorum is off")
        return trials(guarded, workload="partial-partitions", faults="partition", settings=safeguards)

    yield SuiteClaim(
        id="raft.available_in_partial_partition",
        kind="eventually",
        statement="With PreVote and CheckQuorum, writes succeed during a lasting partition if a majority is connected.",
        source=f"{THESIS}, 6.2 and 9.6; not stated in the guide",
        by=in_partitions(ServesInPartitions(bound=risks.twenty_elections_ns, timeout=partition_timeout_ns)),
        bound="20 election timeouts and the delays of the network, after the partition begins",
    )
    yield log_settles_claim("raft", trials, elections=new_terms)
    yield rule(
        "remembers_votes",
        "A node keeps its term and its vote across restarts.",
        f"{RAFT_PAPER}, figure 2",
        *("voted", "restored"),
    )
    yield rule("votes_once", "A node votes for at most one candidate in a term.", f"{RAFT_PAPER}, 5.2", "voted")
    yield rule(
        "elected_by_majority",
        "A leader has the votes of a majority in its term.",
        f"{RAFT_PAPER}, 5.2",
        *("voted", "leads"),
        antecedent=elections,
    )
    yield rule(
        "election_safety",
        "Election safety: at most one leader is elected in a term.",
        f"{RAFT_PAPER}, figure 3 and 5.2",
        "leads",
        antecedent=elections,
    )
    yield rule(
        "leader_append_only",
        "Leader append-only: a leader never overwrites or deletes entries in its log.",
        f"{RAFT_PAPER}, figure 3 and 5.3",
        *("leads", "appended", *installed),
        antecedent=elections if sparse else risks.leader_changes,
    )
    yield rule(
        "log_matching",
        "Log matching: if two logs have an entry with the same index and term, they are identical up to that index.",
        f"{RAFT_PAPER}, figure 3 and 5.3",
        *("appended", *installed),
        antecedent=None if sparse else risks.leader_changes,
    )
    yield rule(
        "commits_in_own_term",
        "A leader does not commit an entry of an earlier term by counting its replicas.",
        f"{RAFT_PAPER}, figure 8 and 5.4.2",
        *("leads", "appended", "committed", *installed),
        antecedent=elections,
    )
    yield rule(
        "leader_commit_grows",
        "A leader never lowers its commit index.",
        f"{RAFT_PAPER}, figure 2",
        *("leads", "committed"),
    )
    yield rule(
        "leader_completeness",
        "Leader completeness: a committed entry is in the log of the leader of every later term.",
        f"{RAFT_PAPER}, figure 3 and 5.4",
        *("leads", "appended", "committed", *installed),
        antecedent=risks.elections_after_commit,
    )
    yield rule(
        "committed_on_majority",
        "A committed entry is in the logs of a majority, and stays there.",
        f"{RAFT_PAPER}, 5.3",
        *("appended", "committed", *installed),
    )
    yield rule(
        "membership_quorums",
        "An entry is committed by a majority of the current members.",
        f"{THESIS}, 4.1 and 4.2.2",
        *("configured", "appended", "committed", *installed),
        antecedent=risks.acknowledged_changes,
        features=(MEMBERSHIP,),
    )
    yield rule(
        "apply_in_order",
        "Each node applies entries in index order, without gaps or repeats.",
        f"{RAFT_PAPER}, figure 2 and 5.3; not stated in the guide",
        *("applied", *installed),
    )
    yield rule(
        "state_machine_safety",
        "State machine safety: no two nodes apply different commands at the same index.",
        f"{RAFT_PAPER}, figure 3 and 5.4.3",
        "applied",
    )
    yield rule(
        "agreement",
        "Agreement: no two nodes of the Raft store decide different values for the same log index.",
        f"{GUIDE}: 'Safety: all nodes agree on the same value'",
        *("appended", "committed", *installed),
        chapter="consensus",
    )
    yield rule(
        "validity",
        "Validity: every value that the Raft store decides was proposed.",
        "part of every definition of consensus; not stated in the guide",
        *("leads", "appended", "applied", "acknowledged"),  # only then must both notes have the same command
        chapter="consensus",
        is_optional=True,
    )
    yield rule(
        "leader_only_writes",
        "A write is acknowledged only by the unique leader of its entry's term.",
        f"{GUIDE}, `Set`: 'Only leader can accept writes'",
        *("leads", "acknowledged"),
        antecedent=risks.writes_to_followers,
        is_optional=True,
    )
    yield rule(
        "at_most_once",
        "Each command takes effect at most once, and an acknowledged one exactly once.",
        f"{RAFT_PAPER}, 8; not stated in the guide",
        *("applied", "acknowledged"),
        antecedent=retried_writes,
        is_optional=True,
    )
    yield SuiteClaim(
        id="raft.pre_vote",
        statement="With PreVote, a node that cannot reach a majority does not keep starting new terms.",
        source=f"{THESIS}, 9.6; not stated in the guide",
        by=in_partitions(CampaignsAfterPreVote(timeout=risks.longest_election_ns)),
        notes=("voted",),
    )
    yield SuiteClaim(
        id="raft.reelection",
        kind="eventually",
        statement="After the leader fails, a new leader is elected.",
        source=f"{GUIDE}: 'Leader Election: Select a leader when current leader fails'",
        by=trials(Reelection(**timing)),
        antecedent=risks.leader_crashes,
        bound=bound,
        notes=("leads",),
    )
    yield SuiteClaim(
        id="consensus.decides",
        kind="eventually",
        statement="Termination: the Raft store decides a value once a majority is up and connected.",
        source=f"{GUIDE}: 'Liveness: eventually, a decision is made'",
        by=trials(Decides(asks=risks.is_write, **timing)),
        bound=f"{bound}, counted from the first write",
        notes=("committed",),
    )
    yield SuiteClaim(
        id="raft.catches_up",
        kind="eventually",
        statement="After the heal, every live member learns all committed entries.",
        source=f"{RAFT_PAPER}, 5.3 and 7; not stated in the guide",
        by=trials(catches_up),
        antecedent=behind_at_heal,
        bound=bound,
        notes=("leads", "committed", FOLLOWER_COMMITS, *installed, *configured),
        is_optional=True,
    )
