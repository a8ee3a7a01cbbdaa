"""Keeps gob, which the nodes of a Go lab send and store in Base64, out of the text of recorded values."""

from __future__ import annotations

import re
from base64 import b64decode
from typing import Any, Final

ONE_BYTE_MAX: Final = 127
"""A larger unsigned integer starts with the negated number of its bytes."""
TYPE_ID: Final = re.compile(rb"[\x7f\xfe\xff]|[\x02-\x10]\x00")
"""The start of a message: the ID of a defined type, or that of a basic type and a zero."""


def unwrap_call(fields: dict[str, Any]) -> dict[str, Any]:
    """Return the fields of a message, with the arguments or the reply in place of the `payload` of labrpc."""
    match fields:
        case {"body": {"gob": encoded, "gob_types": _, **body}, **others}:
            value = body.get("value", encoded)
            return (value if isinstance(value, dict) else {"value": value}) | others
    return fields


def gob_size(text: str) -> int:
    """Return the number of bytes if a text is a sequence of whole gob messages in Base64, or else 0."""
    try:
        data = b64decode(text, validate=True)
    except ValueError:
        return 0
    end = 0
    while end < len(data):
        width = 0 if data[end] <= ONE_BYTE_MAX else 256 - data[end]
        start = end + 1 + width
        if not TYPE_ID.match(data, start):
            return 0
        end = start + (int.from_bytes(data[end + 1 : start]) if width else data[end])
    return end if end == len(data) else 0
