"""The values that the versions in a history of `versioned-register` stand for."""

from __future__ import annotations

from collections import Counter
from typing import Any, NamedTuple

from ....histories.event import MISSING, Kind, Missing, Operation
from ....histories.history import History
from ....histories.values import Map, Value, identity
from .results import result_fields


class Bindings(NamedTuple):
    """The value of each version, for the keys that are never deleted. After a delete, a version may come back.

    Attributes:
        values: The value that the first result with a version showed, by key and version.
        writes: The number of puts that may have taken effect, by key and value.
        has_tags: Whether some version is not an integer.
        has_revealing_writes: Whether a completed write has a condition or a result.
    """

    values: dict[tuple[Any, Any], Value]
    writes: Counter[tuple[Any, Any]]
    has_tags: bool
    has_revealing_writes: bool

    def value(self, key: Value, version: Value, *, exclusively: bool = False) -> Value | Missing:
        """Return the value of a version, or MISSING. With `exclusively`, the value must have no other version."""
        value = self.values.get((identity(key), identity(version)), MISSING)
        return MISSING if exclusively and self.writes[identity(key), identity(value)] != 1 else value


def shown_version(operation: Operation) -> tuple[Value, Value | Missing]:
    """Return the version that an operation returned, or None, and the value that it goes with, or MISSING."""
    fields = result_fields(operation.action, None if isinstance(operation.result, Missing) else operation.result)
    if operation.action == "delete" or fields.get("succeeded") is False:
        return None, MISSING
    if operation.action == "put":
        return fields.get("version"), written_value(operation)
    is_absent = fields.get("value", MISSING) is None
    return None if is_absent else fields.get("version"), fields.get("value", MISSING)


def _deleted_keys(history: History) -> set[Any]:
    """Return the identities of the keys that may have been deleted."""
    return {
        identity(each.key) for each in history.operations if each.action == "delete" and each.outcome is not Kind.FAIL
    }


def find_bindings(history: History, *, versions_of_reads: bool) -> Bindings:
    """Return the bindings. Without `versions_of_reads`, only the versions that puts return stand for a value."""
    values, writes, has_tags = dict[tuple[Any, Any], Value](), Counter[tuple[Any, Any]](), False
    deleted = _deleted_keys(history)
    for each in history.operations:
        key, (version, value) = identity(each.key), shown_version(each)
        required = each.argument if isinstance(each.argument, Map) else {}
        versions = (version, required.get("if_version"), required.get("unless_version"))
        has_tags = has_tags or not all(isinstance(version, int | None) for version in versions)
        if each.action == "put" and each.outcome is not Kind.FAIL:
            writes[key, identity(written_value(each))] += 1
        is_bound = version is not None and key not in deleted and (versions_of_reads or each.action == "put")
        if is_bound and not isinstance(value, Missing) and version != 0:
            values.setdefault((key, identity(version)), value)
    return Bindings(values, writes, has_tags, any(map(_is_revealing_write, history.operations)))


def _is_revealing_write(operation: Operation) -> bool:
    is_conditional = isinstance(operation.argument, Map) and bool(operation.argument.keys() - {"value"})
    has_result = isinstance(operation.result, Map) and bool(operation.result) and operation.result != operation.argument
    return operation.action != "get" and operation.outcome is Kind.OK and (is_conditional or has_result)


def written_value(put: Operation) -> Value:
    """Return the value that a put stores."""
    return put.argument.get("value") if isinstance(put.argument, Map) else put.argument
