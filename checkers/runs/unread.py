"""Finds the final reads that never succeeded. They may hide a lost write, so such a run must not be upheld."""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence

from ...histories.event import Kind, Operation
from ...histories.values import identity


def find_unread(final: Sequence[Operation]) -> list[Operation]:
    """Return the operations for which no attempt with the same action, key and argument succeeded."""
    succeeded = {call_of(each) for each in final if each.outcome is Kind.OK}
    return [each for each in final if call_of(each) not in succeeded]


def describe_unread(unread: Sequence[Operation]) -> str:
    """Return a phrase about these operations, with their most common error."""
    error = Counter(str(each.error or "timeout") for each in unread).most_common(1)[0][0]
    return f"a final {unread[0].action} succeeded on no node ({error})"


def call_of(operation: Operation) -> object:
    """Return a hashable form of the action, key and argument."""
    return identity((operation.action, operation.key, operation.argument))
