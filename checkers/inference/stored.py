"""The values that a history stores and observes, and their shapes.

Interpretation must never rewrite a result that could be one of the stored values.
"""

from __future__ import annotations

from collections.abc import Hashable, Iterator
from functools import cached_property
from typing import Any

from ...histories.event import Missing
from ...histories.values import Map, Value, identity
from ...specs.model import Model, cells_start
from ...specs.objects.queue import Queue
from .grammar import CAS_ACTIONS, READ_ACTIONS, SET_ACTIONS, VALUE_ACTIONS
from .view import NOTHING, OperationView


def kind_of(value: Value) -> str:
    """Describe whether a value is an array, an object, null or a plain value."""
    return {tuple: "an array", Map: "an object", type(None): "null"}.get(type(value), "a plain value")


def shape_of(value: Value) -> Hashable:
    """Return the kind of a value together with the kinds of its elements, or the names and kinds of its fields.

    A reply in Maelstrom's form, such as `{"type": "read_ok", "value": 3}`, never has the shape of a request.
    """
    if isinstance(value, Map):
        is_reply = str(value.get("type")).endswith("_ok")
        return is_reply, frozenset((name, kind_of(each)) for name, each in value.items())
    return (tuple, frozenset(map(kind_of, value))) if isinstance(value, tuple) else kind_of(value)


class StoredValues:
    """The values that are written, that a cas names, or that the objects hold initially."""

    def __init__(self, view: OperationView, model: Model[Any] | None) -> None:
        self.written = view.distinct_arguments(*VALUE_ACTIONS)
        self.others = [*cas_values(view), *initial_values(view, model)]
        self.all = [value for value in (*self.written, *self.others) if value is not None]

    @cached_property
    def _identities(self) -> frozenset[Any]:
        return frozenset(map(identity, self.all))

    def __contains__(self, value: Value) -> bool:
        return identity(value) in self._identities

    @cached_property
    def shapes(self) -> frozenset[Hashable]:
        return frozenset(map(shape_of, self.all))

    @cached_property
    def kinds(self) -> frozenset[str]:
        return frozenset(map(kind_of, self.all))


def cas_values(view: OperationView) -> Iterator[Value]:
    """Yield the old and new values of all compare-and-sets."""
    for pair in view.distinct_arguments(*CAS_ACTIONS):
        yield from pair if isinstance(pair, tuple) else ()


def initial_values(view: OperationView, model: Model[Any] | None) -> Iterator[Value]:
    """Yield the initial value, and its parts: it may list the elements of a container, or a value for each key."""
    initials = [
        view.header.initial,
        None if model is None else cells_start(model),
        *view.header.initial_by_key.values(),
    ]
    for initial in initials:
        if not isinstance(initial, Missing):
            parts = initial.values() if isinstance(initial, Map) else initial if isinstance(initial, tuple) else ()
            yield from (initial, *parts)
    if isinstance(model, Queue):
        yield from model.initial()


def collection_reads(view: OperationView) -> frozenset[str]:
    """Return the actions whose results combine many written values: the reads of sets, counters and lists, and drains."""
    is_list = "append" in view.actions and (
        not view.arguments("append") <= NOTHING | {str} or tuple in view.results("read", "get")
    )
    return READ_ACTIONS if is_list or view.actions & SET_ACTIONS else frozenset({"drain"})


def observed_values(view: OperationView) -> Iterator[Value]:
    """Yield the non-null values that reads return, and the elements of the collections that they return."""
    collections = collection_reads(view)
    for action in sorted(view.actions & READ_ACTIONS):
        for result in view.distinct_results(action):
            parts = result if action in collections and isinstance(result, tuple) else (result,)
            yield from (part for part in parts if part is not None)
