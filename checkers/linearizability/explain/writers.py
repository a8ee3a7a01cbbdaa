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
    putting: dict[Hashable, list[int]] = {}
    for code, signature in enumerate(signatures):
        may_write = signature.call.action in signatures.model.actions and not signatures.pure[code]
        for value in put_by(signatures.model, signature.call) if may_write else ():
            putting.setdefault(identity(value), []).append(code)
    by_signature: dict[int, list[Part]] = {}
    for part in parts:
        if part.operation is not last.operation:
            by_signature.setdefault(part.signature, []).append(part)
    appends = append_actions(signatures.model)
    ends = {str(signature.call.argument) for signature in signatures if signature.call.action in appends} - {""}
    lengths = sorted({*map(len, ends)})
    found: dict[int, Part] = {}
    waiting, seen = list(_shown(signatures, last)), set[Hashable]()
    while waiting:
        if (shown := waiting.pop()) in seen:
            continue
        seen.add(shown)
        pieces = [shown[-size:] for size in lengths if shown[-size:] in ends] if isinstance(shown, str) else []
        codes = [code for piece in pieces for code in putting[piece] if signatures[code].call.action in appends]
        whole = [part for code in putting.get(shown, ()) for part in by_signature.get(code, ())]
        wrote = whole or [part for code in codes for part in by_signature.get(code, ())]
        if wrote:
            writer = max(wrote, key=lambda part: _nearness(part, prefix))
            found[writer.operation.invocation] = writer
            waiting += _shown(signatures, writer)
            if isinstance(shown, str) and not whole:
                waiting.append(shown.removesuffix(str(writer.operation.argument)))
    return [found[invocation] for invocation in sorted(found)]


def by_value(signatures: SignatureTable, parts: Sequence[Part]) -> list[list[Part]]:
    """Group operations by the value that they add or take. An operation without a single value gets its own group."""
    groups: dict[Hashable, list[Part]] = {}
    for part in parts:
        values = {*_shown(signatures, part), *map(identity, put_by(signatures.model, signatures[part.signature].call))}
        groups.setdefault(tuple(values) if len(values) == 1 else part.operation.invocation, []).append(part)
    return list(groups.values())


def _shown(signatures: SignatureTable, part: Part) -> set[Hashable]:
    signature: Any = signatures[part.signature]
    if isinstance(signature.result, Missing):
        return set()
    return set(map(identity, shown_by(signatures.model, signature.call, signature.result)))


def _nearness(part: Part, prefix: Prefix) -> tuple[int, int]:
    if prefix.holds(part):
        return 2, part.operation.began
    return (1, part.operation.began) if part.began_by(prefix.place) else (0, -part.operation.began)
