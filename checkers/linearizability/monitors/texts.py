"""Linearizability monitor for strings: `put` replaces the string, `append` adds a part and `get` returns it all.

Splits each result into its parts and runs the monitor for lists (`appends`).

Precondition: no part is empty or a prefix of another.
"""

from __future__ import annotations

from typing import Final

from . import appends, chains
from .operations import Encoding, OpKind

METHOD: Final = appends.METHOD
RULE: Final = "a get must return the last put and all appends since, and all gets must agree on the order"
IS_CUMULATIVE: Final = True
OP_KINDS: Final = {
    "put": OpKind(chains.PUT, Encoding.PART),
    "append": OpKind(chains.APPEND, Encoding.PART),
    "get": OpKind(chains.GET, result=Encoding.TEXT),
}
decide = appends.decide
