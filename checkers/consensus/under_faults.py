"""Progress under faults: service and stable leadership during partitions, and decisions despite delays or duels.

No protocol can guarantee a decision under arbitrary delays (Fischer, Lynch and Paterson 1985), and Raft needs PreVote
and CheckQuorum to make progress during a partial partition (Ongaro, "Consensus: Bridging Theory and Practice", 9.6).
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator, Sequence
from dataclasses import dataclass
from typing import ClassVar, Final, NamedTuple

from ...histories.event import Kind, Operation
from ...histories.evidence import Evidence
from ...histories.trace import LIFECYCLE, Note, Trace
from ..runs.deadline import Bound, BoundedLiveness, as_sent, is_cut_off, nanoseconds
from ..runs.notes import milliseconds, number, quote
from ..runs.timeline import FOREVER, Partition, Timeline, named_by
from ..runs.unknown_faults import describe_unknown
from ..verdict import Anomaly, Refuted, Undecided, Upheld, Verdict, most_severe
lazy from .paxos import Ballot, ballot_of

METHOD: Final = "timing during the fault phase"
QUOTED_NOTES_MAX: Final = 6
"""Maximum number of notes that an explanation quotes."""


@dataclass(frozen=True, kw_only=True)
class ServesInPartitions(BoundedLiveness):
    """Checks that a write succeeds during a lasting partition that leaves a majority pairwise connected.

    The writes that count begin at least the bound after the cut links last changed, and end during the partition. Every
    node must be sent one, because the leader may be outside that majority. Partitions must be the only faults.

    Attributes:
        timeout: How long a client must wait before its timeout counts as a failure.
    """

    name: ClassVar[str] = "serves-in-partitions"

    timeout: Bound

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted for the first partition in which all such writes fail, or Undecided if none counts."""
        timeline, nodes = Timeline(evidence), evidence.trace.nodes
        has_other_faults = any(
            fault.kind != "partition" or not named_by(fault.target).issubset(nodes) for fault in timeline.faults
        )
        if has_other_faults or evidence.trace.of_kind("crash"):
            reason = "nothing to check: the run has faults other than partitions between nodes"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        verdicts = [
            self._check(partition, writes, evidence)
            for partition in timeline.partitions(nodes)
            if partition.connected_majority(nodes) and (writes := self._late_writes(partition, timeline))
        ]
        if not verdicts:
            reason = "nothing to check: no partition left a majority connected until after the deadline"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        return most_severe(verdicts, Upheld(checker=self.name, method=METHOD, evidence={"partitions": len(verdicts)}))

    def _late_writes(self, partition: Partition, timeline: Timeline) -> list[Operation]:
        """Return the writes after the deadline, without those that timed out too soon."""
        evidence = timeline.evidence
        deadline_ns, timeout_ns = partition.begin_ns + self.bound_ns(evidence), nanoseconds(self.timeout, evidence)
        return [
            each
            for each in evidence.history.operations
            if each.action == "put" and not is_cut_off(each, timeout_ns, timeline)
            if deadline_ns <= (each.invoked_ns or 0) and (each.completed_ns or FOREVER) < partition.end_ns
        ]

    def _check(self, partition: Partition, writes: Sequence[Operation], evidence: Evidence) -> Verdict:
        if any(each.outcome is Kind.OK for each in writes):
            return Upheld(checker=self.name, method=METHOD)
        nodes = evidence.trace.nodes
        if not {as_sent(each, evidence).node for each in writes}.issuperset(nodes):
            reason = "nothing to check: some node was sent no write after the deadline"
            return Undecided(reason, is_vacuous=True, checker=self.name, method=METHOD)
        lines = (
            "No put succeeds during a partition, although a majority is connected:",
            *_describe_partition(partition, partition.connected_majority(nodes)),
            *(
                f"  at {milliseconds(each.invoked_ns or 0)}, sent to {each.node or 'any node'}: {each}"
                for each in writes[:5]
            ),
            f"A connected majority must serve requests within {milliseconds(self.bound_ns(evidence))}.",
        )
        return Refuted(Anomaly("unavailable", lines, operations=tuple(writes[:5])), checker=self.name, method=METHOD)


def _describe_partition(partition: Partition, majority: Iterable[str]) -> tuple[str, str]:
    links = ", ".join(f"{sender}>{receiver}" for sender, receiver in sorted(partition.links))
    return (
        f"From {milliseconds(partition.begin_ns)} to {milliseconds(partition.end_ns)} partitions cut these links: {links}.",
        f"{', '.join(majority)} are a majority, and the links between them are intact.",
    )


class Tenure(NamedTuple):
    """An interval in which a node was the leader with the highest term."""

    leads: Note
    end_ns: int

    def overlap_ns(self, partition: Partition) -> int:
        """Return the overlap with a partition in nanoseconds."""
        return min(self.end_ns, partition.end_ns) - max(self.leads.time, partition.begin_ns)


class StableLeaderInPartitions:
    """Checks that a stable leader exists during each partition that leaves a majority pairwise connected.

    A partition counts if it cuts no link within some majority, no node crashes during it, and it lasts at least `least`
    election timeouts. Some node must then lead without interruption for more than `few` election timeouts. Leadership
    lasts from `leads` until the node enters a higher term or crashes, or another node leads in a higher term. A leader
    that cannot reach a majority does not count.

    Attributes:
        timeout: The longest election timeout in nanoseconds, or a function that computes it from the evidence.
        least: The minimum length of a partition, in election timeouts.
        few: The length that a leader's tenure must exceed, in election timeouts.
    """

    name: ClassVar[str] = "led-through-cuts"

    def __init__(self, *, timeout: Bound, least: int = 8, few: int = 3) -> None:
        self.timeout, self.least, self.few = timeout, least, few

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted for the first partition without a stable leader, or Undecided if no partition counts."""
        timeout_ns, timeline = nanoseconds(self.timeout, evidence), Timeline(evidence)
        nodes = evidence.trace.nodes
        crashes = [time.begin_ns for times in timeline.down.values() for time in times]
        eligible = [
            (partition, majority)
            for partition in timeline.partitions(nodes)
            if partition.end_ns - partition.begin_ns >= self.least * timeout_ns
            and (majority := partition.connected_majority(nodes))
            and not any(partition.begin_ns <= crashed_ns <= partition.end_ns for crashed_ns in crashes)
        ]
        if not eligible:
            reason = "nothing to check: no partition lasted long enough and left a majority connected"
            return Undecided(reason, is_vacuous=True, checker=self.name)
        tenures = list(_tenures(evidence.trace, timeline.ended_ns))
        for partition, majority in eligible:
            connected = [tenure for tenure in tenures if partition.reaches_majority(tenure.leads.node, nodes)]
            longest = max((tenure.overlap_ns(partition) for tenure in connected), default=0)
            if longest <= self.few * timeout_ns:
                anomaly = _explain_unstable(partition, majority, max(longest, 0), timeout_ns, evidence.trace)
                return Refuted(anomaly, checker=self.name, method=METHOD, evidence={"timeout_ns": timeout_ns})
        stats = {"partitions": len(eligible), "timeout_ns": timeout_ns}
        return Upheld(checker=self.name, method=METHOD, evidence=stats)


def _tenures(trace: Trace, ended_ns: int) -> Iterator[Tenure]:
    leads: Note | None = None
    for note in trace:
        if leads is not None and _ends(note, leads):
            yield Tenure(leads, note.time)
            leads = None
        if note.kind == "leads" and (leads is None or number(note, "term") > number(leads, "term")):
            leads = note
    if leads is not None:
        yield Tenure(leads, ended_ns)


def _ends(note: Note, leads: Note) -> bool:
    """Return whether `note` ends the tenure that began with `leads`."""
    if note.kind == "leads":
        return number(note, "term") > number(leads, "term")
    if note.node != leads.node:
        return False
    return note.kind in LIFECYCLE or (note.kind in {"term", "voted"} and number(note, "term") > number(leads, "term"))


def _explain_unstable(
    partition: Partition, majority: Iterable[str], longest_ns: int, timeout_ns: int, trace: Trace
) -> Anomaly:
    elections = [note for note in trace.of_kind("leads") if partition.begin_ns <= note.time <= partition.end_ns]
    lines = (
        *_describe_partition(partition, majority),
        f"Elections in that time, {len(elections)} in all:",
        *map(quote, elections[:QUOTED_NOTES_MAX]),
        f"No node that can reach a majority leads for longer than {milliseconds(longest_ns)} in that time.",
        f"An election timeout is {milliseconds(timeout_ns)}.",
    )
    return Anomaly("no-stable-leader", lines, facts=tuple(elections[:QUOTED_NOTES_MAX]))


class DecidesUnderDelays:
    """Checks that a cluster makes a requested decision while messages are delayed and at most one node is down.

    The checked interval runs from the first request to the heal. It must be at least as long as the bound, and no fault
    may drop messages in it. Messages to a node that is down are lost.

    Attributes:
        bound: Nanoseconds, or a function that computes them from the evidence.
        asks: Selects the operations that request a decision.
    """

    name: ClassVar[str] = "decides-in-storm"

    def __init__(self, *, bound: Bound, asks: Callable[[Operation], bool]) -> None:
        self.bound, self.asks = bound, asks

    def __call__(self, evidence: Evidence, /) -> Verdict:
        """Return Refuted if no decision was made in the interval, or Undecided if the preconditions do not hold."""
        timeline = Timeline(evidence)
        end_ns = timeline.heal_ns
        times = [operation.invoked_ns for operation in evidence.history.operations if self.asks(operation)]
        begin_ns = min((time for time in times if time is not None), default=None)
        if end_ns is None or begin_ns is None or end_ns - begin_ns < nanoseconds(self.bound, evidence):
            return Undecided(
                "nothing to check: no client requested a decision long enough before the heal",
                is_vacuous=True,
                checker=self.name,
            )
        lossy = sorted({fault.kind for fault in timeline.faults if fault.traits.messages in {"held", "lost"}})
        if lossy:
            return Undecided(
                f"nothing to check: messages may be lost to {', '.join(lossy)}", is_vacuous=True, checker=self.name
            )
        if timeline.most_down(end_ns) > 1:
            return Undecided(
                "nothing to check: more than one node was down at a time", is_vacuous=True, checker=self.name
            )
        decided = [
            note
            for note in evidence.trace.of_kind("committed", "decided", "applied")
            if begin_ns <= note.time <= end_ns
        ]
        unknown = [fault for fault in timeline.faults if "unknown" in {fault.traits.messages, fault.traits.node}]
        if unknown and decided:
            reason = f"nothing to check: the effects of the fault {unknown[0].kind!r} are unknown"
            return Undecided(reason, is_vacuous=True, checker=self.name)
        if unknown:
            # This is not vacuous: if the fault is harmless, the run is a violation that other runs must not hide.
            return Undecided(describe_unknown("why no decision was made", unknown), checker=self.name)
        if decided:
            stats = {"decisions": len(decided)}
            return Upheld(checker=self.name, method=METHOD, evidence=stats)
        anomaly = _explain_no_decision(begin_ns, end_ns, evidence.trace)
        return Refuted(anomaly, checker=self.name, method=METHOD, evidence={"lasted_ns": end_ns - begin_ns})


def _explain_no_decision(begin_ns: int, end_ns: int, trace: Trace) -> Anomaly:
    attempts = [note for note in trace.of_kind("voted", "leads") if begin_ns <= note.time <= end_ns]
    lines = (
        f"From {milliseconds(begin_ns)} to {milliseconds(end_ns)} a decision is requested, but none is made.",
        "No message is lost meanwhile, and at most one node is down at a time.",
        f"Votes and elections meanwhile, {len(attempts)} in all:",
        *map(quote, attempts[:QUOTED_NOTES_MAX]),
    )
    return Anomaly("no-decision", lines, facts=tuple(attempts[:QUOTED_NOTES_MAX]))


ROUNDS_MIN: Final = 10
"""Minimum number of ballots that each of two proposers must start for a run to count as a duel."""


class DecidesWithDuelingProposers:
    """Checks that a value is decided before the run ends, although several nodes propose.

    Refuted if nothing is decided and at least two nodes have each started `ROUNDS_MIN` ballots: dueling proposers have
    preempted each other for the whole run.
    """

    name: ClassVar[str] = "decides-among-rivals"

    def __call__(self, evidence: Evidence, /) -> Verdict:
        return self.check(evidence.trace)

    def check(self, trace: Trace, /) -> Verdict:
        """Return the verdict, which is Undecided if there were too few proposers or ballots."""
        ballots_by_node: dict[str, dict[Ballot, Note]] = {}
        for note in trace.of_kind("promised"):
            ballot = ballot_of(note)
            if ballot[1] == note.node:
                ballots_by_node.setdefault(note.node, {}).setdefault(ballot, note)
        stats = {"ballots": {node: len(ballots) for node, ballots in ballots_by_node.items()}}
        if len(ballots_by_node) < 2:
            return Undecided(
                "nothing to check: fewer than two nodes proposed", is_vacuous=True, checker=self.name, evidence=stats
            )
        if trace.of_kind("decided"):
            return Upheld(checker=self.name, evidence=stats)
        proposers = {node: ballots for node, ballots in ballots_by_node.items() if len(ballots) >= ROUNDS_MIN}
        if len(proposers) < 2:
            return Undecided(
                f"no two nodes started {ROUNDS_MIN} ballots", is_vacuous=True, checker=self.name, evidence=stats
            )
        return Refuted(_explain_duel(proposers, trace), checker=self.name, evidence=stats)


def _explain_duel(proposers: dict[str, dict[Ballot, Note]], trace: Trace) -> Anomaly:
    lasts = sorted((list(ballots.values())[-1] for ballots in proposers.values()), key=lambda note: note.time)
    firsts = sorted((next(iter(ballots.values())) for ballots in proposers.values()), key=lambda note: note.time)
    counts = " and ".join(f"{node} {len(ballots)}" for node, ballots in proposers.items())
    lines = (
        "Nothing is decided, because dueling proposers keep preempting each other:",
        *map(quote, firsts),
        f"and so on. Ballots started: {counts}. The last ones:",
        *map(quote, lasts),
        f"When the trace ends, at {milliseconds(trace[-1].time)}, no node has noted a decision.",
    )
    return Anomaly("duel", lines, facts=(*firsts, *lasts))
