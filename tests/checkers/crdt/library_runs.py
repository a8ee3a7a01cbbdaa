"""Drives replicas of a CRDT library through random edits, deliveries and restarts, and records their notes."""

from __future__ import annotations

from collections.abc import Callable
from itertools import count
from random import Random
from typing import Any, Protocol

from upheld.histories.evidence import Evidence
from upheld.histories.notation import parse
from upheld.histories.trace import Note, Trace
from upheld.histories.values import freeze

NO_HISTORY = parse("")


class Library(Protocol):
    def edit(self, action: str, key: Any, argument: Any) -> Any: ...
    def apply(self, update: Any) -> None: ...
    def value(self) -> Any: ...


def evidence_of(notes: list[Note]) -> Evidence:
    return Evidence(NO_HISTORY, Trace(notes, nodes=tuple(dict.fromkeys(note.node for note in notes))))


class Cluster:
    """Replicas that log their updates, and after a restart apply the log to a new object with a new number."""

    def __init__(self, create: Callable[[int], Library], kind: str, seed: int, *, size: int = 3) -> None:
        self.create, self.kind, self.rng = create, kind, Random(seed)
        self.numbers, self.fresh = count(1), count(1)
        self.alphabets = (0x4E00, 0x100, 0x1F300)
        self.notes: list[Note] = []
        self.updates: dict[str, Any] = {}
        self.logs: dict[str, dict[str, None]] = {f"n{number + 1}": {} for number in range(size)}
        self.replicas: dict[str, Library] = {}
        self.values: dict[str, Any] = {}
        self.cursors: dict[str, int] = {}
        for node in self.logs:
            self.start(node, "start")

    def note(self, node: str, kind: str, *facts: Any) -> None:
        self.notes.append(Note(len(self.notes) * 10**6, node, kind, freeze(facts)))  # type: ignore[arg-type]

    def show(self, node: str) -> None:
        self.values[node] = self.replicas[node].value()
        self.note(node, "value", self.values[node])

    def start(self, node: str, how: str = "restart") -> None:
        self.note(node, how)
        self.replicas[node] = self.create(next(self.numbers))
        for name in self.logs[node]:
            self.replicas[node].apply(self.updates[name])
        self.note(node, "received", list(self.logs[node]), ())
        self.show(node)

    def edit(self, node: str, *request: Any) -> None:
        name, request = f"u{len(self.updates) + 1}", request or self.draw(node)
        self.updates[name] = self.replicas[node].edit(*request)
        self.logs[node][name] = None
        self.note(node, "edited", name, *request)
        self.show(node)

    def deliver(self, node: str, name: str) -> None:
        self.replicas[node].apply(self.updates[name])
        self.logs[node][name] = None
        self.note(node, "received", [name], ())
        self.show(node)

    def offer(self, node: str, name: str) -> None:
        """Deliver an update or not, as when a state may have included it. A restart forgets it."""
        if self.rng.random() < 0.5:
            self.replicas[node].apply(self.updates[name])
        self.note(node, "received", [], [name])
        self.show(node)

    def draw(self, node: str) -> tuple[str, Any, Any]:
        rng, value = self.rng, self.values[node]
        deletes = bool(value) and rng.random() < 0.3
        if self.kind == "counter":
            return "add", None, rng.choice((1, 1, -1)) * rng.randrange(1, 20)
        if self.kind == "set":
            return ("remove", None, rng.choice(sorted(value))) if deletes else ("add", None, rng.choice("ab"))
        if self.kind.endswith("register"):
            return "write", None, f"v{next(self.fresh)}"
        if self.kind.endswith("map"):
            if deletes:
                return "delete", rng.choice(sorted(value)), None
            return "put", rng.choice("xy"), f"v{next(self.fresh)}"
        if deletes:
            index = rng.randrange(len(value))
            return "delete", index, rng.randint(1, min(3, len(value) - index))
        index = rng.choice((0, rng.randint(0, len(value)), *[min(self.cursors.get(node, 0), len(value))] * 2))
        typed = [chr(rng.choice(self.alphabets) + next(self.fresh)) for _ in range(rng.choice((1, 1, 2, 3)))]
        self.cursors[node] = index + rng.choice((len(typed), len(typed), 0))
        return "insert", index, "".join(typed) if self.kind == "text" else tuple(typed)

    def run(self, edits: int, *, causal: bool, doubt: float = 0) -> Evidence:
        """Make the edits with deliveries, duplicates and restarts between them, then deliver everything.

        `doubt` is the share of the deliveries of which the notes say only that they may have happened.
        """
        rng, nodes, rate = self.rng, list(self.logs), self.rng.choice((0.4, 0.6, 0.75))
        while len(self.updates) < edits:
            node, other = rng.sample(nodes, 2)
            missing = [name for name in self.logs[other] if name not in self.logs[node]]
            if rng.random() > rate:
                self.edit(node)
            elif rng.random() < 0.03:
                self.start(node)
            elif rng.random() < 0.1 and self.logs[node]:
                self.deliver(node, rng.choice(list(self.logs[node])))
            elif missing and doubt and rng.random() < doubt:
                self.offer(node, rng.choice(missing))
            elif missing:
                self.deliver(node, missing[0] if causal else rng.choice(missing))
        for node in nodes:
            missing = [name for name in self.updates if name not in self.logs[node]]
            for name in missing if causal else rng.sample(missing, len(missing)):
                self.deliver(node, name)
        return evidence_of(self.notes)
