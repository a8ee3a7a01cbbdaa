"""Translation of recorded operations into the arguments and results of the versioned models."""

from __future__ import annotations

from collections import Counter
from collections.abc import Callable, Sequence
from typing import Any, Final, NamedTuple, TypeAlias

import msgspec
import numpy as np

from ...histories.columnar.columns import ABSENT, CODES, Table
from ...histories.coverage import CoverageEntry
from ...histories.event import MISSING, Kind, Missing
from ...histories.field_names import MAYBE, UNLOGGED_VALUE
from ...histories.history import History
from ...histories.values import Map, Value, freeze, same
from . import vocabulary as words
from .layout import Layout, Record, version_of

Fields: TypeAlias = dict[str, Any]

NOT_LOGGED: Final = "(not logged)"
"""The value of every put whose value is not in the file. Two of them may have written the same."""


class Translated(NamedTuple):
    """An operation in the form of `versioned-register`. `result` is None unless the outcome is OK."""

    action: str
    argument: Fields
    outcome: Kind
    result: Fields | None


class Translator:
    """Translates the records of one history. With `sent_in_version`, a write's version is its condition, not its result.

    Attributes:
        unclear: The number of results that have no meaning in the model, by action.
        refusals: The number of failures that became observations, by error.
    """

    def __init__(self, records: Sequence[Record], layout: Layout, *, sent_in_version: bool) -> None:
        self._records, self._layout, self._sent_in_version = records, layout, sent_in_version
        self.unclear: Counter[str] = Counter()
        self.refusals: Counter[str] = Counter()
        deleted = {each.operation.result for each in records if each.action == "delete"} - {
            MISSING,
            layout.absent,
            None,
        }
        self._counts_deletes = deleted >= {0, 1}
        self._has_null_values = any(each.action == "put" and each.operation.argument is None for each in records)
        self._reads_versions = any(each.action == "get" and each.received.get(layout.version) for each in records)
        answers = [each.operation.result for each in records if each.action == "put-if-absent"]
        self._absent_puts_acknowledge = any(map(_is_acknowledgement, answers)) and all(
            _is_acknowledgement(each) or each in (None, MISSING, "NOT_STORED") for each in answers
        )
        self._absent_puts_count = all(
            each.operation.result in (0, 1)
            for each in records
            if each.action == "put-if-absent" and each.operation.outcome is Kind.OK
        )

    def translate(self) -> list[Translated]:
        """Return all operations."""
        sent = self._sent_in_version
        return [self._translate(each, sent_in_version=sent and each.action != "get") for each in self._records]

    def entries(self) -> list[CoverageEntry]:
        """Return the coverage of the translation."""
        return [
            CoverageEntry(kind="value", name=name, treatment="unchecked", reason="its result is unclear", count=count)
            for name, count in self.unclear.items()
        ] + [
            CoverageEntry(kind="outcome", name=name, treatment="interpreted", reason=reason, count=count)
            for name, count in self.refusals.items()
            for reason in ["the request had no effect, and shows that its condition did not hold"]
        ]

    def _translate(self, record: Record, *, sent_in_version: bool) -> Translated:
        operation, layout = record.operation, self._layout
        action = record.action if record.action in {"get", "delete"} else "put"
        argument = self._conditions(record, layout.version if sent_in_version else layout.match)
        if record.action == "put-if-absent":
            argument["if_exists"] = False
        if record.action == "cas" and not argument and isinstance(pair := operation.argument, tuple) and len(pair) == 2:
            argument |= {"if_value": self._value(pair[0]), "value": pair[1]}
        elif action == "put":
            argument["value"] = NOT_LOGGED if record.field(UNLOGGED_VALUE) else operation.argument
        if operation.outcome is not Kind.OK:
            result = self._refusal(record, argument)
            return Translated(action, argument, operation.outcome if result is None else Kind.OK, result)
        result = self._result(record, is_conditional=bool(argument.keys() - {"value"}))
        version = (
            None if sent_in_version else version_of(record.received.get(layout.version), is_opaque=layout.is_opaque)
        )
        is_recorded = version is not None and (version != 0 or layout.zero_is_version)
        if action == "get" and result["value"] is None:
            result = self._empty_read(record, has_version=is_recorded)
        if is_recorded and result.get("succeeded", True) and not (version == 0 and result.get("value", 0) is None):
            result["version"] = version
        return Translated(action, argument, Kind.OK, result)

    def _empty_read(self, record: Record, *, has_version: bool) -> Fields:
        """Return what a read without a value shows: that the key is absent, that it is present, or nothing."""
        mark = record.field(UNLOGGED_VALUE)
        if mark == MAYBE and (not self._reads_versions or words.plain_name(self._layout.version) in words.REVISIONS):
            self.unclear[record.operation.action] += 1
            return {"succeeded": True}
        is_null = has_version and self._has_null_values and not self._layout.lacks_values
        return {"exists": True} if mark is True or (mark and has_version) or is_null else {"value": None}

    def _conditions(self, record: Record, match: str) -> Fields:
        layout, conditions = self._layout, Fields()
        if record.action == "get" and words.plain_name(match) != "ifmatch":
            match = ""  # a read's request has the field only because Go writes zero values
        for field, name, exists in ((match, "if_version", True), (layout.mismatch, "unless_version", False)):
            version = version_of(record.field(field), is_opaque=layout.is_opaque)
            if version == "*":
                conditions["if_exists"] = exists
            elif version in {0, "0"} and record.action == "delete" and field.startswith("request."):
                continue
            elif version == "0" and exists and words.plain_name(layout.version) not in words.TAGS:
                conditions["if_exists"] = False
            elif version is not None and not (isinstance(version, int) and version < 0):  # -1 means any version
                conditions[name] = version
        if layout.zero_is_version and conditions.get("if_version") == 0:
            del conditions["if_version"]  # it may mean version 0 or an absent key
            self.unclear[match] += 1
        return conditions

    def _refusal(self, record: Record, argument: Fields) -> Fields | None:
        """Return what a failure shows about the key, or None if it shows nothing."""
        error, is_conditional = str(record.operation.error), bool(argument.keys() - {"value"})
        is_failure = record.operation.outcome is Kind.FAIL
        result: Fields | None = None
        if is_failure and is_conditional and words.MISMATCH_ERROR.search(error):
            result = {"succeeded": False}
        elif record.action == "get" and is_conditional and words.NOT_MODIFIED_ERROR.search(error):
            result = {"succeeded": False} if record.operation.ended is not None else None
        elif is_failure and words.ABSENCE_ERROR.search(error):
            if argument.get("if_version") or argument.get("if_exists"):
                result = {"succeeded": False, "exists": False}
            elif record.action == "delete" and not is_conditional:
                result = {"deleted": 0}
        self.refusals.update([error] * (result is not None))
        return result

    def _result(self, record: Record, *, is_conditional: bool) -> Fields:
        operation, action = record.operation, record.action
        value = None if isinstance(operation.result, Missing) else self._value(operation.result)
        if action == "get":
            return {"value": value}
        if is_conditional and value in words.REFUSALS:
            return {"succeeded": False} | ({} if value == "NOT_STORED" else {"exists": value == "EXISTS"})
        if action == "delete" and value in ("DELETED", "NOT_FOUND"):
            return {"deleted": int(value == "DELETED")}
        if action == "put-if-absent" and (self._absent_puts_count or self._absent_puts_acknowledge):
            value = bool(value)
        is_flag = isinstance(value, bool)
        if action == "swap" or (action == "put" and self._layout.returns_previous):
            return {"previous": value}
        if action == "put-if-absent" and not is_flag:
            return {"succeeded": value is None, "previous": value}
        if action == "delete" and self._layout.delete_returns_previous:
            return {"previous": value}
        if action == "delete" and value in {0, 1}:
            may_be_unused = self._layout.match.startswith("request.") and not self._counts_deletes  # Go's zero value
            if is_conditional and not value and not may_be_unused:
                return {"succeeded": False}
            return {"deleted": int(bool(value))} if self._counts_deletes else {}
        if is_flag and (action != "put" or self._layout.match or self._layout.mismatch):
            return {} if value else {"succeeded": False}
        if not (value is None or value is True or _is_acknowledgement(value) or same(value, operation.argument)):
            self.unclear[operation.action] += 1
        return {}

    def _value(self, value: Value) -> Value:
        return None if same(value, self._layout.absent) else value


def _is_acknowledgement(result: Value | Missing) -> bool:
    return isinstance(result, str) and result.lower() in words.ACKNOWLEDGEMENTS


def register_form(each: Translated) -> tuple[Value, Value]:
    """Return the argument and the result for `versioned-register`, each without an object where that is unambiguous."""
    return _bare(each.argument), _bare(each.result or {})


def _bare(fields: Fields) -> Value:
    if fields.keys() == {"value"} and not isinstance(fields["value"], Map):
        return freeze(fields["value"])
    return Map(fields) if fields else None


def has_store_form(each: Translated) -> bool:
    """Return whether `versioned-kv` can express the operation."""
    if each.action == "get" and each.argument:
        return False
    return not ("unless_version" in each.argument or each.argument.get("if_exists") or "exists" in (each.result or ()))


def store_form(each: Translated, *, read_field: str) -> tuple[Value, Value]:
    """Return the argument and the result for `versioned-kv`. The version that a read returns becomes `read_field`."""
    names = {"if_version": "mod_revision", "if_exists": "version", "if_value": "value"}
    conditions = {names[name]: value for name, value in each.argument.items() if name in names}
    conditions |= {"version": 0} if "version" in conditions else {}
    argument = {name: value for name, value in each.argument.items() if name == "value"}
    result = {name: value for name, value in (each.result or {}).items() if name != "version"}
    if each.result and "version" in each.result:
        result[read_field if each.action == "get" else "revision"] = each.result["version"]
    return _bare(argument | ({"if": Map(conditions)} if conditions else {})), _bare(result)


def rewrite(
    history: History, operations: Sequence[Translated], form: Callable[[Translated], tuple[Value, Value]], model: str
) -> History:
    """Return the history with the translated operations. Events keep their indices and lines."""
    columns, pairing, table = history.columns, history.pairing, Table()
    table.codes(columns.values)
    forms = [form(each) for each in operations]
    actions = tuple(dict.fromkeys((*columns.actions, "get", "put", "delete")))
    action, kind, value = columns.action.copy(), columns.kind.copy(), columns.value.copy()
    action_codes = np.array([actions.index(each.action) for each in operations], dtype=action.dtype)
    results = [
        result if each.outcome is Kind.OK else MISSING for each, (_, result) in zip(operations, forms, strict=True)
    ]
    has_end = pairing.completion != ABSENT
    ends = pairing.completion[has_end]
    action[pairing.invocation], action[ends] = action_codes, action_codes[has_end]
    value[pairing.invocation] = table.codes([MISSING if argument is None else argument for argument, _ in forms])
    value[ends] = table.codes(results)[has_end]
    kind[ends] = np.array([CODES[each.outcome] for each in operations], dtype=kind.dtype)[has_end]
    return history.replace(
        columns=msgspec.structs.replace(
            columns, actions=actions, action=action, kind=kind, value=value, values=tuple(table.values)
        ),
        header=msgspec.structs.replace(history.header, model=model),
    )
