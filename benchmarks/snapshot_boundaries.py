"""Count the runs of the suite `raft` in which a follower's conflicting log meets the leader's snapshot.

    python benchmarks/snapshot_boundaries.py [--runs 300] [--seed 0]

The nodes are those of `examples/suites/raft_log.py`. A log conflicts if another entry is committed at its last index.
Its end is compared with the leader's snapshot when the follower first hears from that leader. The follower is *needed*
if this happens after the heal, and the other live nodes are no majority. A leader that cannot repair it is then stuck;
at any other time, the next snapshot or election hides such a bug.

The subclasses below each have an off-by-one error at that boundary. To search for one, run:

    upheld conform raft benchmarks/snapshot_boundaries.py:NO_SNAPSHOT_AT_THE_BOUNDARY
"""

from __future__ import annotations

import argparse
import sys
from collections import Counter
from collections.abc import Iterator
from pathlib import Path

from msgspec.structs import astuple

from upheld.claims.conformance.raft import build
from upheld.conformance import Implementation, LogOutbox
from upheld.harness.simulator.run import Run, run_plan
from upheld.harness.styles import draw_plan
from upheld.impl.node import Message

sys.path.insert(0, str(Path(__file__).parents[1] / "examples" / "suites"))
from raft_log import Append, Raft

POSITIONS = ("earlier", "1 before", "at", "1 after", "later")
STAGES = ("reached", "leads later", "needed")


class MeasuredAppend(Append, frozen=True):
    """An `Append` that tells where the leader's snapshot ends."""

    snapshot_index: int


class Measured(Raft):
    """Notes the end of its log when it first hears from a leader that has a snapshot."""

    def flush(self, out: LogOutbox) -> None:
        self.outgoing = [
            (peer, MeasuredAppend(*astuple(message), self.snapshot[0]) if isinstance(message, Append) else message)
            for peer, message in self.outgoing
        ]
        super().flush(out)

    def on_message(self, sender: str, message: Message, out: LogOutbox) -> None:
        is_new_leader = message.term > self.term or (message.term == self.term and self.leader is None)
        if isinstance(message, MeasuredAppend) and message.snapshot_index and is_new_leader:
            out.note("met", *self.last_entry(), message.snapshot_index)
        super().on_message(sender, message, out)


class NoSnapshotAtTheBoundary(Raft):
    """Takes a log that ends at the snapshot's index for one that needs no snapshot."""

    def follow(self, append: Append) -> tuple[bool, int]:
        if (
            append.data is not None
            and self.last_index() == append.previous
            and self.last_entry()[0] != append.previous_term
        ):
            return False, self.last_index()
        return super().follow(append)


class IgnoresTheNextSnapshot(Raft):
    """Expects an entry, not a snapshot, for the index after its uncommitted entries of an older term."""

    def follow(self, append: Append) -> tuple[bool, int]:
        has_old_suffix = self.commit < self.last_index() and self.last_entry()[0] < append.previous_term
        if append.data is not None and has_old_suffix and self.last_index() + 1 == append.previous:
            return False, self.commit
        return super().follow(append)


class KeepsOneEntry(Raft):
    """Fails to discard a conflicting log's only entry after the snapshot."""

    def install(self, snapshot: tuple[int, int, str]) -> None:
        rest = self.entries[snapshot[0] - self.snapshot[0] :]
        super().install(snapshot)
        if len(rest) == 1:
            self.entries = rest


NO_SNAPSHOT_AT_THE_BOUNDARY = Implementation(NoSnapshotAtTheBoundary, features=["snapshots"])
IGNORES_THE_NEXT_SNAPSHOT = Implementation(IgnoresTheNextSnapshot, features=["snapshots"])
KEEPS_ONE_ENTRY = Implementation(KeepsOneEntry, features=["snapshots"])


def find_boundaries(run: Run) -> Iterator[tuple[str, str]]:
    """Yield the stages and the position of each conflicting log that met a snapshot."""
    plan, trace = run.plan, run.evidence.trace
    committed_terms = {note.facts[0]: note.facts[1] for note in trace.of_kind("applied")}
    last_led_ns = {note.node: note.time for note in trace.of_kind("leads")}
    is_bare_majority = plan.nodes - len(plan.forsaken) == plan.nodes // 2 + 1
    for note in trace.of_kind("met"):
        term, index, snapshot_index = note.facts
        if committed_terms.get(index, term) != term:
            position = POSITIONS[2 + max(-2, min(2, index - snapshot_index))]
            yield "reached", position
            if last_led_ns.get(note.node, 0) > note.time:
                yield "leads later", position
            if is_bare_majority and note.time >= plan.phases.heal_ns:
                yield "needed", position


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("--runs", type=int, default=300)
    parser.add_argument("--seed", type=int, default=0)
    arguments = parser.parse_args()
    system, _ = build("measured", Implementation(Measured, features=["snapshots"]))
    counts = Counter[tuple[str, str]]()
    for seed in range(arguments.seed, arguments.seed + arguments.runs):
        counts.update(set(find_boundaries(run_plan(draw_plan(system, workload="key-value", seed=seed), system))))
    print(f"{'the log ends':12}", *(f"{position:>9}" for position in POSITIONS))
    for stage in STAGES:
        print(f"{stage:12}", *(f"{counts[stage, position]:9}" for position in POSITIONS))


if __name__ == "__main__":
    main()
