"""The contract of a sequential specification: what an object may answer, one call at a time.

A model is the smallest honest program. It never sees a result: it yields every next state with the result that goes with
it, and the checker compares. So a model written without a thought for crashes is right about them.

    class Counter:
        actions = frozenset({"add", "read"})

        def initial(self) -> int:
            return 0

        def step(self, state: int, call: Call) -> Iterable[tuple[int, Value]]:
            match call.action:
                case "add":
                    yield state + call.argument, None
                case "read":
                    yield state, state
"""

from __future__ import annotations

from collections.abc import Hashable, Iterable, Mapping
from typing import Any, Final, NamedTuple, Protocol, TypeVar

import msgspec

from ..histories.event import MISSING, Missing, Process
from ..histories.history import History
from ..histories.values import Value

S = TypeVar("S", bound=Hashable)


class Call(msgspec.Struct, frozen=True, gc=False):
    """What a client asked for.

    Attributes:
        action: one of the model's actions.
        key: the object, or None where there is only one.
        argument: as the client sent it.
        process: the caller, for models that set `by_process`; None otherwise.
    """

    action: str
    key: Value = None
    argument: Value = None
    process: Process | None = None


class ActsAs(NamedTuple):
    """What kind of object a model is, so that its histories can be decided without a search.

    Attributes:
        kind: its name, such as `register`; `checkers/linearizability/monitors/` has them all.
        words: for each action, what that kind of object calls it.
        start: the value that is there at first.
        size: how much there is room for, where that is limited.
        otherwise: what it is in a history to which this does not apply.
    """

    kind: str
    words: Mapping[str, str]
    start: Value = None
    size: int = 0
    otherwise: ActsAs | None = None


class Touch(msgspec.Struct, frozen=True, gc=False):
    """What an operation did to one cell of an object, if it took effect.

    Attributes:
        cell: which; None where there is one.
        found: what the cell held before; MISSING where the operation does not tell.
        left: what it wrote; MISSING for nothing.
        appends: whether that is a string which it added to the end of what was there.
        missed: what the cell did not hold, as a cas tells that was refused.
    """

    cell: Value = None
    found: Value | Missing = MISSING
    left: Value | Missing = MISSING
    appends: bool = False
    missed: Value | Missing = MISSING


NEVER_SO: Final = Touch(found=None, missed=None)
"""Of an answer that the object gives in no state."""


class Shift(NamedTuple):
    """What an operation did to one sum of an object, if it took effect. Sums are counted from what they were at first.

    Attributes:
        place: which, from 0.
        added: what it added.
        least, most: between what the sum was before; None where the operation does not tell.
    """

    place: int = 0
    added: int = 0
    least: int | None = None
    most: int | None = None


NO_SUCH_SUM: Final = Shift(least=1, most=0)
"""Of an answer that the object gives in no state."""


class AsRow(NamedTuple):
    """A container as a row that is empty at first. Actions that are acknowledged add an element, `peek` shows one, others take one.

    Attributes:
        ends: for each action, at which end: 0 or 1.
        room: for how many elements; 0 for any number.
        reach: of how many elements at its end a take gets one.
        waits: whether a take waits for an element, and so never finds none.
    """

    ends: Mapping[str, int]
    room: int = 0
    reach: int = 1
    waits: bool = False


class Model(Protocol[S]):
    """A sequential specification.

    `actions` are all that it understands; any other action is a `UsageError`. `step` yields every next state together
    with its result, and nothing where the call is impossible. States are hashable; a state that holds values of a
    history should compare them with `histories.values.same`.

    Optional members, looked up by name:

    - `accepts(state, call, result) -> Iterable[S]`: in place of `step` where results cannot be enumerated; `result` is
      MISSING for an operation whose result nobody knows: every state that some result leads to;
    - `steps_tell = True`: there is `accepts`, and `step` yields what is to be answered nevertheless, for a reader's eyes;
    - `is_pure(call, result) -> bool`: with this result there is no state in which the call is possible and changes it
      (reads, a cas that failed, a dequeue that found nothing). It must hold for *every* state;
    - `shard(call) -> Value`: calls of different shards never touch each other's state; by default `call.key`;
    - `acknowledgements: Mapping[str, Value]`: the result that an ok completion stands for when it says nothing, or only
      repeats its argument (Jepsen writes down an ok write so); an action that is not in it must say its result;
    - `explain(state, call) -> str`: `would have answered R`, for a reader's eyes;
    - `puts(call) -> Iterable[Value]` and `shows(call, result) -> Iterable[Value]`: the values that a call puts into the
      object, and those in an answer that somebody must have put there; a story shows who did;
    - `is_cell = True`: the state is the value that the object holds, as `shows` and `puts` tell of it, so that it may begin with
      any; `appends` are the actions that put their argument, a string, at its end;
    - `may_begin(told) -> Iterable[S]`: for an object that is no cell: states in which it may have begun, by all that was asked
      and answered, in the order in which it ended;
    - `adds_up = True`: every update counts in what is read later, so that a story cannot do without it;
    - `examine(call)`: raises `MalformedHistory` where the argument is none that the action takes;
    - `acts_as: ActsAs | None`: the kind of object that it is, where it is one that is decided without a search; it is asked of
      the very class of the model, since one that is derived from it may do anything;
    - `leaves(call, result) -> Iterable[S]`: the one state that follows on this answer whatever was before, or none; a search for what is
      wrong can start there. Where no answer does that, `meets(call, result) -> Iterable[S]`: all states in which it is given, or
      none where they are too many;
    - `touches(call, result) -> Iterable[Touch]`, with `cells_start`, what cells hold at first: the cells that are read or written.
      Or `as_row: AsRow | None`. With one of these an order is repaired, which copes with many more clients than a search.
      They may allow more than `step` does, and never less. These, `leaves` and `meets` are not inherited, either;
    - of shipped models alone: `tells_all = False` where they do allow more; `cells_room`, where only the cells are kept that were
      used last; and `shifts(call, result) -> Iterable[Shift]`, by which sums are searched in the native core, with `sums`:
      what each is called, and was at first;
    - `together(state, calls) -> Iterable[tuple[S, Sequence[Value]]]`: what two or more calls do and answer that take effect as
      one; set-linearizability alone asks for it;
    - `by_process = True`: `call.process` is needed (a mutex knows its holder);
    - `name: str`: what it is called; by default the name of its class;
    - `starting(value) -> Model`: the same model with `value` for the `initial` of a history's header, or itself where it
      was told how to start;
    - `knowing(history) -> Model`: the same model with what it learns from the whole history before it is judged, such as
      which objects are independent in it.
    """

    @property
    def actions(self) -> frozenset[str]:
        """All actions that this model understands."""
        ...

    def initial(self) -> S:
        """The state before anything happened."""
        ...

    def step(self, state: S, call: Call) -> Iterable[tuple[S, Value]]:
        """Every next state with its result; none: not possible here."""
        ...


def acknowledgements(model: Model[Any]) -> Mapping[str, Value]:
    """What this model reads into an ok completion that says nothing of its own, by action."""
    found: Mapping[str, Value] = getattr(model, "acknowledgements", {})
    return found


def is_pure(model: Model[Any], call: Call, result: Value) -> bool:
    """Whether, with this result, no state in which the call is possible changes; False where the model does not say."""
    rule = getattr(model, "is_pure", None)
    return bool(rule(call, result)) if rule is not None else False


def put_by(model: Model[Any], call: Call) -> tuple[Value, ...]:
    """The values that a call puts into the object: by default its argument, or the elements of it."""
    rule = getattr(model, "puts", None)
    return _values(call.argument) if rule is None else tuple(rule(call))


def shown_by(model: Model[Any], call: Call, result: Value) -> tuple[Value, ...]:
    """The values in an answer that somebody must have put there: by default the answer, or the elements of it."""
    rule = getattr(model, "shows", None)
    return _values(result) if rule is None else tuple(rule(call, result))


def _values(value: Value) -> tuple[Value, ...]:
    inner = value if isinstance(value, tuple) else ()
    return tuple(each for each in (value, *inner) if not isinstance(each, bool | None))


def model_name(model: Model[Any]) -> str:
    """What the model is called."""
    found: str = getattr(model, "name", type(model).__name__)
    return found


def started(model: Model[Any], history: History) -> Model[Any]:
    """The model with what this history says about its objects, where the model listens: above all, how they start."""
    initial = history.header.initial
    listens = getattr(model, "starting", None)
    found: Model[Any] = model if listens is None or isinstance(initial, Missing) else listens(initial)
    learns = getattr(found, "knowing", None)
    return found if learns is None else learns(history)


def acts_as(model: Model[Any]) -> ActsAs | None:
    """The kind of object that the model says it is."""
    found: ActsAs | None = getattr(model, "acts_as", None) if "acts_as" in vars(type(model)) else None
    return found


def is_shipped(model: Model[Any]) -> bool:
    """Whether it is one of our own, and not just derived from one."""
    return type(model).__module__.startswith(f"{__package__}.objects")


def member(model: Model[Any], name: str) -> Any:
    """An optional member that verdicts rest on; None where there is none, or somebody's class only inherits it."""
    return getattr(model, name, None) if is_shipped(model) or name in vars(type(model)) else None


def shard_of(model: Model[Any], call: Call) -> Value:
    """The independent object that this call belongs to."""
    rule = getattr(model, "shard", None)
    found: Value = rule(call) if rule is not None else call.key
    return found
