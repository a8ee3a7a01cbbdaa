"""Drawing a workload's calls in advance, for worlds whose plans list every operation."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from random import Random
from typing import Any, NamedTuple

from msgspec.structs import replace

from ...histories.event import Kind
from ...histories.values import identity
from ..model import Call, Model, is_by_process, shard_of
from .base import Attempt, Client, Workload


class _Planner(Client):
    """A client that only collects calls. Their outcomes are not known yet."""

    def perform(self, call: Call) -> Attempt:
        self.attempts.append(Attempt(call, Kind.INFO))
        return self.attempts[-1]


class PlannedCall(NamedTuple):
    """A call, and the number of the client that makes it."""

    client: int
    call: Call


class PlannedOpening(NamedTuple):
    """The opening of a workload as data.

    Attributes:
        calls: The calls in order. Each must complete before the next begins, unless it blocks.
        skipped: The calls that were left out because a correct system may block on them.
        last_number: An upper bound on the results of `Client.unique`. Later calls must use larger numbers.
    """

    calls: list[PlannedCall]
    skipped: list[PlannedCall]
    last_number: int


class _Prediction:
    """Runs calls on a model, and collects them. `may_block` is that of the current turn."""

    def __init__(self, model: Model[Any], *, can_wait: bool) -> None:
        self.calls: list[PlannedCall] = []
        self.skipped: list[PlannedCall] = []
        self.may_block = False
        self._model = model
        self._can_wait = can_wait
        self._states: dict[object, Any] = {}
        self._waiting: list[PlannedCall] = []

    def answer(self, planned: PlannedCall) -> Attempt:
        """Return the predicted outcome. A skipped call fails, which tells the workload that it had no effect."""
        if not self.may_block:
            attempt = self._apply(planned)
            self._resume_waiting()
        elif self._can_wait:
            attempt = Attempt(planned.call, Kind.OK)
            self._waiting.append(planned)
        else:
            attempt = Attempt(planned.call, Kind.FAIL)
        if attempt.is_ok:
            self.calls.append(planned)
        else:
            self.skipped.append(planned)
        return attempt

    def _resume_waiting(self) -> None:
        for planned in list(self._waiting):
            attempt = self._apply(planned)
            if attempt.is_ok and attempt.result is not False:
                self._waiting.remove(planned)

    def _apply(self, planned: PlannedCall) -> Attempt:
        """Take the model's first step for the call. The attempt fails if there is none."""
        model = self._model
        call = replace(planned.call, process=planned.client) if is_by_process(model) else planned.call
        shard = identity(shard_of(model, call))
        for state, result in model.step(self._states.get(shard, model.initial()), call):
            self._states[shard] = state
            return Attempt(planned.call, Kind.OK, result)
        return Attempt(planned.call, Kind.FAIL)


class _PredictingClient(Client):
    """A client whose calls a model answers."""

    def __init__(self, number: int, clients: int, prediction: _Prediction) -> None:
        rng = Random(number)  # noqa: S311  # only `random` is stable across Python versions
        super().__init__(number, clients, lambda bound: int(rng.random() * bound))
        self._prediction = prediction

    def perform(self, call: Call) -> Attempt:
        self.attempts.append(self._prediction.answer(PlannedCall(self.number, call)))
        return self.attempts[-1]


def planned_opening(workload: Workload, clients: int = 2, *, can_wait: bool = False) -> PlannedOpening:
    """Return the calls that the opening makes to a correct system. This advances `workload`, so pass a new one.

    If the model allows several results, the first serves as a prediction. The checker still decides on the real ones.
    A turn that may block is skipped, unless `can_wait` says that the other clients go on while one is blocked.
    """
    prediction = _Prediction(workload.model, can_wait=can_wait)
    planners = [_PredictingClient(number, clients, prediction) for number in range(clients)]
    for turn in workload.opening(clients):
        prediction.may_block = turn.may_block
        turn.act(planners[turn.client % clients])
    return PlannedOpening(prediction.calls, prediction.skipped, max(each.unique() for each in planners))


def planned_calls(workload: Workload, below: Callable[[int], int]) -> Iterator[Call]:
    """Yield calls of the concurrent phase without end. `below` is the source of randomness, as for `Client`."""
    planner = _Planner(0, 1, below)
    while True:
        first = len(planner.attempts)
        workload.step(planner)
        yield from (attempt.call for attempt in planner.attempts[first:])


def planned_final_reads(workload: Workload, calls: Sequence[Call]) -> list[Call]:
    """Return reads that cover the writes among `calls`, whichever of them take effect."""
    planner = _Planner(0, 1, lambda _: 0)
    workload.read_back(planner, [Attempt(call, Kind.INFO) for call in calls])
    return workload.without_redundant_reads([attempt.call for attempt in planner.attempts])
