"""Short runs that show what a lab solution can do. Their notes come from `harness/programs/labs/node/sampler.go`."""

from __future__ import annotations

from collections.abc import Mapping, Sequence
from typing import Any, Final

import msgspec

from ....harness.plan import LEADER, Fault, Phases, Plan, PlannedOperation
from ....harness.programs.bridge.goroutines import WALL_CLOCK_GAP
from ....harness.simulator.run import run_plan
from ....harness.system import System
from ....impl.node import MS, SECOND

PERIOD_NS: Final = 5000 * MS
"""The time that the lab allows for an election."""

SEPARATE_CLOCKS: Final = {WALL_CLOCK_GAP: 3600 * SECOND}
"""The settings for a solution that seeds a generator with the second of its start.

The course's tester runs all nodes in one process, where they share that generator. Here each has its own, so all would
draw the same timeouts, and split every vote.
"""

SNAPSHOT_EVERY: Final = 4
EVENTS_MAX: Final = 200_000


class Sample(msgspec.Struct, kw_only=True):
    """What a node's interface and persister showed at one instant, and its `fields` by path."""

    term: int
    is_leader: bool
    applied: int
    snapshot_index: int
    fields: dict[str, Any]
    node: str = ""
    time_ns: int = 0


class Probe:
    """One run, and its notes.

    Attributes:
        accepted: The index, term and command of each successful `Start`.
        votes: The voter, term and candidate of each granted vote.
        after_votes: The term and candidate of each, with the voter's next sample.
    """

    def __init__(self, plan: Plan, system: System) -> None:
        self.run = run_plan(plan, system, events_max=EVENTS_MAX, records_sends=True)
        notes = self.run.evidence.trace.of_kind
        self.samples: list[Sample] = []
        self.after_votes: list[tuple[Any, Any, Sample]] = []
        last_votes: dict[str, tuple[Any, ...]] = {}
        for note in notes("lab_sample", "lab_voted"):
            if note.kind == "lab_voted":
                last_votes[note.node] = note.facts
                continue
            sample = msgspec.json.decode(str(note.facts[0]), type=Sample)
            sample.node, sample.time_ns = note.node, note.time
            self.samples.append(sample)
            if note.node in last_votes:
                term, candidate = last_votes.pop(note.node)
                self.after_votes.append((term, candidate, sample))
        self.accepted: set[tuple[Any, ...]] = {note.facts for note in notes("lab_accepted")}
        self.votes: set[tuple[Any, ...]] = {(note.node, *note.facts) for note in notes("lab_voted")}
        self.has_saved = any(notes("lab_saved"))
        self.has_leader = any(sample.is_leader for sample in self.samples)
        self.takes_snapshots = bool(plan.settings.get("snapshot_every"))


def probe_elections(system: System) -> tuple[Probe, Mapping[str, int]]:
    """Return a probe of the elections, and `SEPARATE_CLOCKS` if they succeed only with these, or else no settings."""
    probe = _run_elections(system, {})
    if probe.has_leader or probe.run.errors or not probe.run.sends:
        return probe, {}
    separate = _run_elections(system, SEPARATE_CLOCKS)
    return (separate, SEPARATE_CLOCKS) if separate.has_leader else (probe, {})


def _run_elections(system: System, settings: Mapping[str, int]) -> Probe:
    """Run five idle nodes for three periods, and connect them only in the second."""
    sides = tuple((f"n{number}",) for number in range(1, 6))
    faults = [
        Fault(fault="partition", at_ns=at_ns, undo_after_ns=PERIOD_NS, sides=sides) for at_ns in (0, 2 * PERIOD_NS)
    ]
    return Probe(_plan(system, 3 * PERIOD_NS, faults, nodes=len(sides), **settings), system)


def probe_log(system: System, timeout_ns: int, clocks: Mapping[str, int], *, snapshot_every: int) -> Probe:
    """Run three nodes with writes, and cut off two leaders in turn, so that terms differ and nodes must catch up."""
    faults = [
        Fault(fault="partition", at_ns=start * timeout_ns, undo_after_ns=4 * timeout_ns, sides=((LEADER,),))
        for start in (5, 11)
    ]
    writes = tuple(
        PlannedOperation(turn, (4 + turn) * timeout_ns // 2, "put", "k", turn, f"n{turn % 3 + 1}") for turn in range(30)
    )
    plan = _plan(system, 20 * timeout_ns, faults, nodes=3, snapshot_every=snapshot_every, retry_ns=timeout_ns, **clocks)
    return Probe(msgspec.structs.replace(plan, operations=writes, client_timeout_ns=timeout_ns), system)


def _plan(system: System, end_ns: int, faults: Sequence[Fault], *, nodes: int, **settings: int) -> Plan:
    return Plan(
        system=system.name,
        nodes=nodes,
        settings={"lab_probe": True, "call_timeout_ns": 100 * MS, **settings},
        faults=tuple(faults),
        phases=Phases(end_ns, end_ns, end_ns, end_ns),
    )
