"""Lists that grow at their end: `append` adds an element, `get` answers all."""

from __future__ import annotations

from typing import Final

from . import chains, namesakes
from .operations import Core, Deed, Linearization, Operations, Told

METHOD: Final = "the elements that were seen"
RULE: Final = "a read shows all that was appended before it, once, and in one order for everybody"
ADDS_UP: Final = True
DEEDS: Final = {
    "append": Deed(chains.APPEND, Told.VALUE),
    "get": Deed(chains.GET, answer=Told.LIST),
}


def decide(operations: Operations) -> Linearization | Core | None:
    """In time linear in the operations and the elements of the answers."""
    found = chains.decide(operations)
    return namesakes.decide(operations) if found is None else found
