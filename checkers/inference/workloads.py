"""Recognition of standard workloads from their arguments and results, and the choice of a checker for each.

The invariant checkers are slow to import and rarely needed, so they are imported lazily.
"""

from __future__ import annotations

from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple

from ...histories.coverage import CoverageEntry
from ...histories.history import History
from ...histories.values import identity
from ...specs.model import Model, model_name
from ...specs.objects.append_list import AppendList
from ...specs.objects.counter import Counter as CounterModel
from ...specs.objects.element_set import ElementSet
from ...specs.objects.multi_register import MultiRegister
from ...specs.objects.registry import MODELS
from ..verdict import Checker
from .decisions import Decision
from .grammar import READ_ACTIONS
from .names import action_sets
from .view import NOTHING, OperationView
lazy from ...specs.objects.peeking_deque import PeekingDeque
lazy from ..convergence.edits import Edits
lazy from ..invariants import Echo, Logs, LongFork, Set, SetFull, UniqueIds, WriteOrder
lazy from .lost_updates import find_lost_element, find_lost_write


class StrongerReading(NamedTuple):
    """A reading that promises more than the chosen one. If it is refuted, a pass becomes undecided.

    Attributes:
        description: What the object would be, such as `a FIFO queue`.
        model: Its model, or None if `checker` is given.
        option: The options that select it, or "".
        allowed_by: The name by which `--model` selects the next weaker reading.
        checker: Its checker, if it has no model.
        otherwise: A reading between this and the chosen one, which is checked unless this one is upheld.
        is_exact: Whether its pass proves linearizability.
    """

    description: str
    model: Model[Any] | None
    option: str
    allowed_by: str
    checker: Checker | None = None
    otherwise: StrongerReading | None = None
    is_exact: bool = True


class LossCheck(NamedTuple):
    """A check for lost updates, for a guessed checker that allows them.

    Attributes:
        find: A function of `lost_updates.py`.
        allowed_by: The name by which `--model` selects the guessed checker.
        refuted_by: The options that select a reading which forbids the loss.
        is_implied: Whether a pass of a stronger reading rules out a loss.
    """

    find: Callable[[History], str]
    allowed_by: str
    refuted_by: str
    is_implied: bool = True


class Alternative(NamedTuple):
    """Another plausible reading. It replaces the chosen one if only that one is refuted.

    Attributes:
        model: Its model.
        decisions: Each action whose results the readings disagree on, with what is then decided about them.
        note: The note that then describes the history, or "" to keep the workload's.
        without_results: The actions whose results are then dropped.
        is_fallback: Whether it is no other reading, but a part of the chosen one that is faster to check. It is used if
            it is refuted, because its counterexample is shorter, or if a quick check does not decide the chosen one.
    """

    model: Model[Any]
    decisions: tuple[tuple[str, Decision], ...] = ()
    note: str = ""
    without_results: tuple[str, ...] = ()
    is_fallback: bool = False


class KnownWorkload(NamedTuple):
    """What a history is about. `name`, `model`, `checker` and `problem` are as in `InferenceResult`.

    Attributes:
        note: Why this workload was chosen, or "" if the user chose it.
        stronger: A reading that promises more, or None.
        losses: The check for lost updates, or None if `checker` finds them or the user chose it.
        is_exact: Whether a pass of `checker` proves linearizability.
        alternative: Another plausible reading, or None.
        is_ambiguous: Whether the problem is that the actions do not determine a model.
        is_unrecognized: Whether the problem is that no model has all of the actions.
        is_transactional: Whether the operations are transactions on lists and registers.
        edits: The plausible readings of the edits, if the object is a replicated list.
        entries: The coverage entries that concern the whole history.
    """

    name: str
    note: str = ""
    model: Model[Any] | None = None
    checker: Checker | None = None
    problem: str = ""
    stronger: StrongerReading | None = None
    losses: LossCheck | None = None
    is_exact: bool = False
    alternative: Alternative | None = None
    is_ambiguous: bool = False
    is_unrecognized: bool = False
    is_transactional: bool = False
    edits: tuple[Edits, ...] = ()
    entries: tuple[CoverageEntry, ...] = ()


_AMBIGUOUS_ARRAYS: Final = (
    "reads return arrays, which could be a register's value or the list of all values written so far. "
    "If it is a single value, record it without the array"
)

WRITE_SET_NAME: Final = "set of writes"


def named_workload(model: Model[Any]) -> KnownWorkload:
    """Return the workload of a model that the user or the header named."""
    return KnownWorkload(model_name(model), model=model)


def log() -> KnownWorkload:
    return KnownWorkload("log", "treated as a log: its operations send and poll", checker=Logs())


def long_forks() -> KnownWorkload:
    note = "treated as a long-fork test: each key is written once, and read with others"
    return KnownWorkload(
        "long forks",
        note,
        checker=LongFork(),
        stronger=StrongerReading(
            "a strictly serializable store", MultiRegister(), "--model multi-register", "long-fork"
        ),
        losses=LossCheck(find_lost_write, "long-fork", "--model multi-register"),
    )


def match_workload(view: OperationView) -> KnownWorkload | None:
    """Return the first workload that matches the operations, if any."""
    return next(filter(None, (matcher(view) for matcher in _MATCHERS)), None)


def guess_workload(view: OperationView) -> KnownWorkload:
    """Return the simplest guessable model that has these actions, or a problem that asks the user to choose one."""
    actions = sorted(view.actions)
    listed = ", ".join(view.recorded_actions(*actions))
    for name, model in MODELS.items():
        if model.is_guessable and actions and model.actions.issuperset(actions):
            return KnownWorkload(name, f"the model {name} was guessed from the actions {listed}", model=model())
    candidates = [name for name, model in MODELS.items() if model.actions.issuperset(actions)]
    if not actions:
        return KnownWorkload("", problem="the history has no client operations")
    if any(action_set.issuperset(actions) for action_set in action_sets()) and (nothing := _nothing_answered(view)):
        return KnownWorkload("", problem=nothing)
    if candidates:
        options = " or ".join(f"--model {name}" for name in candidates)
        problem = f"the actions {listed} do not determine a model; pass {options}"
        return KnownWorkload("", problem=problem, is_ambiguous=True)
    missing = f"the action {actions[0]!r}" if len(actions) == 1 else f"all of the actions {listed}"
    problem = (
        f"no built-in model has {missing}; see `upheld list models`, and map other names with --actions NAME=ACTION, "
        "convert the records with --parse file.py, or pass --model file.py:Model"
    )
    return KnownWorkload("", problem=problem, is_unrecognized=True)


def _nothing_answered(view: OperationView) -> str:
    """Return the problem that no operation or no read succeeded, or ""."""
    reads, advice = view.has_action(*READ_ACTIONS), "the errors in the history may say why"
    if not view.is_ok.any():
        return f"nothing was proven: no operation succeeded; {advice}"
    return f"nothing was proven: no read succeeded; {advice}" if reads.any() and not (reads & view.is_ok).any() else ""


def _match_set(view: OperationView) -> KnownWorkload | None:
    adds = view.actions - {"read"}
    is_broadcast = adds == {"broadcast"} and view.results("read") <= NOTHING and not _nothing_answered(view)
    if not is_broadcast and not (adds in ({"add"}, {"broadcast"}) and _returns_type(view, "read", tuple)):
        return None
    (add,) = adds
    checker = Set(adds=(add,)) if _reads_come_last(view) else SetFull(adds=(add,))
    # A broadcast promises no more than eventual delivery, but a set may promise that every read is current.
    stronger = StrongerReading("a linearizable set", ElementSet(), "--model set", "set-full") if add == "add" else None
    note = f"treated as a grow-only set: reads return the elements that {add} was given"
    return KnownWorkload("set", note, checker=checker, stronger=stronger)


def _match_deque(view: OperationView) -> KnownWorkload | None:
    """Match a deque whose ends are inspected. One without peeks is guessed like any other model."""
    if view.actions.isdisjoint({"peek_front", "peek_back"}):
        return None
    note = "treated as a deque: the actions name its ends"
    return KnownWorkload("deque", note, model=PeekingDeque()) if view.actions <= PeekingDeque.actions else None


def _match_write_set(view: OperationView) -> KnownWorkload | None:
    """Match writes whose values are all returned by each read."""
    if view.actions != {"write", "read"} or not _returns_type(view, "read", tuple) or tuple in view.arguments("write"):
        return None
    if not _reads_list_writes(view):
        return KnownWorkload("register", problem=_AMBIGUOUS_ARRAYS)
    note = "treated as a set of writes whose order is checked: reads return arrays of written values"
    option = "--actions write=add --model set"
    current = SetFull(adds=("write",), linearizable=True)
    stronger = StrongerReading("a set without stale reads", None, option, "causal-reverse", current, is_exact=False)
    losses = LossCheck(find_lost_element, "causal-reverse", option)
    return KnownWorkload(WRITE_SET_NAME, note, checker=WriteOrder(), stronger=stronger, losses=losses)


def _reads_list_writes(view: OperationView) -> bool:
    """Return whether only one value is written, or some read returns several values that were all written."""
    written = {identity(value) for value in view.distinct_arguments("write")}
    read_sets = (
        {*map(identity, result)}
        for result in view.distinct_results("read")
        if isinstance(result, tuple) and len(result) != 1
    )
    return len(written) == 1 or any(len(each) > 1 and each <= written for each in read_sets)


def _match_list(view: OperationView) -> KnownWorkload | None:
    """Match appends to lists, as opposed to the strings of a key-value store."""
    is_text = view.arguments("append") <= NOTHING | {str} and tuple not in view.results("get")
    if "append" not in view.actions or is_text:
        return None
    if view.actions <= {"append", "get"} and _returns_type(view, "get", tuple):
        note = "treated as a list: reads return arrays of appended values"
        return KnownWorkload("append-list", note, model=AppendList(read="get"))
    if nothing := _nothing_answered(view):
        return KnownWorkload("lists", problem=nothing)
    return KnownWorkload(
        "lists", problem="no checker for this yet: lists with operations other than append and a read of the whole list"
    )


def _match_counter(view: OperationView) -> KnownWorkload | None:
    if view.actions != {"add", "read"} or not _returns_type(view, "read", int):
        return None
    if not view.arguments("add") <= NOTHING | {int}:
        return None
    return KnownWorkload(
        "counter", "treated as a counter: numbers are added, and reads return a number", model=CounterModel()
    )


def _match_unique_ids(view: OperationView) -> KnownWorkload | None:
    if view.actions != {"generate"}:
        return None
    if not view.results("generate").isdisjoint(NOTHING):
        return KnownWorkload("unique ids", problem="some results do not include the generated ID")
    parts = [
        part
        for result in view.distinct_results("generate")
        if isinstance(result, tuple)
        for part in {*map(identity, result)}
    ]
    if len({*parts}) < len(parts):
        problem = "some results are overlapping arrays, and each could be one ID or several; record IDs as strings"
        return KnownWorkload("unique ids", problem=problem)
    return KnownWorkload(
        "unique ids",
        "treated as a unique ID generator: the only action is generate",
        checker=UniqueIds(),
        is_exact=True,
    )


def _match_echo(view: OperationView) -> KnownWorkload | None:
    if view.actions != {"echo"}:
        return None
    return KnownWorkload("echo", "treated as an echo service", checker=Echo(), is_exact=True)


_MATCHERS: Final[Sequence[Callable[[OperationView], KnownWorkload | None]]] = (
    _match_set,
    _match_deque,
    _match_write_set,
    _match_list,
    _match_counter,
    _match_unique_ids,
    _match_echo,
)


def _returns_type(view: OperationView, read: str, result_type: type) -> bool:
    """Return whether the action returns values of type `result_type`, and otherwise only null or nothing."""
    return result_type in view.results(read) and view.results(read) <= NOTHING | {result_type}


def _reads_come_last(view: OperationView) -> bool:
    """Return whether every ok read was invoked after all updates had completed."""
    pairing, reads = view.pairing, view.has_action("read")
    return bool(pairing.ended[~reads].max(initial=-1) < pairing.began[reads & view.is_ok].min(initial=2**62))
