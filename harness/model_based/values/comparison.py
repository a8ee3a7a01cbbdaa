"""Comparison of the state that a driver reports with the state of the specification.

The expected value decides how the reported one is read. Nothing is read leniently that could hide a different value:
`True` is not `1`, a set has no duplicates, and a record has exactly the expected fields.
"""

from __future__ import annotations

import json
from collections import defaultdict
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from collections.abc import Set as AbstractSet
from enum import Enum
from numbers import Number
from typing import Any, NamedTuple

from ....histories.errors import UsageError, no_such
from ....specs.protocols.values import fields_of
from .parts import Parts, Place
from .same_form import is_plainly_equal
from .value_forms import BUILT_IN, NULL, TAG, VALUE, display, is_collection, is_variant, look_alikes, members_of

__all__ = ["Difference", "differences"]


class Difference(NamedTuple):
    """One place in which the reported state differs from the expected one.

    Attributes:
        path: The variable, followed by fields and indices, such as `nodes[0].term`.
        problem: What differs, such as `expected 2, got 1`.
    """

    path: str
    problem: str

    def __str__(self) -> str:
        return f"{self.path}: {self.problem}"


def differences(expected: Mapping[str, Any], reported: Mapping[str, Any], optional: Parts = ()) -> list[Difference]:
    """Return the differences in the variables that are reported. Other variables are not compared.

    The `optional` parts of variables may be missing too.

    Raises:
        UsageError: A reported variable is not in the specification, or a value is in a form that cannot be compared.
    """
    found: list[Difference] = []
    for name, value in reported.items():
        if name not in expected:
            error = no_such("variable", str(name), expected, of="the specification")
            raise UsageError(f"the driver reports {name!r}, but {error}")
        if not is_plainly_equal(expected[name], value):
            found += _compare(expected[name], value, Place("", optional).at(name))
    return found


def _compare(expected: Any, reported: Any, place: Place) -> Iterator[Difference]:
    if is_plainly_equal(expected, reported):
        return iter(())
    if type(expected) not in BUILT_IN and (record := fields_of(expected)) is not None:
        return _compare_record(expected, record, reported, place)
    if isinstance(expected, Mapping):
        return (_compare_variant if is_variant(expected) else _compare_map)(expected, reported, place)
    if isinstance(expected, tuple | list):
        return _compare_sequence(expected, reported, place)
    if isinstance(expected, AbstractSet):
        return _compare_set(expected, reported, place)
    return iter(()) if _is_same_scalar(expected, reported) else _unequal(expected, reported, place)


def _matches(expected: Any, reported: Any, place: Place) -> bool:
    return next(_compare(expected, reported, Place(place.path)), None) is None


def _unequal(expected: Any, reported: Any, place: Place) -> Iterator[Difference]:
    yield Difference(place.path, f"expected {display(expected)}, got {display(reported)}")


def _is_same_scalar(expected: Any, reported: Any) -> bool:
    if isinstance(expected, Enum) and isinstance(reported, Enum):  # equal numbers may be a coincidence of `auto()`
        return _is_name_of(expected, reported.name) or (
            isinstance(expected.value, str) and expected.value == reported.value
        )
    if isinstance(expected, Enum):
        return _is_name_of(expected, reported) or _is_same_scalar(expected.value, reported)
    if isinstance(reported, Enum):
        return _is_name_of(reported, expected) or _is_same_scalar(expected, reported.value)
    if isinstance(expected, bytes) and isinstance(reported, str):
        return expected.decode("latin-1") == reported
    if isinstance(expected, bool) is not isinstance(reported, bool):
        return False
    is_nan = isinstance(expected, float) and isinstance(reported, float) and repr(expected) == repr(reported)
    return is_nan or bool(expected == (None if reported is NULL else reported))


def _is_name_of(member: Enum, text: Any) -> bool:
    """Return whether `text` names `member`. Case and underscores only matter if they tell two members apart."""
    if not isinstance(text, str) or member.name is None:
        return False
    if text == member.name or text in type(member).__members__:
        return type(member)[text] is member
    return text.replace("_", "").casefold() == member.name.replace("_", "").casefold()


def _compare_record(expected: Any, record: Mapping[str, Any], reported: Any, place: Place) -> Iterator[Difference]:
    """Compare with a record that has a class. The reported value may name the class in a `tag`."""
    name, others = type(expected).__name__, look_alikes(type(expected))  # type: ignore[arg-type]  # classes can be hashed
    members = members_of(reported)
    if members is None:
        if isinstance(expected, tuple) and isinstance(reported, tuple | list):
            return _compare_sequence(tuple(expected), reported, place)
        return iter(()) if not record and _is_same_scalar(name, reported) else _unequal(expected, reported, place)
    tag = type(reported).__name__
    if TAG in members and TAG not in record:
        tag, members = members[TAG], {key: value for key, value in members.items() if key != TAG}
        if not _is_same_scalar(name, tag):
            return _unequal(expected, reported, place)
    elif tag in others:
        return _unequal(expected, reported, place)
    elif others and tag != name and TAG not in record and _has_fields(members, record, place):
        raise UsageError(
            f"the driver reports {display(reported)} in {place.path}, which could be {' or '.join(sorted((name, *others)))}; "
            f'add the name of the class, as in "{TAG}": "{name}"'
        )
    return _compare_entries(record, list(members.items()), place)


def _has_fields(members: Mapping[str, Any], record: Mapping[str, Any], place: Place) -> bool:
    missing = record.keys() - members.keys()
    return members.keys() <= record.keys() and all(place.at(name).is_optional for name in missing)


def _compare_variant(expected: Mapping[str, Any], reported: Any, place: Place) -> Iterator[Difference]:
    tag, value = expected[TAG], expected[VALUE]
    members = members_of(reported)
    if members is not None and members.keys() == expected.keys():
        if not _is_same_scalar(tag, members[TAG]):
            return _unequal(expected, reported, place)
        is_absent = _is_unit(value) and (members[VALUE] is None or members[VALUE] is NULL)
        return iter(()) if is_absent else _compare(value, members[VALUE], place.at(VALUE))
    if members is not None and list(members) == [tag]:  # as Rust's serde writes an enum
        return _compare(value, members[tag], place.at(VALUE))
    is_null = reported is None or reported is NULL
    if tag == "Some" and not is_null and not (members and TAG in members and not isinstance(value, Mapping)):
        return _compare(value, reported, Place(place.path, place.at(VALUE).optional))
    given = members[TAG] if members is not None and list(members) == [TAG] else reported
    if _is_unit(value) and (_is_same_scalar(tag, given) or (tag == "None" and is_null)):
        return iter(())
    return _unequal(expected, reported, place)


def _is_unit(value: Any) -> bool:
    """Return whether `value` is what a variant without a value holds."""
    return value is None or (isinstance(value, tuple | Mapping) and not value) or value in ({TAG: "UNIT"}, "U_OF_UNIT")


def _compare_map(expected: Mapping[Any, Any], reported: Any, place: Place) -> Iterator[Difference]:
    if (members := {} if reported is NULL else members_of(reported)) is not None:
        return _compare_entries(expected, list(members.items()), place)
    readings: list[list[tuple[Any, Any]]] = []
    if is_collection(reported):
        if all(isinstance(each, tuple | list) and len(each) == 2 for each in reported):
            readings.append([(key, value) for key, value in reported])
        if isinstance(reported, Sequence) and (first := _first_index(expected)) is not None:
            readings.append(list(enumerate(reported, first)))
    if not readings:
        return _unequal(expected, reported, place)
    closest = min((list(_compare_entries(expected, each, place)) for each in readings), key=len)
    return iter(closest)


def _first_index(keys: Collection[Any]) -> int | None:
    """Return the first key if the keys are the integers from 0 or from 1, and None otherwise."""
    if not keys or not all(type(key) is int for key in keys):
        return None
    first = min(keys)
    return first if first in {0, 1} and max(keys) - first + 1 == len(keys) else None


def _compare_entries(
    expected: Mapping[Any, Any], entries: Sequence[tuple[Any, Any]], place: Place
) -> Iterator[Difference]:
    def is_same_key(key: Any, given: Any) -> bool:
        return _matches(key, given, place) or (not isinstance(key, str) and _matches(key, _parse_key(given), place))

    keys, given_keys = list(expected), [key for key, _ in entries]
    is_same_order = keys == given_keys and all(type(key) is str for key in keys)
    partners, extra = (range(len(keys)), []) if is_same_order else _pair(keys, given_keys, is_same_key)
    for key, partner in zip(keys, partners, strict=True):
        if partner is not None:
            yield from _compare(expected[key], entries[partner][1], place.at(key))
        elif not place.at(key).is_optional:
            yield Difference(place.at(key).path, f"expected {display(expected[key])}, but it is missing")
    for key, value in (entries[index] for index in extra):
        is_duplicate = any(is_same_key(each, key) for each in keys)
        problem = "the key occurs more than once" if is_duplicate else f"not expected, got {display(value)}"
        yield Difference(place.at(key).path, problem)


def _parse_key(key: Any) -> Any:
    """Return the value for which the key of a JSON object stands, such as 1 for "1", or else the key."""
    try:
        return json.loads(key) if isinstance(key, str) else key
    except ValueError:
        return key


def _compare_sequence(expected: Sequence[Any], reported: Any, place: Place) -> Iterator[Difference]:
    """Compare with a sequence. It may be given as a map from 0 or 1, because TLC prints a function on 1..n as one."""
    items = [] if reported is NULL else reported
    if isinstance(reported, Mapping):
        by_index = {_parse_key(key): value for key, value in reported.items() if str(key).isdecimal()}
        if len(by_index) == len(reported) and (not reported or _first_index(by_index) is not None):
            items = [by_index[index] for index in sorted(by_index)]
    is_ordered = is_collection(items) and not isinstance(items, AbstractSet)
    if not is_ordered or len(items) != len(expected):
        yield from _unequal(expected, reported, place)
        return
    for index, (wanted, given) in enumerate(zip(expected, items, strict=True)):
        yield from _compare(wanted, given, place.at(index))


def _compare_set(expected: AbstractSet[Any], reported: Any, place: Place) -> Iterator[Difference]:
    if reported is not NULL and not is_collection(reported):
        yield from _unequal(expected, reported, place)
        return
    wanted, given = list(expected), [] if reported is NULL else list(reported)
    partners, extra = _pair(wanted, given, lambda one, other: _matches(one, other, place))
    problems = [
        f"{display(each)} is missing" for each, partner in zip(wanted, partners, strict=True) if partner is None
    ]
    for each in (given[index] for index in extra):
        is_duplicate = any(_matches(element, each, place) for element in wanted)
        problems.append(f"{display(each)} {'occurs more than once' if is_duplicate else 'is not expected'}")
    yield from (Difference(place.path, problem) for problem in sorted(problems))


def _pair(
    wanted: Sequence[Any], given: Sequence[Any], is_same: Callable[[Any, Any], bool]
) -> tuple[Sequence[int | None], list[int]]:
    """Return the index of a matching given value for each wanted one, or None, and the indices that are left over.

    Values with the same summary are tried first, which makes the usual case linear.
    """
    alike: defaultdict[int, dict[int, None]] = defaultdict(dict)
    for index, value in enumerate(given):
        alike[_summary(value)][index] = None
    unused = dict.fromkeys(range(len(given)))
    partners: list[int | None] = []
    for value in wanted:
        candidates = (index for group in (alike[_summary(value)], unused) for index in group if index in unused)
        partner = next((index for index in candidates if is_same(value, given[index])), None)
        if partner is not None:
            del unused[partner]
        partners.append(partner)
    return partners, list(unused)


def _summary(value: Any, depth: int = 4) -> int:
    """Return a hash that is the same for most forms of a value. It leaves out keys, tags and order."""
    if isinstance(value, (str, int, Number)):
        return hash(str(value))
    if not depth:
        return 0
    if (members := members_of(value)) is not None:
        return sum(_summary(each, depth - 1) for key, each in members.items() if key != TAG)
    return sum(_summary(each, depth - 1) for each in value) if is_collection(value) else 0
