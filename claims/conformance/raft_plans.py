"""The plans for Raft, which are measured in the election timeouts of the implementation.

Half of the plans have the random faults of any style. A quarter follow `raft_successions`, and a quarter the scenarios of
`raft_scenarios` and `raft_membership`. If the faults include membership changes, about half of the plans have one. In the
suites, `raft_handovers` and then `raft_repairs` replace a quarter of the plans with random faults. `raft_reelections`
replaces a quarter of the scenarios, and in the suites also of the successions.

The suite `raft` thus divides its runs as follows, apart from rounds and the style `replayed-messages`:

- 3/8 have random faults, in any style. With `membership`, most runs also add or remove nodes.
- 3/16 are successions: a random sequence of leaders. Each fails at a random stage of its term, and may rejoin with a
  slow disk and frequent restarts.
- 3/16 are scenarios: voters that restart during an election, repeated and late votes, figure 8 of the paper, a deposed
  leader, old AppendEntries after a commit, late replies, a power failure, or a retried write. With `membership`, also a
  leader that removes itself or others in a minority, a slow new node, or a leaving node that the majority needs.
- 1/8 are handovers and repairs: leaders fail during a write, sometimes with slow disks at the followers. Their
  successors get requests before they have committed anything. Nodes with uncommitted entries are then repaired over
  lossy links, and one of them becomes the leader without a restart and is asked for the keys.
- 1/8 are reelections: one node loses and regains the leadership without a restart, and gets its old messages again. Some
  runs have a log of 140 writes, and make 140 more while that node is paused with conflicting entries.

The walks of `raft_lifetimes` replace further plans with random faults: 1/8 of the runs with `membership`, and 1/16 to 1/8
with `leadership-transfer`. With `membership`, a cluster of fewer than three nodes always gets one.

Successions, scenarios, walks and handovers need the faults `crash`, `pause` and `partition`. Reelections need `partition` and
`duplication`.

See docs/reference/plans.md.
"""

from __future__ import annotations

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from functools import partial
from itertools import count, permutations
from typing import Final

from msgspec.structs import replace

from ...checkers.runs.delays import Delays
from ...checkers.runs.final_phase import ATTEMPTS_MIN, PROBE_PREFIX
from ...checkers.runs.timeline import Timeline
from ...harness.faults.after_restart import AFTER_RESTART
from ...harness.faults.membership import needs_operator
from ...harness.plan import Delay, Disk, Fault, Link, Occurrence, Phases, Plan, PlannedOperation
from ...harness.probes import plan_probes
from ...harness.randomness import SeededRng, stream
from ...harness.swarm import ROUNDS
from ...harness.system import Budget, Stage
from ...harness.timing import plan_delays, scale_latencies, scale_schedule
from ...harness.workloads import GetsAndPuts
from ...histories.event import MEMBERSHIP, TRANSFER
from ...histories.evidence import Evidence
from ...impl.node import MS, Rng
from ..parameters import setting
from .raft_handovers import write_handovers
from .raft_risks import SAFEGUARDS
from .raft_scenarios import SCENARIO_FAULTS, Scenario, draw_roles, write_scenarios
from .raft_script import Script
from .raft_successions import write_succession
lazy from .raft_lifetimes import write_lifetime
lazy from .raft_membership import write_membership_scenario
lazy from .raft_reelections import write_reelections
lazy from .raft_repairs import SNAPSHOT_EVERY_MAX, write_last_repair, write_repairs

GENERATED_TIMEOUT_NS: Final = 100 * MS
"""The maximum election timeout for which the generated schedules are made."""

LATENCY_TIMEOUT_NS: Final = 600 * MS
"""The minimum election timeout for which the generated latencies meet Raft's timing requirement (section 5.6)."""

RECOVERY_TIMEOUTS: Final = 6
"""The length of the recovery phase in election timeouts. A run is extended if that is not enough."""

PARTITION_WAIT_TIMEOUTS: Final = 22
"""The time from the start of a lasting partition to the writes that must succeed. It exceeds the claim's bound."""

PARTITION_CLIENT_TIMEOUTS: Final = 10
"""How long those writes may wait, in election timeouts."""

LINGERING_TIMEOUTS: Final = 6
"""How long a removed leader keeps running, in election timeouts. The others can elect a leader and write meanwhile."""

FINAL_READS_MAX: Final = 8
"""The number of keys that each live node is asked for in the final phase."""

SAFE_TRIGGERS: Final = frozenset({"store", "sync", "message", "timer"})
"""The events that may trigger a crash or pause. Any other could come between a sync and the note that reports it."""


@dataclass(frozen=True, kw_only=True)
class RaftWorkload:
    """The operations of a run, and the adjustment of its faults and times.

    Attributes:
        actions: The actions that the implementation supports.
        budget: The fault budget.
        opening: A scenario that needs a new cluster, and precedes the others.
        is_reference: Whether the nodes tolerate more than the suite demands: links that are slower than Raft's timing
            requirement allows, and a crash between any two effects of a handler. Their notes also show the state of
            each follower, so they need no plans from `raft_repairs`. They get only puts and gets as probes, because
            more writes can overload a log on such links; the suites probe their other actions.
    """

    has_independent_requests = True

    actions: tuple[str, ...]
    budget: Budget
    opening: Scenario | None = None
    is_reference: bool = False

    @property
    def minimum(self) -> Mapping[str, int]:
        """The operations that must succeed under faults for a run to count."""
        return {"get": 1, "put": 1}

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return the random operations of the fault phase. `adjust` adds those of the later phases."""
        planned = GetsAndPuts(actions=self.actions, after_heal=0, repeats=True).operations(stage, rng)
        return [operation for operation in planned if operation.at_ns < stage.heal_ns]

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Return the plan at the time scale of its settings, with scenarios or random faults."""
        rng, timeout_ns = SeededRng(stream(plan.seed, "raft")), plan.settings["election_max_ns"]
        plan = self._with_fault_phase(replace(plan, settings={"retry_ns": timeout_ns, **plan.settings}), kinds, rng)
        plan = _with_lingering_leaders(plan)
        plan = plan if self.budget.permanent_crashes else replace(plan, forsaken=())
        return _with_final_phase(plan, ("put", "get") if self.is_reference else self.actions, rng)

    def _with_fault_phase(self, plan: Plan, kinds: Sequence[str], rng: SeededRng) -> Plan:
        may_crash_all = self.budget.crashed_max == "all"
        may_restart_all = may_crash_all and "crash" in kinds
        can_script = may_restart_all and SCENARIO_FAULTS.issubset(kinds) and plan.nodes >= 3
        may_change = "join" in kinds and "leave" in kinds
        turn = plan.seed % 8 if can_script else None
        if plan.style == ROUNDS or (self._replays_after_restarts(plan, kinds) and not (may_change and turn == 4)):
            return self._rescale(plan, rng)
        if may_restart_all and SCENARIO_FAULTS.issubset(kinds) and (changes := _choose_lifetime(plan, kinds)):
            write = partial(write_lifetime, kinds=changes, turn=plan.seed // 8)
            return _with_scenarios(replace(plan, forsaken=()), kinds, rng, write)
        is_reelection = plan.seed % 16 == 8 or (plan.seed % 16 == 6 and not self.is_reference)
        if is_reelection and "partition" in kinds and plan.nodes >= 3:
            allowed = [kind for kind in kinds if may_crash_all or kind not in {"crash", "pause"}]
            return _with_scenarios(plan, allowed, rng, partial(write_reelections, is_short=self.is_reference))
        if turn in {2, 6}:
            return _with_scenarios(plan, kinds, rng, self._write_opening, write_succession)
        ending = self._choose_ending(plan)
        if turn == 7 and not self.is_reference:
            return _with_scenarios(plan, kinds, rng, write_handovers, write_repairs, *ending)
        if turn == 4 and may_change:
            write = partial(write_membership_scenario, turn=plan.seed // 8)
            plan = _with_scenarios(replace(plan, forsaken=()), kinds, rng, write)
        elif turn in {0, 4}:
            plan = _with_scenarios(plan, kinds, rng, self._write_opening, write_scenarios, *ending)
            if ending:  # it already has a lagging node
                return plan
        else:
            plan = self._rescale(plan, rng)
            if may_restart_all and not plan.style and rng.happens(1, 2):
                plan = _with_restart(plan, rng)
            if "join" in kinds and rng.happens(3, 4):
                plan = _with_membership_change(plan, rng, may_leave=may_change and may_crash_all)
            if TRANSFER in kinds and rng.happens(3, 4):
                plan = _with_transfers(plan, rng)
        if "loss" in kinds:
            plan = _with_loss_during_changes(plan, rng)
        if "partition" in kinds and rng.happens(1, 2):
            plan = _with_lagging_node(plan, rng)
        return plan

    def _replays_after_restarts(self, plan: Plan, kinds: Sequence[str]) -> bool:
        """Return whether a suite's plan gives old messages to restarted nodes. Only a membership scenario replaces it."""
        is_possible = {"duplication", "partition", "crash"}.issubset(kinds) and AFTER_RESTART in self.budget.faults
        return is_possible and plan.style == "replayed-messages" and not self.is_reference

    def _choose_ending(self, plan: Plan) -> list[Callable[[Script], None]]:
        """Return the writer of a last repair if the nodes take snapshots often enough, or else no writer."""
        every = plan.settings.get("snapshot_every")
        if self.is_reference or not isinstance(every, int) or not 0 < every <= SNAPSHOT_EVERY_MAX:
            return []
        return [partial(write_last_repair, snapshot_every=every)]

    def _write_opening(self, script: Script) -> None:
        if self.opening is not None:
            self.opening(script, draw_roles(script))

    def _rescale(self, plan: Plan, rng: SeededRng) -> Plan:
        """Return a plan with random faults at the time scale of its settings."""
        plan = scale_schedule(plan, plan.settings["election_max_ns"] / GENERATED_TIMEOUT_NS)
        has_safeguards = all(plan.settings.get(name, True) for name in SAFEGUARDS)
        has_slow_links = self.is_reference and has_safeguards and rng.happens(1, 4 if plan.style else 1)
        if not has_slow_links:
            plan = scale_latencies(plan, plan.settings["election_min_ns"] / LATENCY_TIMEOUT_NS)
        faults = plan.faults if self.is_reference else tuple(map(_between_steps, plan.faults))
        return replace(plan, faults=faults, client_timeout_ns=_client_timeout_ns(plan))


class PartialPartitions:
    """A workload of partitions that cut random links outside a majority. The last one outlasts the liveness bound."""

    minimum: Mapping[str, int] = {}

    def operations(self, _stage: Stage, _rng: Rng, /) -> Sequence[PlannedOperation]:
        """Return no operations, because `adjust` plans them."""
        return ()

    def adjust(self, plan: Plan, kinds: Sequence[str], /) -> Plan:
        """Return the plan with these partitions as its only faults, and a write at each node during the last one."""
        timeout_ns = plan.settings["election_max_ns"]
        settings = {"retry_ns": timeout_ns, **plan.settings}
        plan = replace(plan, settings=settings, forsaken=())
        kinds = kinds if plan.nodes >= 3 else ()  # a smaller cluster has no link outside a majority
        plan = _with_scenarios(plan, kinds, SeededRng(stream(plan.seed, "raft")), _write_partial_partitions)
        heal_ns = plan.phases.heal_ns
        return replace(plan, phases=Phases(heal_ns, heal_ns, heal_ns, heal_ns))


def _write_partial_partitions(script: Script) -> None:
    """Add short partitions, which leave the nodes with different terms and logs, and then a lasting one.

    At first all links lead to one node, which therefore becomes the leader. It is usually outside the later majorities.
    If the nodes note their votes, all links fail for a while as soon as the first candidate has voted for itself.
    """
    rng = script.rng
    leader, *others = rng.shuffled(script.nodes)
    star = script.cut(others, others)
    links, first_vote = tuple(map(">".join, permutations(script.nodes, 2))), Occurrence("*", "note:voted")
    script.faults.append(Fault(fault="partition", on=first_vote, undo_after_ns=3 * script.timeout_ns // 2, cut=links))
    script.wait(timeouts=4)
    script.end(star)
    script.wait(timeouts=1)
    eligible = others if rng.happens(3, 4) else [leader, *others]
    for _ in range(rng.below(3)):
        partition = _begin_partial_partition(script, eligible)
        script.wait(timeouts=rng.between(1, 4))
        script.end(partition)
    _begin_partial_partition(script, eligible)
    script.wait(timeouts=PARTITION_WAIT_TIMEOUTS)
    for node in script.nodes:
        script.put(node, hops=0, timeouts=PARTITION_CLIENT_TIMEOUTS + 0.5)
    script.wait(timeouts=PARTITION_CLIENT_TIMEOUTS + 1)


def _begin_partial_partition(script: Script, eligible: Sequence[str]) -> int:
    """Cut random links that have an end outside a majority of eligible nodes, and send a write."""
    rng = script.rng
    majority = set(rng.shuffled(eligible)[: len(script.nodes) // 2 + 1])
    candidates = rng.shuffled([link for link in permutations(script.nodes, 2) if not majority.issuperset(link)])
    cut = set(candidates[: rng.between(1, max(1, len(candidates)))])
    if rng.happens(1, 3):  # in both directions
        cut |= {(receiver, sender) for sender, receiver in cut}
    partition = script.begin(Fault(fault="partition", cut=tuple(">".join(link) for link in sorted(cut))))
    script.put(rng.choice(script.nodes))
    return partition


def _client_timeout_ns(plan: Plan) -> int:
    default_ns = 2 * plan.settings["election_max_ns"] + 3 * Delays(**plan_delays(plan)).round_trip_ns
    return int(plan.settings.get("client_timeout_ns") or default_ns)


def _with_scenarios(plan: Plan, kinds: Sequence[str], rng: SeededRng, *writers: Callable[[Script], None]) -> Plan:
    """Replace the faults and operations with scenarios, on a network whose delays are predictable."""
    hop_ns = plan.settings["election_min_ns"] // 50
    link = Link(delay=Delay(min_ns=hop_ns * 9 // 10, max_ns=hop_ns))
    plan = replace(plan, links={"*": link}, disks={"*": Disk(sync_ns=hop_ns // 20)})
    timeout_ns = _client_timeout_ns(plan)
    script = Script(
        rng, plan.node_ids, timeout_ns=plan.settings["election_max_ns"], hop_ns=hop_ns, client_timeout_ns=timeout_ns
    )
    for write in writers:
        write(script)
    return replace(
        plan,
        faults=tuple(fault for fault in script.faults if fault.fault in kinds),
        operations=tuple(script.operations),
        forsaken=tuple(sorted(script.permanent_crashes[: (plan.nodes - 1) // 2])) or plan.forsaken,
        phases=Phases(heal_ns=script.now_ns),
        style="",
        client_timeout_ns=timeout_ns,
    )


def _with_restart(plan: Plan, rng: SeededRng) -> Plan:
    """Restart all nodes at once in the second half of the fault phase."""
    at_ns = rng.between(plan.phases.heal_ns // 2, plan.phases.heal_ns - 1)
    return replace(plan, faults=(*plan.faults, Fault(fault="crash", at_ns=at_ns, undo_after_ns=0, nodes=plan.node_ids)))


def _with_lagging_node(plan: Plan, rng: SeededRng) -> Plan:
    """Cut off a node just before the heal. If a minority then stays down, the others need it in order to recover."""
    node = rng.choice([node for node in plan.node_ids if node not in plan.forsaken])
    at_ns = max(0, plan.phases.heal_ns - rng.between(2, 3) * plan.settings["election_max_ns"])
    return replace(plan, faults=(*plan.faults, Fault(fault="partition", at_ns=at_ns, sides=((node,),))))


def _with_membership_change(plan: Plan, rng: SeededRng, *, may_leave: bool) -> Plan:
    """Unless the plan has a change, let a node join, or let one leave instead of crashing permanently."""
    if any(map(needs_operator, plan.faults)):
        return plan
    change = Fault(fault="join", joins=f"n{plan.nodes + 1}")
    if may_leave and plan.forsaken and rng.happens(1, 2):
        change, plan = Fault(fault="leave", nodes=plan.forsaken[:1]), replace(plan, forsaken=plan.forsaken[1:])
    at_ns = rng.below(plan.phases.heal_ns // 3)
    return replace(plan, faults=(*plan.faults, replace(change, at_ns=at_ns, undo_after_ns=0)))


def _choose_lifetime(plan: Plan, kinds: Sequence[str]) -> set[str]:
    """Return the kinds of change in the plan's walk, or nothing if it has no walk."""
    may_change = MEMBERSHIP.issubset(kinds)
    if may_change and (plan.nodes < 3 or plan.seed % 8 == 5):
        return {*MEMBERSHIP, TRANSFER}.intersection(kinds)
    has_turn = plan.seed % 16 == 3 or (plan.seed % 16 == 5 and not may_change)
    return {TRANSFER}.intersection(kinds) if has_turn and plan.nodes >= 3 else set()


def _with_lingering_leaders(plan: Plan) -> Plan:
    """Let every node that leaves keep running for a while if it was the leader."""
    amount_ns = LINGERING_TIMEOUTS * plan.settings["election_max_ns"]
    faults = (replace(each, amount_ns=amount_ns) if each.fault == "leave" else each for each in plan.faults)
    return replace(plan, faults=tuple(faults))


def _with_transfers(plan: Plan, rng: SeededRng) -> Plan:
    """Ask once for each of a few transfers, among the random faults."""
    times_ns = [rng.below(plan.phases.heal_ns) for _ in range(rng.between(1, 3))]
    transfers = (
        Fault(fault=TRANSFER, nodes=(rng.choice(plan.node_ids),), at_ns=at, undo_after_ns=0) for at in times_ns
    )
    return replace(plan, faults=(*plan.faults, *transfers))


def _with_loss_during_changes(plan: Plan, rng: SeededRng) -> Plan:
    """Lose a few messages from the first membership change on, so that nodes learn of a change at different times."""
    times_ns = [fault.at_ns for fault in plan.faults if needs_operator(fault) and fault.at_ns is not None]
    if not times_ns:
        return plan
    loss = Fault(fault="loss", at_ns=min(times_ns), rate=rng.choice((0.02, 0.05, 0.1)))
    return replace(plan, faults=(*plan.faults, loss))


def _between_steps(fault: Fault) -> Fault:
    """Let the next input trigger a crash or pause that would otherwise separate an effect from its note."""
    if fault.on is None or fault.fault == "partition" or fault.on.event in SAFE_TRIGGERS:
        return fault
    return replace(fault, on=replace(fault.on, event="message"))


def _with_final_phase(plan: Plan, actions: Sequence[str], rng: SeededRng) -> Plan:
    """Add a recovery phase in which each live node gets a write, and a final phase in which it gets its own client."""
    removed = {node for fault in plan.faults if needs_operator(fault) for node in fault.nodes}
    live = [node for node in plan.node_ids if node not in removed and node not in plan.forsaken]
    live = live or [fault.joins for fault in plan.faults if fault.joins and fault.joins not in removed]
    timeout_ns, heal_ns = plan.settings["election_max_ns"], plan.phases.heal_ns
    final_ns = heal_ns + int(plan.settings.get("recovery_ns") or RECOVERY_TIMEOUTS * timeout_ns)
    operations = list(plan.operations)
    keys = sorted({operation.key for operation in operations})
    first_client = 1 + max((operation.client for operation in operations), default=-1)
    early_ns = (heal_ns + final_ns) // 2
    probes: list[PlannedOperation] = []
    for client, node in enumerate(live, first_client):
        own = PROBE_PREFIX + node
        operations.append(PlannedOperation(client + len(live), early_ns, "put", own, 3, node))
        probes = plan_probes(actions, [node] * ATTEMPTS_MIN, client=client, at_ns=final_ns, key=own, values=count(1))
        read_keys = rng.shuffled(keys)[: max(1, FINAL_READS_MAX * 2 // len(live))]
        reads = [PlannedOperation(client, final_ns, "get", key, None, node) for key in read_keys[:FINAL_READS_MAX]]
        operations += [*probes[:2], *reads, *probes[2:]]
    end_ns = final_ns + (FINAL_READS_MAX + len(probes)) * plan.client_timeout_ns
    return replace(plan, operations=tuple(operations), phases=Phases(heal_ns, final_ns, final_ns, end_ns))


def partition_timeout_ns(evidence: Evidence) -> int:
    """Return how long a write during a lasting partition must wait before its timeout counts as a failure."""
    return PARTITION_CLIENT_TIMEOUTS * setting(evidence, "election_max_ns")


def recovery_bound_ns(evidence: Evidence) -> int:
    """Return 20 election timeouts, plus the time to repair a log by one entry per heartbeat, backward and forward."""
    heal_ns = Timeline(evidence).heal_ns or 0
    requests = [event for event in evidence.history if event.kind == "invoke" or event.process == "retries"]
    entries = sum((event.time or 0) <= heal_ns for event in requests)
    step_ns = max(setting(evidence, "heartbeat_ns"), setting(evidence, "election_min_ns") // 3)
    return 20 * setting(evidence, "election_max_ns") + 2 * entries * step_ns
