"""Strings that grow at their end: `put` replaces all, `append` adds a part, `get` answers with the whole string.

Parts are told from each other where none begins with another one.
"""

from __future__ import annotations

from typing import Final

from . import appends, chains
from .operations import Deed, Told

METHOD: Final = appends.METHOD
RULE: Final = "a get shows the last put and all that was appended since, in one order for everybody"
ADDS_UP: Final = True
DEEDS: Final = {
    "put": Deed(chains.PUT, Told.PART),
    "append": Deed(chains.APPEND, Told.PART),
    "get": Deed(chains.GET, answer=Told.TEXT),
}
decide = appends.decide
