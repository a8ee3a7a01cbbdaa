"""Results that are objects and report the outcome themselves, as Rust's `{"Ok": 3}` and `{"Err": "Timeout"}` do."""

from __future__ import annotations

from collections.abc import Container, Iterable, Iterator, Mapping
from typing import Any

from ..field_names import signal_role
from .decision import Signal
from .words import meaning_of, means_no_error, word_of


def unwrap_ok(result: Any) -> Any:
    """Return the content of `{"Ok": content}`, or else `result`. A boolean may be Go's flag, so it is not unwrapped."""
    is_wrapped = isinstance(result, Mapping) and result.keys() == {"Ok"} and not isinstance(result["Ok"], bool)
    return result["Ok"] if is_wrapped else result


def nested_failure(result: Mapping[str, Any], stored_fields: Container[Any]) -> Signal | None:
    """Return the field of a result that reports a failure, or None. `stored_fields` occur in written values."""
    fields = {name: value for name, value in result.items() if name not in stored_fields and not means_no_error(value)}
    for name, value in fields.items():
        if signal_role(name) == "error" and meaning_of(word_of(value)) != "ok":
            return Signal("error", name, value)
    for name, value in fields.items():
        is_status = signal_role(name) == "status" or name.lower() == "type"
        if is_status and meaning_of(word_of(value)) not in {None, "ok"}:
            return Signal("status", name, value)
        if signal_role(name) == "unknown" and value is True:
            return Signal("unknown", name, value)
    return None


def written_field_names(arguments: Iterable[Any]) -> Iterator[str]:
    """Yield the field names of the objects in these arguments, at any depth."""
    for each in arguments:
        if isinstance(each, Mapping):
            yield from each
            yield from written_field_names(each.values())
        elif isinstance(each, tuple):
            yield from written_field_names(each)
