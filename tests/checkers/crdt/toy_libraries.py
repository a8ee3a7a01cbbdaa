"""Small CRDT libraries, correct and broken, that compute their value from the set of visible operations."""

from __future__ import annotations

from fractions import Fraction
from typing import Any, NamedTuple


class Op(NamedTuple):
    stamp: tuple[int, int]
    action: str
    key: Any
    argument: Any
    saw: frozenset[tuple[int, int]]
    refers_to: frozenset[tuple[int, int]] = frozenset()


class Toy:
    """`waits` names the dependencies for which an update is held back: all, own (same origin) or references."""

    def __init__(self, number: int, waits: str = "all") -> None:
        self.number, self.waits = number, waits
        self.visible: dict[tuple[int, int], Op] = {}
        self.held: list[Op] = []

    def clock(self) -> int:
        return max((time for time, _ in self.visible), default=0) + 1

    def prepare(self, op: Op) -> Op:
        return op

    def edit(self, action: str, key: Any, argument: Any) -> Op:
        op = self.prepare(Op((self.clock(), self.number), action, key, argument, frozenset(self.visible)))
        self.visible[op.stamp] = op
        return op

    def is_ready(self, op: Op) -> bool:
        own = {stamp for stamp in op.saw if stamp[1] == op.stamp[1]}
        needed = {"all": op.saw, "own": own | op.refers_to, "references": op.refers_to}[self.waits]
        return needed <= self.visible.keys()

    def apply(self, op: Op) -> None:
        self.held.append(op)
        while ready := [each for each in self.held if self.is_ready(each)]:
            self.visible.update({each.stamp: each for each in ready})
            self.held = [each for each in self.held if each not in ready]

    def ops(self, *actions: str) -> list[Op]:
        return sorted(op for op in self.visible.values() if not actions or op.action in actions)

    def maximal(self) -> list[Op]:
        ops = self.ops()
        return [op for op in ops if not any(op.stamp in each.saw and each.key == op.key for each in ops)]


class Counter(Toy):
    def value(self) -> Any:
        return sum(op.argument for op in self.ops())


class RunningTotals(Toy):
    """Each update carries the total of its origin, and so the effect of updates that may not have arrived."""

    def prepare(self, op: Op) -> Op:
        return op._replace(argument=op.argument + self.totals().get(self.number, 0))

    def totals(self) -> dict[int, int]:
        return {op.stamp[1]: op.argument for op in self.ops()}

    def value(self) -> Any:
        return float(sum(self.totals().values()))


class Set(Toy):
    def value(self) -> Any:
        elements = sorted({op.argument for op in self.ops()}, reverse=self.number % 2 == 0)
        return [
            element
            for element in elements
            if self.has(*([op for op in self.ops(action) if op.argument == element] for action in ("add", "remove")))
        ]

    def has(self, adds: list[Op], removes: list[Op]) -> bool:
        raise NotImplementedError


class AddWins(Set):
    def has(self, adds, removes):
        return any(not any(add.stamp in remove.saw for remove in removes) for add in adds)


class RemoveWins(Set):
    def has(self, adds, removes):
        return any(all(remove.stamp in add.saw for remove in removes) for add in adds)


class UnseenRemoveWins(Set):
    def has(self, adds, removes):
        return bool(adds) and all(any(remove.stamp in add.saw for add in adds) for remove in removes)


class LastEditWins(Set):
    def has(self, adds, removes):
        return max(adds + removes).action == "add"


class TwoPhase(Set):
    def has(self, adds, removes):
        return bool(adds) and not removes


class GrowOnly(Set):
    def has(self, adds, _):
        return bool(adds)


class Register(Toy):
    def value(self) -> Any:
        return next((op.argument for op in reversed(self.ops())), None)


class Siblings(Toy):
    def value(self) -> Any:
        return [op.argument for op in self.maximal()][:: 1 if self.number % 2 else -1]


class LastWriterMap(Toy):
    def value(self) -> Any:
        return {key: value for key, value in {op.key: op.argument for op in self.ops()}.items() if value is not None}


class PutWinsMap(Toy):
    """As in Automerge, a delete of the winning put uncovers a concurrent one."""

    def value(self) -> Any:
        return {op.key: op.argument for op in self.maximal() if op.action == "put"}


class SiblingMap(Toy):
    def value(self) -> Any:
        puts = [op for op in self.maximal() if op.action == "put"]
        return {op.key: [each.argument for each in puts if each.key == op.key] for op in puts}


class Sequence(Toy):
    """A text in which each character has a position, and the value is sorted by position."""

    def positions(self, left: Any, right: Any, op: Op) -> list[Any]:
        raise NotImplementedError

    def characters(self) -> list[tuple[Any, str, tuple[int, int]]]:
        deleted = {character for op in self.ops("delete") for character in op.argument}
        return sorted(
            (position, character, op.stamp)
            for op in self.ops("insert")
            for position, character in zip(op.key, op.argument, strict=True)
            if character not in deleted
        )

    def prepare(self, op: Op) -> Op:
        shown = self.characters()
        if op.action == "delete":
            gone = shown[op.key : op.key + op.argument]
            return op._replace(argument=[each[1] for each in gone], refers_to=frozenset(each[2] for each in gone))
        left = shown[op.key - 1] if op.key else None
        right = shown[op.key][0] if op.key < len(shown) else None
        return op._replace(
            key=self.positions(left and left[0], right, op), refers_to=frozenset(left[2:] if left else ())
        )

    def value(self) -> Any:
        return "".join(character for _, character, _ in self.characters())


class Rga(Sequence):
    """A position is the path from the root, and newer siblings come first. Backward runs interleave."""

    def positions(self, left, _, op):
        step = (-op.stamp[0], op.stamp[1])
        return [(*(left or ()), *[step] * (offset + 1)) for offset in range(len(op.argument))]


class RgaList(Rga):
    def value(self) -> Any:
        return list(super().value())


class Fractions(Sequence):
    """Positions are numbers, so concurrent runs interleave."""

    def positions(self, left, right, op):
        low, high = left or Fraction(0), right or Fraction(1)
        jitter = Fraction(op.stamp[0] * 97 + op.stamp[1], 100_003)
        return [low + (high - low) * (i + 1 + jitter) / (len(op.argument) + 1) for i in range(len(op.argument))]


# --- bugs; `broken` adds one that has no value of its own to a library


class AppliesTwice(Counter):
    extra = 0

    def apply(self, op: Op) -> None:
        self.extra += op.argument * (op.stamp in self.visible)
        super().apply(op)

    def value(self) -> Any:
        return super().value() + self.extra


class TakesMaximum(RunningTotals):
    def value(self) -> Any:
        return max(self.totals().values(), default=0)


class DropsEarly(Toy):
    """Discards an update that arrives before its dependencies."""

    def apply(self, op: Op) -> None:
        if self.is_ready(op):
            super().apply(op)


class DropsEarlyDeletes(Toy):
    def apply(self, op: Op) -> None:
        if self.is_ready(op) or op.action not in {"delete", "remove"}:
            super().apply(op)


class ReleasesLate(Toy):
    """Retries the held-back updates only before the next one is applied."""

    def apply(self, op: Op) -> None:
        self.held.append(op)
        self.visible.update({each.stamp: each for each in self.held if self.is_ready(each)})


class LastArrivalWins(Toy):
    def ops(self, *actions: str) -> list[Op]:
        return [op for op in self.visible.values() if not actions or op.action in actions]


class LaggingClock(Toy):
    def clock(self) -> int:
        return sum(origin == self.number for _, origin in self.visible) + 1


class ParityWins(Toy):
    """Converges, but picks among concurrent writes by their number, which is no order."""

    def value(self) -> Any:
        ops = self.maximal()
        return ops[len(self.visible) % len(ops)].argument if ops else None


class DropsSiblings(Siblings):
    def value(self) -> Any:
        return [op.argument for op in self.maximal()[-1:]]


class DropsSiblingsOfKeys(SiblingMap):
    def value(self) -> Any:
        return {key: siblings[-1:] for key, siblings in super().value().items()}


class CountsEdits(Set):
    def has(self, adds, removes):
        return len(adds) > len(removes)


class CountsUtf16(Toy):
    """Takes an index to count UTF-16 units."""

    def edit(self, action: str, key: Any, argument: Any) -> Op:
        units = self.value().encode("utf-16-le")[: 2 * key]  # type: ignore[attr-defined]
        return super().edit(action, len(units.decode("utf-16-le", "ignore")), argument)


def broken(bug: type, library: type) -> type:
    return type(bug.__name__ + library.__name__, (bug, library), {})
