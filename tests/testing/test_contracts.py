"""The published laws: ours keep them, and whatever breaks one is caught."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager
from dataclasses import replace
from typing import Any, ClassVar

import pytest
from hypothesis import Phase, settings
from hypothesis import strategies as st

from upheld.checkers.assess import Linearizable
from upheld.checkers.linearizability import Witness
from upheld.checkers.verdict import Refuted, Undecided, Upheld, Verdict
from upheld.histories.errors import UsageError
from upheld.histories.history import History
from upheld.histories.values import Map
from upheld.impl.consensus.messages import Read, Write
from upheld.impl.consensus.raft.as_written import DistributedKVStore, Get, Set
from upheld.impl.consensus.raft.reference import Raft
from upheld.impl.convergence.crdts.lattices import DataType, Update
from upheld.impl.convergence.crdts.sets import GSet, OrSet, TwoPhaseSet
from upheld.impl.node import MS, Context, Message, Node, NodeId, Outbox
from upheld.specs.model import Call
from upheld.specs.objects import MODELS, AppendList, Bank, CasRegister, GrowOnlyMap, OneValue, Register
from upheld.testing.contracts import check_against_reference, check_contract, check_crdt, check_model, check_node
from upheld.testing.strategies import built

VALUES = st.integers(1, 3)
KEYS = st.sampled_from("xy")


# --- models


# what a law complains of is looked at, not how small its example is
settings.register_profile("few", settings.get_profile("upheld"), max_examples=30, phases=[Phase.generate])
settings.register_profile("until caught", settings.get_profile("few"), max_examples=3_000, report_multiple_bugs=False)


@pytest.fixture(autouse=True)
def _few_cases() -> Iterator[None]:
    """Each law here is tried on many subjects, so few cases of each are enough."""
    before = settings.get_current_profile_name()
    settings.load_profile("few")
    yield
    settings.load_profile(before)


@contextmanager
def is_caught(complaint: str, error: type[Exception] = AssertionError) -> Iterator[None]:
    """Expect this failure. The search ends at the first one, so it can afford enough examples to need no luck."""
    settings.load_profile("until caught")
    with pytest.raises(error, match=complaint):
        yield
    settings.load_profile("few")


SHIPPED = [
    Bank(Map({"x": 3, "y": 0})),
    AppendList(),
    GrowOnlyMap(),
    OneValue(),
    *(model() for model in MODELS.values() if model is not Bank),
]


@pytest.mark.parametrize("model", SHIPPED, ids=lambda model: model.name)
@pytest.mark.sampled
def test_the_shipped_models_keep_the_contract(model: Any) -> None:
    check_model(model)


class Restless(Register):
    """Answers differently each time."""

    answers: ClassVar[list[int]] = []

    def step(self, state: Any, call: Call) -> Any:
        self.answers.append(0)
        yield state, len(self.answers)


class Forgetful(Register):
    """Says that a write is pure."""

    def is_pure(self, call: Call, result: Any) -> bool:
        return True


class Listing(Register):
    """Answers with a list."""

    def step(self, state: Any, call: Call) -> Any:
        yield state, [state]


class Box:
    """A state that is changed in place."""

    content: Any = None

    def __hash__(self) -> int:
        return hash(self.content)

    def __eq__(self, other: object) -> bool:
        return isinstance(other, Box) and self.content == other.content


class InPlace(Register):
    """Writes into the state that it was given."""

    def initial(self) -> Any:
        return Box()

    def step(self, state: Any, call: Call) -> Any:
        if call.action == "write":
            state.content = call.argument
        yield state, None

    def explain(self, state: Any, call: Call) -> str:
        return "a box"


class Stranger(Register):
    """Acknowledges what it does not do."""

    acknowledgements: ClassVar = {"increment": None}


class Lenient(Register):
    """Accepts what it would not answer."""

    def accepts(self, state: Any, call: Call, result: Any) -> Iterable[Any]:
        return [state, result]


@pytest.mark.parametrize(
    ("model", "complaint"),
    [
        (Restless(), "is not deterministic"),
        (Forgetful(), "is_pure"),
        (Listing(), "not an immutable JSON value"),
        (InPlace(), "changed the state"),
        (Stranger(), "not in its actions"),
        (Lenient(), "accepts"),
    ],
)
def test_a_model_that_breaks_the_contract_is_caught(model: Any, complaint: str) -> None:
    with is_caught(complaint):
        check_model(model)


# --- checkers

RENAMING = {1: 2, 2: 1}


@pytest.mark.slow
def test_our_checker_decides_by_what_a_history_says() -> None:
    check_contract(Linearizable(CasRegister()), CasRegister(), renaming=RENAMING)


class Judging:
    """A checker that is right, but for one habit."""

    def __init__(self) -> None:
        self.asked = 0

    def check(self, history: History, /) -> Verdict:
        self.asked += 1
        biased = self.biased(history)
        return Linearizable(Register()).check(history) if biased is None else biased

    def biased(self, history: History) -> Verdict | None:
        raise NotImplementedError


class Moody(Judging):
    """Changes its mind."""

    def biased(self, history: History) -> Verdict | None:
        return Undecided("not now") if self.asked % 2 else None


class Partial(Judging):
    """Does not like the first process to write."""

    def biased(self, history: History) -> Verdict | None:
        return Undecided("a 0") if any((event.process, event.action) == (0, "write") for event in history) else None


class Superstitious(Judging):
    """Does not believe in 2."""

    def biased(self, history: History) -> Verdict | None:
        return Undecided("a 2") if any(event.value == 2 for event in history) else None


class Demanding(Judging):
    """Wants to see somebody read."""

    def biased(self, history: History) -> Verdict | None:
        return None if any(event.action == "read" for event in history) else Undecided("nobody reads")


class Sloppy(Judging):
    """Shows a counter-example that is none."""

    def biased(self, history: History) -> Verdict | None:
        verdict = Linearizable(Register()).check(history)
        if isinstance(verdict, Refuted):
            return replace(verdict, anomaly=replace(verdict.anomaly, history=history[:0]))
        return None


@pytest.mark.parametrize(
    ("checker", "complaint"),
    [
        (Moody(), "repeating the check"),
        (Partial(), "when processes are renamed"),
        (Superstitious(), "when values are renamed"),
        (Demanding(), "without the read-only operation"),
        (Sloppy(), "own counterexample"),
    ],
    ids=lambda value: value.replace(" ", "-") if isinstance(value, str) else type(value).__name__,
)
@pytest.mark.sampled
def test_a_checker_that_decides_by_anything_else_is_caught(checker: Any, complaint: str) -> None:
    with is_caught(complaint):
        check_contract(checker, Register(), renaming=RENAMING)


# --- replicated data types


def counted(state: Map, amount: int, stamp: tuple[int, str]) -> Map:
    own = state.get(stamp[1], 0)
    assert isinstance(own, int)
    return Map({**state, stamp[1]: own + amount})


def largest(one: Map, other: Map) -> Map:
    return Map({name: max(one.get(name, 0), other.get(name, 0)) for name in {**one, **other}})  # type: ignore[type-var]  # integers


def added(one: Map, other: Map) -> Map:
    return Map({name: one.get(name, 0) + other.get(name, 0) for name in {**one, **other}})  # type: ignore[operator]  # integers


def updated(state: DataType, asked: tuple[str, str], stamp: tuple[int, str]) -> DataType:
    number, replica = stamp
    update = state.prepare(Update((replica, number), number, asked[0], None, asked[1]))
    return state if update is None else state.apply(update)


ELEMENTS = st.tuples(st.sampled_from(("add", "remove")), st.sampled_from("ab"))


@pytest.mark.parametrize("of", [GSet, TwoPhaseSet, OrSet])
@pytest.mark.slow
def test_our_sets_merge_in_any_order(of: type[DataType]) -> None:
    check_crdt(of(), updated, ELEMENTS, of.join)


@pytest.mark.slow
def test_a_counter_merges_by_maximum_and_not_by_sum() -> None:
    check_crdt(Map(), counted, VALUES, largest)
    with is_caught(r"merge\(a, a\)"):
        check_crdt(Map(), counted, VALUES, added)


@pytest.mark.slow
def test_an_update_that_takes_something_back_is_caught() -> None:
    def replaced(_: frozenset[int], element: int, __: object) -> frozenset[int]:
        return frozenset({element})

    with is_caught(r"merge\(before, after\)"):
        check_crdt(frozenset[int](), replaced, VALUES, frozenset.union)


class Elements:
    def __init__(self) -> None:
        self.elements: set[int] = set()

    def add(self, element: int, _: object) -> Elements:
        self.elements.add(element)
        return self

    def merge(self, other: Elements) -> Elements:
        self.elements |= other.elements
        return self


def has_same_attributes(one: object, other: object) -> bool:
    return vars(one) == vars(other)


@pytest.mark.slow
def test_a_class_without_equality_passes_with_equal_and_is_shown_by_its_attributes() -> None:
    check_crdt(Elements(), Elements.add, VALUES, Elements.merge, equal=has_same_attributes)
    with is_caught(r"a = Elements\(elements=\{\}\)"):
        check_crdt(Elements(), Elements.add, VALUES, lambda one, _: one, equal=has_same_attributes)


@pytest.mark.parametrize(
    ("initial", "update", "advice"),
    [
        pytest.param(Elements(), Elements.add, "pass `equal`", id="no equality"),
        pytest.param((), lambda state, *_: (*state, Elements()), "pass `equal`", id="no equality in a later part"),
        pytest.param((each for each in ()), Elements.add, "upheld conform crdt-map", id="cannot be copied"),
        pytest.param(set(), lambda state, element, _: state.add(element), "`update` returned None", id="no result"),
    ],
)
def test_states_that_the_laws_cannot_use_are_a_usage_error(initial: Any, update: Any, advice: str) -> None:
    with is_caught(advice, UsageError):
        check_crdt(initial, update, VALUES, lambda one, _: one)


# --- engines


@pytest.mark.slow
def test_the_engine_that_serves_keeps_the_law() -> None:
    check_against_reference(Linearizable(CasRegister()), CasRegister())


class Credulous:
    """Believes everything."""

    def check(self, history: History, /) -> Verdict:
        return Upheld()


class Elsewhere:
    """Judges right, and shows the witness of nothing."""

    def check(self, history: History, /) -> Verdict:
        verdict = Linearizable(Register()).check(history)
        return Upheld(witness=Witness(history, [])) if isinstance(verdict, Upheld) else verdict


@pytest.mark.parametrize(("engine", "complaint"), [(Credulous(), "refuted"), (Elsewhere(), "invalid witness")])
def test_an_engine_that_is_wrong_is_caught(engine: Any, complaint: str) -> None:
    with is_caught(complaint):
        check_against_reference(engine, Register())


# --- nodes

RAFT = {"election_min_ns": 50 * MS, "election_max_ns": 100 * MS, "heartbeat_ns": 17 * MS, "sessions_max": 10}


@pytest.mark.parametrize(
    ("factory", "requests"),
    [
        (Raft, built(Write, st.integers(1, 3), st.just("put"), KEYS, VALUES) | built(Read, st.just(9), KEYS)),
        (DistributedKVStore, built(Set, st.integers(1, 3), KEYS, VALUES) | built(Get, st.just(9), KEYS)),
    ],
)
@pytest.mark.slow
def test_our_nodes_answer_and_never_act(
    factory: Callable[[Context], Node], requests: st.SearchStrategy[Message]
) -> None:
    check_node(factory, settings=RAFT, requests=requests)


class Ping(Message, frozen=True):
    """Hello."""

    number: int


class Bag(Message, frozen=True):
    """What a sender can still change."""

    things: list[int]


class Quiet:
    """A node that does nothing."""

    count = 0

    def __init__(self, context: Context) -> None:
        self.context = context
        self.things: list[int] = []

    def on_start(self, out: Outbox, /) -> None:
        out.set_timer("tick", MS)

    def on_message(self, sender: NodeId, message: Message, out: Outbox, /) -> None:
        pass

    def on_timer(self, name: str, out: Outbox, /) -> None:
        pass


class Remembering(Quiet):
    """Keeps state in its class."""

    def on_start(self, out: Outbox, /) -> None:
        Remembering.count += 1
        out.send(self.context.peers[0], Ping(Remembering.count))


class Bagging(Quiet):
    """Sends what it goes on changing."""

    def on_start(self, out: Outbox, /) -> None:
        out.send(self.context.peers[0], Bag(self.things))


class Rewriting(Quiet):
    """Stores what it goes on changing."""

    def on_start(self, out: Outbox, /) -> None:
        out.store("things", self.things)  # type: ignore[arg-type]  # a list is what the law must find
        self.things.append(1)
        out.set_timer("tick", MS)

    def on_timer(self, name: str, out: Outbox, /) -> None:
        self.things.append(1)


class Hoarding(Quiet):
    """Remembers across crashes what it never wrote to its disk."""

    started: ClassVar[set[str]] = set()

    def on_start(self, out: Outbox, /) -> None:
        if self.context.id in self.started:
            out.send(self.context.peers[0], Ping(1))
        self.started.add(self.context.id)


class Peeking(Quiet):
    """Looks whether the world did what it was told."""

    def on_start(self, out: Outbox, /) -> None:
        out.sync()
        assert getattr(out, "effects", None), "the disk is gone"


class Inventive(Quiet):
    """Notes other facts than checkers expect."""

    def on_start(self, out: Outbox, /) -> None:
        out.note("leads", 1, "with pleasure")


@pytest.mark.parametrize(
    ("factory", "complaint"),
    [
        (Remembering, "is not deterministic"),
        (Hoarding, "is not deterministic"),
        (Bagging, r"Bag\.things is mutable"),
        (Rewriting, "was changed after"),
        (Peeking, "the disk is gone"),
        (Inventive, "note 'leads' has the facts"),
    ],
)
def test_a_node_that_acts_is_caught(factory: Callable[[Context], Node], complaint: str) -> None:
    with is_caught(complaint):
        check_node(factory, requests=built(Ping, st.integers(1, 3)))


def test_a_quiet_node_without_requests_keeps_the_laws() -> None:
    check_node(Quiet)


@pytest.mark.parametrize(
    "merge",
    [
        pytest.param(set.update, id="in place"),
        pytest.param(lambda one, other: None if one == other else one | other, id="early return"),
    ],
)
def test_a_merge_that_returns_nothing_breaks_no_law(merge):
    with is_caught("`merge` returned None", UsageError):
        check_crdt(set(), lambda state, element, _: state | {element}, st.integers(0, 2), merge)
