"""A violation in a versioned history, and its explanation."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any, Final, NamedTuple

from ...histories.event import Operation
from ...histories.history import History
from ...histories.values import to_json
from ..operation_table import format_operation_table
from ..verdict import Anomaly
from .operations import StoreOperation

QUOTE_CHARACTERS_MAX: Final = 160


class Violation(NamedTuple):
    """A violation.

    Attributes:
        kind: The kind of anomaly.
        statement: What is wrong, in complete sentences.
        operations: The operations that show it. None stands for one that is unknown, and is left out.
    """

    kind: str
    statement: str
    operations: tuple[StoreOperation | None, ...]


def quote(value: Any) -> str:
    """Return a value as JSON, shortened if it is long."""
    text = to_json(value)
    return text if len(text) <= QUOTE_CHARACTERS_MAX else f"{text[:QUOTE_CHARACTERS_MAX]}..."


def name_key(key: Any) -> str:
    """Return `key "x"`, or `the key` in a history without keys."""
    return "the key" if key is None else f"key {quote(key)}"


def name_operation(each: StoreOperation) -> str:
    """Return a phrase such as `the put of process 3`."""
    return f"the {each.request.action} of process {each.operation.process}"


def describe_fields(fields: Mapping[str, Any]) -> str:
    """Describe the properties of a key, as in `value "a" and mod_revision 7`."""
    if fields.get("mod_revision") == 0 or fields.get("version") == 0:
        return "no value"
    return " and ".join(f"{name} {quote(value)}" for name, value in fields.items())


def sentence(text: str) -> str:
    """Return the text with a capital first letter."""
    return text[:1].upper() + text[1:]


def operations_of(violation: Violation) -> list[Operation]:
    """Return the distinct operations of a violation, in invocation order."""
    distinct = {each.operation.invocation: each.operation for each in violation.operations if each is not None}
    return sorted(distinct.values(), key=lambda each: each.began)


def to_anomaly(violation: Violation, history: History, part: History | None) -> Anomaly:
    """Return the anomaly. `part` is the counterexample, if it is refuted by itself."""
    operations = operations_of(violation)
    table = format_operation_table(operations, history)
    return Anomaly(violation.kind, (sentence(violation.statement), *table), tuple(operations), part)
