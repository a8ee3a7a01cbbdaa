"""Mutants of Raft. Each breaks one rule, which a claim must detect.

If another rule hides a mutant's bug, `masked_by` names a mask: a correct Raft without that rule. The bug shows when the
two are combined.
"""

from __future__ import annotations

from collections.abc import Iterable, Mapping, Sequence
from typing import Any, ClassVar

from msgspec.structs import replace

from ...mutants import mutants_in
from ...node import Context, Key, NodeId, Outbox, Value
from ..machine import KeyValueStore, LastCommand, Outcome
from ..messages import Answer, Command, Read, StoreImage, Write
from ..service import as_command
from .election import CANDIDATE, LEADER
from .log import RaftEntries
from .membership import ROUNDS_MAX, CatchUp
from .messages import (
    Appended,
    AppendEntries,
    Ballot,
    Entry,
    PreVote,
    RequestPreVote,
    RequestVote,
    Snapshot,
    TimeoutNow,
    Vote,
)
from .progress import FollowerProgress, PendingRead
from .reference import Raft
from .replication import Replicator
from .stable import Configuration

# --- masks


class WithoutNoOp(Raft):
    """A new leader sends a heartbeat instead of a no-op, so earlier entries commit only with its first command."""

    def assert_leadership(self, out: Outbox) -> None:
        for peer, progress in self.progress.items():
            self.send_entries(peer, progress, out)


class WithoutPreVote(Raft):
    """A node starts an election without a pre-vote."""

    def on_election_timeout(self, out: Outbox) -> None:
        if self.may_campaign():
            self.start_election(out)


class WithoutCheckQuorum(Raft):
    """A leader does not step down when it loses contact with a majority."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.check_quorum = False


class RecountsCommitment(Raft):
    """A leader recomputes its commit index at every reply, which is safe as long as match indices only grow."""

    def advance_commit_index(self, out: Outbox) -> None:
        super().advance_commit_index(out)
        # Skipped during a membership change, which changes the majority.
        index = self.reached_by_majority(self.log.last_index, [each.match_index for each in self.voters])
        if self.no_op_index <= index < self.commit_index and self.is_configuration_committed():
            self.commit_index = index
            out.note("committed", index, self.term)


# --- elections


class VoteNotPersisted(Raft):
    """Violates §5.2 of the Raft paper: votes are not persisted, so a node may vote twice in a term after a crash."""

    masked_by: ClassVar[tuple[type[Raft], ...]] = (WithoutPreVote,)

    def next_ballot(self) -> Ballot:
        return Ballot(self.ballot.number + 1, self.term, None)


class VotesTwice(Raft):
    """Violates §5.2 of the Raft paper: a node votes for every candidate of a term."""

    def can_vote_for(self, candidate: NodeId) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class CountsAStaleGrant(Raft):
    """Violates §5.1 of the Raft paper: a vote from an earlier term counts for the current one."""

    masked_by: ClassVar[tuple[type[Raft], ...]] = (WithoutPreVote,)

    def is_current(self, message: Vote) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class NoLogFreshnessCheck(Raft):
    """Violates §5.4.1 of the Raft paper: a candidate gets votes even if its log lacks committed entries."""

    def is_up_to_date(self, message: RequestVote | RequestPreVote) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class NeverTimesOut(Raft):
    """Violates §5.2 of the Raft paper: a node with a non-empty log never starts an election."""

    def on_election_timeout(self, out: Outbox) -> None:
        if self.log.last_index == 0:
            super().on_election_timeout(out)


class PreVoteIgnoresHigherTerm(Raft):
    """Violates §9.6 of Ongaro's thesis: a pre-candidate does not adopt the higher term of a reply."""

    def on_pre_vote(self, sender: NodeId, message: PreVote, out: Outbox) -> None:
        if message.term <= self.term:
            super().on_pre_vote(sender, message, out)


class ReusesPreVotes(Raft):
    """Violates §9.6 of Ongaro's thesis: a candidate that times out starts the next term without a new pre-vote."""

    def start_pre_vote(self, out: Outbox) -> None:
        if self.role == CANDIDATE:
            self.start_election(out)
        else:
            super().start_pre_vote(out)


class LeaderNeverStepsDown(Raft):
    """Violates §6.2 of Ongaro's thesis: a leader without a quorum stays, so its followers keep refusing candidates."""

    def has_quorum(self) -> bool:
        return True


# --- replication


class AcceptsStaleLeader(Raft):
    """Violates §5.1 of the Raft paper: a follower accepts entries from a leader with a stale term."""

    def is_stale(self, term: int) -> bool:  # noqa: ARG002  # the deliberate bug
        return False


class LeaderTruncates(Raft):
    """Violates §5.3 of the Raft paper: a leader overwrites its last uncommitted entry with a new command."""

    def propose(self, entry: Entry, out: Outbox) -> None:
        if entry.command is not None and self.commit_index < self.log.last_index:
            self.truncate(self.log.last_index, out)
        super().propose(entry, out)


class NoConsistencyCheck(Raft):
    """Violates §5.3 of the Raft paper: a follower appends entries without checking the term of the preceding entry."""

    def is_consistent(self, message: AppendEntries) -> bool:
        return message.prev_log_index <= self.log.last_index


class TruncatesMatchingEntries(Raft):
    """Violates §5.3 of the Raft paper: a follower truncates matching entries, so a late message deletes newer ones."""

    def merge(self, first: int, entries: Sequence[Entry], out: Outbox) -> None:
        compacted = max(0, self.log.base + 1 - first)
        if first + compacted <= self.log.last_index:
            self.truncate(first + compacted, out)
        self.append(entries[compacted:], out)


class LogNotPersisted(Raft):
    """Violates figure 2 of the Raft paper: entries are acknowledged without being persisted."""

    def persist_entries(self, first: int, entries: Iterable[Entry], out: Outbox) -> None:
        """Do nothing."""


class NoRetransmission(Raft):
    """Violates §5.3 of the Raft paper: each entry is sent only once, so a follower that misses it never gets it."""

    def probe(self, progress: FollowerProgress, next_index: int) -> None:
        """Do nothing."""

    def send_entries(self, peer: NodeId, progress: FollowerProgress, out: Outbox) -> None:
        progress.is_probing = False
        super().send_entries(peer, progress, out)
        progress.in_flight.clear()


class MatchIndexGoesBack(Raft):
    """Violates §5.3 of the Raft paper: a delayed reply lowers the leader's match index for a follower."""

    masked_by: ClassVar[tuple[type[Raft], ...]] = (RecountsCommitment,)

    def record_match(self, progress: FollowerProgress, index: int, out: Outbox) -> bool:
        if index < progress.match_index:
            progress.match_index = index
            self.advance_commit_index(out)
        return super().record_match(progress, index, out)


class CountsAStaleAcknowledgement(Raft):
    """Violates §5.1 of the Raft paper: a leader counts a successful reply from an earlier term."""

    def on_appended(self, sender: NodeId, message: Appended, out: Outbox) -> None:
        if message.success and message.term < self.term:
            message = replace(message, term=self.term, index=min(message.index, self.log.last_index), round=0)
        super().on_appended(sender, message, out)


class CountsWhatIsUnderWay(Raft):
    """Violates §5.3 of the Raft paper: a reply to one message acknowledges all messages in flight."""

    def record_match(self, progress: FollowerProgress, index: int, out: Outbox) -> bool:
        return super().record_match(progress, max(index, progress.next_index - 1), out)


class CommitsOldTermByCounting(Raft):
    """Violates §5.4.2 (figure 8) of the Raft paper: entries of earlier terms are committed by counting replicas."""

    masked_by: ClassVar[tuple[type[Raft], ...]] = (WithoutNoOp,)

    def is_committable(self, index: int) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class AppliesBeforeCommit(Raft):
    """Violates §5.3 of the Raft paper: a node applies entries before they are committed."""

    def append(self, entries: Sequence[Entry], out: Outbox) -> None:
        super().append(entries, out)
        self.apply_up_to(self.log.last_index, out)


class AppliesTwice(Raft):
    """Violates §5.3 of the Raft paper: each entry is applied twice."""

    def apply(self, index: int, entry: Entry, out: Outbox) -> None:
        super().apply(index, entry, out)
        super().apply(index, entry, out)


# --- clients


class NoDeduplicationStore(KeyValueStore):
    """A store that does not detect duplicate commands."""

    def is_duplicate(self, session: LastCommand, command: Command) -> bool:  # noqa: ARG002  # the deliberate bug
        return False


class NoDuplicateDetection(Raft):
    """Violates §8 of the Raft paper: a retried command is executed again."""

    machine: ClassVar[type[KeyValueStore]] = NoDeduplicationStore


class ReadsLocalState(Raft):
    """Violates §8 of the Raft paper: any node serves reads immediately from its local state."""

    def on_read(self, sender: NodeId, message: Read, out: Outbox) -> None:
        out.send(sender, Answer(message.msg_id, self.store.get(message.key)))


class ReadsCache(Raft):
    """Violates §8 of the Raft paper: a leader serves reads from a cache that writes do not invalidate."""

    def __init__(self, context: Context) -> None:
        super().__init__(context)
        self.cache: dict[Value, Value] = {}

    def look_up(self, read: PendingRead) -> Value:
        return self.cache.setdefault(read.key, super().look_up(read))


class LeaderReadsWithoutQuorum(Raft):
    """Violates §6.4 of Ongaro's thesis: a leader serves reads without confirming that it is still the leader."""

    masked_by: ClassVar[tuple[type[Raft], ...]] = (WithoutCheckQuorum,)

    def confirmed_round(self) -> int:
        return self.round


class OldReplyConfirmsRead(Raft):
    """Violates §6.4 of Ongaro's thesis: any reply of the current term confirms the newest read round."""

    def on_appended(self, sender: NodeId, message: Appended, out: Outbox) -> None:
        super().on_appended(sender, Appended(message.term, message.success, message.index, self.round), out)


class RepliesEarly(Raft):
    """Base class of the mutants that reply to a command before it is committed."""

    def reply_early(self, command: Command, out: Outbox) -> None:
        expected = command.argument[0] if isinstance(command.argument, tuple) else None
        result = self.store.get(command.key) == expected if command.action == "cas" else None
        self.reply(self.log.last_index, self.log.last_term, command, Outcome(result), out)


class AnswersBeforeCommit(RepliesEarly):
    """Violates §5.3 of the Raft paper: the leader replies as soon as the command is in its own log."""

    def propose(self, entry: Entry, out: Outbox) -> None:
        super().propose(entry, out)
        if entry.command is not None:
            self.reply_early(entry.command, out)


class FollowerAccepts(RepliesEarly):
    """Violates §8 of the Raft paper: a follower appends a command to its own log and acknowledges it."""

    def on_write(self, sender: NodeId, message: Write, out: Outbox) -> None:
        if self.role == LEADER:
            super().on_write(sender, message, out)
            return
        command = as_command(sender, message)
        self.append((Entry(self.term, command),), out)
        self.reply_early(command, out)


# --- snapshots


class SessionlessStore(KeyValueStore):
    """A store whose snapshots omit the sessions."""

    def image(self) -> StoreImage:
        return StoreImage(super().image().data)


class SnapshotDropsSessions(Raft):
    """Violates §6.3 of Ongaro's thesis: snapshots omit the sessions, so a command may be executed again."""

    machine: ClassVar[type[KeyValueStore]] = SessionlessStore


class SnapshotDropsMembership(Raft):
    """Violates §7 of the Raft paper: restoring a snapshot reverts to the initial configuration."""

    def configuration_of(self, snapshot: Snapshot) -> Configuration:  # noqa: ARG002  # the deliberate bug
        return Configuration(0, self.initial_members)


class CompactsUncommitted(Raft):
    """Violates §7 of the Raft paper: a snapshot includes uncommitted entries."""

    def compact(self, out: Outbox) -> None:
        Replicator.commit(self, self.log.last_index, out)
        super().compact(out)


class InstallsOldSnapshots(Raft):
    """Violates §7 of the Raft paper: a delayed snapshot rolls a follower back."""

    def is_newer(self, snapshot: Snapshot) -> bool:  # noqa: ARG002  # the deliberate bug
        return True


class RestoresConflictingEntries(Raft):
    """Violates §7 of the Raft paper: a restart keeps the entries after a snapshot even if they conflict with it."""

    def restore_log(self, stored: Mapping[Key, Any]) -> RaftEntries:
        return super().restore_log({key: row for key, row in stored.items() if key != ("log", self.snapshot.index)})


class NeverInstallsSnapshots(Raft):
    """Violates §7 of the Raft paper: a follower that needs compacted entries never gets a snapshot."""

    def send_snapshot(self, peer: NodeId, out: Outbox) -> None:
        """Do nothing."""


# --- membership


class MembershipWithoutCommit(Raft):
    """Violates §4.1 of Ongaro's thesis: a change starts before the last one commits, so majorities may not overlap."""

    masked_by: ClassVar[tuple[type[Raft], ...]] = (WithoutCheckQuorum,)

    def is_configuration_committed(self) -> bool:
        return True


class RemovedLeaderCountsItself(Raft):
    """Violates §4.2.2 of Ongaro's thesis: a removed leader counts itself toward majorities."""

    def counts_itself(self) -> bool:
        return True


class RemovedLeaderNeverCampaigns(Raft):
    """Violates §4.2.2 of Ongaro's thesis: a node stops campaigning before its removal is committed."""

    def may_campaign(self) -> bool:
        return self.is_member


class WaitsForSlowJoiner(Raft):
    """Violates §4.2.1 of Ongaro's thesis: after the last round, a slow node is neither added nor rejected."""

    def end_round(self, catch_up: CatchUp, out: Outbox) -> None:
        if catch_up.rounds + 1 < ROUNDS_MAX:
            super().end_round(catch_up, out)


class LastVoterNeverWins(Raft):
    """Violates §5.2 of the Raft paper: votes are counted only when one arrives, so the only voter is never elected."""

    def count_votes(self, out: Outbox) -> None:
        if len(self.votes) > 1 or not self.is_member:
            super().count_votes(out)


class RemovedLeaderReadsAlone(Raft):
    """Violates §6.4 of Ongaro's thesis: with one voter, reads need no confirmation, even if it is another node."""

    def confirmed_round(self) -> int:
        return self.round if len(self.members) == 1 else super().confirmed_round()


# --- leadership transfer


class NeverAbandonsTransfer(Raft):
    """Violates §3.10 of Ongaro's thesis: a leader refuses writes for as long as its successor does not take over."""

    def abandon_transfer(self, out: Outbox) -> None:
        pass


class IgnoresTimeoutNow(Raft):
    """Violates §3.10 of Ongaro's thesis: a successor waits for its own election timeout, which heartbeats reset."""

    def on_timeout_now(self, sender: NodeId, message: TimeoutNow, out: Outbox) -> None:
        pass


class KeepsLeaseInTransfer(Raft):
    """Violates §6.4.1 of Ongaro's thesis: a leader that hands over still relies on its lease, which a successor ignores."""

    def confirmed_round(self) -> int:
        has_lease = self.are_majority(
            {self.id, *(peer for peer, each in self.progress.items() if self._is_fresh(each))}
        )
        return self.round if self.successor and has_lease else super().confirmed_round()

    def _is_fresh(self, progress: FollowerProgress) -> bool:
        return (progress.missed_heartbeats + 1) * self.heartbeat_ns < self.timeout_ns


class SuccessorSkipsElection(Raft):
    """Violates §3.10 of Ongaro's thesis: a successor leads the next term without having its votes."""

    def count_votes(self, out: Outbox) -> None:
        if self.term == self.invited_term:
            self.become_leader(out)
        else:
            super().count_votes(out)


MASKS = (WithoutNoOp, WithoutPreVote, WithoutCheckQuorum, RecountsCommitment)
"""Correct variants of Raft, each without one rule that hides a mutant."""

MUTANTS = mutants_in(globals(), Raft, exclude=(*MASKS, RepliesEarly))
