"""The catalog's data types and its read request."""

from __future__ import annotations

from typing import Final, TypeAlias

from ...node import Request, Value

Product: TypeAlias = tuple[str, int, int]
"""Name, price in cents, stock."""

ProductRow: TypeAlias = tuple[Value, str, int, int]
"""A product preceded by its ID."""

NOT_FOUND: Final = "not found"
"""The result of updating or removing a product that does not exist."""


class Consult(Request, frozen=True):
    """A read request, which any node may serve.

    Attributes:
        action: `get`, whose `key` is a product ID, or `search`, whose `key` is a word.
        max_staleness_ns: The result must reflect all writes acknowledged at least this long ago. None means no bound.
    """

    action: str
    key: Value
    max_staleness_ns: int | None = None
