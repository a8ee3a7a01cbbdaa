"""Measures the election timeouts of the nodes before a campaign, and compares them with the settings.

The plans of the suites for Raft and Multi-Paxos steer elections by the timeouts in the settings. If the nodes are
slower, the faults end before any timer expires, and a faulty implementation would be upheld.

In the measuring run the nodes cannot reach each other, so each one campaigns when its timeout expires. The measurement
is the time of its first message to a peer, which does not depend on whether it sets timers or counts ticks. Each node
also gets a read, for protocols that start a ballot on demand.
"""

from __future__ import annotations

from collections import Counter
from itertools import permutations
from statistics import median_low
from typing import Final

from msgspec.structs import replace

from ...harness.campaigns.run_group import RunGroup
from ...harness.plan import Disk, Link, Phases, Plan, PlannedOperation
from ...harness.simulator.run import Run, run_plan
from ...histories.errors import UsageError
from ...impl.node import MS
from .raft_plans import RaftWorkload

SEEDS: Final = range(3)
RUN_TIMEOUTS: Final = (4, 200)
"""The length of a measuring run in units of `election_max_ns`, and that of its repetition if a node stayed silent."""

EVENTS_MAX: Final = 10_000

TIMER_PERIOD_MIN_NS: Final = 20_000
"""A timer that expires more often than this throughout a run has the wrong unit."""


def has_elections(group: RunGroup) -> bool:
    """Return whether the plans of a group depend on election timeouts."""
    return isinstance(group.system.variant(group.variant).workloads.get(group.workload), RaftWorkload)


def check_timers(group: RunGroup, _seed: int = 0) -> None:
    """Measure the timers of the nodes of a group that `has_elections`.

    Raises:
        UsageError: The nodes are clearly slower than their settings say, or their timers have the wrong unit.
    """
    waits_ns: list[int] = []
    declared_ns = limit_ns = 0
    for seed in SEEDS:
        plan = group.plans.draw(seed, is_calibrated=False)
        events_max: int | None = EVENTS_MAX
        for timeouts in RUN_TIMEOUTS:
            run = run_plan(_isolate(plan, timeouts), group.system, trace="full", events_max=events_max)
            if problem := _describe_fast_timer(run):
                raise UsageError(problem)
            if len(_first_messages_ns(run)) == plan.nodes:
                break
            if _is_cut_off_by_polling(run):
                events_max = None
        waits_ns += _first_messages_ns(run)
        declared_ns = max(declared_ns, plan.settings["election_max_ns"])
        limit_ns = max(limit_ns, declared_ns + max(declared_ns // 4, plan.settings["heartbeat_ns"]))  # a tick late
    if not waits_ns or median_low(waits_ns) <= limit_ns:
        return
    raise UsageError(
        f"the nodes are slower than their settings: without a leader, they waited {min(waits_ns) / MS:.0f} to "
        f"{max(waits_ns) / MS:.0f} ms before they sent to each other, but election_max_ns is {declared_ns / MS:g} ms. "
        "The suite times its faults by the settings, so it would miss bugs. Declare the timeouts that your code uses: "
        'Implementation(MyNode, settings={"election_min_ns": ... * MS, "election_max_ns": ... * MS, '
        '"heartbeat_ns": ... * MS}), or `settings` in the answer of a program to `hello`'
    )


def _isolate(plan: Plan, timeouts: int) -> Plan:
    """Return a plan without faults or mutants in which all messages between nodes are lost."""
    end_ns = timeouts * plan.settings["election_max_ns"]
    return replace(
        plan,
        mutants=(),
        operations=tuple(
            PlannedOperation(client, 0, "get", "k", None, node) for client, node in enumerate(plan.node_ids)
        ),
        faults=(),
        forsaken=(),
        links={f"{sender}>{receiver}": Link(loss=1.0) for sender, receiver in permutations(plan.node_ids, 2)},
        disks={"*": Disk(sync_ns=0)},
        clocks={},
        client_timeout_ns=4 * plan.settings["election_max_ns"],
        phases=Phases(0, end_ns, end_ns, end_ns),
    )


def _first_messages_ns(run: Run) -> list[int]:
    """Return when each node first sent to a peer. Greetings and campaigns right at the start do not count."""
    nodes, start_ns = run.plan.node_ids, run.plan.settings["election_min_ns"] // 4
    first_ns: dict[str, int] = {}
    for note in () if run.evidence.exceptions else run.evidence.trace:
        is_to_peer = (
            note.kind == "send" and note.node in nodes and note.facts[1] in nodes and note.facts[1] != note.node
        )
        if is_to_peer and note.time > start_ns:
            first_ns.setdefault(note.node, note.time)
    return list(first_ns.values())


def _is_cut_off_by_polling(run: Run) -> bool:
    """Return whether goroutines used up the events with wake-ups that had no effect. The trace omits those."""
    return run.is_cut_off and len(run.evidence.trace) < EVENTS_MAX // 10


def _describe_fast_timer(run: Run) -> str:
    """Describe the timers that used up the events of the run in almost no time, or return ""."""
    if _is_cut_off_by_polling(run) and run.ended_ns * run.plan.nodes < EVENTS_MAX * TIMER_PERIOD_MIN_NS:
        return (
            f"the nodes woke up about {EVENTS_MAX:,} times in {run.ended_ns / MS:g} ms of simulated time. "
            "A time.Duration is in nanoseconds: write time.Sleep(10 * time.Millisecond) for 10 milliseconds"
        )
    expiries = Counter(note.node for note in run.evidence.trace if note.kind == "timer")
    if not (run.is_cut_off and expiries):
        return ""
    ((node, count),) = expiries.most_common(1)
    if count < 100 or run.ended_ns >= count * TIMER_PERIOD_MIN_NS:
        return ""
    return (
        f"the timers of {node} expired {count:,} times in {run.ended_ns / MS:g} ms of simulated time, once every "
        f"{run.ended_ns // count:,} ns. Delays are in nanoseconds: write 150 * MS for 150 milliseconds"
    )
