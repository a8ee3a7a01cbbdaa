"""The workload of the CRDT suites: rounds of concurrent edits, each followed by some deliveries.

Each run draws its own mix (swarm testing). The edits of a round mostly affect the same key or position. The deliveries
range from none, which is a partition, over single updates in any order, to a full exchange. A sync ends the run.
Some runs that merge states have no rounds, but deliver the states of a short conflict late and out of order.
Some use `MANY` keys, and let one replica make that many edits in a row.

See docs/reference/conform.md.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import accumulate, count, permutations
from string import ascii_letters, digits
from typing import Any, Final, NamedTuple

from ....harness.plan import Plan, PlannedOperation
from ....harness.system import Stage
from ....harness.workloads import drawn, with_constant_delays
from ....impl.node import Rng
from ....specs.workloads.cell_calls import MANY
from .kinds import AFTER, BEFORE, END, TRANSACTION
from .profile import Profile
from .replica import NEWEST_FIRST, OLDEST_FIRST
from .ties import draw_slowdown


def _block(first: int, last: int) -> str:
    return "".join(map(chr, range(first, last + 1)))


ALPHABETS: Final = (
    ascii_letters + digits + "!$%&()*+,-.:;=?^_|~",
    _block(0xE0, 0xF6) + _block(0x3B1, 0x3C9) + _block(0x410, 0x44F),
    _block(0x4E00, 0x4EFF),
    _block(0x1F600, 0x1F637) + _block(0x1F400, 0x1F43E) + _block(0x1F345, 0x1F37F),
)
"""Characters that take one, two, three and four bytes in UTF-8. The last ones take two units in UTF-16."""

ALPHABET_COUNTS: Final[Mapping[str, int]] = {"ascii": 1, "bmp": 3, "unicode": 4}

PULLS: Final[Mapping[str, str]] = {"updates": "updates", "deltas": "delta", "states": "state"}
"""For each transport, the pull that brings everything that a peer has applied."""

FREQUENT_KEYS: Final = (1, 9, 10)
"""The numbered keys that are edited most. As text, the first is a prefix of the last, and the second sorts after it."""

CHOICES: Final = 97
"""The number of values from which positions and shuffles are drawn."""

OLD_STATES_RATE: Final = 0.25
"""The share of the runs that merge old states, among those that can."""

OLD_STATES_MAX: Final = 6
"""The number of old states that each replica merges after the edits."""


class Step(NamedTuple):
    """An operation without a time.

    Attributes:
        node: The replica, or "" for the client that talks to all replicas.
        is_simultaneous: Whether it starts at the same time as the previous step.
    """

    node: str
    action: str
    key: Any = None
    argument: Any = None
    is_simultaneous: bool = False


@dataclass(frozen=True)
class Rounds:
    """The workload for an adapter. The setting `transport` selects what replicas exchange."""

    profile: Profile

    @property
    def minimum(self) -> Mapping[str, int]:
        """The actions that no run leaves out. None of them has to complete during a fault."""
        return dict.fromkeys((self.profile.kind.adds, "pull", "probe"), 0)

    def operations(self, stage: Stage, rng: Rng) -> Sequence[PlannedOperation]:
        """Return all operations of a run. Each replica has its own client."""
        script = _Script(self.profile, stage, rng)
        steps = list(script.steps())
        sync = script.sync()
        if script.pulls_states and rng.random() < OLD_STATES_RATE:
            steps = list(script.steps_with_old_states())
        gap_ns = (stage.heal_ns - stage.begin_ns) // sum(not step.is_simultaneous for step in steps)
        gaps_ns = (0 if step.is_simultaneous else gap_ns for step in steps[1:])
        times = [*accumulate(gaps_ns, initial=stage.begin_ns), stage.final_ns]
        clients = (*stage.nodes, "")
        return [
            PlannedOperation(clients.index(step.node), at_ns, step.action, step.key, step.argument, step.node)
            for at_ns, step in zip(times, (*steps, sync), strict=True)
        ]

    def adjust(self, plan: Plan, _kinds: Sequence[str], /) -> Plan:
        """Slow the clock of some plans, and give simultaneous edits constant delays, so that they read the same time."""
        plan = draw_slowdown(plan)
        times = {operation.at_ns for operation in plan.operations}
        return with_constant_delays(plan) if len(times) < len(plan.operations) else plan


class _Script:
    """The random choices of one run."""

    def __init__(self, profile: Profile, stage: Stage, rng: Rng) -> None:
        self._profile, self._kind, self._nodes, self._rng = profile, profile.kind, stage.nodes, rng
        transport = stage.settings["transport"]
        self._pulls = [PULLS[transport]] if transport in PULLS else _mixed_pulls(profile)
        self._merges = profile.merges and (profile.adapter.duplicates or transport == "states")
        self.pulls_states = self._merges and "state" in self._pulls
        self._removal_rate = 0.0 if profile.get("grow_only") else rng.choice((0.15, 0.3, 0.5))
        self._has_many = not rng.below(8)
        self._keys = self._draw_keys()
        self._is_simultaneous = not rng.below(4)
        self._transaction_rate = rng.choice((0.0, 0.3, 0.8)) if TRANSACTION in profile.methods else 0.0
        self._empty_number = rng.choice((None, None, None, 1, 2, 5))
        self._repeat_rate = rng.choice((0.5, 0.9)) if profile.adapter.repeats and not rng.below(5) else 0.0
        self._written: list[str] = []
        self._amount_max = rng.choice((1, 9, 1000))
        self._length_max = rng.choice((1, 3, 3, 5, 16))
        self._numbers = count(1)
        self._unused = [list(each) for each in ALPHABETS[: ALPHABET_COUNTS[profile.get("characters", "ascii")]]]
        self._alphabet_weights = [3, *(rng.choice((0, 1, 3)) for _ in self._unused[1:])]
        self._exchanges = {
            "none": rng.choice((0, 1, 6)),
            "some": rng.choice((1, 3)),
            "group": rng.choice((0, 1)),
            "all": rng.choice((0, 1, 3)),
        }

    def _draw_keys(self) -> list[str]:
        """Return the keys of a map or the elements of a set. Only an element may be empty."""
        rng = self._rng
        if self._has_many:
            return [f"k{number}" for number in (*range(1, MANY + 1), *FREQUENT_KEYS * 3)]
        keys = list("xyzuvw"[: rng.choice((1, 1, 2, 3, 6))])
        return ["", *keys[1:]] if self._kind.name == "set" and not rng.below(4) else keys

    def steps(self) -> Iterator[Step]:
        """Yield the operations before the heal."""
        rng = self._rng
        rounds = rng.choice((2, 3) if self._has_many else (2, 3, 4, 6, 9))
        probed = rng.below(rounds)
        if self._has_many and self._kind.name in {"set", "map"}:
            yield from (self._edit(self._nodes[0], key, removes=False) for key in dict.fromkeys(self._keys))
            yield from self._exchange()
        for number in range(rounds):
            editors = rng.shuffled(self._nodes)[: 1 + rng.below(len(self._nodes) + 1)]
            place = self._place()
            yield from self._interleave([list(self._burst(node, place)) for node in editors])
            if number == probed and self._profile.saves:
                yield Step("", "probe", argument=self._merges)
            yield from self._exchange()

    def steps_with_old_states(self) -> Iterator[Step]:
        """Yield a few edits of one place, and then let each replica merge the others' states in its own order.

        The conflict is short, because a later edit would overwrite what a wrong merge has left behind.
        """
        rng = self._rng
        place = self._place()
        editors = rng.shuffled(self._nodes)[: rng.choice((2, 2, 3))]
        bursts = {node: list(self._toggle(node, place)) for node in editors}
        newest = [(node, len(burst)) for node, burst in bursts.items()]
        yield from self._interleave(list(bursts.values()))
        for node in rng.shuffled(self._nodes):
            peers = [(peer, last) for peer, last in rng.shuffled(newest) if peer != node]
            older = [(peer, number) for peer, last in peers for number in range(1, last)]
            # The newest state of one peer overtakes all others. Those of the other peers come with the sync.
            for peer, number in (*peers[:1], *rng.shuffled(older)[:OLD_STATES_MAX]):
                distance = (self._nodes.index(peer) - self._nodes.index(node)) % len(self._nodes)
                yield Step(node, "pull", argument=("old-state", distance, number))
        yield Step("", "probe", argument=self._merges)

    def _toggle(self, node: str, place: Any) -> Iterator[Step]:
        """Yield edits that add and remove in turn, so that an older state has what a newer one has removed."""
        for number in range(self._rng.choice((2, 2, 2, 3, 4))):
            yield self._edit(node, place, removes=number % 2 == 1 and self._removal_rate > 0)
            if not self._rng.below(4):
                yield self._pull(node)

    def sync(self) -> Step:
        """Return the final operation."""
        return Step("", "sync", argument=(self._rng.choice(self._pulls), self._order()))

    def _interleave(self, bursts: list[list[Step]]) -> Iterator[Step]:
        """Yield the steps of the replicas in random order, or else one step of each replica at a time."""
        while bursts:
            if self._is_simultaneous:
                yield from (burst.pop(0)._replace(is_simultaneous=bool(at)) for at, burst in enumerate(bursts))
            else:
                yield self._rng.choice(bursts).pop(0)
            bursts = [each for each in bursts if each]

    # --- edits

    def _place(self) -> Any:
        rng = self._rng
        if self._kind.is_sequence:
            return rng.choice((0, END, 1, 2, rng.below(CHOICES), rng.below(CHOICES)))
        return rng.choice(self._keys)

    def _burst(self, node: str, shared_place: Any) -> Iterator[Step]:
        """Yield consecutive edits of one replica. In a sequence they are often typed forward or backward."""
        rng = self._rng
        direction = rng.choice((AFTER, AFTER, BEFORE, None)) if self._kind.is_sequence else None
        transaction: list[tuple[str, Any, Any]] = []
        length = rng.choice((2, MANY) if self._has_many else (1, 1, 2, 3, 4))
        is_transaction = length > 1 and rng.random() < self._transaction_rate
        for number in range(length):
            is_shared = rng.random() < (0.25 if self._has_many else 0.75)
            place = direction if number and direction else shared_place if is_shared else self._place()
            step = self._edit(node, place, removes=rng.random() < self._removal_rate)
            if is_transaction and step.action != "pull":
                transaction.append((step.action, step.key, step.argument))
                continue
            yield step
            if not rng.below(10):
                yield self._pull(node)
        if transaction:
            yield Step(node, TRANSACTION, argument=tuple(transaction))

    def _edit(self, node: str, place: Any, *, removes: bool) -> Step:
        rng, kind = self._rng, self._kind
        action = kind.removes if removes and kind.removes else kind.adds
        match kind.name:
            case "counter":
                return Step(node, action, None, (1 + rng.below(self._amount_max)) * (-1 if removes else 1))
            case "set":
                return Step(node, action, None, place)
            case "map":
                return Step(node, action, place, None if removes else self._draw(self._value))
            case "register" | "mv-register":
                return Step(node, action, None, self._draw(self._value))
        length = 1 + rng.below(self._length_max) * rng.below(2)
        if removes:
            return Step(node, action, None, (place, length))
        if kind.name == "list":
            return Step(node, action, None, (place, tuple(self._draw(self._value) for _ in range(length))))
        text = "".join(self._draw(self._character) for _ in range(length))
        return Step(node, action, None, (place, text)) if text else self._pull(node)

    def _draw(self, new: Callable[[], str]) -> str:
        """Return a new value or character, or, in a run with repeats, often one of the first two again."""
        if len(self._written) > 1 and self._rng.random() < self._repeat_rate:
            return self._rng.choice(self._written[:2])
        self._written.append(new())
        return self._written[-1]

    def _value(self) -> str:
        """Return a new value. Values do not sort by age, because a library may break ties by comparing them."""
        number = next(self._numbers)
        return "" if number == self._empty_number else f"{self._rng.choice('abcdefgh')}{number}"

    def _character(self) -> str:
        """Return an unused character, or "" if none is left."""
        weighted = zip(self._unused, self._alphabet_weights, strict=True)
        pools = [pool for pool, weight in weighted if pool for _ in range(weight)] or list(filter(None, self._unused))
        if not pools:
            return ""
        pool = self._rng.choice(pools)
        return pool.pop(self._rng.below(min(len(pool), 26)))

    # --- deliveries

    def _exchange(self) -> Iterator[Step]:
        rng, nodes = self._rng, self._nodes
        match drawn(rng, self._exchanges):
            case "some":
                yield from (self._pull(rng.choice(nodes)) for _ in range(1 + rng.below(2 * len(nodes))))
            case "group" | "all" as style:
                group = rng.shuffled(range(len(nodes)))[: max(2, len(nodes) - (style == "group"))]
                for receiver, source in rng.shuffled(list(permutations(group, 2))):
                    argument = rng.choice(self._pulls), (source - receiver) % len(nodes), self._order()
                    yield Step(nodes[receiver], "pull", argument=argument)

    def _pull(self, node: str) -> Step:
        rng = self._rng
        what, peer = rng.choice(self._pulls), 1 + rng.below(max(1, len(self._nodes) - 1))
        if self._profile.adapter.duplicates and not rng.below(5):
            return Step(node, "pull", argument=("again", 0, rng.choice((0, -1, rng.below(CHOICES)))))
        return Step(
            node, "pull", argument=("update" if what == "updates" and rng.below(3) else what, peer, self._order())
        )

    def _order(self) -> int:
        return self._rng.choice((OLDEST_FIRST, NEWEST_FIRST, 1 + self._rng.below(CHOICES)))


def _mixed_pulls(profile: Profile) -> list[str]:
    return ["updates", "updates", "state", *(["delta"] if "version" in profile.methods else [])]
