"""Rules that refute a `versioned-register` history from two or three operations, in O(n log n) time.

Order repair sees only values, and a search through many indeterminate writes may not end. The counterexamples of both
are also long if each write returns the previous value, because they include the whole chain of writes.
"""

from __future__ import annotations

from bisect import bisect_right
from collections.abc import Iterator, Sequence
from itertools import accumulate
from typing import Any, NamedTuple

from ...histories.event import Kind, Missing, Operation
from ...histories.history import History
from ...histories.values import Map, Value, identity, same
from ...specs.objects.versioned.bindings import shown_version, written_value
from ...specs.objects.versioned.results import result_fields
from ...specs.objects.versioned_register import Numbering
from .violation import name_key, quote


class _Shown(NamedTuple):
    operation: Operation
    version: Any
    value: Value | Missing


class Conflict(NamedTuple):
    """A violation: its kind, a sentence that states it, and its operations."""

    kind: str
    statement: str
    operations: tuple[Operation, ...]


def find_conflicts(history: History, numbering: Numbering, *, starts_absent: bool) -> Iterator[Conflict]:
    """Yield violations. `starts_absent` means that no key has an initial value."""
    by_key: dict[Any, list[Operation]] = {}
    for each in history.operations:
        if each.outcome is not Kind.FAIL:
            by_key.setdefault(identity(each.key), []).append(each)
    for operations in by_key.values():
        yield from _replaced_values(operations, starts_absent=starts_absent)
        if all(each.action != "delete" for each in operations):  # after a delete, a version may come back
            results = [_Shown(each, *shown_version(each)) for each in operations if each.outcome is Kind.OK]
            versioned = [each for each in results if each.version is not None]
            yield from _shared_versions(versioned, numbering)
            if numbering != "opaque":
                yield from _shared_conditions(results)
                yield from _falling_versions([each for each in versioned if type(each.version) is int])
            if numbering == "counter" and starts_absent:
                yield from _unreachable_versions(versioned, sum(each.action == "put" for each in operations))


def _replaced_values(operations: Sequence[Operation], *, starts_absent: bool) -> Iterator[Conflict]:
    """A value that only one put wrote is replaced once, and cannot be seen after that."""
    fields = {
        each.invocation: result_fields(each.action, each.result)
        for each in operations
        if not isinstance(each.result, Missing)
    }
    writes = [
        each
        for each in operations
        if each.action != "get" and fields.get(each.invocation, {}).get("succeeded") is not False
    ]
    writers: dict[Any, list[Operation]] = {}
    for each in writes:
        if each.action == "put":
            writers.setdefault(identity(written_value(each)), []).append(each)
    completed = [each for each in writes if not each.is_pending]
    first_to_end = list(accumulate(reversed(completed), _first_to_end))[::-1]
    replaced_by: dict[Any, Operation] = {}
    for each in operations:
        value = fields.get(each.invocation, {}).get("value" if each.action == "get" else "previous")
        if value is None or len(writers.get(identity(value), ())) != 1:
            continue
        (writer,), subject = writers[identity(value)], f"the value {quote(value)} of {name_key(each.key)}"
        later = (
            len(completed) if writer.ended is None else bisect_right(completed, writer.ended, key=lambda one: one.began)
        )
        if later < len(completed) and (other := first_to_end[later]).precedes(each):
            statement = f"after a {other.action} had replaced {subject}, a {each.action} still returned it."
            yield Conflict("stale-read", statement, (writer, other, each))
        is_write = each.action != "get" and fields[each.invocation].get("succeeded") is not False
        if is_write and starts_absent and (other := replaced_by.setdefault(identity(value), each)) is not each:
            statement = f"two writes both replaced {subject}, which was written only once."
            yield Conflict("lost-update", statement, (writer, other, each))


def _first_to_end(one: Operation, other: Operation) -> Operation:
    return one if (one.ended or 0) <= (other.ended or 0) else other


def _shared_versions(results: Sequence[_Shown], numbering: Numbering) -> Iterator[Conflict]:
    """A version stands for one value, and a number also for one put."""
    first: dict[Any, _Shown] = {}
    for each in sorted(results, key=lambda each: each.operation.action != "put"):
        is_put = each.operation.action == "put"
        if (numbering == "clock" and not is_put) or isinstance(each.value, Missing):
            continue
        other = first.setdefault(identity(each.version), each)
        if other is not each and (not same(other.value, each.value) or (is_put and numbering != "opaque")):
            version = f"version {quote(each.version)} of {name_key(each.operation.key)}"
            statement = (
                f"two puts both created {version}."
                if is_put
                else f"{version} has the value {quote(other.value)}, but a get returned it with {quote(each.value)}."
            )
            yield Conflict("duplicate-version", statement, (other.operation, each.operation))


def _unreachable_versions(results: Sequence[_Shown], puts: int) -> Iterator[Conflict]:
    """A version that counts the puts of a key cannot exceed their number."""
    for each, version, _ in results:
        if type(version) is int and not 0 <= version <= puts:
            statement = (
                f"a {each.action} returned version {version} of {name_key(each.key)}, but versions count the puts, "
                f"and at most {puts:,} can have taken effect."
            )
            yield Conflict("not-linearizable", statement, (each,))


def _shared_conditions(results: Sequence[_Shown]) -> Iterator[Conflict]:
    """Only one put can replace a version."""
    first: dict[Any, Operation] = {}
    for each, _, value in results:
        if each.action == "put" and not isinstance(value, Missing) and isinstance(each.argument, Map):
            required = each.argument.get("if_version")
            if required is not None and (other := first.setdefault(identity(required), each)) is not each:
                statement = (
                    f"two puts both required version {quote(required)} of {name_key(each.key)}, and both succeeded. "
                    "The first to take effect changed the version."
                )
                yield Conflict("lost-update", statement, (other, each))


def _falling_versions(results: Sequence[_Shown]) -> Iterator[Conflict]:
    """An operation returns at least each version that was returned before it began, and a put returns a higher one."""
    by_end, position = sorted(results, key=lambda each: each.operation.ended or 0), 0
    highest: _Shown | None = None
    for each in results:
        while position < len(by_end) and (earlier := by_end[position]).operation.precedes(each.operation):
            highest = earlier if highest is None or earlier.version > highest.version else highest
            position += 1
        is_put = each.operation.action == "put"
        if highest is not None and each.version - is_put < highest.version:
            statement = (
                f"after a {highest.operation.action} of {name_key(each.operation.key)} returned version "
                f"{highest.version}, a {each.operation.action} must return {'a higher one' if is_put else 'at least that'}; "
                f"it returned {each.version}."
            )
            yield Conflict("stale-revision", statement, (highest.operation, each.operation))
