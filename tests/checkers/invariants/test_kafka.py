"""The log checker on concurrent histories: a simulated Kafka, and cycles of reads against brute force."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from itertools import count, permutations
from random import Random
from typing import Any

import pytest
from trace_tables import outcome

from upheld import Refuted, Upheld
from upheld.checkers.assess import assess
from upheld.checkers.invariants import Logs
from upheld.histories.event import Event, Kind
from upheld.histories.history import History
from upheld.histories.values import Map, freeze

KEYS = (0, 1)


class Kafka:
    """A broker at read committed with Jepsen's clients. Each generator yields where another client may run.

    Attributes:
        logs: For each log, the value and the transaction at each offset.
        is_committed: The outcome of each transaction that has ended.
        group_offsets: The consumer group's committed offsets.
    """

    def __init__(self, seed: int, bug: str = "") -> None:
        self.rng, self.bug, self.numbers = Random(seed), bug, count()
        self.uses_group = self.rng.random() < 0.5
        self.logs: dict[int, list[tuple[int, int]]] = {key: [] for key in KEYS}
        self.is_committed: dict[int, bool] = {}
        self.group_offsets = dict.fromkeys(KEYS, 0)
        self.events: list[Event] = []

    def run(self) -> History:
        self.interleave([self.client() for _ in range(3)])
        if self.bug == "truncation":
            self.logs = {key: log[: len(log) // 2] for key, log in self.logs.items()}
        self.interleave([self.final_client() for _ in range(2)])
        return History.of_events(self.events)

    def interleave(self, clients: list[Iterator[None]]) -> None:
        while clients:
            client = self.rng.choice(clients)
            if next(client, "done"):
                clients.remove(client)

    def record(self, process: int, kind: Kind, action: str, value: Any, extra: Any = None) -> None:
        fields = {"value": freeze(value), "extra": Map({name: freeze(each) for name, each in (extra or {}).items()})}
        self.events.append(Event(process=process, kind=kind, action=action, **fields))

    def assign(self, process: int, action: str, keys: Any, extra: Any = None) -> None:
        for kind in (Kind.INVOKE, Kind.OK):
            self.record(process, kind, action, keys, extra)

    def poll(self, positions: dict[int, int], limit: int, own: int | None = None) -> list[Any]:
        """Return up to `limit` committed values of each log, stopping at the first open transaction."""
        polled: dict[str, list[list[int]]] = {}
        for key, start in positions.items():
            for offset, (value, txn) in enumerate(self.logs[key][start:], start):
                is_visible = self.is_committed.get(txn, True if self.bug == "open reads" and txn != own else None)
                if is_visible is None or len(polled.get(str(key), ())) == limit:
                    break
                positions[key] = offset + 1
                if is_visible:
                    polled.setdefault(str(key), []).append([offset, value])
        return ["poll", polled]

    def client(self) -> Iterator[None]:
        process, positions = next(self.numbers), dict[int, int]()
        for _ in range(12):
            if not positions or self.rng.random() < 0.1:
                keys = self.rng.sample(KEYS, self.rng.randint(1, 2))
                self.assign(process, "subscribe" if self.uses_group else "assign", keys)
                positions = {key: positions.get(key, self.group_offsets[key]) for key in keys}
            if self.uses_group and self.rng.random() < 0.3:  # a rebalance that the client does not record
                positions = {key: self.group_offsets[key] for key in positions}
            yield from self.transaction(process, positions)
            if self.events[-1].kind is Kind.INFO:
                process, positions = next(self.numbers), {}

    def transaction(self, process: int, positions: dict[int, int]) -> Iterator[None]:
        rng, txn, before, rebalances = self.rng, next(self.numbers), dict(positions), []
        steps: list[Any] = [
            ["poll"] if rng.random() < 0.5 else ["send", rng.choice(KEYS), next(self.numbers)]
            for _ in range(rng.randint(1, 4))
        ]
        self.record(process, Kind.INVOKE, "txn", steps)
        kind = rng.choice([Kind.OK] * 4 + [Kind.FAIL, Kind.INFO])
        commits = kind is Kind.OK or (kind is Kind.INFO and rng.random() < 0.5)
        for at, step in enumerate(steps if commits else steps[: rng.randint(0, len(steps))]):
            yield
            if self.uses_group and rng.random() < 0.1:
                key = rng.choice([*positions])
                positions[key] = self.group_offsets[key]
                rebalances.append({"keys": [key]})
            if step[0] == "poll":
                steps[at] = self.poll(positions, rng.randint(0, 3), txn)
                continue
            _, key, value = step
            steps[at] = ["send", key, [len(self.logs[key]) if rng.random() < 0.8 else None, value]]
            is_torn = self.bug == "torn" and kind is Kind.INFO and at % 2
            self.logs[key].append((value, -1 if is_torn else txn))
        yield
        self.is_committed |= {txn: commits, -1: False}
        if commits and self.uses_group:
            self.group_offsets |= positions
        if kind is not Kind.OK and self.bug != "no rollback":
            positions |= before
        self.record(process, kind, "txn", steps, {"rebalance-log": rebalances} if rebalances else None)

    def final_client(self) -> Iterator[None]:
        process, positions = next(self.numbers), dict.fromkeys(KEYS, 0)
        self.assign(process, "assign", KEYS, {"seek-to-beginning?": True})
        while any(positions[key] < len(self.logs[key]) for key in KEYS):
            yield from self.final_poll(process, positions, self.rng.randint(0, 5))
        yield from self.final_poll(process, positions, 1)

    def final_poll(self, process: int, positions: dict[int, int], limit: int) -> Iterator[None]:
        self.record(process, Kind.INVOKE, "poll", [["poll"]])
        yield
        self.record(process, Kind.OK, "poll", [self.poll(positions, limit)])


def test_a_correct_kafka_is_upheld(size: Callable[[int], int]) -> None:
    for seed in range(size(60)):
        verdict = assess(Kafka(seed).run()).verdict
        assert isinstance(verdict, Upheld), (seed, verdict)


@pytest.mark.parametrize(
    ("bug", "kind"),
    [("truncation", "lost-write"), ("torn", "lost-write"), ("open reads", "cyclic-read"), ("no rollback", "poll-skip")],
)
@pytest.mark.slow
def test_a_broken_kafka_is_refuted_with_a_counterexample_that_stands_alone(bug: str, kind: str) -> None:
    history = next(each for seed in range(200) if Logs().shows(each := Kafka(seed, bug).run(), kind))
    verdict = assess(history).verdict
    assert isinstance(verdict, Refuted)
    assert verdict.anomaly.history is not None
    assert outcome(assess(verdict.anomaly.history).verdict) == verdict.anomaly.kind


def test_cycles_of_reads_agree_with_brute_force(size: Callable[[int], int]) -> None:
    """A history is refuted if and only if no order of commits respects real time and puts each send before its polls."""
    kinds = set()
    for seed in range(size(250)):
        rng, txns = Random(seed), range(4)
        sources = [[other for other in txns if other != txn and rng.random() < 0.25] for txn in txns]
        schedule, events = rng.sample([*txns, *txns], 8), []
        for at, txn in enumerate(schedule):
            is_invocation = schedule.index(txn) == at
            completed = [["send", txn, [0, 1]], ["poll", {str(other): [[0, 1]] for other in sources[txn]}]]
            value = freeze([["send", txn, 1], ["poll"]] if is_invocation else completed)
            events.append(Event(process=txn, kind=Kind.INVOKE if is_invocation else Kind.OK, action="txn", value=value))
        edges = [(other, txn) for txn in txns for other in sources[txn]]
        edges += [(one, other) for one in txns for other in txns if one not in schedule[schedule.index(other) :]]
        has_order = any(
            all(order.index(one) < order.index(other) for one, other in edges) for order in permutations(txns)
        )
        verdict = Logs().check(History.of_events(events))
        assert isinstance(verdict, Refuted) is not has_order, seed
        kinds.add(outcome(verdict))
    assert kinds >= {"upheld", "future-read", "cyclic-read"}
