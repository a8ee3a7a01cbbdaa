"""Linearizability monitor for append-only lists: `append` adds an element and `get` returns the whole list.

Runs `chains` if all elements are unique, and `duplicate_appends` otherwise.

Cost: nearly linear in the number of operations plus the total length of the results.
"""

from __future__ import annotations

from typing import Final

from . import chains, duplicate_appends
from .operations import Core, Encoding, Linearization, Operations, OpKind

METHOD: Final = "matching observed elements with appends"
RULE: Final = "a read must contain each earlier append exactly once, and all reads must agree on the order"
IS_CUMULATIVE: Final = True
OP_KINDS: Final = {
    "append": OpKind(chains.APPEND, Encoding.VALUE),
    "get": OpKind(chains.GET, result=Encoding.LIST),
}


def decide(operations: Operations) -> Linearization | Core | None:
    result = chains.decide(operations)
    return duplicate_appends.decide(operations) if result is None else result
