"""Writing events in Jepsen's conventions, one per line, as EDN or JSON.

Information that Jepsen cannot express goes into extra fields that other tools ignore; see `events`.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator, Mapping
from itertools import chain
from typing import Any, Final

import msgspec
import numpy as np
import numpy.typing as npt

from ...columnar.columns import ABSENT, CODES, KINDS, Columns, stable_argsort
from ...columnar.matching import READS, Rows
from ...columnar.pages import Page, Paged
from ...errors import UsageError
from ...event import NOTHING, Kind
from ...values import Value
from ..json.fast_path import RESULT_FIELD
from ..json.jsonl import header_fields
from ..line_based.fields import FIELDS
from ..line_based.writer import format_lines, optional_field, time_field
from ..parsing.key_value_pairs import TRANSACTION
from .events import HEADER, PAIRS

_OMITTED: Final = ABSENT - 1
"""The code of an omitted field. In this module ABSENT is written as null."""
_INVOKE, _OK, _FAIL = (CODES[kind] for kind in (Kind.INVOKE, Kind.OK, Kind.FAIL))


class Notation(msgspec.Struct, frozen=True, kw_only=True):
    """The syntax of an output line.

    Attributes:
        begin: The text before the index.
        between: The separator of list items.
        name: Formats a field name, with its surrounding punctuation.
        value: Formats any value.
        word: Formats what Jepsen writes as a keyword: a type, an action or a named process.
        transaction: Formats a list of reads and writes.
    """

    begin: str
    between: str
    name: Callable[[str], str]
    value: Callable[[Value], str]
    word: Callable[[Value], str]
    transaction: Callable[[Value], str]


def jepsen_lines(history: Paged, notation: Notation) -> Iterator[bytes]:
    """Yield the lines in batches. A completion repeats its argument; if the history has keys, values are `[key value]`.

    Raises:
        UsageError: There is no event to carry the header, or an extra field has the name of a standard field.
    """
    if not len(history):
        raise UsageError("this format cannot store an empty history; use JSON Lines")
    history = history.in_order()
    pairs = any((page.columns.key[page.columns.is_client()] != ABSENT).any() for page in history.pages())
    header = header_fields(history.recorded_header) | {PAIRS: pairs}
    return chain.from_iterable(_lines(page, header, notation) for page in history.pages())


def _lines(page: Page, header: Mapping[str, Any], notation: Notation) -> Iterator[bytes]:
    """Yield the lines of one page. The history's first line carries the header."""
    columns, pairs, shift = page.columns, header[PAIRS], page.first - page.carried_over
    name, table = notation.name, columns.values
    clients, rows, invocation = columns.is_client(), np.arange(len(columns.index)), _invocation_rows(columns)
    result, value = _result_codes(columns, clients, invocation)
    returned_false = np.isin(result, [code for code, each in enumerate(table) if each is False])
    with_extras = columns.errors.keys() | columns.extras.keys()

    def format_code(code: int, formatter: Callable[[Value], str] = notation.value) -> str:
        return formatter(None if code == ABSENT else table[code])

    def format_value(code: int) -> str:
        code, flags = divmod(code, 4)
        text = format_code(code, notation.transaction if flags & 2 else notation.value) if code != _OMITTED else ""
        return f"{text}]" if pairs and flags & 1 else text and name("value") + text

    def format_trailing_fields(row: int) -> str:
        index = int(columns.index[row])
        if row + shift and index not in with_extras:
            return "}\n"
        fields: dict[str, Any] = {"error": columns.errors[index]} if index in columns.errors else {}
        fields |= {} if row + shift else {HEADER: header}
        extra = columns.extras.get(index, NOTHING)
        if reserved := (FIELDS | {HEADER, RESULT_FIELD}) & extra.keys():
            raise UsageError(f"an extra field cannot be called {min(reserved)!r}: the name is reserved")
        return "".join(name(each) + notation.value(inner) for each, inner in {**fields, **extra}.items()) + "}\n"

    fields = (
        (rows, lambda row: f"{notation.begin}{row + shift}"),
        (np.where(returned_false, _FAIL, columns.kind), optional_field(name("type"), KINDS, notation.word)),
        (columns.process, optional_field(name("process"), columns.processes, notation.word)),
        (columns.action, optional_field(name("f"), columns.actions, notation.word)),
        (result, lambda code: "" if code == _OMITTED else name(RESULT_FIELD) + format_code(code)),
        (
            np.where(clients & pairs, columns.key[invocation], _OMITTED),
            lambda key: "" if key == _OMITTED else f"{name('value')}[{format_code(key)}{notation.between}",
        ),
        (4 * value + 2 * columns.has_action({TRANSACTION}) + clients, format_value),
        (np.where(clients, ABSENT, columns.key), optional_field(name("key"), table, notation.value)),
        (columns.time, time_field(name("time"))),
        (columns.session, optional_field(name("session"), columns.sessions, notation.value)),
        (columns.node, optional_field(name("node"), columns.nodes, notation.value)),
        (rows, format_trailing_fields),
    )
    return format_lines(*((codes[page.carried_over :], formatter) for codes, formatter in fields))


def _invocation_rows(columns: Columns) -> Rows:
    """Return for each row the row of its process's latest invocation, or the row itself if there is none."""
    rows = stable_argsort(columns.process)
    last = np.maximum.accumulate(np.where(columns.kind[rows] == _INVOKE, np.arange(len(rows)), 0))
    invocation = np.empty(len(rows), dtype=np.int64)
    is_found = (columns.process[rows[last]] == columns.process[rows]) & (columns.kind[rows[last]] == _INVOKE)
    invocation[rows] = np.where(is_found, rows[last], rows)
    return invocation


def _result_codes(columns: Columns, clients: npt.NDArray[np.bool_], invocation: Rows) -> tuple[Rows, Rows]:
    """Return the codes for `upheld/answer` (a boolean or null result) and for `value` in each row."""
    argument = columns.value[invocation].astype(np.int64)
    value = np.where(columns.value == ABSENT, np.where(clients, argument, _OMITTED), columns.value)
    plain = [ABSENT, *(code for code, each in enumerate(columns.values) if each is None or isinstance(each, bool))]
    needs_field = clients & (columns.kind == _OK) & np.isin(value, plain) & ~columns.has_action(READS)
    return np.where(needs_field, value, _OMITTED), np.where(needs_field, argument, value)
