"""The schedule of the style `turns`: the nodes drop out one after another, and requests are timed by those outages.

Most bugs of replication need a complete failover, and a few requests at the right moments. Each turn has four parts:

1. The *victims*, a minority, drop out during a write. Its client waits until they are back.
2. Once the other nodes have had time to replace them, clients read there, which shows a lost write.
3. Clients write at those nodes and then read at the victims, which shows stale state. The write is repeated until
   it is acknowledged, since only then is an older value stale. In some turns, the outage goes on while that read waits,
   because a node may answer alone only after its requests to its peers have timed out.
4. The victims return, sometimes just after another write, which their peers must reject or order. The next turn
   follows at once, while they are still behind, or after a rest.

Every node is a victim in some turn, so the leader need not be known. A write can hide earlier damage, so some are left
out at random, and most turns have a new key. `operations.py` chooses the calls for the requests.

If the property involves causality, two turns that cut only one link come first. They have *chains*: a cause and
its effect on two keys, of which only the effect has a direct way to the reader.
"""

from __future__ import annotations

from collections.abc import Sequence
from itertools import count, cycle, islice
from typing import ClassVar, Final, NamedTuple

from msgspec.structs import replace

from ...plan import Delay, Fault, Link, Plan
from ...randomness import SeededRng, stream
from ..description.definition import Service, crashable_among, minority_size, targets_among, without_jobs
from .faults import fault_settings
from .probing import ServiceTiming

TURNS_PER_RUN: Final = 4
CHAIN_TURNS: Final = 2
FAILOVER_PERCENT: Final = (120, 160)
"""The time that the other nodes get to replace the victims, in percent of the time scale."""

OUTAGE_WEIGHTS: Final = {"partition": 12, "crash": 3, "pause": 1}
PARTITION_WEIGHTS: Final = {"complete": 11, "idle": 5, "unconfirmed": 5, "forwarded": 2, "one-way": 1, "one-peer": 1}
"""The shapes of a partition. With `complete`, only the victims have their last writes.

With `unconfirmed`, their input is cut first, so the peers get a write but cannot confirm it. With `forwarded`, their
output is held before that, so the same happens to a write that a peer passes on to them. With `idle`, they get
no write at all, because one that cannot commit may block their reads or make them step down.
"""

REREAD_MAX: Final = 3
"""The most subjects of earlier turns that a turn reads again."""

CONTACTED_MAX: Final = 3
"""The most nodes on each side of an outage that get requests. Each needs up to three client processes."""

RETRIES_MAX: Final = 4
"""How often a write is repeated at each node, at most."""

EXTRA_SUBJECT_MIN: Final = 2 * TURNS_PER_RUN + 1
"""The first subject of the chains and late writes. A turn uses up to two of the lower ones."""

GOSSIP_PERCENT: Final = (40, 120)
"""The time that a slow chain gives a write to reach the next node, in percent of the time scale."""


class Request(NamedTuple):
    """The place for a read or a write.

    Attributes:
        subject: Requests with the same one concern the same key or elements.
        attempt_of: As in `PlannedOperation`.
        is_retry: Whether it follows an earlier attempt, and so is usually skipped.
        is_plain: Whether a write should be one call with a value, and not a `cas` or a `delete`, for example.
    """

    at_ns: int
    client: int
    node: str
    is_write: bool
    subject: int
    timeout_ns: int
    attempt_of: int = 0
    is_retry: bool = False
    is_plain: bool = False


class Turns:
    """Draws the outages and requests of one plan.

    Args:
        has_chains: Whether to add turns with chains, if there are partitions and clients contact three nodes.
        has_retries: Whether the workload allows writes that may be skipped.

    Attributes:
        faults, requests: What was drawn. The requests are in order of time.
        link: The link for the plan. It has the delays with which the latency was measured.
        step_ns: The time in which a healthy node answers, with a margin.
        heal_ns: The end of the last outage.
        has_few_writes: Whether all writes are plain, and the attempts at one go to one node after another.
    """

    has_few_writes: ClassVar[bool] = False

    def __init__(
        self,
        service: Service,
        plan: Plan,
        kinds: Sequence[str],
        timing: ServiceTiming,
        *,
        has_chains: bool = False,
        has_retries: bool = False,
    ) -> None:
        self._rng = rng = SeededRng(stream(plan.seed, "turns"))
        self._late_rng = SeededRng(stream(plan.seed, "turns", "late writes"))
        self._seed = plan.seed
        self._kinds = kinds
        self._fault_settings = fault_settings(plan.seed, plan.profile)
        self._nodes = without_jobs(service, plan.node_ids)
        self._infrastructure = frozenset(service.infrastructure)
        self._targets = targets_among(service, plan.node_ids)
        self._has_chains = has_chains and "partition" in kinds and len(self._targets) >= 3
        self._has_retries = has_retries
        self._minority = minority_size(len(self._nodes))
        self._crashable = crashable_among(service, self._nodes) if "crash" in kinds else []
        if service.crashed_max != "all":
            self._crashable = rng.shuffled(self._crashable)[: (len(self._crashable) - 1) // 2]
        self._scale_ns = timing.scale_ns
        self._latency_ns = max(timing.latency_ns, Delay().max_ns) + 2 * plan.disks["*"].sync_ns
        self.step_ns = 2 * self._latency_ns + timing.scale_ns * rng.logarithmic(2, 16) // 100
        self._patient_ns = max(self.step_ns, timing.scale_ns // 2)
        self.link: Link = replace(plan.links["*"], delay=Delay())
        self.faults: list[Fault] = []
        self.requests: list[Request] = []
        self._contacted: list[str] = []
        self._victims: tuple[str, ...] = ()
        self._subject = 0
        self._extra_subjects = count(EXTRA_SUBJECT_MIN)
        self._write_numbers = count(1)
        self.heal_ns = self._add_turns(timing.startup_ns + timing.scale_ns // 4)  # this start may take longer
        self.requests.sort()

    def _add_turns(self, at_ns: int) -> int:
        """Add all turns, and return the end of the last outage."""
        rng = self._rng
        for _ in range(CHAIN_TURNS if self._has_chains else 0):
            at_ns = self._add_chain_turn(at_ns) + self._scale_ns // 2
        can_drop_out = [node for node in self._nodes if self._outage_weights([node])]
        order = cycle(rng.shuffled(can_drop_out or self._nodes))
        for number in range(1, TURNS_PER_RUN + 1):
            victims = tuple(dict.fromkeys(islice(order, self._minority)))
            others = self._begin_turn(victims)
            if number == 1:
                self._write(self._contacted, at_ns)
                at_ns += self.step_ns + 2 * self._latency_ns
            end_ns, at_ns = self._add_turn(victims, others, at_ns, is_last=number == TURNS_PER_RUN)
            self._subject += rng.happens(5, 6)
        return end_ns

    def _begin_turn(self, victims: tuple[str, ...]) -> tuple[str, ...]:
        """Choose the nodes that get requests while these are the victims, and return all other nodes."""
        others = tuple(node for node in self._rng.shuffled(self._nodes) if node not in victims)
        self._victims = victims
        self._contacted = [*self._choose_targets(victims), *self._choose_targets(others)]
        return others

    def _add_turn(
        self, victims: tuple[str, ...], others: tuple[str, ...], cut_ns: int, *, is_last: bool
    ) -> tuple[int, int]:
        """Add an outage from `cut_ns` on and its requests. Return the end of the outage, and that of the rest after it."""
        rng = self._rng
        step_ns = self.step_ns
        first_subject = self._subject
        replaced_ns = cut_ns + 2 * self._latency_ns + self._scale_ns * rng.between(*FAILOVER_PERCENT) // 100
        wait_ns = replaced_ns - cut_ns if rng.happens(1, TURNS_PER_RUN) else 0
        end_ns = replaced_ns + 3 * step_ns + wait_ns
        shape = self._add_outage(victims, others, cut_ns, end_ns)
        rest_ns = 0
        if is_last:
            rest_ns = self._scale_ns  # it is part of the recovery phase
        elif shape == "unconfirmed" or rng.happens(1, 3):  # the victims need time to resolve a write that is in doubt
            rest_ns = self._scale_ns // 2

        self._add_requests_at_cut(shape, victims, others, cut_ns, end_ns + rest_ns)
        if shape == "complete" and rng.happens(2, 3):  # the two sides change different data
            self._read(others, replaced_ns + step_ns)
            self._subject += 1
            self._write_until_acknowledged(others, replaced_ns, end_ns - step_ns, until_ns=end_ns)
        else:
            self._read(others, replaced_ns)
            if rng.happens(5, 6):
                self._write_until_acknowledged(others, replaced_ns + step_ns, end_ns - step_ns, until_ns=end_ns)
        if wait_ns:
            self._request(victims, replaced_ns + 2 * step_ns, timeout_ns=wait_ns)
            self._request(others, end_ns - step_ns, subject=first_subject)
        self._read(victims, end_ns - step_ns)
        for subject in rng.shuffled(range(first_subject))[:REREAD_MAX]:  # a new leader may reveal earlier damage
            self._request(others, replaced_ns + step_ns, subject=subject)

        if shape not in {"", "crash"} and self._late_rng.happens(1, 2):
            self._add_late_write(victims, end_ns)
        self._read(victims, end_ns)
        if rest_ns:
            if rng.happens(1, 4):  # while the victims catch up
                self._write(others, end_ns + rng.below(step_ns), until_ns=end_ns + rest_ns)
            self._read(self._contacted, end_ns + max(0, rest_ns - step_ns))
        return end_ns, end_ns + rest_ns

    def _add_chain_turn(self, cut_ns: int) -> int:
        """Cut one link from `cut_ns` on, add chains across it, and return the end of that partition."""
        origin, relay, reader = self._rng.shuffled(self._targets)[:3]
        # A store may send a write at once, or with its next round of gossip.
        gaps_ns = (3 * self._latency_ns, self._scale_ns * self._rng.between(*GOSSIP_PERCENT) // 100)
        at_ns = cut_ns + self.step_ns
        for gap_ns in gaps_ns:
            at_ns = self._add_chain(origin, relay, reader, at_ns, gap_ns) + self.step_ns
        mode: Final = "hold" if self._rng.happens(1, 2) else "drop"
        self._add(Fault(fault="partition", cut=(f"{origin}>{reader}", f"{reader}>{origin}"), mode=mode), cut_ns, at_ns)
        return at_ns

    # --- faults

    def _outage_weights(self, victims: Sequence[str]) -> dict[str, int]:
        weights = {kind: weight for kind, weight in OUTAGE_WEIGHTS.items() if kind in self._kinds}
        if set(victims).isdisjoint(self._crashable):
            weights.pop("crash", None)
        if self._infrastructure.issuperset(victims):
            weights.pop("pause", None)
        if len(self._nodes) == 1 and "partition" in weights:  # it can only lose its clients
            weights["partition"] = 1
        return weights

    def _add_outage(self, victims: tuple[str, ...], others: tuple[str, ...], cut_ns: int, end_ns: int) -> str:
        """Add the faults of an outage, and return their kind or the shape of the partition, or "" if none is allowed."""
        weights = self._outage_weights(victims)
        if not weights:
            return ""
        kind = self._rng.weighted(weights)
        if kind == "pause":
            self._add(Fault(fault="pause", nodes=victims), cut_ns, end_ns)
        elif kind == "crash":
            self._crash(victims, cut_ns, end_ns)
            if self._rng.happens(3, 4):  # then only the disks have the last write
                self._crash(others, cut_ns, cut_ns)
        elif others:
            return self._isolate(victims, others, cut_ns, end_ns)
        else:  # c1 is the client that waits
            self._add(Fault(fault="partition", sides=(victims, ("c1",)), one_way=True), cut_ns, end_ns)
        return kind

    def _isolate(self, victims: tuple[str, ...], others: tuple[str, ...], cut_ns: int, end_ns: int) -> str:
        """Cut the victims off from their peers, but not from clients. Return the shape of the partition."""
        rng = self._rng
        partition = Fault(fault="partition", sides=(others, victims), mode="hold" if rng.happens(1, 2) else "drop")
        shape = rng.weighted(PARTITION_WEIGHTS)
        lead_ns = 2 * self._latency_ns
        if shape == "forwarded":
            output = replace(partition, sides=(victims, others), one_way=True, mode="hold")
            self._add(output, cut_ns, cut_ns + lead_ns)
            cut_ns += lead_ns
        if shape in {"unconfirmed", "forwarded"}:
            self._add(replace(partition, one_way=True), cut_ns, cut_ns + lead_ns)
            cut_ns += lead_ns
        elif shape == "one-way":
            partition = replace(partition, sides=tuple(rng.shuffled(partition.sides)), one_way=True)
        elif shape == "one-peer":
            peer = max(others, key=self._infrastructure.__contains__)  # a worker may talk only to its database
            links = [link for node in victims for link in (f"{node}>{peer}", f"{peer}>{node}")]
            partition = replace(partition, sides=(), cut=tuple(links))
        self._add(partition, cut_ns, end_ns)

        if "pause" in self._kinds and rng.happens(1, 4):  # they wake up to a read before they hear of a successor
            self._add(Fault(fault="pause", nodes=victims), cut_ns + lead_ns, end_ns - self.step_ns * 2 // 3)
        # Without a restart, TCP delivers all that the victims have missed, including a confirmation.
        if shape in {"complete", "unconfirmed"} and rng.happens(3, 4):
            restarted = victims if shape == "complete" and rng.happens(3, 4) else others
            self._crash(restarted, end_ns - 1, end_ns - 1)
        return shape

    def _crash(self, nodes: Sequence[str], at_ns: int, end_ns: int) -> None:
        if crashed := tuple(node for node in nodes if node in self._crashable):
            self._add(Fault(fault="crash", nodes=crashed), at_ns, end_ns)

    def _add(self, fault: Fault, at_ns: int, end_ns: int) -> None:
        self.faults.append(replace(fault, at_ns=at_ns, undo_after_ns=end_ns - at_ns))

    # --- requests

    def _add_requests_at_cut(
        self, shape: str, victims: Sequence[str], others: Sequence[str], cut_ns: int, until_ns: int
    ) -> None:
        """Add a write that is acknowledged just before the cut, is interrupted by it, or arrives after it."""
        rng = self._rng
        write_ns = cut_ns
        if shape == "crash" or rng.happens(1, 5):
            write_ns -= rng.below(2 * self._latency_ns)
        # A second write would often hide what becomes of one that is in doubt.
        if shape not in {"forwarded", "idle"}:
            self._write(victims, write_ns, until_ns=until_ns)
        if shape in {"forwarded", "crash"} or (shape != "unconfirmed" and rng.happens(1, 3)):
            self._write(others, write_ns, until_ns=cut_ns + self._scale_ns * FAILOVER_PERCENT[0] // 100)
        if shape == "complete":  # a node that goes on alone gets a longer log or a higher version than its peers
            for number in range(rng.between(2, 3)):
                self._request(victims, cut_ns + (number + 1) * self.step_ns, is_write=rng.happens(1, 2))
        elif rng.happens(1, 2):
            self._read(victims, cut_ns + self.step_ns)

    def _add_late_write(self, victims: Sequence[str], end_ns: int) -> None:
        """Add a write that a victim passes on when it returns. With a new key, it hides no earlier damage."""
        subject = next(self._extra_subjects)
        client = 2 * len(self._client_places)  # the clients of the victim may still be waiting
        for node in self._choose_targets(victims)[:1]:
            self.requests.append(Request(end_ns - self._latency_ns, client, node, True, subject, self._patient_ns))
            for reader in self._contacted:
                self.requests.append(Request(end_ns + self.step_ns, client, reader, False, subject, self.step_ns))

    def _add_chain(self, origin: str, relay: str, reader: str, at_ns: int, gap_ns: int) -> int:
        """Write a cause at `origin` and its effect at `relay`, and read them in reverse. Return the time of that."""
        cause, effect = islice(self._extra_subjects, 2)

        def add(time_ns: int, home: str, node: str, subject: int, *, is_write: bool = False) -> None:
            client = 2 * self._client_places.index(home)
            self.requests.append(Request(time_ns, client, node, is_write, subject, self._patient_ns))

        add(at_ns, origin, origin, cause, is_write=True)
        at_ns += gap_ns
        add(at_ns, relay, relay, cause)
        add(at_ns + 1, relay, relay, effect, is_write=True)
        read_ns = at_ns + gap_ns + 2 * self._latency_ns
        add(read_ns, reader, reader, effect)
        add(read_ns + 1, reader, reader, cause)
        if self._rng.happens(1, 2):  # an effect may also follow its cause in one session
            own_effect = next(self._extra_subjects)
            add(at_ns, origin, relay, own_effect, is_write=True)
            add(read_ns + 2, reader, reader, own_effect)
            add(read_ns + 3, reader, reader, cause)
        return read_ns

    @property
    def _client_places(self) -> Sequence[str]:
        """The nodes by the numbers of their clients. A client of a causal store may stay with its first node."""
        return self._targets if self._has_chains else self._contacted

    def _choose_targets(self, nodes: Sequence[str]) -> list[str]:
        return [node for node in nodes if node in self._targets][:CONTACTED_MAX]

    def _read(self, nodes: Sequence[str], at_ns: int) -> None:
        self._request(nodes, at_ns)

    def _write(self, nodes: Sequence[str], at_ns: int, until_ns: int = 0) -> None:
        self._request(nodes, at_ns, is_write=True, until_ns=until_ns)

    def _write_until_acknowledged(self, nodes: Sequence[str], at_ns: int, due_ns: int, until_ns: int = 0) -> None:
        """Add a write at each node, and retries until `due_ns`. The first success at any node ends them all."""
        first = len(self.requests)
        self._write(nodes, at_ns, until_ns)
        if not self._has_retries:
            return
        number = next(self._write_numbers)
        steps = (due_ns - at_ns) // self.step_ns
        retries = min(RETRIES_MAX, max(1, steps - 1))
        gap_ns = (due_ns - at_ns) // (retries + 1)
        writes = self.requests[first:]
        del self.requests[first:]
        for place, write in enumerate(writes):
            delay_ns = place * gap_ns // len(writes) if self.has_few_writes else 0
            attempt = write._replace(at_ns=at_ns + delay_ns, attempt_of=number)
            self.requests.append(attempt)
            # The other clients of the node may still be waiting. The one after theirs makes the late writes.
            client = 2 * len(self._client_places) + 1 + self._client_places.index(attempt.node)
            retry = attempt._replace(client=client, timeout_ns=max(gap_ns, self.step_ns), is_retry=True, is_plain=True)
            self.requests += [retry._replace(at_ns=attempt.at_ns + gaps * gap_ns) for gaps in range(1, retries + 1)]

    def _request(
        self,
        nodes: Sequence[str],
        at_ns: int,
        *,
        is_write: bool = False,
        until_ns: int = 0,
        timeout_ns: int = 0,
        subject: int | None = None,
    ) -> None:
        """Add a request at each node. One that may wait until a given time has another client than the brief ones."""
        if subject is None:
            subject = self._subject
        timeout_ns = max(timeout_ns, self.step_ns, until_ns - at_ns)
        if nodes != self._victims:  # the others should answer, but may first wait for a missing peer
            timeout_ns = max(timeout_ns, self._patient_ns)
        # If clients contact none of the nodes, they may reach them through a front end.
        for node in [node for node in self._contacted if node in nodes] or self._contacted[:1]:
            client = 2 * self._client_places.index(node) + bool(until_ns)
            is_plain = is_write and self.has_few_writes
            self.requests.append(Request(at_ns, client, node, is_write, subject, timeout_ns, is_plain=is_plain))
