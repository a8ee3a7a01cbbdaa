"""Requests that are written down in another form than the models expect: understood with a note, or questioned."""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Final, NamedTuple

import numpy as np

from ...histories.columns import ABSENT
from ...histories.history import History
from ...histories.values import Map, Value
from .answers import acknowledgements, identifiers, readings, says_done, swaps
from .banks import ACTIONS as BANKS
from .banks import of_banks
from .grammar import ASKS, GIVES, REQUESTS, inside, with_key, without_key
from .revision import Mask, Revision, Unclear

_COUNTED: Final = frozenset({"add"})
"""What may be done without a value: who adds nothing in particular to a counter adds 1."""


class Understood(NamedTuple):
    """A history with requests and answers as the models expect them, or why nobody can tell what they mean."""

    history: History
    notes: tuple[str, ...] = ()
    problem: str = ""


def understand(history: History) -> Understood:
    """The history with keys, arguments and answers of reads and updates where the models expect them.

    Raises:
        MalformedHistory: it is no history.
    """
    revision = Revision(history)
    if not revision.actions:
        return Understood(history)
    steps = next((steps for actions, steps in _STEPS if revision.actions <= actions), ())
    try:
        notes = [note for step in steps for note in step(revision)]
    except Unclear as question:
        return Understood(history, problem=str(question))
    return Understood(revision.history(), tuple(notes))


def _blanks(revision: Revision) -> Iterable[str]:
    """Leave out what asks for nothing in particular: `[]`, `{}`, and objects that only tell of their message."""
    mine = revision.does(*ASKS) & revision.says(revision.argument)
    for code, told in revision.different(revision.argument[mine]):
        if told == () or (isinstance(told, Map) and not inside(told)):
            revision.argument = np.where(mine & (revision.argument == code), np.int32(ABSENT), revision.argument)
    return ()


def _keys(revision: Revision) -> Iterator[str]:
    """Take keys out of arguments where an operation has none; or else a read repeats what it will have read."""
    bare = revision.key == ABSENT
    reads = revision.does(*ASKS) & revision.says(revision.argument) & bare
    known = _known_keys(revision, reads)
    if not reads.any():
        yield from _named_otherwise(revision, bare, known)
        return
    keys, arguments = revision.key, revision.argument
    for action in sorted(revision.actions):
        mine = revision.does(action) & bare
        parts = {code: with_key(action, told, known) for code, told in revision.different(revision.argument[mine])}
        named = {code: part for code, part in parts.items() if part is not None}
        keys = revision.replaced(keys, mine, revision.argument, {code: key for code, (key, _) in named.items()})
        arguments = revision.replaced(
            arguments, mine, revision.argument, {code: told for code, (_, told) in named.items()}
        )
    nameless = keys == ABSENT
    answered = reads & revision.is_ok
    repeats = np.array_equal(revision.asked[answered], revision.told[answered])
    if repeats and (nameless.any() or revision.actions <= ASKS):
        revision.argument = np.where(reads, np.int32(ABSENT), revision.argument)
        return
    groups = nameless & reads & np.isin(revision.argument, [*_groups(revision, reads)])
    if groups.any():
        raise Unclear(
            f"{revision.example(groups)} asks for several keys. If it shows all of them as they were at one moment, record "
            'transactions, such as [["r","a",1],["r","b",2]]; if not, record a read for each key'
        )
    if nameless.any():
        raise Unclear(
            f"{revision.example(reads)} seems to name a key, and {revision.example(nameless)} names none. "
            'Give each operation its key in a field "key"'
        )
    revision.key, revision.argument, revision.has_keys = keys, arguments, True
    yield f"keys are taken from arguments, as in {revision.example(reads)}"


def _groups(revision: Revision, reads: Mask) -> Iterator[int]:
    """The arguments of these reads that name several keys."""
    for code, told in revision.different(revision.argument[reads]):
        if isinstance(told, tuple) and len(told) > 1 and all(isinstance(key, str) for key in told):
            yield code


def _known_keys(revision: Revision, reads: Mask) -> frozenset[Value]:
    """What these reads name, and what stands in fields for a key."""
    parts = [with_key("read", told) for _, told in revision.different(revision.argument[reads])]
    fields: list[Value] = [key for _, key in revision.different(revision.key) if key is not None]
    return frozenset((*fields, *(part[0] for part in parts if part is not None)))


def _named_otherwise(revision: Revision, bare: Mask, known: Collection[Value]) -> Iterator[str]:
    """Where some operations have keys in a field, take them out of the arguments of updates that name the same ones."""
    if not known or not bare.any():
        return
    for action in sorted(revision.actions - ASKS):
        mine = bare & revision.does(action)
        parts = {code: with_key(action, told, known) for code, told in revision.different(revision.argument[mine])}
        named = {code: part for code, part in parts.items() if part is not None and part[0] in known}
        if named:
            rows = mine & np.isin(revision.argument, [*named])
            asked = revision.argument
            revision.key = revision.replaced(revision.key, rows, asked, {code: part[0] for code, part in named.items()})
            meant = {code: part[1] for code, part in named.items()}
            revision.argument, revision.has_keys = revision.replaced(asked, rows, asked, meant), True
            yield f"keys are taken from arguments, as in {revision.example(rows)}"


def _objects(revision: Revision) -> Iterator[str]:
    """Take the values out of request objects without a key, where all objects that are written are such."""
    for action in sorted(revision.actions - ASKS):
        mine = revision.does(action)
        told = [(code, each) for code, each in revision.different(revision.argument[mine]) if isinstance(each, Map)]
        meant = {code: taken for code, each in told if (taken := without_key(action, each)) is not each}
        if meant and len(meant) == len(told):
            rows = mine & np.isin(revision.argument, [*meant])
            revision.argument = revision.replaced(revision.argument, mine, revision.argument, meant)
            yield f"values are taken from objects, as in {revision.example(rows)}"


def _arrays(revision: Revision) -> Iterator[str]:
    """Take the values out of lists of arguments, `write([3])`, unless reads show arrays, too."""
    mine = revision.does(*GIVES)
    told = revision.different(revision.argument[mine & revision.says(revision.argument)])
    if not told or not all(isinstance(each, tuple) and len(each) == 1 for _, each in told):
        return
    if any(isinstance(each, tuple) for _, each in revision.different(revision.result[revision.does(*ASKS)])):
        return
    meant = {code: each[0] for code, each in told if isinstance(each, tuple)}
    revision.argument = revision.replaced(revision.argument, mine, revision.argument, meant)
    yield f"values are taken from lists of arguments, as in {revision.example(mine)}"


def _late_values(revision: Revision) -> Iterator[str]:
    """Take what was written from the completion, where no invocation says it."""
    reads = revision.different(revision.result[revision.does("read")]) if revision.actions & _COUNTED else []
    is_set = any(isinstance(each, tuple) for _, each in reads)
    for action in sorted(revision.actions & (GIVES if is_set else GIVES - _COUNTED)):
        mine = revision.does(action)
        late = mine & revision.says(revision.told)
        if revision.says(revision.argument[mine]).any() or not late.any():
            continue
        told = dict(revision.different(revision.told[late]))
        if all(says_done(each) for each in told.values()):
            continue
        if (unknown := mine & ~late & revision.is_pending).any():
            raise Unclear(
                f"nobody knows what {revision.example(unknown)} was to write: it was never answered, and only answers "
                "tell. Record the value with the invocation, too"
            )
        parts = {code: with_key(action, each) if revision.has_keys else None for code, each in told.items()}
        meant = {code: each if (part := parts[code]) is None else part[1] for code, each in told.items()}
        revision.argument = revision.replaced(revision.argument, late, revision.told, meant)
        revision.result = np.where(late, np.int32(ABSENT), revision.result)
        yield f"what {action} was given is taken from its completion, as in {revision.example(late)}"


_STEPS: Final[Sequence[tuple[frozenset[str], Sequence[Callable[[Revision], Iterable[str]]]]]] = (
    (REQUESTS, (_blanks, _keys, _objects, _arrays, _late_values, acknowledgements, swaps, readings)),
    (BANKS, (of_banks,)),
    (frozenset({"generate"}), (identifiers,)),
)
"""How to understand the requests and answers of these actions."""
