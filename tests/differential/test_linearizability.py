"""Native core, Python twin and definition agree about every history; what they show for it can be checked.

First small worlds that histories come from, then the laws. `definitions.orders` has linearizability as it is defined.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass
from typing import Any, Final, Literal
from unittest import mock

import pytest
from definitions.orders import allowed, first_impossible_event, is_linearizable
from hypothesis import example, given
from hypothesis import strategies as st

from upheld import native
from upheld.checkers.linearizability import LinearizabilityCheck, find_witness_error
from upheld.checkers.linearizability.explain import shrink as reduce
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict, describe
from upheld.histories.event import MISSING, Event, Kind, Operation
from upheld.histories.history import History
from upheld.specs.model import Call, Model, is_pure
from upheld.specs.objects import CasRegister, KeyValue, Register

# --- worlds

PROCESSES = 5


class Mutex:
    """Free, or held by one process; whoever cannot have it, or does not hold it, is told so."""

    actions = frozenset({"acquire", "release"})
    by_process = True

    def initial(self) -> Any:
        return None

    def step(self, holder: Any, call: Call) -> Iterator[tuple[Any, bool]]:
        if call.action == "acquire":
            yield (call.process, True) if holder is None else (holder, False)
        else:
            yield (None, True) if holder == call.process else (holder, False)

    def is_pure(self, call: Call, result: Any) -> bool:
        return result is False


class Forgetful:
    """A register that may forget what it is told, and says nothing about it."""

    actions = frozenset({"read", "write"})

    def initial(self) -> int:
        return 0

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Any]]:
        if call.action == "read":
            yield state, state
        else:
            yield call.argument, None
            yield state, None

    def is_pure(self, call: Call, result: Any) -> bool:
        return call.action == "read"


class Bag:
    """Takes things in, and gives any of them back."""

    actions = frozenset({"add", "take"})

    def initial(self) -> tuple[Any, ...]:
        return ()

    def step(self, state: tuple[Any, ...], call: Call) -> Iterator[tuple[tuple[Any, ...], Any]]:
        if call.action == "add":
            yield tuple(sorted((*state, call.argument))), None
        for at, thing in enumerate(state):
            if call.action == "take":
                yield state[:at] + state[at + 1 :], thing
        if call.action == "take" and not state:
            yield state, None

    def is_pure(self, call: Call, result: Any) -> bool:
        return call.action == "take" and result is None


class Adder:
    """A sum, by the optional member that is asked with the result."""

    actions = frozenset({"add", "read"})

    def initial(self) -> int:
        return 0

    def step(self, state: Any, call: Call) -> Iterator[tuple[Any, Any]]:
        yield (state + call.argument, None) if call.action == "add" else (state, state)

    def accepts(self, state: Any, call: Call, result: Any) -> Iterator[Any]:
        for after, answer in self.step(state, call):
            if result is MISSING or answer == result:
                yield after


@dataclass(frozen=True)
class World:
    """An object, what is asked of it, and what a liar may answer."""

    make: Callable[[], Any]
    calls: Sequence[tuple[str, Any, Any]]
    lies: Sequence[Any]


VALUES = (1, True, 2)
PAIRS = tuple((old, new) for old in (None, *VALUES) for new in VALUES)
TRUTHS = (True, False)

WORLDS = {
    "register": World(
        Register, [("read", None, None)] * 3 + [("write", None, each) for each in VALUES], (None, *VALUES)
    ),
    "cas-register": World(
        CasRegister,
        [("read", None, None)] * 6
        + [("write", None, each) for each in VALUES] * 2
        + [("cas", None, each) for each in PAIRS],
        (None, *VALUES, False),
    ),
    "initial": World(
        lambda: CasRegister(2),
        [("read", None, None)] * 3 + [("write", None, 1)] + [("cas", None, each) for each in ((1, 2), (2, 1))],
        (1, 2, True, False),
    ),
    "kv": World(
        lambda: KeyValue(""),
        [("get", key, None) for key in "xyx"]
        + [("append", key, letter) for key in "xy" for letter in "ab"]
        + [("put", "x", "a"), ("delete", "x", None), ("cas", "x", ("a", "b")), ("put", "x", 1)],
        ("", "a", "b", "ab", "ba", 1, None, True, False),
    ),
    "mutex": World(Mutex, [("acquire", None, None), ("release", None, None)], (True, False)),
    "forgetful": World(Forgetful, [("read", None, None)] * 3 + [("write", None, each) for each in (1, 2)], (0, 1, 2)),
    "bag": World(Bag, [("take", None, None)] * 2 + [("add", None, each) for each in (1, 2)], (None, 1, 2)),
    "adder": World(Adder, [("read", None, None)] * 2 + [("add", None, each) for each in (1, 2)], (0, 1, 2, 3, 4)),
}


@dataclass
class Busy:
    """What a process is doing; `answer` is None until the operation takes effect."""

    action: str
    key: Any
    argument: Any
    answer: tuple[Any] | None = None


class Execution:
    """Processes that use an object at once; each operation takes effect at one moment while it is open, or never."""

    def __init__(self, world: World, width: int) -> None:
        self.world, self.model = world, world.make()
        self.names = list(range(width))
        self.states: dict[Any, Any] = {}
        self.busy: dict[int, Busy] = {}
        self.events: list[Event] = []

    def move(self, number: int) -> None:
        """One process goes on: it begins, takes effect, or ends."""
        slot, choice = number % len(self.names), number // len(self.names)
        process = self.names[slot]
        if process not in self.busy:
            self.begin(process, choice)
        elif self.busy[process].answer is None and choice % 16 in {0, 1}:
            self.end(slot, Kind.FAIL if choice % 16 else Kind.INFO)
        else:
            self.take_effect(process, choice)
            if self.busy[process].answer is not None and choice % 16 > 6:
                self.end(slot, Kind.OK)
            elif choice % 16 == 2:
                self.end(slot, Kind.INFO)

    def begin(self, process: int, choice: int) -> None:
        action, key, argument = self.world.calls[choice % len(self.world.calls)]
        self.busy[process] = Busy(action, key, argument)
        self.events.append(Event(process=process, kind=Kind.INVOKE, action=action, key=key, value=argument))

    def take_effect(self, process: int, choice: int) -> None:
        doing = self.busy[process]
        call = Call(doing.action, doing.key, doing.argument, process if hasattr(self.model, "by_process") else None)
        possible = list(self.model.step(self.states.get(doing.key, self.model.initial()), call))
        if doing.answer is None and possible:
            self.states[doing.key], answer = possible[choice % len(possible)]
            doing.answer = (answer,)

    def end(self, slot: int, kind: Kind) -> None:
        """A process whose outcome is not known ends, and another one takes its place."""
        process = self.names[slot]
        doing = self.busy.pop(process)
        value: Any = MISSING
        if kind is Kind.OK and doing.answer is not None:
            acknowledged = doing.action in getattr(self.model, "acknowledgements", {})
            value = MISSING if acknowledged and doing.answer[0] in {None, True} else doing.answer[0]
        self.events.append(Event(process=process, kind=kind, action=doing.action, key=doing.key, value=value))
        if kind is Kind.INFO:
            self.names[slot] += PROCESSES


def history_of(world: World, moves: Sequence[int], lies: Sequence[int]) -> History:
    """The history of an execution that `moves` decide, in which `lies` change answers and the order of events."""
    execution = Execution(world, 1 + moves[0] % PROCESSES)
    for number in moves[1:]:
        execution.move(number)
    for lie in lies:
        tell(lie, world, execution.events)
    return History.of_events(execution.events)


def tell(lie: int, world: World, events: list[Event]) -> None:
    """Change an answer, or the order of two events of different processes."""
    told = [at for at, event in enumerate(events) if event.kind is Kind.OK and event.value is not MISSING]
    if lie % 4 == 0 or not told:
        at = lie // 4 % len(events)
        if at and events[at - 1].process != events[at].process:
            events[at - 1 : at + 1] = [events[at], events[at - 1]]
        return
    at, choice = told[lie // 4 % len(told)], lie // 4 // len(told)
    event, value = events[at], world.lies[choice % len(world.lies)]
    events[at] = Event(process=event.process, kind=Kind.OK, action=event.action, key=event.key, value=value)


def wrote_what_was_read(one: Operation, operations: Sequence[Operation]) -> bool:
    """Whether one of the operations saw, or found there to replace, what this one writes."""
    seen = [each.argument if each.action == "cas" else each.result for each in operations if not same(each, one)]
    read = {repr(value[0] if isinstance(value, tuple) else value) for value in seen}
    return repr(one.argument[-1] if isinstance(one.argument, tuple) else one.argument) in read


def same(one: Operation, other: Operation) -> bool:
    return one.invocation == other.invocation


# --- the laws

ENGINES: Final[tuple[Literal["native", "pure"], ...]] = ("native", "pure") if native.core is not None else ("pure",)

numbers = st.integers(0, 2**16 - 1)
moves = st.lists(numbers, min_size=15, max_size=30)
lies = st.lists(numbers, max_size=3)


def verdicts(history: History, model: Any, **options: Any) -> list[Verdict]:
    return [LinearizabilityCheck(model, engine=engine, **options).check(history) for engine in ENGINES]


@pytest.mark.slow
def test_engines_and_definition_agree_and_their_evidence_holds() -> None:
    seen: Counter[tuple[str, type]] = Counter()

    @given(st.sampled_from(sorted(WORLDS)), moves, lies)
    @example("register", [2444, 0, 0, 0, 0, 0, 0, 83, 319, 328, 2444, 0, 220, 0, 0], [9])  # a write that fails late
    @example("adder", [37, 0, 0, 0, 0, 0, 0, 0, 0, 250, 0, 26, 92, 189, 133], [44213])  # a read under way for long
    @example("initial", [838, 0, 0, 2, 68, 28, 0, 44, 0, 56701, 48, 0, 38, 450, 54], [209])  # a writer for a later cas
    @example("kv", [3, 3, 1492, 3901, 40, 9, 3500, 8938, 0, 236, 40, 0, 0, 0, 58], [5])  # another key needs a lost put
    def agree(name: str, moves: list[int], lies: list[int]) -> None:
        world = WORLDS[name]
        history, model = history_of(world, moves, lies), world.make()
        first, *others = verdicts(history, model)
        assert isinstance(first, Refuted) != is_linearizable(history, model)
        assert not isinstance(first, Undecided) or first.is_vacuous
        assert all(describe(other) == describe(first) for other in others)
        if isinstance(first, Upheld):
            assert find_witness_error(first.witness, history, model) is None
            assert all(isinstance(other, Upheld) and other.witness == first.witness for other in others)
        elif isinstance(first, Refuted):
            holds(first, history, world)
        seen[name, type(first)] += 1

    agree()
    for name in ("all", *WORLDS):
        both = [sum(seen[each, kind] for each in WORLDS if name in {"all", each}) for kind in (Upheld, Refuted)]
        assert sum(both) < 200 or min(both) * 10 >= sum(both), f"{name}: {both} upheld and refuted"


def is_read(operation: Operation, model: Model[Any]) -> bool:
    return is_pure(model, Call(operation.action, operation.key, operation.argument), operation.result)


def holds(verdict: Refuted, history: History, world: World) -> None:
    """The counter-example is impossible, begins to be so with the same event, and for the reason that the whole has."""
    anomaly, model, event = verdict.anomaly, world.make(), verdict.evidence["first_impossible_event"]
    part = anomaly.history
    assert part is not None
    assert event == first_impossible_event(history, model)
    assert not is_linearizable(part, model)
    last = next(each for each in anomaly.operations if each.completion == event)
    if last.outcome is Kind.OK or "not explain the result either" not in str(
        anomaly
    ):  # what failed may have needed one of those
        assert is_linearizable(part.filter(lambda each: each.index < event), model)
    if last.outcome is Kind.OK and last.result is not MISSING and not hasattr(model, "accepts"):
        answers = list({repr(answer): answer for answer in (*world.lies, last.result)}.values())
        left_out = (each for each in history.operations if each.key == last.key and each not in anomaly.operations)
        silent = [each for each in left_out if each.is_pending]
        rest = history if "not explain the result either" not in str(anomaly) else history.without(silent)
        if not is_linearizable(
            rest.filter(lambda each: each.index < event), model
        ):  # others read what nobody answered for
            rest = rest.without([each for each in rest.operations if is_read(each, model) and each != last])
        mine, whole = (each.filter(lambda event: event.index <= (last.completion or 0)) for each in (part, rest))
        expected = allowed(whole, last, answers, model)
        assert allowed(mine, last, answers, model) == expected, f"{history}\n{anomaly}"
        if expected and last.key is None and expected.isdisjoint({"None", "True", "False"}):
            for one in mine.operations:
                if not same(one, last) and not wrote_what_was_read(one, anomaly.operations):
                    without = allowed(mine.without([one]), last, answers, model)
                    assert without != expected, f"{one} can be left out of {anomaly}"


@given(st.sampled_from(sorted(WORLDS)), moves, lies, st.integers(0, 12))
@pytest.mark.slow
def test_a_budget_ends_both_engines_at_the_same_step(
    name: str, moves: list[int], lies: list[int], steps_max: int
) -> None:
    world = WORLDS[name]
    history = history_of(world, moves, lies)
    first, *others = verdicts(history, world.make(), steps_max=steps_max)
    assert all(describe(other) == describe(first) for other in others)
    if isinstance(first, Undecided) and not first.is_vacuous:
        verified = first.evidence["verified_before"]
        assert is_linearizable(history.filter(lambda event: event.index < verified), world.make())


@given(st.sampled_from(sorted(WORLDS)), moves, lies)
@pytest.mark.slow
def test_counter_examples_from_the_end_of_long_histories_stand_by_themselves(
    name: str, moves: list[int], lies: list[int]
) -> None:
    """With so narrow a window these histories are long."""
    world = WORLDS[name]
    history, model = history_of(world, moves, lies), world.make()
    with mock.patch.object(reduce, "WINDOW", 1):
        first, *others = verdicts(history, model)
    assert all(describe(other) == describe(first) for other in others)
    if isinstance(first, Refuted):
        holds(first, history, world)
