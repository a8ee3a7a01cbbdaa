"""The entry point of inference for the convergence checkers, which need no model."""

from __future__ import annotations

from collections.abc import Callable
from typing import Any, Final

from ...specs.model import Model
from ...specs.objects.register import INITIAL_READ
from .decisions import Unclear
from .lists import interpret_list
from .maps import interpret_map, may_be_map
from .replicated import prepare_for_convergence
from .view import OperationView
from .workloads import KnownWorkload

_STORE_ACTIONS: Final = frozenset({"read", "get", "write", "put", "cas", "delete", "append", INITIAL_READ})
"""The actions of the models whose histories may be about a replicated map."""

_INSERT_AS_ADD: Final = (
    "an insert without a position adds to a set, so the order of the elements is not compared; "
    "for a list, record [index, value]"
)


def interpret_replicated(
    new_view: Callable[[], OperationView], model: Model[Any] | None
) -> tuple[OperationView, KnownWorkload | None]:
    """Return the operations as the convergence checkers take them, and the workload if it is a list or a map."""
    view = prepare_for_convergence(new_view(), model)
    try:
        if model is None and (workload := interpret_list(view)) is not None:
            return view, workload
        if "insert" in view.actions and tuple in view.results(*view.actions) and model is None:
            view.notes.append(_INSERT_AS_ADD)
        if not may_be_map(view) or not (model is None or model.actions <= _STORE_ACTIONS):
            return view, None
        if (workload := interpret_map(view, model)) is not None:
            return view, workload
    except Unclear as unclear:
        return view, KnownWorkload("", problem=str(unclear))
    return prepare_for_convergence(new_view(), model), None
