"""The models that upheld knows by name, and a guess for a history that names none."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from typing import Any, Final, TypeAlias

import msgspec

from ...histories.errors import MalformedHistory, UsageError, no_such
from ...histories.event import MISSING, Missing, Operation
from ...histories.history import History
from ...histories.values import Value
from ..model import Call, Model
from .bag import Bag, PriorityQueue
from .bank import Bank
from .bounded_queue import BlockingQueue, BoundedQueue
from .cas_register import CasRegister
from .counter import Counter
from .deque import Deque
from .element_set import ElementSet
from .kv import KeyValue
from .log import Log
from .lossy_map import LossyMap
from .lru_cache import LruCache
from .multi_register import MultiRegister
from .multiset import Multiset
from .mutex import FencedMutex, Mutex, OwnedMutex, ReentrantMutex
from .queue import Queue, Stack
from .register import Register
from .relaxed_queue import RelaxedQueue
from .semaphore import Semaphore
from .unique_ids import UniqueIds

ModelClass: TypeAlias = type[
    Register
    | CasRegister
    | KeyValue
    | Bank
    | LossyMap
    | MultiRegister
    | Queue
    | Stack
    | Counter
    | Mutex
    | Semaphore
    | ElementSet
    | Multiset
    | Log
    | UniqueIds
    | LruCache
]

MODELS: Final[Mapping[str, ModelClass]] = {
    model.name: model
    for model in (
        Register,
        CasRegister,
        KeyValue,
        Bank,
        LossyMap,
        MultiRegister,
        Queue,
        Stack,
        Deque,
        PriorityQueue,
        Bag,
        BoundedQueue,
        BlockingQueue,
        RelaxedQueue,
        Counter,
        Mutex,
        OwnedMutex,
        ReentrantMutex,
        FencedMutex,
        Semaphore,
        ElementSet,
        Multiset,
        Log,
        UniqueIds,
        LruCache,
    )
}
"""Every shipped model by name; of two that understand the same actions, the simpler one comes first."""

UNGUESSED: Final = frozenset(
    model.name
    for model in (
        *(Counter, Queue, Stack, Deque, PriorityQueue, Bag, BoundedQueue, BlockingQueue, RelaxedQueue),
        *(Semaphore, ElementSet, Multiset, Log, UniqueIds, LruCache),
    )
)
"""Models that nobody gets who did not name them: a set is added to and read as a counter is; and actions do not tell in which
order elements are meant to come out, or for how much there is room."""


class Guess(msgspec.Struct, frozen=True):
    """A model that fits a history which was not declared to be about any.

    Attributes:
        model: the model.
        note: a sentence that says that, and from what, it was guessed; it belongs beside every verdict that rests on it.
    """

    model: Model[Any]
    note: str


def model_named(name: str, *, initial: Value | Missing = MISSING) -> Model[Any]:
    """The shipped model of that name.

    Args:
        name: a key of `MODELS`.
        initial: what its objects hold at first; MISSING leaves that to the header of the history.

    Raises:
        UsageError: there is none; the text lists those that there are.
    """
    if name not in MODELS:
        raise no_such("model", name, sorted(MODELS))
    return MODELS[name](initial)


def guess_model(history: History, *, initial: Value | Missing = MISSING) -> Guess:
    """The first of `MODELS` that understands every action of the history's clients.

    Raises:
        UsageError: none does, or there is no action to guess from.
    """
    actions = sorted({operation.action for operation in history.operations})
    if not actions:
        raise UsageError(
            "the history holds no operation to guess a model from; name one of " + ", ".join(sorted(MODELS))
        )
    for name, model in MODELS.items():
        if model.actions.issuperset(actions) and name not in UNGUESSED:
            _must_take(model(initial), history.operations)
            return Guess(model(initial), f"the model {name} was guessed from the actions {', '.join(actions)}")
    raise UsageError(
        f"no model understands all of the actions {', '.join(actions)}; there are "
        + "; ".join(f"{name} ({', '.join(sorted(model.actions))})" for name, model in MODELS.items())
    )


def _must_take(model: Model[Any], operations: Iterable[Operation]) -> None:
    """Refuse a model of transactions for transactions that are made of something else: their action does not tell.

    Raises:
        UsageError: so it is.
    """
    if not isinstance(model, MultiRegister):
        return
    try:
        for operation in operations:
            model.examine(Call(operation.action, operation.key, operation.argument))
    except MalformedHistory as problem:
        raise UsageError(f"no model understands these transactions: {problem.problem}") from problem
