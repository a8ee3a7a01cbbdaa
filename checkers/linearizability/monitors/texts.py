"""Linearizability monitor for strings: `put` replaces the string, `append` adds a part and `get` returns it all.

Splits each result into its parts and runs the monitor for lists (`appends`).

Precondition: no part is empty or a prefix of another.
"""

from __future__ import annotations

from typing import Final

from . import appends, chains
from .operations import Deed, Told

METHOD: Final = appends.METHOD
RULE: Final = "a get must return the last put and all appends since, and all gets must agree on the order"
ADDS_UP: Final = True
DEEDS: Final = {
    "put": Deed(chains.PUT, Told.PART),
    "append": Deed(chains.APPEND, Told.PART),
    "get": Deed(chains.GET, answer=Told.TEXT),
}
decide = appends.decide
