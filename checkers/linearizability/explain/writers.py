"""Matching of values that were read to the operations that wrote them."""

from __future__ import annotations

from collections.abc import Hashable, Sequence
from typing import Any

from ....histories.event import Missing
from ....histories.values import identity
from ....specs.model import append_actions, put_by, shown_by
from ..prepare import SignatureTable
from .prefix import Part, Prefix


def writers(signatures: SignatureTable, last: Part, parts: Sequence[Part], prefix: Prefix) -> list[Part]:
    """Return one writer for each value that `last` read, and transitively for the values that those writers read.

    Prefer the latest writer in the prefix, then one that failed, then one that was invoked later.
    """
    codes_by_value: dict[Hashable, list[int]] = {}
    for code, signature in enumerate(signatures):
        may_write = signature.call.action in signatures.model.actions and not signatures.pure[code]
        for value in put_by(signatures.model, signature.call) if may_write else ():
            codes_by_value.setdefault(identity(value), []).append(code)
    by_signature: dict[int, list[Part]] = {}
    for part in parts:
        if part.operation is not last.operation:
            by_signature.setdefault(part.signature, []).append(part)
    appends = append_actions(signatures.model)
    suffixes = {str(signature.call.argument) for signature in signatures if signature.call.action in appends} - {""}
    lengths = sorted({*map(len, suffixes)})
    chosen: dict[int, Part] = {}
    worklist, seen = list(_values_read(signatures, last)), set[Hashable]()
    while worklist:
        if (value_read := worklist.pop()) in seen:
            continue
        seen.add(value_read)
        pieces = (
            [value_read[-size:] for size in lengths if value_read[-size:] in suffixes]
            if isinstance(value_read, str)
            else []
        )
        codes = [code for piece in pieces for code in codes_by_value[piece] if signatures[code].call.action in appends]
        direct_writers = [part for code in codes_by_value.get(value_read, ()) for part in by_signature.get(code, ())]
        candidates = direct_writers or [part for code in codes for part in by_signature.get(code, ())]
        if candidates:
            writer = max(candidates, key=lambda part: _nearness(part, prefix))
            chosen[writer.operation.invocation] = writer
            worklist += _values_read(signatures, writer)
            if isinstance(value_read, str) and not direct_writers:
                worklist.append(value_read.removesuffix(str(writer.operation.argument)))
    return [chosen[invocation] for invocation in sorted(chosen)]


def group_by_value(signatures: SignatureTable, parts: Sequence[Part]) -> list[list[Part]]:
    """Group operations by the value that they add or take. An operation without a single value gets its own group."""
    groups: dict[Hashable, list[Part]] = {}
    for part in parts:
        values = {
            *_values_read(signatures, part),
            *map(identity, put_by(signatures.model, signatures[part.signature].call)),
        }
        groups.setdefault(tuple(values) if len(values) == 1 else part.operation.invocation, []).append(part)
    return list(groups.values())


def _values_read(signatures: SignatureTable, part: Part) -> set[Hashable]:
    signature: Any = signatures[part.signature]
    if isinstance(signature.result, Missing):
        return set()
    return set(map(identity, shown_by(signatures.model, signature.call, signature.result)))


def _nearness(part: Part, prefix: Prefix) -> tuple[int, int]:
    if prefix.includes(part):
        return 2, part.operation.began
    return (1, part.operation.began) if part.began_by(prefix.position) else (0, -part.operation.began)
