"""The holder of a lock at the time of a violation, determined by counting the acquires and releases of the whole history."""

from __future__ import annotations

from collections.abc import Hashable, Iterator, Sequence
from math import inf
from typing import NamedTuple

from ....histories.event import Kind
from ....histories.values import identity
from ....specs.model import is_shipped
from ....specs.objects.mutex import Mutex, OwnedMutex
from ..prepare import SignatureTable
from .prefix import Part
from .shrink import Counterexample


class Holding(NamedTuple):
    """The evidence that a lock was held when the last operation of a counterexample completed.

    Attributes:
        since: The acquire since which a process has held it, or None if several processes may be the holder.
        acquires: The number of other acquires that had succeeded by then.
        releases: The number of other releases that had been invoked and may have succeeded.
    """

    since: Part | None
    acquires: int
    releases: int


def find_holding(example: Counterexample, signatures: SignatureTable) -> Holding | None:
    """Return the evidence that the lock was held, or None if it may have been free or the model is not a built-in lock."""
    lock, last, prefix = signatures.model, example.last.operation, example.prefix
    if not isinstance(lock, Mutex) or not is_shipped(lock) or lock.initial().times:
        return None
    parts = [
        part
        for part in example.parts
        if prefix.includes(part)
        and part.operation is not last
        and not signatures.pure[part.signature]
        and (
            part.operation.action == "release" or (part.operation.outcome is Kind.OK and part.ended_by(prefix.position))
        )
    ]
    certain = _unreleased(parts, lock, signatures)
    since = max(certain, key=lambda part: (part.operation.process != last.process, part.operation.began), default=None)
    releases = sum(part.operation.action == "release" for part in parts)
    acquires = len(parts) - releases
    return Holding(since, acquires, releases) if since is not None or acquires > releases else None


def find_releases(example: Counterexample, signatures: SignatureTable) -> Iterator[Part]:
    """Yield the release that follows each listed acquire in its process, which would otherwise seem to hold the lock."""
    listed = {part.operation.invocation for part in example.selected}
    held: dict[Hashable, list[int]] = {}
    for part in example.parts:
        if example.prefix.includes(part) and not signatures.pure[part.signature]:
            acquires = held.setdefault(part.operation.process, [])
            if part.operation.action == "acquire":
                acquires.append(part.operation.invocation)
            elif acquires and acquires.pop() in listed:
                yield part


def _unreleased(parts: Sequence[Part], lock: Mutex, signatures: SignatureTable) -> list[Part]:
    """Return, for each holder, its outermost acquire that none of the releases can have undone."""
    held: dict[Hashable, list[Part]] = {}
    unmatched_until: dict[Hashable, float] = {}  # by owner; without owners, a release may free the lock of any process
    is_owned = isinstance(lock, OwnedMutex)
    for part in parts:
        operation = part.operation
        holder = identity(lock.who(signatures[part.signature].call) if is_owned else operation.process)
        owner = holder if is_owned else None
        acquires = held.setdefault(holder, [])
        if operation.action == "acquire":
            if operation.began > unmatched_until.get(owner, -1):
                acquires.append(part)
        elif acquires:
            acquires.pop()
        else:
            if not is_owned:
                held.clear()
            ended = inf if operation.ended is None else operation.ended
            unmatched_until[owner] = max(unmatched_until.get(owner, -1), ended)
    return [acquires[0] for acquires in held.values() if acquires]
