"""Finding where a recorded history keeps its versions, conditions and previous values."""

from __future__ import annotations

from collections import Counter
from collections.abc import Collection, Iterator, Mapping, Sequence
from math import inf
from typing import Any, Final, NamedTuple

import msgspec

from ...histories.event import Kind, Missing, Operation
from ...histories.field_names import UNLOGGED_VALUE
from ...histories.fields import extra_fields
from ...histories.history import History
from ...histories.values import Map, Value, identity, normalize_numbers, same
from ..consistency import actions_of
from . import vocabulary as words
from .vocabulary import plain_name

_GO_ZEROS: Final = ("", 0)


class Record(NamedTuple):
    """An operation with its standard action, and the extra fields of its invocation and of its completion."""

    operation: Operation
    action: str
    sent: Mapping[str, Value]
    received: Mapping[str, Value]

    def field(self, name: str) -> Value:
        """Return a field of the invocation, or else of the completion, or None if it is missing or empty."""
        value = self.sent.get(name, None if plain_name(name) in words.TOKENS else self.received.get(name))
        return None if value == "" else value


class Layout(msgspec.Struct, frozen=True, kw_only=True):
    """The meaning of the fields and results of a history. Fields have their names in the coverage; "" means none.

    Attributes:
        version: The field of a completion that holds a version, a revision or a tag.
        match: The field that holds the version that a request requires.
        mismatch: The field that holds the version that a request rules out, as If-None-Match does.
        is_opaque: Whether versions can only be compared for equality.
        is_lab: Whether the history is of the key-value server of MIT 6.5840.
        zero_is_version: Whether a present key can have version 0. Otherwise a returned 0 is an unused field.
        returns_previous: Whether a put returns the previous value.
        delete_returns_previous: Whether a delete does.
        lacks_values: Whether the values of the writes are not logged.
        absent: The value that stands for an absent key, besides null.
    """

    version: str = ""
    match: str = ""
    mismatch: str = ""
    is_opaque: bool = False
    is_lab: bool = False
    zero_is_version: bool = False
    returns_previous: bool = False
    delete_returns_previous: bool = False
    lacks_values: bool = False
    absent: Value = None


def records_of(history: History) -> list[Record] | None:
    """Return the operations as records, or None if one is not a read, write or delete of a single key."""
    actions = {name: words.standard_action(name) for name in actions_of(history)}
    if None in actions.values() and any(each.result == "STORED" for each in history.operations):  # memcached
        actions |= {name: "put-if-absent" for name in actions if plain_name(name) == "add"}
    has_cas = "cas" in actions.values()
    extras, records = history.columns.extras, []
    for each in history.operations:
        if (action := actions.get(each.action, words.standard_action(each.action))) is None:
            return None
        if action in {"get", "delete"} and each.key is None and each.argument is not None:
            return None
        sent, received = (
            normalize_numbers(extras.get(-1 if index is None else index))
            for index in (each.invocation, each.completion)
        )
        request, response = dict(extra_fields(sent or Map())), dict(extra_fields(received or Map()))
        if action == "cas":
            _move_tokens(response, request)
        elif action == "get" or has_cas:
            _move_tokens(request, response)
        records.append(Record(each, action, request, response))
    return records


def _move_tokens(source: dict[str, Value], target: dict[str, Value]) -> None:
    """Move a table's one column for tokens to the request or the response, which the reader could not know."""
    for name in [name for name in source if "." not in name and plain_name(name) in words.TOKENS]:
        target.setdefault(name, source.pop(name))


def version_of(value: Value, *, is_opaque: bool = False) -> Value:
    """Return a version in a form that can be compared: an integer if it is one, or else text without quotes."""
    value = normalize_numbers(value, inf)  # a version may be a time in ns, which exceeds the usual limit
    if not isinstance(value, str | int) or isinstance(value, bool):
        return None
    text = str(value).removeprefix("W/").strip('"')
    is_number = text.removeprefix("-").isdecimal() and len(text) <= 20  # the digits of 64 bits
    return int(text) if is_number and not is_opaque else text or None


def find_layout(history: History, records: Sequence[Record]) -> Layout | None:
    """Return the layout, or None if plain `kv` can express the history, or if its versions or results are unclear."""
    written = {identity(each.operation.argument) for each in records if each.action not in {"get", "delete"}}
    initial = history.header.initial
    is_zero = any(same(initial, zero) and identity(zero) not in written for zero in _GO_ZEROS)
    absent = initial if is_zero and not isinstance(initial, Missing) else None
    if not _reads_resemble_writes(records, absent) or _has_unclear_answers(history, records, absent):
        return None
    layout = Layout(
        absent=absent,
        lacks_values=any(UNLOGGED_VALUE in each.sent for each in records),
        returns_previous=_returns_previous(records, absent),
        delete_returns_previous=_deletes_return_previous(records, written),
    )
    layout = _find_versions(history, records, layout)
    if any(_has_unclear_version(each, layout) for each in records):
        return None
    has_previous = (
        layout.returns_previous
        or layout.delete_returns_previous
        or any(each.action in {"swap", "put-if-absent"} for each in records)
    )
    has_unlogged = any(each.field(UNLOGGED_VALUE) for each in records)
    return layout if layout.version or layout.match or layout.mismatch or has_previous or has_unlogged else None


def _has_unclear_version(record: Record, layout: Layout) -> bool:
    """Return whether a request has a version that is not a condition. A read may ask for an old version."""
    if record.action == "get" and record.field(layout.match) and plain_name(layout.match) != "ifmatch":
        return True
    sent = record.sent.get(layout.version) if layout.version != layout.match else None
    return bool(sent) and record.operation.outcome is Kind.OK and sent != record.received.get(layout.version)


def _has_unclear_answers(history: History, records: Sequence[Record], absent: Value) -> bool:
    """Return whether the results of put-if-absent are no flags, and most are no values that it could have found."""
    answers = [each.operation for each in records if each.action == "put-if-absent"]
    shown = [each for each in answers if each.outcome is Kind.OK and not _is_flag(each.result, absent)]
    if all(each.result in (0, 1) for each in shown):
        return False
    starts = (history.header.initial, *history.header.initial_by_key.values())
    held = Counter(identity(each) for each in starts if not isinstance(each, Missing))
    held.update(identity(each.operation.argument) for each in records if each.action not in {"get", "delete"})
    return 2 * sum(held[identity(each.result)] > same(each.result, each.argument) for each in shown) < len(shown)


def _is_flag(result: Value | Missing, absent: Value) -> bool:
    """Return whether a result that is no number can only say if a conditional write took effect."""
    if isinstance(result, Missing | bool | None) or same(result, absent):
        return True
    return str(result).lower() in words.ACKNOWLEDGEMENTS or result in words.REFUSALS


def _deletes_return_previous(records: Sequence[Record], written: Collection[Any]) -> bool:
    """Return whether most results of deletes are values that were written, and they are not all counts or flags."""
    shown = [value for value in _results(records, "delete") if value is not None and value != ""]
    is_acknowledgement = all(value in {0, 1} or str(value).lower() in words.ACKNOWLEDGEMENTS for value in shown)
    is_echo = any(each.action == "delete" and each.operation.argument is not None for each in records)
    return not (is_acknowledgement or is_echo) and 2 * sum(identity(value) in written for value in shown) >= len(shown)


def _reads_resemble_writes(records: Sequence[Record], absent: Value) -> bool:
    """Return whether some value read has the type of a value written. Otherwise results may be wrapped or encoded."""
    written = {type(each.operation.argument) for each in records if each.action not in {"get", "delete"}}
    read = {type(value) for value in _results(records, "get") if value is not None and not same(value, absent)}
    return not read or not read.isdisjoint(written) or any(each.action == "cas" for each in records)


def _results(records: Sequence[Record], action: str) -> Iterator[Value]:
    for each in records:
        if each.action == action and each.operation.outcome is Kind.OK:
            yield None if isinstance(each.operation.result, Missing) else each.operation.result


def _returns_previous(records: Sequence[Record], absent: Value) -> bool:
    """Return whether most results of puts are values that another write sent to the same key.

    Acknowledgements such as 1 or "OK" may also be among the values written. They differ in that the first put of a key
    returns one too, where a previous value would be null.
    """
    writes = [each.operation for each in records if each.action in {"put", "swap", "put-if-absent"}]
    sent = Counter((identity(each.key), identity(each.argument)) for each in writes)
    puts = [each.operation for each in records if each.action == "put" and each.operation.outcome is Kind.OK]
    shown = [each for each in puts if not isinstance(each.result, Missing | None) and not same(each.result, absent)]
    previous = [
        each for each in shown if sent[identity(each.key), identity(each.result)] > same(each.result, each.argument)
    ]
    is_echo = all(same(each.result, each.argument) for each in shown)
    if is_echo or 2 * len(previous) < len(shown):
        return False
    distinct = {identity(each.result) for each in previous}
    return len(shown) < len(puts) or (len(distinct) > 1 and not any(isinstance(each.result, int) for each in shown))


def _find_versions(history: History, records: Sequence[Record], layout: Layout) -> Layout:
    sent = dict.fromkeys(name for each in records for name in each.sent)
    received = dict.fromkeys(name for each in records for name in each.received)
    mismatch = next((name for name in (*sent, *received) if plain_name(name) in words.MISMATCH_CONDITIONS), "")
    match = next((name for name in (*sent, *received) if plain_name(name) in words.MATCH_CONDITIONS), "") or next(
        (name for name in sent if plain_name(name) in words.VERSIONS and _is_condition(name, records)), ""
    )
    preferred = words.TAGS if mismatch or plain_name(match) in {"ifmatch", *words.TAGS} else ()
    by_name = {
        plain_name(name): name for name in received if any(version_of(each.received.get(name)) for each in records)
    }
    version = next((by_name[name] for name in (*preferred, *words.VERSIONS) if name in by_name), "")
    versions = [version_of(each.received.get(version)) for each in records if each.operation.outcome is Kind.OK]
    conditions = [version_of(each.field(name)) for each in records for name in (match, mismatch)]
    has_mismatch = any(words.MISMATCH_ERROR.search(str(each.operation.error)) for each in records)
    if not any(conditions) and not has_mismatch and not (version and 0 in conditions):
        match = mismatch = ""  # the fields are not in use
    is_tag = plain_name(version) in words.TAGS
    is_opaque = is_tag or any(isinstance(each, str) and each != "*" for each in (*versions, *conditions))
    if not (match or mismatch or is_tag) and (is_opaque or not _varies_with_values(records, version)):
        return layout
    names = {entry.name for entry in history.coverage} | {each.operation.error for each in records}
    is_lab_shape = (match, version or "response.Version") == ("request.Version", "response.Version") and not any(
        each.received.get(version) for each in records if each.action == "put"
    )
    return msgspec.structs.replace(
        layout,
        version=version,
        match=match,
        mismatch=mismatch,
        is_opaque=is_opaque,
        is_lab=is_lab_shape and not names.isdisjoint({"OK", *words.LAB_ERRORS}),
        zero_is_version=not is_opaque and _has_version_zero(records, version, layout.absent),
    )


def _is_condition(name: str, records: Sequence[Record]) -> bool:
    """Return whether a version that writes send is their condition, and not the version that they store."""
    writes = [each for each in records if each.action != "get" and each.sent.get(name)]
    if plain_name(name) in words.TOKENS:
        return bool(writes)
    answer = name.replace("request.", "response.")
    repeats = sum(each.operation.outcome is Kind.OK and each.sent[name] == each.received.get(answer) for each in writes)
    return 2 * repeats <= len(writes) and (name.startswith("request.") or len({each.sent[name] for each in writes}) > 1)


def _varies_with_values(records: Sequence[Record], name: str) -> bool:
    """Return whether a field has about as many values as the keys do. The version of a server or a schema has not."""
    versions, values = set(), set()
    for operation, action, _, received in records:
        if operation.outcome is Kind.OK and (version := version_of(received.get(name))) is not None:
            versions.add((identity(operation.key), version))
            values.add((identity(operation.key), identity(operation.result if action == "get" else operation.argument)))
    return len({version for _, version in versions}) > 1 and 2 * len(versions) > len(values)


def _has_version_zero(records: Sequence[Record], name: str, absent: Value) -> bool:
    """Return whether versions start at 0, as in ZooKeeper: a write returned 0, others did not, and no read disagrees."""
    ok = [each for each in records if each.operation.outcome is Kind.OK]
    put = [each for each in ok if each.action not in {"get", "delete"}]
    present = [each for each in ok if each.action == "get" and each.operation.result not in (None, absent)]
    by_puts, by_reads = ({version_of(each.received.get(name)) for each in group} - {None} for group in (put, present))
    return (0 in by_puts and len(by_puts) > 1) or (0 in by_reads and len(by_reads) > 1 and by_puts <= {0})
