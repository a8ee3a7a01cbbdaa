"""Matching of values that were read to the operations that wrote them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Hashable, Iterable, Iterator, Sequence
from functools import partial
from typing import Any

from ....histories.event import Kind, Missing
from ....histories.values import identity
from ....specs.model import append_actions, put_by, shown_by
from ..prepare import SignatureTable
from .prefix import Part, Prefix


class WriterIndex:
    """The operations on one object, by the values that they write."""

    def __init__(self, signatures: SignatureTable, parts: Sequence[Part]) -> None:
        self._signatures, self._appends = signatures, append_actions(signatures.model)
        self._by_value: dict[Hashable, list[Part]] = {}
        written: dict[int, list[Hashable]] = {}
        for part in parts:
            if part.signature not in written:
                call = signatures[part.signature].call
                may_write = call.action in signatures.model.actions and not signatures.pure[part.signature]
                written[part.signature] = [*map(identity, put_by(signatures.model, call))] if may_write else []
            for value in written[part.signature]:
                self._by_value.setdefault(value, []).append(part)
        suffixes = (part.operation.argument for part in parts if part.operation.action in self._appends)
        self._lengths = sorted({len(str(suffix)) for suffix in suffixes} - {0})

    def writers(self, last: Part, prefix: Prefix) -> list[Part]:
        """Return one writer for each value that `last` read, and transitively for the values that those writers read.

        Prefer the latest writer in the prefix, then one that failed, then one that was invoked later.
        """

        def choose(candidates: Iterable[Part]) -> Part | None:
            others = (part for part in candidates if part.operation is not last.operation)
            return max(others, key=lambda part: _nearness(part, prefix), default=None)

        chosen: dict[int, Part] = {}
        worklist, seen = _values_read(self._signatures, last), set[Hashable]()
        while worklist:
            if (value := worklist.pop()) not in seen:
                seen.add(value)
                writer, rest = self._find_writer(value, choose)
                if writer is not None:
                    chosen[writer.operation.invocation] = writer
                    worklist += (*_values_read(self._signatures, writer), *rest)
        return [chosen[invocation] for invocation in sorted(chosen)]

    def earlier_writers(
        self, readers: Sequence[Part], preferred: Collection[int], order: Sequence[Part] = ()
    ) -> Iterator[Part]:
        """Yield a writer that each reader can have seen for each value that it read, and then the writers' own sources.

        Prefer the invocation indices in `preferred`, then the last writer before the reader in the linearization
        `order`, then the latest writer.
        """
        positions = {part.operation.invocation: at for at, part in enumerate(order)}

        def rank(reader: Part, writer: Part) -> tuple[bool, int, int]:
            position = positions.get(writer.operation.invocation, -1)
            is_before = position < positions.get(reader.operation.invocation, len(order))
            return writer.operation.invocation in preferred, position if is_before else -1, writer.operation.began

        def choose(reader: Part, candidates: Iterable[Part]) -> Part | None:
            effective = (part for part in candidates if part.operation.outcome is not Kind.FAIL and part is not reader)
            return max(
                (part for part in effective if not reader.operation.precedes(part.operation)),
                key=partial(rank, reader),
                default=None,
            )

        worklist = [(value, reader) for reader in readers for value in _values_read(self._signatures, reader)]
        seen = {reader.operation.invocation for reader in readers}
        for value, reader in worklist:
            writer, rest = self._find_writer(value, partial(choose, reader))
            worklist += [(each, reader) for each in rest]
            if writer is not None and writer.operation.invocation not in seen:
                seen.add(writer.operation.invocation)
                worklist += [(each, writer) for each in _values_read(self._signatures, writer)]
                yield writer

    def _find_writer(
        self, value: Hashable, choose: Callable[[Iterable[Part]], Part | None]
    ) -> tuple[Part | None, Sequence[str]]:
        """Return a writer of `value`, or else an append of its end together with the rest of the value."""
        writer = choose(self._by_value.get(value, ()))
        if writer is None and isinstance(value, str) and (append := choose(self._appends_ending(value))) is not None:
            return append, [value.removesuffix(str(append.operation.argument))] if append.operation.argument else []
        return writer, ()

    def _appends_ending(self, value: str) -> list[Part]:
        candidates = (part for size in self._lengths for part in self._by_value.get(value[-size:], ()))
        return [part for part in candidates if part.operation.action in self._appends]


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


def _values_read(signatures: SignatureTable, part: Part) -> list[Hashable]:
    signature: Any = signatures[part.signature]
    if isinstance(signature.result, Missing):
        return []
    return [*dict.fromkeys(map(identity, shown_by(signatures.model, signature.call, signature.result)))]


def _nearness(part: Part, prefix: Prefix) -> tuple[int, int]:
    if prefix.includes(part):
        return 2, part.operation.began
    return (1, part.operation.began) if part.began_by(prefix.position) else (0, -part.operation.began)
