"""The workload of the CRDT suites: rounds of concurrent edits, each followed by some deliveries.

Each run draws its own mix (swarm testing). The edits of a round mostly affect the same key or position. The deliveries
range from none, which is a partition, over single updates in any order, to a full exchange. A sync ends the run.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass
from itertools import count, permutations
from string import ascii_letters, digits
from typing import Any, Final, NamedTuple

from ....harness.plan import PlannedOperation
from ....harness.system import Stage
from ....harness.workloads import drawn
from ....impl.node import Rng
from .kinds import AFTER, BEFORE, END
from .profile import Profile
from .replica import NEWEST_FIRST, OLDEST_FIRST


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

CHOICES: Final = 97
"""The number of values from which positions and shuffles are drawn."""


class Step(NamedTuple):
    """An operation without a time. A node of "" stands for the client that talks to all replicas."""

    node: str
    action: str
    key: Any = None
    argument: Any = None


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
        gap_ns = (stage.heal_ns - stage.begin_ns) // len(steps)
        times = [*(stage.begin_ns + number * gap_ns for number in range(len(steps))), stage.final_ns]
        clients = (*stage.nodes, "")
        return [
            PlannedOperation(clients.index(step.node), at_ns, step.action, step.key, step.argument, step.node)
            for at_ns, step in zip(times, (*steps, script.sync()), strict=True)
        ]


class _Script:
    """The random choices of one run."""

    def __init__(self, profile: Profile, stage: Stage, rng: Rng) -> None:
        self._profile, self._kind, self._nodes, self._rng = profile, profile.kind, stage.nodes, rng
        transport = stage.settings["transport"]
        self._pulls = [PULLS[transport]] if transport in PULLS else _mixed_pulls(profile)
        self._merges = profile.merges and (profile.adapter.duplicates or transport == "states")
        self._removal_rate = 0.0 if profile.get("grow_only") else rng.choice((0.15, 0.3, 0.5))
        self._keys = "xyzuvw"[: rng.choice((1, 1, 2, 3, 6))]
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

    def steps(self) -> Iterator[Step]:
        """Yield the operations before the heal."""
        rng = self._rng
        rounds = rng.choice((2, 3, 4, 6, 9))
        probed = rng.below(rounds)
        for number in range(rounds):
            editors = rng.shuffled(self._nodes)[: 1 + rng.below(len(self._nodes) + 1)]
            place = self._place()
            yield from self._interleave([list(self._burst(node, place)) for node in editors])
            if number == probed and self._profile.saves:
                yield Step("", "probe", argument=self._merges)
            yield from self._exchange()

    def sync(self) -> Step:
        """Return the final operation."""
        return Step("", "sync", argument=(self._rng.choice(self._pulls), self._order()))

    def _interleave(self, bursts: list[list[Step]]) -> Iterator[Step]:
        while bursts:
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
        for number in range(rng.choice((1, 1, 2, 3, 4))):
            place = direction if number and direction else shared_place if rng.below(4) else self._place()
            yield self._edit(node, place, removes=rng.random() < self._removal_rate)
            if not rng.below(10):
                yield self._pull(node)

    def _edit(self, node: str, place: Any, *, removes: bool) -> Step:
        rng, kind = self._rng, self._kind
        action = kind.removes if removes and kind.removes else kind.adds
        match kind.name:
            case "counter":
                return Step(node, action, None, (1 + rng.below(self._amount_max)) * (-1 if removes else 1))
            case "set":
                return Step(node, action, None, place)
            case "map":
                return Step(node, action, place, None if removes else self._value())
            case "register" | "mv-register":
                return Step(node, action, None, self._value())
        length = 1 + rng.below(self._length_max) * rng.below(2)
        if removes:
            return Step(node, action, None, (place, length))
        if kind.name == "list":
            return Step(node, action, None, (place, tuple(self._value() for _ in range(length))))
        text = "".join(self._character() for _ in range(length))
        return Step(node, action, None, (place, text)) if text else self._pull(node)

    def _value(self) -> str:
        """Return a new value. Values do not sort by age, because a library may break ties by comparing them."""
        return f"{self._rng.choice('abcdefgh')}{next(self._numbers)}"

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
