"""The schedule of the style `classic-outages`: small plans for the outages that most published bugs need.

A plan has one of these outages. Consecutive plans of the style rotate among those that the service allows.

- A node sleeps through a failover, and wakes up to a read.
- A node gets a write that it cannot replicate, and is read before and after the failover.
- A node loses power after a write, and then forms a majority with nodes that missed that write.

Most plans end with a crash of all nodes right after a write. It takes almost no time, because the recovery phase
follows in any case. With power losses, that write may first be read while it is not durable: its sync is stalled, or
the nodes were killed before it. With resets, the other plans end with a write whose reply is lost, so that its client
may repeat it. A single node gets only these endings.

The leader is unknown, so the first two outages happen twice, to different victims. The first node is always among the
first victims, because it is the first leader of many systems. `turns` finds deeper bugs, at a higher cost.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Final

from ...plan import Fault, Occurrence
from ..machines.transport import RETRANSMIT_MIN_NS
from .rotation import count_classic_seeds
from .turns import FAILOVER_PERCENT, Turns

LONG_SLEEP_PERCENT: Final = (300, 400)
"""The length of the first sleep, in percent of the time scale.

A node that sleeps closes no connection. So its peers may elect a successor, and still wait for it before they turn to
that one.
"""

FILE_WRITES_MAX: Final = 4
"""A kill during a write follows one of a node's first so many writes to files."""


class ClassicOutages(Turns):
    """Draws the outages and requests of one small plan. The arguments and attributes are those of `Turns`."""

    has_few_writes = True

    def _add_turns(self, at_ns: int) -> int:
        at_ns += self._rng.below(self._scale_ns // 2)  # or all plans would meet a periodic timer in the same phase
        outages = self._list_outages()
        if outages:
            add_outage = outages[count_classic_seeds(self._seed) % len(outages)]
            at_ns = add_outage(at_ns)
        crashes_all = bool(self._crashable) and (not outages or self._rng.happens(2, 3))
        can_lose_reply = "resets" in self._fault_settings and "partition" in self._kinds
        if can_lose_reply and not (outages and crashes_all):
            at_ns = self._add_lost_reply(at_ns)
        elif not outages and not crashes_all:  # a single node can still lose its clients
            victims = self._nodes[:1]
            at_ns, _ = self._add_turn(victims, self._begin_turn(victims), at_ns, is_last=True)
        if crashes_all:
            at_ns = self._add_crash_of_all(at_ns)
        return at_ns

    def _list_outages(self) -> list[Callable[[int], int]]:
        """Return a method for each outage that the service allows. It takes the start, and returns the end."""
        outages: list[Callable[[int], int]] = []
        if len(self._nodes) > 1 and "pause" in self._kinds:
            outages.append(self._add_sleeps)
        if len(self._nodes) > 1 and "partition" in self._kinds:
            outages.append(self._add_unreplicated_writes)
        if len(self._nodes) > 2 and "partition" in self._kinds and self._crashable:
            outages.append(self._add_forgotten_write)
        return outages

    def _add_sleeps(self, at_ns: int) -> int:
        step_ns = self.step_ns
        sleepers = [node for node in self._nodes if node not in self._infrastructure]
        for number, victims in enumerate(self._draw_victims(sleepers or self._nodes)):
            others = self._begin_turn(victims)
            percent = FAILOVER_PERCENT
            if number == 0:
                percent = LONG_SLEEP_PERCENT
                at_ns = self._add_first_write(at_ns)
                self._read(victims, at_ns)  # a cache or a lease may need an earlier read
            cut_ns = at_ns + step_ns
            read_ns = cut_ns + self._draw_duration_ns(percent) + 2 * step_ns
            at_ns = read_ns + step_ns
            write_ns = cut_ns + self._scale_ns * FAILOVER_PERCENT[0] // 100
            self._write_until_acknowledged(others, write_ns, read_ns, until_ns=read_ns)
            self._read(victims, read_ns)
            self._add(Fault(fault="pause", nodes=victims), cut_ns, read_ns + step_ns // 3)
            if "partition" in self._kinds:  # otherwise they may hear of their successor before they get to the read
                self._cut_off(victims, cut_ns, at_ns)
        return at_ns

    def _add_unreplicated_writes(self, at_ns: int) -> int:
        step_ns = self.step_ns
        for number, victims in enumerate(self._draw_victims(self._nodes)):
            others = self._begin_turn(victims)
            if number == 0:
                at_ns = self._add_first_write(at_ns)
            cut_ns = at_ns
            replaced_ns = cut_ns + self._draw_duration_ns(FAILOVER_PERCENT)
            end_ns = replaced_ns + 2 * step_ns
            self._cut_off(victims, cut_ns, end_ns)
            self._write(victims, cut_ns, until_ns=end_ns)
            self._read(victims, cut_ns + step_ns)
            self._read(others, replaced_ns)
            self._read(victims, replaced_ns + step_ns)
            at_ns = end_ns + step_ns
            self._subject += 1  # the next write must not hide what becomes of this one
        return end_ns

    def _add_forgotten_write(self, at_ns: int) -> int:
        """Let a bare majority acknowledge a write. Those of it that do not crash then drop out."""
        step_ns = self.step_ns
        nodes = sorted(self._rng.shuffled(self._nodes), key=self._crashable.__contains__)
        lagging = tuple(nodes[: self._minority])
        witnesses = tuple(nodes[self._minority : 2 * self._minority])
        crashed = nodes[2 * self._minority :]

        majority = self._begin_turn(lagging)
        write_ns = at_ns + self._draw_duration_ns(FAILOVER_PERCENT)  # the leader may be among those that lag
        crash_ns = write_ns + 2 * step_ns
        self._cut_off(lagging, at_ns, crash_ns)
        self._write_until_acknowledged(majority, write_ns, crash_ns)
        self._crash(crashed, crash_ns, crash_ns)

        majority = self._begin_turn(witnesses)
        read_ns = crash_ns + self._draw_duration_ns(FAILOVER_PERCENT)
        end_ns = read_ns + 2 * step_ns
        self._cut_off(witnesses, crash_ns, end_ns)
        self._read(majority, read_ns)
        self._subject += 1
        self._write(majority, read_ns + step_ns)  # it may take the place of the lost one in a log
        return end_ns

    def _add_lost_reply(self, at_ns: int) -> int:
        """Drop the reply to a write, which resets its connection. A repetition would undo the write that follows."""
        self._begin_turn(())
        self._subject += 1
        at_ns = self._add_first_write(at_ns)
        gap_ns = 2 * self._latency_ns
        end_ns = at_ns + 3 * gap_ns + RETRANSMIT_MIN_NS + self.step_ns
        first = len(self.requests)
        self._write(self._contacted, at_ns, until_ns=end_ns)
        writers = tuple(f"c{request.client}" for request in self.requests[first:])
        # The handshakes still pass, so the requests reach the nodes.
        cut = Fault(fault="partition", sides=(self._nodes, writers), one_way=True, messages=("data",))
        self._add(cut, at_ns, at_ns + gap_ns)
        self._read(self._contacted, at_ns + gap_ns)
        self._write_until_acknowledged(self._contacted, at_ns + 2 * gap_ns, at_ns + 3 * gap_ns)
        return end_ns

    def _add_crash_of_all(self, at_ns: int) -> int:
        self._begin_turn(())
        self._subject += 1
        at_ns = self._add_first_write(at_ns)
        last_writes = [self._add_plain_write]
        if "power_loss" in self._fault_settings:
            last_writes.append(self._add_killed_write)
            if "disk-slow" in self._kinds:
                last_writes.append(self._add_stalled_write)
        add_last_write = self._rng.choice(last_writes)
        crash_ns = add_last_write(at_ns)
        self._crash(self._nodes, crash_ns, crash_ns)
        return crash_ns + 1

    def _add_plain_write(self, at_ns: int) -> int:
        self._write(self._contacted, at_ns)
        return at_ns + 2 * self._latency_ns

    def _add_killed_write(self, at_ns: int) -> int:
        """Kill the nodes before they sync a write, and read it after their restart."""
        # Only a kill after the last of its writes to files leaves a complete record, so consecutive plans vary that.
        k = 1 + count_classic_seeds(self._seed) % FILE_WRITES_MAX
        for node in self._crashable:
            on = Occurrence(node, "file_change:write", k)
            self.faults.append(Fault(fault="crash", cause="kill", on=on, armed_ns=at_ns, undo_after_ns=0))
        read_ns = at_ns + self._draw_duration_ns(FAILOVER_PERCENT)
        self._write(self._contacted, at_ns, until_ns=read_ns)
        self._read(self._contacted, read_ns)
        self._read(self._contacted, read_ns + self.step_ns)  # the first may only find that its connection is broken
        return read_ns + 2 * self.step_ns

    def _add_stalled_write(self, at_ns: int) -> int:
        """Stall the sync of a write, and read it meanwhile."""
        read_ns = at_ns + 2 * self._latency_ns
        end_ns = read_ns + self.step_ns
        self._add(Fault(fault="disk-slow", amount_ns=end_ns - at_ns), at_ns, end_ns)
        self._write(self._contacted, at_ns, until_ns=end_ns)
        self._read(self._contacted, read_ns)
        return end_ns

    def _add_first_write(self, at_ns: int) -> int:
        """Add a write while all nodes are up, and return the time by which it should be acknowledged."""
        due_ns = at_ns + 2 * self.step_ns
        self._write_until_acknowledged(self._contacted, at_ns, due_ns)
        return due_ns

    def _draw_victims(self, nodes: Sequence[str]) -> tuple[tuple[str, ...], tuple[str, ...]]:
        """Return two minorities among `nodes`. They have no node in common, unless there are too few."""
        first, *rest = nodes
        order = (first, *self._rng.shuffled(rest))
        return order[: self._minority], order[self._minority : 2 * self._minority] or order

    def _draw_duration_ns(self, percent: tuple[int, int]) -> int:
        return self._scale_ns * self._rng.between(*percent) // 100

    def _cut_off(self, nodes: Sequence[str], at_ns: int, end_ns: int) -> None:
        others = tuple(node for node in self._nodes if node not in nodes)
        self._add(Fault(fault="partition", sides=(others, tuple(nodes))), at_ns, end_ns)
