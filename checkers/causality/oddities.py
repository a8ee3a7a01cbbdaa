"""Reads that no write of another transaction explains: an anomaly by themselves, whatever the order of operations."""

from __future__ import annotations

from collections.abc import Collection, Mapping
from typing import Any, Final, TypeAlias

import numpy as np

from ...histories.event import Operation
from ...histories.values import identity, to_json
from ..reads_from.reading import with_its_history
from ..reads_from.traced import INITIAL, Oddity, OddKind, ReadsFrom
from ..verdict import Anomaly

_Told: TypeAlias = tuple[tuple[Operation, ...], tuple[str, ...]]

KINDS: Final[Mapping[OddKind, str]] = {
    "thin-air": "thin-air-read",
    "aborted": "G1a",
    "intermediate": "G1b",
    "internal": "internal-read",
    "future": "own-future-read",
}
"""The anomaly that each kind of oddity is."""


def odd(traced: ReadsFrom, *, but: Collection[OddKind] = ()) -> Anomaly | None:
    """The first read that no write of another transaction explains, `but` for some kinds; None where there is none.

    It refutes every model that says what a read may return. The anomaly has no graph: there is no cycle. Its history holds
    the operations of the story, and the writes that these read besides.
    """
    candidates = [oddity for oddity in traced.oddities if oddity.kind not in but]
    if not candidates:
        return None
    oddity = min(candidates, key=lambda each: (int(traced.numbers[each.reader]), tuple(KINDS).index(each.kind)))
    operations, story = _told(traced, oddity)
    return with_its_history(traced, Anomaly(KINDS[oddity.kind], story, operations))


def _told(traced: ReadsFrom, oddity: Oddity) -> _Told:
    reader, writer, what = traced.operation(oddity.reader), oddity.writer, _what(oddity)
    if oddity.kind == "thin-air":
        return _thin_air(traced, oddity)
    assert writer is not None, f"an oddity of kind {oddity.kind} has a writer"
    match oddity.kind:
        case "aborted":
            failed = f"{writer} failed, so that it certainly took no effect"
            return (writer, reader), (failed, f"{reader} read {what}, which only it would have written")
        case "intermediate":
            overwrote = f"{writer} wrote {what}, and overwrote it itself"
            return (writer, reader), (overwrote, f"{reader} read it all the same")
        case "future":
            why = "Only it writes that value there, and it does so later"
        case "internal" if _wrote_before(reader, oddity):
            why = "It had written another value there before, and a transaction reads its own writes"
        case "internal":
            why = "It had read another value there before, and nobody else's write comes between the steps of a transaction"
    return (reader,), (f"{reader} read {what}", why)


def _thin_air(traced: ReadsFrom, oddity: Oddity) -> _Told:
    reader = traced.operation(oddity.reader)
    began = [value for key, value in traced.started_as if identity(key) == identity(oddity.key)]
    story = (f"{reader} read {_what(oddity)}", "No operation of this history writes that value there")
    if not began:
        initial = () if oddity.key is None else (" of that key",)
        return (reader,), (*story, "".join(("Nor is it the initial value", *initial)))
    first = traced.operation(_first_of_initial(traced, oddity))
    return (first, reader), (
        *story,
        f"Nor can it have been there at first: that was {to_json(began[0])}, as nobody wrote it and {first} read it",
    )


def _first_of_initial(traced: ReadsFrom, oddity: Oddity) -> int:
    """The first transaction that read what a key is taken to have begun with."""
    keys = [number for number, key in enumerate(traced.keys) if identity(key) == identity(oddity.key)]
    is_such = (traced.reads[:, 2] == INITIAL) & np.isin(traced.reads[:, 1], keys)
    return int(traced.reads[is_such, 0].min())


def _wrote_before(reader: Operation, oddity: Oddity) -> bool:
    """Whether a transaction had written another value of the key when it read that one."""
    steps: Any = reader.result
    written = identity(oddity.value)
    for kind, key, value in steps:
        if identity(key) == identity(oddity.key):
            if kind in {"w", ":w"}:
                written = identity(value)
            elif identity(value) == identity(oddity.value) != written:
                return True
    return False


def _what(oddity: Oddity) -> str:
    value = to_json(oddity.value)
    return value if oddity.key is None else f"{value} of key {to_json(oddity.key)}"
