"""The style of rounds, in which consecutive steps of a protocol each reach another part of the cluster.

Every message takes about one *hop*, which is far shorter than a timeout. In a round, one node, the *actor*, gets a timer,
a request or a restart. Messages flow within its *group* for some hops, and the others are lost or kept for a later round.
The rounds of one actor form a *turn*. If a node crashes permanently at the heal, it has the last turn, so that the others
must recover from what they learned of it.

Rounds are written as ordinary faults and operations, so a plan can do nothing that its kinds of fault do not allow. In
particular, no timer is fired by force: the other nodes are paused until the timers of the actor have expired.

Messages flow for up to eight hops in a round. Each step occurs only if the plan may have its kinds of fault:

- `partition`: messages stay within a group. Ordered links keep their order.
- `pause`: the actor's timers expire first, because the other nodes are paused for two or three timeouts.
- `crash`: a node restarts.
- `delivery-after-restart`: a message reaches a node that has restarted since it was sent.
- `duplication`: a node gets its recent messages again, or all of them if the nodes send few.
- `duplication` and `loss`: a message or its answer is lost, and an old answer to that kind of message arrives instead.

The last three steps never occur with ordered links. The last is a `duplication` with the mode `stale`. For each kind of
message, it replaces an answer with the probability `rate`, which falls to `rate / 2` after one replacement, `rate / 3`
after two, and so on.

See docs/reference/plans.md.
"""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from msgspec.structs import astuple, replace

from ...impl.node import MS
from ..faults.after_restart import AFTER_EVERY_RESTART
from ..faults.links import replay_to
from ..faults.membership import needs_operator
from ..plan import Delay, Disk, Fault, Link, Phases
from .draft import Draft
from .round_requests import IndependentRequests, OrderedRequests

HOPS_PER_TIMEOUT: Final = 400
HOP_MIN_NS: Final = 6 * MS // 10
"""With this delay, consecutive operations get different timestamps, even in milliseconds."""
SYNCS_PER_HOP: Final = 20

ROUND_HOPS: Final = 8
"""The length of a round, which allows for a request, three round trips and the reply."""

TURNS: Final = (3, 4)
ROUNDS_PER_TURN: Final = (3, 8)
KEPT_ROUNDS_MAX: Final = 6
"""The number of rounds for which a message may be kept."""


def rounds(draft: Draft) -> None:
    """Replace the fault phase with rounds. Of its faults, only the membership changes remain."""
    writer, rng = _RoundWriter(draft), draft.rng
    changes = sorted(filter(needs_operator, draft.faults), key=lambda fault: fault.at_ns or 0)
    doomed = draft.plan.forsaken[:1]
    for remaining in range(rng.between(*TURNS) - len(doomed), len(doomed), -1):
        spare = changes[: len(changes) - len(doomed)]  # a node that will crash gets the last change
        count = sum(rng.happens(1, remaining) for _ in spare)
        writer.write_turn(changes[:count], excluded=doomed if remaining == 2 else ())
        del changes[:count]
    writer.write_remaining_requests()
    for node in doomed:
        writer.write_last_turn(node, changes)
    writer.finish()


class _RoundWriter:
    """Appends rounds to a plan. Each run draws its own odds, so that some runs lack each ingredient."""

    def __init__(self, draft: Draft) -> None:
        self._draft, self._rng = draft, draft.rng
        self._requests = IndependentRequests(draft) if draft.has_independent_requests else OrderedRequests(draft)
        self._later = [each for each in draft.operations if each.at_ns >= draft.heal_ns]
        draft.operations = []
        self._faults: list[Fault] = []
        self._spans: list[tuple[int, int, tuple[str, ...]]] = []  # the begin, end and group of each partition
        self._starts_ns: list[int] = []
        self._link = draft.plan.links.get("*", Link())
        self._hop_ns = HOP_MIN_NS * max(
            1, min(draft.unit_ns // HOPS_PER_TIMEOUT, self._link.delay.max_ns) // HOP_MIN_NS
        )
        self._now_ns = 0 if draft.has_independent_requests else draft.begin_ns
        self._nodes = list(draft.plan.node_ids)
        self._actor, self._group = "", list(self._nodes)
        self._restart_percent = self._rng.choice((0, 15, 30) if "partition" in draft.kinds else (30, 60))
        self._split_percent = self._rng.choice((20, 70, 90))
        self._break_percent = self._rng.choice((10, 40))
        self._keep_percent = self._rng.choice((0, 30, 70))
        self._replay_percent = 0 if draft.has_fifo_links else self._rng.choice((0, 10, 30))
        self._stale_rate = 0 if draft.has_fifo_links else self._rng.choice((0, 0.3, 0.6, 0.6))
        self._stale_until_ns: int | None = None

    # --- turns

    def write_turn(self, changes: Sequence[Fault], excluded: Sequence[str] = ()) -> None:
        """Write the rounds of a new actor, with these membership changes. It is from the last group if possible."""
        eligible = [node for node in self._nodes if node != self._actor and node not in excluded] or self._nodes
        self._actor = self._rng.choice([node for node in eligible if node in self._group] or eligible)
        self._draw_group()
        self._expire_timers()
        self._flow()
        for change in changes:
            self._change_members(change)
        if self._rng.happens(1, 5):
            self._narrow()
        else:
            self._wander()

    def write_remaining_requests(self) -> None:
        """Write turns until no request is left, unless the workload allows omitting them."""
        while self._requests and not self._draft.has_independent_requests:
            self.write_turn(())

    def write_last_turn(self, node: str, changes: Sequence[Fault]) -> None:
        """Let a node that will crash permanently hear from all others, take over, and then lose them one by one."""
        self._stale_until_ns, self._group = self._now_ns, list(self._nodes)
        self._request(self._actor, prefers_update=True)
        self._flow(may_break=False)
        self._actor = node
        self._expire_timers()
        self._flow(may_break=False)
        self._draw_group(split_percent=90)
        for change in changes:
            self._change_members(change)
        self._narrow()

    def _wander(self) -> None:
        """Write rounds with random groups."""
        rng = self._rng
        for _ in range(rng.between(*ROUNDS_PER_TURN)):
            if rng.happens(1, 2):
                self._draw_group()
            if rng.happens(self._restart_percent, 100):
                self._restart(rng.choice(self._group))
            self._request(self._actor if rng.happens(3, 4) else rng.choice(self._nodes))
            self._flow()
            if rng.happens(1, 4):  # for retransmissions and other short timers
                self._connect(self._group, self._draft.unit_ns * rng.between(3, 12) // 10)

    def _narrow(self) -> None:
        """Write rounds whose group loses one node after the other, which leaves each node in a different state."""
        while self._group:
            self._request(self._actor, prefers_update=True)
            self._flow(may_break=False)
            self._group.remove(self._rng.choice(self._group[1:] or self._group))

    def _draw_group(self, split_percent: int = 0) -> None:
        """Choose a bare majority or all nodes, by default with the odds of the run. The actor comes first."""
        others = self._rng.shuffled([node for node in self._nodes if node != self._actor])
        size = len(self._nodes) // 2 if self._rng.happens(split_percent or self._split_percent, 100) else len(others)
        self._group = [self._actor, *others[:size]]

    # --- the start of a round

    def _expire_timers(self) -> None:
        """Let the actor run alone for a few timeouts. What it sends meanwhile is held until the round begins.

        The overdue timers of the others expire when they resume, and what they send then is lost.
        """
        others = tuple(node for node in self._nodes if node != self._actor)
        pause_ns = self._draft.unit_ns * self._rng.between(20, 30) // 10
        if others:
            holding = Fault(fault="partition", sides=((self._actor,),), one_way=True, mode="hold")
            self._add(holding, pause_ns + 2 * self._hop_ns)
            self._add(Fault(fault="pause", nodes=others), pause_ns + 1)
        self._now_ns += pause_ns
        if others:
            self._add(Fault(fault="partition", sides=tuple((node,) for node in others)), 2 * self._hop_ns - 1)
        self._now_ns += 2 * self._hop_ns

    def _request(self, node: str, *, prefers_update: bool = False) -> None:
        """Make one request or two concurrent ones. Clients need not know a node that has joined."""
        node = node if node in self._draft.plan.node_ids else ""
        for number in range(self._rng.choice((1, 1, 2))):
            if self._requests:
                request = self._requests.take(self._now_ns, node, prefers_update=prefers_update and number == 0)
                self._draft.operations.append(request)
                self._connect(self._group, request.at_ns - self._now_ns)

    def _restart(self, node: str) -> None:
        if node in self._draft.crashable:
            self._add(Fault(fault="crash", nodes=(node,)), 0)
            self._connect(self._group, self._hop_ns)
            if self._replay_percent:
                self._replay(node, 0)

    def _change_members(self, change: Fault) -> None:
        self._add(replace(change, on=None, after_ns=0), 0)
        if change.joins:
            self._nodes.append(change.joins)
            self._group.append(change.joins)
        self._connect(self._group, 2 * ROUND_HOPS * self._hop_ns)

    # --- messages

    def _flow(self, *, may_break: bool = True) -> None:
        """Let messages flow in the group for one round. If the round breaks, its later hops reach fewer nodes."""
        rng, length_ns = self._rng, ROUND_HOPS * self._hop_ns
        self._starts_ns.append(self._now_ns)
        if rng.happens(self._replay_percent, 100):
            self._replay(rng.choice((self._actor, rng.choice(self._nodes))), rng.below(length_ns // 2))
        if may_break and rng.happens(self._break_percent, 100):
            whole_ns = rng.below(ROUND_HOPS // 2) * self._hop_ns + self._hop_ns // 2
            self._connect(self._group, whole_ns)
            remaining = [node for node in self._group if node == self._actor or rng.happens(1, 4)]
            self._connect(remaining, length_ns - whole_ns)
        else:
            self._connect(self._group, length_ns)

    def _replay(self, node: str, after_ns: int) -> None:
        since_ns = self._now_ns - self._rng.choice(self._starts_ns[-KEPT_ROUNDS_MAX:]) + ROUND_HOPS * self._hop_ns
        if self._draft.has_sparse_messages:  # the last rounds rarely have a message for this node
            since_ns = self._now_ns + after_ns
        self._faults.append(replace(replay_to(node, self._rng, since_ns=since_ns), at_ns=self._now_ns + after_ns))

    def _connect(self, group: Sequence[str], length_ns: int) -> None:
        """Let time pass while the group is cut off from the other nodes."""
        begin_ns, side = self._now_ns, tuple(sorted(group))
        self._now_ns += length_ns
        if self._spans and self._spans[-1][1:] == (begin_ns, side):
            begin_ns = self._spans.pop()[0]
        if begin_ns < self._now_ns and len(side) < len(self._nodes):
            self._spans.append((begin_ns, self._now_ns, side))

    def _draw_partition(self, begin_ns: int, end_ns: int, side: tuple[str, ...]) -> Fault:
        """Draw a partition that loses its messages, or keeps them for a later round before the heal."""
        fault = Fault(fault="partition", at_ns=begin_ns, undo_after_ns=end_ns - begin_ns, sides=(side,))
        later_ns = [at_ns for at_ns in self._starts_ns if end_ns <= at_ns <= self._now_ns - (end_ns - begin_ns)]
        if later_ns and self._rng.happens(self._keep_percent, 100):
            return replace(fault, mode="slow", amount_ns=self._rng.choice(later_ns[:KEPT_ROUNDS_MAX]) - begin_ns)
        return fault

    def _add(self, fault: Fault, length_ns: int) -> None:
        self._faults.append(replace(fault, at_ns=self._now_ns, undo_after_ns=length_ns))

    # --- the plan

    def finish(self) -> None:
        """Put the rounds into the draft, and let the workload's later phases follow them."""
        draft, hop_ns = self._draft, self._hop_ns
        if not draft.has_independent_requests:
            self._now_ns = max(self._now_ns, draft.heal_ns + self._requests.delay_ns)
        self._faults += [self._draw_partition(*span) for span in self._spans]
        if self._stale_rate and "loss" in draft.kinds:
            self._faults.append(
                Fault(
                    fault="duplication",
                    mode="stale",
                    at_ns=0,
                    undo_after_ns=self._stale_until_ns,
                    rate=self._stale_rate,
                )
            )
        self._faults.append(AFTER_EVERY_RESTART)
        shift_ns = self._now_ns - draft.heal_ns
        draft.faults = [fault for fault in self._faults if fault.fault in draft.kinds]
        draft.operations += [replace(each, at_ns=each.at_ns + shift_ns) for each in self._later]
        delay = Delay(min_ns=hop_ns * 9 // 10, max_ns=hop_ns)
        draft.plan = replace(
            draft.plan,
            links={name: replace(link, delay=delay) for name, link in {"*": self._link, **draft.plan.links}.items()},
            disks={"*": Disk(sync_ns=hop_ns // SYNCS_PER_HOP)},
            phases=Phases(*(at_ns + shift_ns for at_ns in astuple(draft.plan.phases))),
        )
