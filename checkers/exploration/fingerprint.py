"""64-bit state fingerprints, which save memory during model checking.

The probability of a collision among n states is n² / 2⁶⁵: one in 37 million for a million states.
"""

from __future__ import annotations

from collections.abc import Iterator
from typing import Any, Final

import msgspec

from ...histories.errors import UsageError
from ...specs.protocols.values import fields_of

fingerprint: Final = hash

MINUS_ONE: Final = msgspec.msgpack.encode(-1)


def check_fingerprintable(state: Any) -> bool:
    """Return True, or raise `UsageError` if the state contains -1, which Python hashes like -2."""
    if MINUS_ONE in _serialize(state) and any(part == -1 for part in _leaves(state)):
        raise UsageError("fingerprints cannot distinguish -1 from -2; use None in the protocol, or omit --fingerprints")
    return True


def _serialize(state: Any) -> bytes:
    """Serialize the state for a fast scan. If that fails, return bytes that force the slow scan."""
    try:
        return msgspec.msgpack.encode(state)
    except TypeError:
        return MINUS_ONE


def _leaves(value: Any) -> Iterator[Any]:
    record = fields_of(value)
    children = record.values() if record is not None else value if isinstance(value, tuple | frozenset) else None
    if children is None:
        yield value
    else:
        for part in children:
            yield from _leaves(part)
