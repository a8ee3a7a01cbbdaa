"""What a history is about: told by whoever asks, by its header, or by what its operations ask and answer."""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import Any, Final

import msgspec

from ...histories.history import History
from ...specs.model import Model, model_name
from ...specs.objects.bounded_queue import BoundedQueue
from ...specs.objects.counter import Counter
from ...specs.objects.log import Log
from ...specs.objects.registry import MODELS, model_named
from ..verdict import Checker
from .counters import counters
from .hints import nearly, of_another_kind, text_and_numbers
from .locks import ACTIONS as LOCKS
from .locks import locks
from .names import USUAL, with_found_start, with_usual_names
from .requests import understand
from .revision import Unclear
from .shapes import NOTHING, Shapes
from .transactions import (
    LOGS,
    READS_AND_WRITES,
    TRANSACTION,
    are_others,
    as_transactions,
    look_for_long_forks,
    tells_nothing,
    with_plain_steps,
    words_of,
)
from .workloads import WRITES, KnownWorkload, guessed, log, long_forks, recognised

CELLS: Final = frozenset({"read", "get", "write", "put", "cas", "delete", "txn"})
"""What is done to cells that hold one value each."""


@dataclass(frozen=True, kw_only=True)
class Recognised:
    """A history in the form in which it can be judged, and who judges it.

    Attributes:
        history: the same events, with keys, arguments and answers where the checkers expect them.
        model: the sequential specification that linearizability is asked of; None where there is none.
        checker: decides what such a workload is for, in place of linearizability; None: linearizability does.
        name: what it is about, for people and JSON.
        notes: how it was understood; they belong beside every verdict that rests on it.
        problem: why nobody can judge it, and what to type next; "" where somebody can. Who asks is told `undecided`.
        is_of_cells: whether it reads and writes cells, so that the checkers of other consistency models understand it.
    """

    history: History
    model: Model[Any] | None = None
    checker: Checker | None = None
    name: str = ""
    notes: tuple[str, ...] = ()
    problem: str = ""
    is_of_cells: bool = False


def recognise(history: History, model: Model[Any] | str | None = None) -> Recognised:
    """What the history is about, and the history as the checkers of that want it.

    Args:
        history: what clients saw.
        model: what it is about, where somebody says so; else the header is asked, and then the operations are. A model of
            your own is given the history as it is, and so is a bounded queue, whose clients may well be told no.

    Raises:
        UsageError: no model has the name that was given.
        MalformedHistory: it is no history.
    """
    named = history.header.model if model is None else None
    if named is not None and named not in MODELS:
        problem = f"the header names the model {named}, and there are {', '.join(MODELS)}"
        return Recognised(history=history, problem=problem, is_of_cells=Shapes(history).actions <= CELLS)
    told = model if named is None else named
    known = model_named(told) if isinstance(told, str) else told
    if known is not None and (type(known) not in MODELS.values() or isinstance(known, BoundedQueue | Log)):
        return Recognised(history=history, model=known, name=model_name(known))
    found = _understood(history, known)
    if found.problem and not found.name and known is None:
        return replace(found, problem=nearly(history, _name_of) or found.problem)
    strange = [] if known is None or named is None else sorted(Shapes(found.history).actions - known.actions)
    if strange and not found.problem:
        return replace(found, problem=f"the header names the model {named}, which does not have {', '.join(strange)}")
    return found


def _name_of(history: History) -> str:
    """What a history is about, if somebody can judge it."""
    found = _understood(history, None)
    return "" if found.problem else found.name


def _understood(history: History, known: Model[Any] | None) -> Recognised:
    """The history as that model expects it, or as whoever its operations tell of does."""
    shapes = Shapes(history)
    words = words_of(shapes)
    if (
        words & {"read", "write"}
        or (words and tells_nothing(shapes))
        or (not words and shapes.actions == {TRANSACTION})
    ):
        shapes = Shapes(with_plain_steps(history))
        words = words_of(shapes)
    if words:
        return _of_transactions(shapes, words, known)
    if known is None and are_others(shapes):
        problem = (
            'no checker for this yet: transactions that are no lists of reads and writes, such as [["r","x",null]]'
        )
        return Recognised(history=history, name="transactions", problem=problem)
    history, begins = with_found_start(history)
    if (counted := _of_counters(history, known)) is not None:
        return replace(counted, notes=(*begins, *counted.notes))
    history, renamed = with_usual_names(history, USUAL if known is None else known.actions)
    if Shapes(history).actions <= LOCKS and shapes.actions:
        return _of_locks(history, known, renamed)
    history, notes, problem = understand(history)
    shapes = Shapes(history)
    workload = _named(known) if known is not None else recognised(shapes) or guessed(shapes)
    problem = problem or workload.problem or ("" if workload.name == WRITES else of_another_kind(shapes))
    return Recognised(
        history=history,
        model=workload.model,
        checker=workload.checker,
        name=workload.name,
        notes=(*begins, *renamed, *notes, *filter(None, (workload.note,)), *text_and_numbers(shapes)),
        problem=problem,
        is_of_cells=workload.checker is None and shapes.actions <= CELLS and not problem,
    )


def _of_counters(history: History, known: Model[Any] | None) -> Recognised | None:
    """A history of counters, where its clients have words for them; None where it is of something else."""
    if known is not None and not isinstance(known, Counter):
        return None
    try:
        found = counters(history, known)
    except Unclear as question:
        return Recognised(history=history, name="counter", problem=str(question))
    if found is None:
        return None
    told, workload = found
    return Recognised(
        history=told, model=workload.model, checker=workload.checker, name=workload.name, notes=(workload.note,)
    )


def _of_locks(history: History, known: Model[Any] | None, notes: tuple[str, ...]) -> Recognised:
    model, shapes = known, Shapes(history)
    if model is None or not (shapes.arguments(*LOCKS) <= NOTHING and shapes.results(*LOCKS) <= {bool}):
        try:
            history, mutex, note = locks(history)
        except Unclear as question:
            return Recognised(history=history, name="mutex", problem=str(question))
        model, notes = (mutex, (*notes, note)) if known is None else (known, notes)
    header = msgspec.structs.replace(history.header, model=model_name(model))  # a part of it is of the same lock
    history = History(history.columns, header=header, notes=history.notes, path=history.path, lines=history.lines)
    return Recognised(history=history, model=model, name=model_name(model), notes=notes)


def _of_transactions(shapes: Shapes, words: frozenset[str], known: Model[Any] | None) -> Recognised:
    """Arrays of steps of these names."""
    history = as_transactions(shapes.history) if words <= READS_AND_WRITES else shapes.history
    if known is not None:
        workload = _named(known)
    elif words <= LOGS:
        workload = log()
    elif not words <= READS_AND_WRITES:
        steps = ", ".join(sorted(words))
        workload = KnownWorkload(
            "transactions", problem=f"no checker for this yet: transactions that are made of {steps}"
        )
    else:
        workload = long_forks() if look_for_long_forks(shapes) else guessed(Shapes(history))
    return Recognised(
        history=history,
        model=workload.model,
        checker=workload.checker,
        name=workload.name,
        notes=tuple(filter(None, (workload.note,))),
        problem=workload.problem,
        is_of_cells=words <= READS_AND_WRITES,
    )


def _named(model: Model[Any]) -> KnownWorkload:
    return KnownWorkload(model_name(model), model=model)
