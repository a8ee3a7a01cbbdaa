"""Events as Jepsen writes them, a line each, in EDN or in JSON.

What upheld knows beyond that stands in fields of its own, which others pass over (`jepsen`).
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from itertools import chain
from typing import Any, Final

import msgspec
import numpy as np
import numpy.typing as npt

from ..columns import ABSENT, CODES, KINDS, Columns, sorted_by
from ..errors import UsageError
from ..event import NOTHING, Kind
from ..pages import Page, Paged
from ..turns import READS, Rows
from ..values import Value
from .fields import FIELDS
from .jepsen import HEADER, PAIRS
from .jsonl import header_fields
from .pairs import TRANSACTION
from .plain import ANSWER
from .spelling import optional, spelt, time_after

_UNSAID: Final = ABSENT - 1
"""The code of a field that an event does not have, where ABSENT is a null."""
_INVOKE, _OK, _FAIL = (CODES[kind] for kind in (Kind.INVOKE, Kind.OK, Kind.FAIL))


class Notation(msgspec.Struct, frozen=True, kw_only=True):
    """How a line is spelt.

    Attributes:
        begin: what stands before the index.
        between: what stands between the items of a list.
        name: the name of a field, with what stands before and after it.
        value: any value.
        word: what Jepsen has as a keyword: a type, an action, a process with a name.
        transaction: a list of reads and writes.
    """

    begin: str
    between: str
    name: Callable[[str], str]
    value: Callable[[Value], str]
    word: Callable[[Value], str]
    transaction: Callable[[Value], str]


def jepsen_lines(history: Paged, notation: Notation) -> Iterator[bytes]:
    """The lines, many at a time. A client's event repeats what was asked for; where there are keys, a value is `[key value]`.

    Raises:
        UsageError: there is no event to carry the header, or an extra field has the name of a field.
    """
    if not len(history):
        raise UsageError("a history without events cannot be written so; write JSON Lines")
    history = history.in_order()
    pairs = any((page.columns.key[page.columns.is_client()] != ABSENT).any() for page in history.pages())
    header = header_fields(history.header) | {PAIRS: pairs}
    return chain.from_iterable(_lines(page, header, notation) for page in history.pages())


def _lines(page: Page, header: Mapping[str, Any], notation: Notation) -> Iterator[bytes]:
    """The lines of a page; the first of all carries the header."""
    columns, pairs, shift = page.columns, header[PAIRS], page.first - page.before
    name, table = notation.name, columns.values
    clients, rows, asked = columns.is_client(), np.arange(len(columns.index)), _asked(columns)
    answer, value = _answers(columns, clients, asked)
    refused = np.isin(answer, [code for code, each in enumerate(table) if each is False])
    unusual = columns.errors.keys() | columns.extras.keys()

    def said(code: int, spell: Callable[[Value], str] = notation.value) -> str:
        return spell(None if code == ABSENT else table[code])

    def valued(code: int) -> str:
        code, way = divmod(code, 4)
        text = said(code, notation.transaction if way & 2 else notation.value) if code != _UNSAID else ""
        return f"{text}]" if pairs and way & 1 else text and name("value") + text

    def rest(row: int) -> str:
        index = int(columns.index[row])
        if row + shift and index not in unusual:
            return "}\n"
        told: dict[str, Any] = {"error": columns.errors[index]} if index in columns.errors else {}
        told |= {} if row + shift else {HEADER: header}
        extra = columns.extras.get(index, NOTHING)
        if taken := (FIELDS | {HEADER, ANSWER}) & extra.keys():
            raise UsageError(f"an extra field cannot be called {min(taken)!r}: that is a field of its own")
        return "".join(name(each) + notation.value(inner) for each, inner in {**told, **extra}.items()) + "}\n"

    told = (
        (rows, lambda row: f"{notation.begin}{row + shift}"),
        (np.where(refused, _FAIL, columns.kind), optional(name("type"), KINDS, notation.word)),
        (columns.process, optional(name("process"), columns.processes, notation.word)),
        (columns.action, optional(name("f"), columns.actions, notation.word)),
        (answer, lambda code: "" if code == _UNSAID else name(ANSWER) + said(code)),
        (
            np.where(clients & pairs, columns.key[asked], _UNSAID),
            lambda key: "" if key == _UNSAID else f"{name('value')}[{said(key)}{notation.between}",
        ),
        (4 * value + 2 * columns.does({TRANSACTION}) + clients, valued),
        (np.where(clients, ABSENT, columns.key), optional(name("key"), table, notation.value)),
        (columns.time, time_after(name("time"))),
        (columns.session, optional(name("session"), columns.sessions, notation.value)),
        (columns.node, optional(name("node"), columns.nodes, notation.value)),
        (rows, rest),
    )
    return spelt(*((codes[page.before :], spell) for codes, spell in told))


def _asked(columns: Columns) -> Rows:
    """For each row that in which its process asked last, or the row itself."""
    rows = sorted_by(columns.process)
    last = np.maximum.accumulate(np.where(columns.kind[rows] == _INVOKE, np.arange(len(rows)), 0))
    asked = np.empty(len(rows), dtype=np.int64)
    is_its = (columns.process[rows[last]] == columns.process[rows]) & (columns.kind[rows[last]] == _INVOKE)
    asked[rows] = np.where(is_its, rows[last], rows)
    return asked


def _answers(columns: Columns, clients: npt.NDArray[np.bool_], asked: Rows) -> tuple[Rows, Rows]:
    """The codes of a yes, a no or nothing that Jepsen has no place for, and of the values that it has."""
    argument = columns.value[asked].astype(np.int64)
    value = np.where(columns.value == ABSENT, np.where(clients, argument, _UNSAID), columns.value)
    plain = [ABSENT, *(code for code, each in enumerate(columns.values) if each is None or isinstance(each, bool))]
    is_answer = clients & (columns.kind == _OK) & np.isin(value, plain) & ~columns.does(READS)
    return np.where(is_answer, value, _UNSAID), np.where(is_answer, argument, value)
